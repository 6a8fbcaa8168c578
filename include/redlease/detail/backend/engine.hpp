#pragma once
// An Engine holds the event loops and the backends of a Client, and a BackendFactory creates those backends. The
// Client's Core owns both. Any thread may use a backend while it holds the lock of that backend's loop.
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
      : call_loop("redlease-io", std::move(observer)), renewal_loop("redlease-renew") {
    renewal_loop.allow_lock_inside(call_loop);
  }
  ~Engine() {
    call_loop.stop();
    renewal_loop.stop();
  }

  Loop call_loop, renewal_loop;
  Sleepers sleepers{call_loop};
  std::unique_ptr<Backend> calls, renewals;
};

// Creates the backends for a Client's URL. The Client keeps it, because a forked child needs new backends.
struct BackendFactory {
  std::string server;                         // the name of the servers in error messages
  std::function<void(Engine&)> add_backends;  // creates both backends; it is called once in each process
};

// Returns the factory for a URL. The caller must have validated the options. Throws std::invalid_argument if the URL is
// invalid, or if the options do not fit it. For a URL with TLS, it blocks while the certificates are loaded.
BackendFactory make_backend_factory(std::string_view url, const ClientOptions&);

// Throws std::invalid_argument if make_backend_factory() would, but loads no certificates.
void check_url(std::string_view url, const ClientOptions&);

}  // namespace redlease::inline v0::detail
