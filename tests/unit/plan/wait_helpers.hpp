#pragma once
#include <optional>
#include <ostream>
#include <string>

#include "redlease/detail/plan/wait_plan.hpp"
#include "start_time.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

constexpr std::int64_t server_start = 1'700'000'000'000'000;  // what the server's clock shows at `start`

// A wait for ever at a backend with a queue.
inline WaitPlan::Config long_wait(std::uint64_t seed = 1) {
  return {.start = start, .give_up = Deadline::max(), .ttl = 12s, .margin = 122ms, .seed = seed};
}

// A place in the queue as it is told `after` the start, in reply to a request that took no time.
inline QueuePosition position_at(LeaseClock::duration after, std::optional<Millis> remaining = 1h,
                                 std::size_t ahead = 0) {
  return {.remaining = remaining,
          .ahead = ahead,
          .sent = start + after,
          .server_time = server_start + after / std::chrono::microseconds(1)};
}

// What the plan wants at a time, in words.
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

// How long it listens from there.
inline LeaseClock::duration listen_time(const WaitPlan& plan, Deadline now) {
  const WaitPlan::Next next = plan.next(now);
  return next.step == WaitPlan::Step::listen ? next.until - now : LeaseClock::duration::zero();
}

// Has been told "another holds it", has got a subscription, and a place in the queue.
inline WaitPlan queued_plan(const WaitPlan::Config& config, const QueuePosition& position = position_at({})) {
  WaitPlan plan(config);
  plan.on_busy(config.start, 1h);
  plan.on_subscribed(config.start);
  plan.on_queued(config.start, position);
  return plan;
}

}  // namespace redlease::testing_support
