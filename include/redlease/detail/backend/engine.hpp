#pragma once
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/io/sleepers.hpp"
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

// The two loops of one Client in one process, each with its Backend. Renewals have a loop and connections of their own,
// so that they never wait for the program's threads or traffic. A forked child leaks its parent's engine and makes
// another.
struct Engine {
  explicit Engine(std::shared_ptr<Observer> observer = nullptr)
      : call_loop("redlease-io", std::move(observer)), renewal_loop("redlease-renew") {}
  ~Engine() {
    call_loop.stop();
    renewal_loop.stop();
  }

  Loop call_loop, renewal_loop;
  Sleepers sleepers{call_loop};
  std::unique_ptr<Backend> calls, renewals;
};

// Where a Client's leases are.
struct BackendFactory {
  std::string server;                         // for messages
  std::function<void(Engine&)> add_backends;  // is called once in each process
};

// Returns the store that a URL names. The options are valid. Throws std::invalid_argument for a URL that is not, and
// for options that do not fit it. For a URL with TLS, it blocks while the certificates are loaded.
BackendFactory make_backend_factory(std::string_view url, const ClientOptions&);

}  // namespace redlease::inline v0::detail
