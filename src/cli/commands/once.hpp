#pragma once
// Jobs that run once per period: what `run`, `show` and `ls` need for them.
#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "cli/input/context.hpp"
#include "cli/process/stop_on_signal.hpp"
#include "redlease/detail/lease/once_run.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

using detail::OnceRun;

/// Adds --once-per, --period-id and the options that go with them. After parsing, the result returns their values, or
/// nothing if none was given.
std::function<std::optional<OnceOptions>()> add_once_options(CLI::App&);

/// The steps of OnceRun, with the tool's messages. Without options they only acquire. A step that returns an
/// exit code has said why the command is not to run. They throw Failure.
class OnceSteps {
 public:
  /// `reports_waits`: whether to say what a long step is waiting for.
  OnceSteps(const Context&, const Client&, const LeaseKey&, const std::optional<OnceOptions>&, const LeaseOptions&,
            bool reports_waits);

  std::optional<int> prepare(Millis& wait, const StopOnSignal&);
  /// Calls `request` at least once. Returns nothing also if the lease is merely busy, which the caller reports.
  /// `hides_busy`: the caller would not treat that as a failure, which it is unless another runs this period.
  std::optional<int> acquire(Millis wait, const OnceRun::Request& request, bool hides_busy, const StopOnSignal&);
  std::optional<int> begin(const Guard&, const StopOnSignal&);
  void cancel();
  /// `stop_signal`: the signal that told the command to end, or 0. Returns the tool's exit code, which is never 0 for a
  /// run that was interrupted.
  int finish(const Guard&, int exit_code, int stop_signal);
  /// After begin(). Null without options.
  const RunRecord* run() const { return call_ ? &*call_->result().last_run : nullptr; }

 private:
  bool with_progress(const std::function<bool(const OnceRun::OnWait&)>& step) const;
  int report_skip(const StopOnSignal&) const;

  const Context& context_;
  const std::string key_;
  const bool reports_waits_;
  std::optional<OnceRun> call_;
};

/// "2027-03-28T03:00:00Z", with milliseconds unless they are 0.
std::string utc_text(std::chrono::sys_time<Millis>);

/// Null if there is no run.
Json run_json(const std::optional<RunRecord>&);

}  // namespace redlease::cli
