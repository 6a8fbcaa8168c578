#pragma once
// Provides the default configuration and the helpers that the tests of WaitPlan share.
#include <optional>
#include <ostream>
#include <string>

#include "redlease/detail/plan/wait_plan.hpp"
#include "start_time.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

constexpr std::int64_t server_start = 1'700'000'000'000'000;  // the server's time at `start`, in microseconds

// Returns the configuration of a wait that has no time limit, on a backend that has a queue.
inline WaitPlan::Config long_wait(std::uint64_t seed = 1) {
  return {.start = start, .give_up = Deadline::max(), .ttl = 12s, .margin = 122ms, .seed = seed};
}

// Returns the queue position that the server reports for a request which is sent at `start + after` and is answered
// instantly.
inline QueuePosition position_at(LeaseClock::duration after, std::optional<Millis> remaining = 1h,
                                 std::size_t ahead = 0) {
  return {.remaining = remaining,
          .ahead = ahead,
          .sent = start + after,
          .server_time = server_start + after / std::chrono::microseconds(1)};
}

// Describes in words the step that the plan wants to take at the time `now`.
inline std::string next_step_of(const WaitPlan& plan, Deadline now) {
  const WaitPlan::Next next = plan.next(now);
  switch (next.step) {
    case WaitPlan::Step::subscribe: return "a subscription";
    case WaitPlan::Step::listen: return "to listen";
    case WaitPlan::Step::give_up: return "to give up";
    case WaitPlan::Step::ask: break;
  }
  switch (next.how) {
    case QueueMode::once: return "to ask once";
    case QueueMode::queue: return "to ask for a place";
    case QueueMode::reserve: return "to ask for its turn to be kept";
    case QueueMode::last: return "to ask for the last time";
  }
  return "?";
}

// Returns how long the plan wants to listen for messages from `now` on, or zero if it has another step to take.
inline LeaseClock::duration listen_time(const WaitPlan& plan, Deadline now) {
  const WaitPlan::Next next = plan.next(now);
  return next.step == WaitPlan::Step::listen ? next.until - now : LeaseClock::duration::zero();
}

// Returns the plan of a waiter that has found the lease busy, has subscribed, and has joined the queue.
inline WaitPlan queued_plan(const WaitPlan::Config& config, const QueuePosition& position = position_at({})) {
  WaitPlan plan(config);
  plan.on_busy(config.start, 1h);
  plan.on_subscribed(config.start);
  plan.on_queued(config.start, position);
  return plan;
}

}  // namespace redlease::testing_support
