#pragma once
// Support for jobs that run once per period. `run` uses OnceSteps to decide whether its command should run and to
// record the result at the server. `show` and `ls` use the formatting functions. All are called on the main thread.
#include <functional>
#include <optional>
#include <string>

#include "cli/base/stop_on_signal.hpp"
#include "cli/input/context.hpp"
#include "redlease/detail/lease/once_rules.hpp"
#include "redlease/detail/lease/once_run.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

using detail::OnceRun;

/// Adds --once-per, --period-id and their related options to a command. Call the returned function after parsing to get
/// their values. It returns nothing if the user gave none of them, and throws Failure for an id that seems never to
/// change.
std::function<std::optional<OnceOptions>()> add_once_options(CLI::App&);

/// Wraps the library's OnceRun, and adds the tool's messages and exit codes. `run` calls prepare(), acquire() and
/// begin(), runs the user's command, and calls finish().
///
/// If one of the first three steps returns an exit code, the command must not run, and the reason has been printed.
/// These steps throw Failure on errors. Without OnceOptions, as in a plain `run`, only acquire() does anything.
class OnceSteps {
 public:
  /// If `reports_waits` is true, a step that takes long prints what it is waiting for.
  OnceSteps(const Context&, const Client&, const LeaseKey&, const std::optional<OnceOptions>&, const LeaseOptions&,
            bool reports_waits);

  /// Determines the period, and sleeps if it has not begun yet. Time spent waiting for an unreachable server is
  /// subtracted from `wait`.
  std::optional<int> prepare(Millis& wait, const StopOnSignal&);
  /// Acquires the lease by calling `request`, possibly twice. If no exit code is returned, the caller must still check
  /// the result of `request`, and report a busy lease itself.
  ///
  /// Set `hides_busy` if --busy-exit has changed the exit code for a busy lease. This function then throws Failure if
  /// the lease is busy although no other process has started this period's run.
  std::optional<int> acquire(Millis wait, const OnceRun::Request& request, bool hides_busy, const StopOnSignal&);
  /// Records at the server that the run has started.
  std::optional<int> begin(const Guard&, const StopOnSignal&);
  /// Undoes begin() if the user's command could not be started, so that no attempt is used up.
  void cancel();
  /// Records the command's exit code at the server. If `stop_signal` is not 0, that signal told the command to end, and
  /// the run counts as interrupted instead. Returns the tool's exit code, which is never 0 for an interrupted run.
  int finish(const Guard&, int exit_code, int stop_signal);
  /// Returns the record of this run, or null if it is not a once-per-period job. Call it only after begin().
  const RunRecord* run() const { return call_ ? &*call_->result().last_run : nullptr; }

 private:
  bool with_progress(const std::function<bool(const OnceRun::OnWait&)>& step) const;
  int report_skip(const StopOnSignal&) const;

  const Context& context_;
  const std::string key_;
  const bool reports_waits_;
  std::optional<OnceRun> call_;
};

/// Formats a time like "2027-03-28T03:00:00Z". Milliseconds are included unless they are 0.
using detail::utc_text;

/// Converts the record of a job's run to JSON. Returns JSON null if there is no record.
Json run_json(const std::optional<RunRecord>&);

}  // namespace redlease::cli
