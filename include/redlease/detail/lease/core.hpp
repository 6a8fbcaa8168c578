#pragma once
// Core is the state behind a Client: its options, its event loops with their backends, and its background services.
// Every call of a Client, a lease or a guard reaches the server through it. It may be used from any thread.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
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

// A Client shares its Core with its copies, leases and guards. There are two kinds of shared_ptr to it, which are
// counted separately:
//
// - A *handle* is what the program owns, through a Client, a lease, a guard or an AsyncClient. Destroying the last
//   handle waits for the asynchronous operations, so that the process does not exit before their releases are sent.
// - Those operations must not own a handle, or the program's last handle would not be the last one. Each owns a
//   *plain pointer* instead: a shared_ptr from shared_from_this(), which only keeps the Core alive.
struct Core final : std::enable_shared_from_this<Core>, ClockUser {
  Core(BackendFactory, const ClientOptions&);

  // Creates a Core and its first handle. The caller must have validated the options.
  static Client make_client(BackendFactory, const ClientOptions&);
  // Returns the Client's handle. A call should keep a copy of the handle until it returns, since an Observer may
  // destroy the Client during the call.
  static const std::shared_ptr<Core>& of(const Client& client) noexcept { return client.core_; }

  Backend& backend() { return *engine.get().calls; }
  // Runs one operation of the backend on the call loop, and blocks until it has ended.
  template <class Operation>
  auto run(const Operation& operation) {
    Backend& calls = backend();
    return calls.loop().run([&] { return operation(calls); });
  }
  Cancellation call_cancellation() const noexcept { return {deadline_in(call_timeout), {}}; }

  // ManualClock::advance calls this. It blocks until the renewals, callbacks and waiters have reacted to the new time.
  void catch_up() override;
  // Returns the list of waiting acquires that catch_up() has to wake, or null if the Client uses the real clock.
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

  // Returns the current time, for the durations in an event. If there is no observer, nobody needs the time, so this
  // returns zero without reading the clock.
  Deadline reported_at() const noexcept { return observer ? clock.now() : Deadline(); }
  // Adds the server's name to the event, and passes it to the observer if there is one.
  void report(Event event) const noexcept {
    Loop::assert_none_locked();
    if (!observer) return;
    event.server = server;
    observer->on_event(event);
  }

 private:
  // Joins the idle helper threads when the Core is destroyed. It is the first member so that it is destroyed last,
  // after all members that use those threads.
  struct HelperThreads {
    ~HelperThreads() { HelperPool::get().join_idle(); }
  } helper_threads_;

 public:
  const std::string server;
  const std::shared_ptr<Observer> observer;  // forwards to all of the Client's observers; null if there are none
  const Clock& clock;
  const bool has_real_clock;
  const std::string prefix;
  const double drift;
  const Millis call_timeout;
  const std::optional<Millis> retry_timeout;
  const decltype(ClientOptions::store) store;
  // An asynchronous acquire owns only a plain pointer. When its guard is delivered, the guard gets its handle from
  // here.
  std::weak_ptr<Core> handle;
  std::atomic<bool> is_shutting_down{false};  // set when the last handle is destroyed
  PerProcess<std::string> holder;             // how this process is shown as a lease's holder: "host:pid"
  PerProcess<Engine> engine;
  PerProcess<Services> services;
};

// LeaseOptions::wait in whole milliseconds, from zero to `forever`.
inline Millis wait_limit(const LeaseOptions& options) noexcept {
  if (options.wait <= Millis(0)) return Millis(0);
  return options.wait < forever ? std::chrono::ceil<Millis>(options.wait) : forever;
}

// Returns the options. Throws std::invalid_argument if they are invalid.
template <class Options>
const Options& checked(const Options& options) {
  constexpr std::string_view type = std::is_same_v<Options, LeaseOptions> ? "LeaseOptions" : "ClientOptions";
  if (const auto what = validate(options)) throw std::invalid_argument(fmt::format("redlease: {}::{}", type, *what));
  return options;
}

}  // namespace redlease::inline v0::detail
