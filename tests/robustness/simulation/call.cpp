#include "call.hpp"

#include <algorithm>

#include "history.hpp"

namespace redlease::sim {

void Call::expect_by(Duration due, std::string_view what) const {
  const Duration pauses = machine.paused - paused_before;
  // If a lease expires while the process is paused, the call still releases it, which may take 25 ms.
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

void ProgressCheck::work_for(Duration duration, const StopSignalCheck& signal) {
  if (!timeout_) return signal.watch_for(duration);
  const Host& host = call_.machine.host;
  const Duration end = host.monotonic_time() + duration;
  // The work hangs at most once, so that we also test whether a guard that has survived a hang is renewed again.
  bool may_hang = !one_in(3);
  while (host.monotonic_time() < end) {
    const bool hangs = may_hang && one_in(2);
    if (hangs) may_hang = false;
    const Duration step = hangs ? *timeout_ + dice().up_to(2 * ttl_) : between(*timeout_ / 4, *timeout_ - 2ms);
    signal.watch_for(std::min(step, end - host.monotonic_time()));
    check_guard();
    if (!guard_.held()) return;
    if (is_report_overdue()) {
      call_.record("reports progress after a hang");
      resumed_at_ = host.monotonic_time();
    }
    guard_.report_progress();
    reported_at_ = host.monotonic_time();
  }
}

// A renewal that was skipped during a hang is due again after a twentieth of the ttl. Without a fault it takes at most
// Scenario::min_timeout, which is a sixth of the shortest ttl. So a quarter of the ttl is enough for both.
bool ProgressCheck::has_resumed_too_late() const {
  return resumed_at_ > guard_.deadline().time_since_epoch() - ttl_ / 4;
}

// The library reads its clock a moment before this class does, so the last millisecond counts as overdue.
bool ProgressCheck::is_report_overdue() const {
  return call_.machine.host.monotonic_time() - reported_at_ > *timeout_ - 1ms;
}

void ProgressCheck::check_guard() const {
  const bool is_lost_for_no_progress = guard_.loss() == LossCause::no_progress;
  // Skip the check if the process was paused. The pause may have come between the library's reading of the clock and
  // ours, or have delayed a renewal that had already begun.
  if (call_.machine.paused != call_.paused_before) return;
  // A renewal that has begun in time may have to wait for a connection, and its ttl counts from when it is sent.
  const Duration last_renewal = reported_at_ + *timeout_ + op_timeout_;
  if (guard_.deadline().time_since_epoch() > last_renewal + ttl_)
    report_violation("progress_timeout", call_.key, fmt::format("of {} is renewed while its work hangs", call_.actor));
  if (is_lost_for_no_progress && !is_report_overdue() && !has_resumed_too_late())
    report_violation("progress_timeout", call_.key, fmt::format("of {} is lost despite its reports", call_.actor));
}

}  // namespace redlease::sim
