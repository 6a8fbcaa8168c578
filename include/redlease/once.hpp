#pragma once
// run_once(), which runs a job once per period however many machines start it, and the record of the job's last run.
#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

#include "redlease/client.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

/// The periods of run_once(). Give either `period` or `period_id`, and the same options on all machines.
struct OnceOptions {
  /// The length of a period; 10 ms to 366 days. Periods go by the server's clock, and count from Thursday, 1970-01-01
  /// 00:00 UTC.
  std::optional<Millis> period{};
  /// Shifts the beginning of every period by this much; 0 or more, and less than `period`. Choose it so that periods
  /// begin far from the time at which the job is started. Otherwise daylight saving may move a start into the previous
  /// period, which is already done, and the job is skipped.
  Millis offset{0};
  /// If a call comes at most this long before a period begins, it sleeps until then and counts for that period. The
  /// value is at most half of `period`. By default it is a quarter of `period`, but at most 270 s.
  std::optional<Millis> tolerance{};
  /// The name of the current period, such as the local date: 1 to 64 printable ASCII characters, no spaces. Later
  /// periods must sort higher as text, so pad numbers with zeros.
  std::optional<std::string> period_id{};
  /// How many runs may start in a period, as long as none has succeeded; at least 1. Each call starts at most one.
  std::uint32_t attempts{1};
  /// How long after a failed or interrupted run the next attempt may start; at most 24 h. The next caller sleeps for
  /// the rest of this delay while it holds the lease, whatever LeaseOptions::wait says. By default 10 s, and at most a
  /// tenth of `period`.
  std::optional<Millis> retry_delay{};
  /// How long the server remembers a result; longer than a period, and at most 3,650 days. By default ten periods and
  /// at least a day, or 400 days with `period_id`, where each call starts this time anew. A run without a result may be
  /// hanging, so it is remembered for at least 400 days. With `period_id`, the value may also be `forever`: then no
  /// record of the job expires, not even one that was stored with another retention.
  std::optional<Millis> retention{};
};

/// Checks the options, and returns a description of the first mistake, or nothing if they are valid. The text lives as
/// long as the program.
[[nodiscard]] REDLEASE_EXPORT std::optional<std::string_view> validate(const OnceOptions&) noexcept;

/// Whether a run is still going on, and otherwise how it has ended.
enum class RunState : std::uint8_t {
  running,      ///< it still has the lease
  succeeded,    ///< it ended with 0
  failed,       ///< it ended with another code, or threw
  interrupted,  ///< it ended without a result. It may have done none, some or all of the work
};

/// One run of a job.
struct RunRecord {
  /// The name of the run's period: OnceOptions::period_id, or else the period's start, such as "2027-03-28T03:00:00Z".
  std::string period;
  RunState state{};                          ///< the state of the run when the record was read
  std::uint32_t attempt{};                   ///< which attempt of its period it was, counted from 1
  FencingToken fence{};                      ///< the fencing token of its lease
  std::string holder;                        ///< the process that ran it, as "host:pid"
  std::string label;                         ///< the LeaseOptions::label of that process
  std::chrono::sys_time<Millis> started_at;  ///< when it started, by the server's clock
  std::optional<Millis> duration;            ///< how long it took, if it has succeeded or failed
  std::optional<int> exit_code;              ///< the work's exit code, if it has succeeded or failed
  /// The latest period that had succeeded when this run started, so that the work can catch up from there. Empty if the
  /// server remembered none.
  std::string previous_success;
  /// When the run of `previous_success` ended, by the server's clock.
  std::optional<std::chrono::sys_time<Millis>> previous_success_at{};
  /// When `period` began, by the server's clock. A period that has an id has no known start.
  std::optional<std::chrono::sys_time<Millis>> period_start{};
  /// The OnceOptions::period of this run. A period that has an id has no known length.
  std::optional<Millis> period_length{};
  /// The server's time when the record was read. Compute ages from this, since your own clock may differ.
  std::chrono::sys_time<Millis> read_at{};
};

/// How run_once() ended. It has called the work only in the first three cases.
enum class OnceOutcome : std::uint8_t {
  succeeded,            ///< the work returned 0
  failed,               ///< the work returned another code than 0
  lost,                 ///< the lease was lost while the work ran, or the guard's stop token stopped
  succeeded_earlier,    ///< this period is done
  failed_earlier,       ///< the period's last attempt failed, and OnceOptions::attempts allows no more
  interrupted_earlier,  ///< the period's last attempt left no result, and OnceOptions::attempts allows no more
  superseded,           ///< a later period has been started. Is a clock or a period_id wrong?
  overrun,              ///< an earlier period is still running, so this one was not started. Does it hang?
  busy,                 ///< another holds the lease, probably to run the job
  /// A request got no reply. If it has recorded the start of the run, that counts as an interrupted attempt.
  unknown,
  unavailable,  ///< an error or a stop request prevented the start, and no attempt was used up
};

/// For logs: the enumerator's name; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(RunState) noexcept;
/// For logs: the outcome's name, such as "succeeded_earlier"; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(OnceOutcome) noexcept;
template <>
inline constexpr bool detail::is_named_enum<RunState> = true;
template <>
inline constexpr bool detail::is_named_enum<OnceOutcome> = true;

/// The result of run_once().
struct [[nodiscard]] OnceResult {
  /// Whether the period's work is known to have succeeded, in this call or an earlier one. It is false for the outcome
  /// `superseded`, even if that period did succeed.
  [[nodiscard]] bool done() const noexcept {
    return outcome == OnceOutcome::succeeded || outcome == OnceOutcome::succeeded_earlier;
  }

