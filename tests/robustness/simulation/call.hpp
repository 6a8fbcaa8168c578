#pragma once
// Provides the checks on the timing of one call, of a guard's stop token, and of a guard's progress_timeout.
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "redlease/guard.hpp"
#include "redlease/options.hpp"
#include "scenario.hpp"

namespace redlease::sim {

/// The host of a client process.
struct Machine {
  Host& host;
  Duration paused{0};  ///< the total time for which the process has been paused
};

/// Describes one call of the library, by who made it, for which name and when. It is kept for as long as the lease is
/// held.
struct Call {
  /// Reports a violation if the machine's clock is past `due` by more than its pauses explain.
  void expect_by(Duration due, std::string_view what) const;
  void expect_within(Duration limit, std::string_view what) const { expect_by(local_begin + limit, what); }
  void record(std::string_view text) const;

  const Machine& machine;
  std::string actor, key;
  Duration begin{now()}, local_begin{machine.host.monotonic_time()}, paused_before{machine.paused};
};

/// Checks that a guard's stop token is stopped at least LeaseOptions::stop_before ahead of the guard's deadline. The
/// check is active while this object exists.
class StopSignalCheck {
 public:
  StopSignalCheck(const Call&, const LeaseOptions&, const Guard&);
  /// Simulates work by sleeping, but wakes up to check the stop token whenever it is due to be stopped. Otherwise a
  /// missing stop would go unnoticed if a late renewal moved the deadline afterwards.
  void watch_for(Duration) const;
  /// Call it when the work is over. If the guard is no longer held, it checks that the stop token is stopped promptly.
  void finish(bool held) const;

 private:
  Duration due() const;  // when the token must be stopped, by the machine's clock
  void expect_not_overdue() const;

  const Call& call_;
  const Millis stop_before_;
  const Guard& guard_;
  const Duration since_{call_.machine.host.monotonic_time()};
  const std::stop_token stop_;
  const std::stop_callback<std::function<void()>> on_stop_{stop_, [this] { expect_not_overdue(); }};
};

/// Simulates the work under a guard, and checks LeaseOptions::progress_timeout if the guard has one.
class ProgressCheck {
 public:
  ProgressCheck(const Call& call, const LeaseOptions& options, const Guard& guard)
      : call_(call),
        ttl_(options.ttl),
        op_timeout_(options.op_timeout_or_default()),
        timeout_(options.progress_timeout),
        guard_(guard) {}
  /// Simulates work for this long. With a progress_timeout, the work reports progress after each of its steps, may hang
  /// in one of them, and ends early if the lease is lost.
  void work_for(Duration, const StopSignalCheck&);
  /// Whether a hang has ended so near the deadline that the next renewal may have come too late, even without a fault.
  bool has_resumed_too_late() const;

 private:
  bool is_report_overdue() const;
  void check_guard() const;

  const Call& call_;
  const Millis ttl_, op_timeout_;
  const std::optional<Millis> timeout_;
  const Guard& guard_;
  // Both times are by the machine's clock. The start of the work counts as a progress report.
  Duration reported_at_{call_.machine.host.monotonic_time()};
  Duration resumed_at_{Duration::min()};
};

}  // namespace redlease::sim
