#pragma once
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>

#include "redlease/client.hpp"
#include "redlease/export.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

/// The periods of run_once(). Give either `period` or `period_id`, and the same options on all machines.
struct OnceOptions {
  /// The length of a period; 10 ms to 366 days. Periods go by the server's clock, and count from Thursday, 1970-01-01
  /// 00:00 UTC.
  std::optional<Millis> period{};
  /// Periods begin this much later; 0 or more, and less than `period`. Set it to the time at which the job is started.
  Millis offset{0};
  /// A caller that comes this shortly before a period sleeps until it begins, and belongs to it; at most half of
  /// `period`. By default a quarter of it, at most 270 s.
  std::optional<Millis> tolerance{};
  /// The name of the current period, such as the local date: 1 to 64 printable ASCII characters, no spaces. Later
  /// periods must sort higher as text, so pad numbers with zeros.
  std::optional<std::string> period_id{};
  /// How many runs may start in a period, as long as none has succeeded; at least 1. Each call starts at most one.
  std::uint32_t attempts{1};
  /// How long the server remembers the last run; longer than a period, and at most 3,650 days.
  Millis retention{std::chrono::days(400)};
};

/// The first thing wrong with the options, in words, or nothing. The text lives as long as the program.
REDLEASE_EXPORT std::optional<std::string_view> validate(const OnceOptions&) noexcept;

/// What has become of a run.
enum class RunState : std::uint8_t {
  running,      ///< it still has the lease
  succeeded,    ///< it ended with 0
  failed,       ///< it ended with another code, or threw
  interrupted,  ///< its lease ended without a result. It may have done none, some or all of the work
};

/// One run of a job.
struct RunRecord {
  std::string period;                        ///< OnceOptions::period_id, or its start: "2027-03-28T03:00:00Z"
  RunState state{};                          ///< when the record was read
  std::uint32_t attempt{};                   ///< in its period, from 1
  FencingToken fence{};                      ///< of its lease
  std::string holder;                        ///< "host:pid"
  std::string label;                         ///< LeaseOptions::label
  std::chrono::sys_time<Millis> started_at;  ///< by the server's clock
  std::optional<Millis> duration;            ///< if it has succeeded or failed
  std::optional<int> exit_code;              ///< likewise
};

/// How run_once() ended. It has called the work only in the first three cases.
enum class OnceOutcome : std::uint8_t {
  succeeded,            ///< the work returned 0
  failed,               ///< it returned another code
  lost,                 ///< the lease was lost while it ran, or its stop token stopped
  succeeded_earlier,    ///< this period is done
  failed_earlier,       ///< the period's last attempt failed
  interrupted_earlier,  ///< the period's last attempt left no result
  superseded,           ///< a later period has been started. Is a clock or a period_id wrong?
  busy,                 ///< another holds the lease, probably to run the job
  unknown,              ///< a request got no reply. The server may count an interrupted attempt
  unavailable,          ///< no attempt was used up
};

/// For logs: the enumerator's name; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(RunState) noexcept;
/// The same.
REDLEASE_EXPORT std::string_view to_string(OnceOutcome) noexcept;
template <>
inline constexpr bool detail::is_named_enum<RunState> = true;
template <>
inline constexpr bool detail::is_named_enum<OnceOutcome> = true;

/// The result of run_once().
struct [[nodiscard]] OnceResult {
  /// Whether the period's work has succeeded, in this call or an earlier one.
  bool done() const noexcept { return outcome == OnceOutcome::succeeded || outcome == OnceOutcome::succeeded_earlier; }

  OnceOutcome outcome{OnceOutcome::unavailable};  ///< what happened
  std::string message;                            ///< the same for people: who ran it, when, with which result
  std::string period;                             ///< of this call; empty if the server was not reached
  std::optional<RunRecord> last_run;              ///< the latest that this call knows of, which may be its own
  /// The reason for lost, busy, unknown and unavailable. After succeeded and failed, it is set if the server has not
  /// confirmed the result: later callers may then find the run interrupted.
  std::error_code error;
};

/// Calls `work` on this thread, holding the lease, unless this period has had its run. Missed periods are not made up.
/// The work returns its exit code, which is 0 for success.
///
/// The start is recorded on the server first, as durably as ClientOptions::acks and on_disk ask. If the server loses
/// that record, the period runs again. If `work` throws, exit code 1 is recorded and the exception is passed on. If the
/// guard's stop token has stopped, no result is recorded, since the work may have ended early.
///
/// LeaseOptions::wait is how long to wait for the server and for a run in progress. The period is fixed by the server's
/// first reply. `stop` ends the waiting, not the work. Recording the result is retried for up to 30 s, within the ttl.
///
/// Throws std::invalid_argument, before anything is sent, for invalid options, LeaseOptions::min_hold and a quorum.
/// With `memory:`, a Clock of yours counts as the time since 1970, and early callers really sleep.
REDLEASE_EXPORT OnceResult run_once(const Client&, const LeaseKey&, const OnceOptions&, const LeaseOptions&,
                                    const std::function<int(const LeaseGuard&, const RunRecord&)>& work,
                                    const std::stop_token& stop = {});

/// The same with the default LeaseOptions.
inline OnceResult run_once(const Client& client, const LeaseKey& key, const OnceOptions& options,
                           const std::function<int(const LeaseGuard&, const RunRecord&)>& work) {
  return run_once(client, key, options, {}, work);
}

/// The steps of run_once(), for a job that acquires its leases itself, such as one that needs several names. Call
/// prepare(), acquire the exclusive lease of `key`, call begin(), do the work, call finish(), and release. If a step
/// returns false, the job must not run, and result() says why.
///
/// The steps block. The object is neither copied nor moved, and not thread-safe.
class REDLEASE_EXPORT OnceRun {
 public:
  /// Sends nothing. Throws std::invalid_argument as run_once() does.
  OnceRun(const Client&, const LeaseKey& key, const OnceOptions&, const LeaseOptions&);
  ~OnceRun();

  /// Fixes the period, and sleeps if it has not begun. Waits for the server for up to `wait`, and takes the time that
  /// this took off `wait`.
  [[nodiscard]] bool prepare(Millis& wait, const std::stop_token& = {});
  /// Records the start. Throws std::invalid_argument if the guard does not have the lease of `key`.
  [[nodiscard]] bool begin(const Guard&);
  bool begin(const Guard&&) = delete;  // a temporary releases its lease before the work begins
  /// Takes back the start of work that has not begun, so that it uses up no attempt. Returns false if the server has
  /// not confirmed that. It does nothing before begin() and after finish().
  bool cancel();
  /// Records the result, where 0 means success. Call it before the release, or the next holder finds the run
  /// interrupted. Throws std::logic_error unless begin() has returned true.
  void finish(const Guard&, int exit_code);

  /// What is known so far. After begin(), OnceResult::last_run is this run.
  const OnceResult& result() const noexcept;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

/// The job's latest run, if the server remembers one. Takes at most ClientOptions::call_timeout. Throws
/// std::invalid_argument for a quorum.
REDLEASE_EXPORT Result<std::optional<RunRecord>> last_run(const Client&, const LeaseKey&);

/// Forgets the job's latest run, so that any period can run again. Returns whether there was one. Fails with Errc::busy
/// while it is running. Takes at most twice ClientOptions::call_timeout. Throws as last_run() does.
REDLEASE_EXPORT Result<bool> reset_last_run(const Client&, const LeaseKey&);

}  // namespace redlease::inline v0