  OnceOutcome outcome{OnceOutcome::unavailable};  ///< what happened
  std::string message;                            ///< for people: who ran the job, when, and with which result
  std::string period;                             ///< this call's period; empty if the server was not reached
  std::optional<RunRecord> last_run;              ///< the latest run that this call knows of, perhaps its own
  /// The reason for the outcomes `lost`, `overrun`, `busy`, `unknown` and `unavailable`. With `succeeded` and `failed`,
  /// it is set if the server has not confirmed that it stored the result. Later callers may then find the run
  /// interrupted.
  std::error_code error;
};

namespace detail {

// The part of run_once() that does not depend on the type of the work.
REDLEASE_EXPORT OnceResult run_job(const Client&, const LeaseKey&, const OnceOptions&, const LeaseOptions&,
                                   const std::function<int(const LeaseGuard&, const RunRecord&)>& work,
                                   const std::stop_token&);

// Calls the work with as many of the arguments as it takes.
template <class Work>
auto call_work(Work& work, const LeaseGuard& guard, const RunRecord& run) {
  if constexpr (std::invocable<Work&, const LeaseGuard&, const RunRecord&>) {
    return std::invoke(work, guard, run);
  } else if constexpr (std::invocable<Work&, const LeaseGuard&>) {
    return std::invoke(work, guard);
  } else if constexpr (std::invocable<Work&>) {
    return std::invoke(work);
  } else {
    static_assert(std::invocable<Work&>,
                  "run_once: the work must take (), (const LeaseGuard&) or (const LeaseGuard&, const RunRecord&)");
  }
}

// Calls the work and returns its exit code. No other type is converted to an exit code, since `true` or a number of
// items would count as a failure, and the next attempt would repeat work that has succeeded.
template <class Work>
int exit_code_of(Work& work, const LeaseGuard& guard, const RunRecord& run) {
  using Returned = decltype(detail::call_work(work, guard, run));
  if constexpr (std::same_as<Returned, int>) {
    return detail::call_work(work, guard, run);
  } else {
    static_assert(std::is_void_v<Returned>, "run_once: the work must return void, or an int that is 0 for success");
    detail::call_work(work, guard, run);
    return 0;
  }
}

// A pointer to a function can be empty, and so can a wrapper with an explicit operator bool, such as std::function.
template <class Work>
concept CanBeEmpty =
    std::is_pointer_v<Work> || (std::is_constructible_v<bool, Work&> && !std::is_convertible_v<Work&, bool>);

}  // namespace detail

/// Calls `work` on this thread, holding the lease, unless this period has had its run. Missed periods are not made up.
///
/// The work takes `()`, `(const LeaseGuard&)` or `(const LeaseGuard&, const RunRecord&)`, and is neither copied nor
/// moved. If it returns `void`, it has succeeded unless it throws. It may instead return an exit code as an `int`,
/// which is 0 for success. Any other return type does not compile.
///
/// The start is recorded on the server first, and on as many replicas as ClientOptions::acks asks for. If the server
/// loses that record, a later call runs the period again. But a call that had already read the record counts the run as
/// interrupted. If `work` throws, exit code 1 is recorded and the exception is passed on. If the guard's stop token has
/// stopped, no result is recorded, since the work may have ended early.
///
/// LeaseOptions::wait is how long to wait for the server and for a run in progress. The server's time in its first
/// reply decides which period the call belongs to. The call keeps its place in the queue for the whole wait. If it
/// turns out meanwhile that nothing is left to run, the call returns within a few seconds, even if it cannot get the
/// lease. `stop` ends the waiting, and during the work it stops the guard's stop token. If the start cannot be
/// recorded, the call gives up after about two op_timeouts, however long its wait is. Recording the result is retried
/// for up to 30 s, within the ttl.
///
/// Throws std::invalid_argument, before anything is sent, if the options are invalid, if LeaseOptions::min_hold is set,
/// if LeaseOptions::fenced is false, if `work` is an empty function, or if the Client uses a quorum.
///
/// With `memory:` and a Clock of your own, that clock's reading counts as the time since 1970. A call that comes before
/// its period (see OnceOptions::tolerance) still sleeps in real time.
template <class Work>
OnceResult run_once(const Client& client, const LeaseKey& key, const OnceOptions& options,
                    const LeaseOptions& lease_options, Work&& work, const std::stop_token& stop = {}) {
  if constexpr (detail::CanBeEmpty<std::remove_reference_t<Work>>) {
    if (!work) detail::throw_invalid_argument("redlease: run_once needs work to run, and this function is empty");
  }
  const auto with_exit_code = [&work](const LeaseGuard& guard, const RunRecord& run) {
    return detail::exit_code_of(work, guard, run);
  };
  return detail::run_job(client, key, options, lease_options, with_exit_code, stop);
}

/// Calls `work` under the lease, unless this period has had its run. It uses the default LeaseOptions, so it does not
/// wait for a busy lease.
template <class Work>
OnceResult run_once(const Client& client, const LeaseKey& key, const OnceOptions& options, Work&& work) {
  return run_once(client, key, options, {}, work);
}

/// The job's latest run, if the server remembers one. Takes at most ClientOptions::call_timeout. Throws
/// std::invalid_argument for a quorum.
REDLEASE_EXPORT Result<std::optional<RunRecord>> last_run(const Client&, const LeaseKey&);

/// Forgets the job's latest run, so that any period can run again. Returns whether there was one. It also forgets the
/// last success, from which a job may catch up. So to repeat a failed run, follow "Repeating a failed run" in
/// docs/incidents.md instead. Fails with Errc::busy while the job is running. Takes at most twice
/// ClientOptions::call_timeout. Throws std::invalid_argument for a quorum.
REDLEASE_EXPORT Result<bool> reset_last_run(const Client&, const LeaseKey&);

}  // namespace redlease::inline v0
