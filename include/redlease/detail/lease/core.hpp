#pragma once
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>

#include <fmt/format.h>
#include "redlease/client.hpp"
#include "redlease/detail/backend/engine.hpp"
#include "redlease/detail/background/services.hpp"
#include "redlease/detail/io/helper_pool.hpp"
#include "redlease/detail/os/fork.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// What a Client and all that was made from it share. There are two kinds of pointer to it:
//
// - A *handle* is what the program owns, through a Client, a lease, a guard or an AsyncClient. The end of the last
//   handle waits for the asynchronous operations, so that the process does not exit before their releases are sent.
// - Those operations therefore own a plain pointer, from shared_from_this().
struct Core final : std::enable_shared_from_this<Core>, ClockUser {
  Core(BackendFactory, const ClientOptions&);

  // The options are valid.
  static Client make_client(BackendFactory, const ClientOptions&);
  // A call copies this handle, since an Observer may destroy the Client during the call.
  static const std::shared_ptr<Core>& of(const Client& client) noexcept { return client.core_; }

  Backend& backend() { return *engine.get().calls; }
  // Runs one operation of the backend on the call loop, and blocks until it has ended.
  template <class Operation>
  auto run(const Operation& operation) {
    Backend& calls = backend();
    return calls.loop().run([&] { return operation(calls); });
  }
  Cancellation call_cancellation() const noexcept { return {deadline_in(call_timeout), {}}; }

  // For a test's clock. With the real one there are no Sleepers.
  void catch_up() override;
  Sleepers* sleepers() { return has_real_clock ? nullptr : &engine.get().sleepers; }

  // Joins the prefix and the name. Throws std::invalid_argument if the result is no valid name.
  std::string full_name(std::string_view name) const;

  // How much earlier than the server the holder counts the lease as expired, since the two clocks may run at slightly
  // different rates.
  LeaseClock::duration margin(Millis ttl) const noexcept {
    return std::chrono::duration_cast<std::chrono::nanoseconds>(ttl * drift +
                                                                std::chrono::duration<double, std::nano>(0.5)) +
           Millis(2);
  }

  // The time for events. Without an observer the clock is not read.
  Deadline reported_at() const noexcept { return observer ? clock.now() : Deadline(); }
  // Adds the server's name to the event, and passes it to the observer if there is one.
  void report(Event event) const noexcept {
    if (!observer) return;
    event.server = server;
    observer->on_event(event);
  }

 private:
  // The first member, so that all users of the pool have ended before it.
  struct HelperThreads {
    ~HelperThreads() { HelperPool::get().join_idle(); }
  } helper_threads_;

 public:
  const std::string server;
  const std::shared_ptr<Observer> observer;  // stands for all of them; null if there is none
  const Clock& clock;
  const bool has_real_clock;
  const std::string prefix;
  const double drift;
  const bool on_disk;
  const Millis call_timeout;
  std::weak_ptr<Core> handle;                 // lets an asynchronous acquire give its guard a handle
  std::atomic<bool> is_shutting_down{false};  // set when the last handle is destroyed
  PerProcess<std::string> holder;             // "host:pid"
  PerProcess<Engine> engine;
  PerProcess<Services> services;
};

// LeaseOptions::wait in whole milliseconds, from zero to `forever`.
inline Millis wait_limit(const LeaseOptions& options) noexcept {
  return std::clamp(std::chrono::ceil<Millis>(options.wait), Millis(0), forever);
}

// Returns the options. Throws std::invalid_argument if they are invalid.
template <class Options>
const Options& checked(const Options& options) {
  constexpr std::string_view type = std::is_same_v<Options, LeaseOptions> ? "LeaseOptions" : "ClientOptions";
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: {}::{}", type, *what));
  return options;
}

}  // namespace redlease::inline v0::detail
