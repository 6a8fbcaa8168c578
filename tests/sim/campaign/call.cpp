#include "call.hpp"

#include <algorithm>

#include "history.hpp"

namespace redlease::sim {

void Call::expect_by(Duration due, std::string_view what) const {
  const Duration pauses = machine.paused - paused_before;
  // A grant that expires during a pause is released, which may take 25 ms.
  const Duration tolerance = pauses > 0s ? pauses + pauses / 100 + 30ms : 5ms;
  const Duration late = machine.host.monotonic_time() - due;
  if (late > tolerance)
    report_violation("deadline", key, fmt::format("of {}: {} is {} late", actor, what, in_millis(late)));
}

void Call::record(std::string_view text) const { record_event(actor, fmt::format("{} {}", key, text)); }

StopSignalCheck::StopSignalCheck(const Call& call, const LeaseOptions& options, const Guard& guard)
    : call_(call), stop_before_(options.stop_before), guard_(guard), stop_(guard.stop_token()) {}

void StopSignalCheck::watch_for(Duration duration) const {
  constexpr Duration just_overdue = 6ms;  // a little more than Call::expect_by tolerates
  const Host& host = call_.machine.host;
  const Duration end = host.monotonic_time() + duration;
  while (host.monotonic_time() < end) {
    Duration wake_at = end;
    if (!stop_.stop_requested()) {
      expect_not_overdue();
      wake_at = std::min(end, std::max(due(), host.monotonic_time()) + just_overdue);
    }
    sleep_for(wake_at - host.monotonic_time());
  }
}

void StopSignalCheck::finish(bool held) const {
  if (stop_.stop_requested()) return;
  expect_not_overdue();
  for (const Call lost{call_.machine, call_.actor, call_.key}; !held && !stop_.stop_requested(); sleep_for(1ms))
    lost.expect_within(0ms, "the stop signal");
}

Duration StopSignalCheck::due() const { return std::max(guard_.deadline().time_since_epoch() - stop_before_, since_); }

void StopSignalCheck::expect_not_overdue() const { call_.expect_by(due(), "the stop signal"); }

}  // namespace redlease::sim
