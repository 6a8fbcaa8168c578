#pragma once
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "../os/fork.hpp"
#include "backend.hpp"
#include "redlease/store/server_store.hpp"

namespace redlease::inline v0::detail {

// All that one store runs in one process. Renewals have a loop and connections of their own, so that they never wait
// for the program's threads or traffic. A forked child leaks its parent's engine and makes another.
struct Engine {
  explicit Engine(std::shared_ptr<Observer> observer = nullptr, System& system = System::real())
      : call_loop("redlease-io", std::move(observer), system), renewal_loop("redlease-renew", nullptr, system) {}
  ~Engine() {
    call_loop.stop();
    renewal_loop.stop();
  }

  // Null for a store of the program's own.
  static Engine* of(LeaseStore& store) { return store.engine(); }

  Loop call_loop, renewal_loop;
  std::unique_ptr<Backend> calls, renewals;
};

// Gives a new engine its backends.
using EngineSetup = std::function<void(Engine&)>;

inline PerProcess<Engine> per_process_engine(std::shared_ptr<Observer> observer, EngineSetup setup) {
  return PerProcess<Engine>([observer = std::move(observer), setup = std::move(setup)] {
    auto engine = std::make_unique<Engine>(observer);
    setup(*engine);
    return engine.release();
  });
}

// What a ServerStore is made from. `setup` makes ServerBackends.
struct StoreSetup {
  std::string server;
  std::shared_ptr<Observer> observer;
  EngineSetup setup;
};

}  // namespace redlease::inline v0::detail
