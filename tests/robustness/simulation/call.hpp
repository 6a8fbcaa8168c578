#pragma once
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
  Duration paused{0};  ///< in all
};

/// A call of the library, and the lease that it may get.
struct Call {
  /// Reports a violation if the machine's clock is past `due` by more than its pauses explain.
  void expect_by(Duration due, std::string_view what) const;
  void expect_within(Duration limit, std::string_view what) const { expect_by(local_begin + limit, what); }
  void record(std::string_view text) const;

  const Machine& machine;
  std::string actor, key;
  Duration begin{now()}, local_begin{machine.host.monotonic_time()}, paused_before{machine.paused};
};

/// Checks that a guard's stop token stops LeaseOptions::stop_before ahead of the deadline, while this object exists.
class StopSignalCheck {
 public:
  StopSignalCheck(const Call&, const LeaseOptions&, const Guard&);
  /// Sleeps in place of the work, and wakes whenever the signal is due. A signal that never came would otherwise go
  /// unnoticed if a late renewal moved the deadline afterwards.
  void watch_for(Duration) const;
  /// Call it when the work is over. If the guard is no longer held, it waits for the signal.
  void finish(bool held) const;

 private:
  Duration due() const;  // by the machine's clock
  void expect_not_overdue() const;

  const Call& call_;
  const Millis stop_before_;
  const Guard& guard_;
  const Duration since_{call_.machine.host.monotonic_time()};
  const std::stop_token stop_;
  const std::stop_callback<std::function<void()>> on_stop_{stop_, [this] { expect_not_overdue(); }};
};

/// Does the work under a guard, and checks LeaseOptions::progress_timeout if the guard has one.
class ProgressCheck {
 public:
  ProgressCheck(const Call& call, const LeaseOptions& options, const Guard& guard)
      : call_(call),
        ttl_(options.ttl),
        op_timeout_(options.op_timeout_or_default()),
        timeout_(options.progress_timeout),
        guard_(guard) {}
  /// With a progress_timeout, the work reports after each of its steps, one of which may hang, and it ends early if
  /// the lease is lost.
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
  // Both are by the machine's clock. The beginning of the work counts as a report.
  Duration reported_at_{call_.machine.host.monotonic_time()};
  Duration resumed_at_{Duration::min()};
};

}  // namespace redlease::sim
