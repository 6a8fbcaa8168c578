#pragma once
// Jobs that run once per period: what `run` and `show` need for them.
#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "cli/input/context.hpp"
#include "cli/process/stop_on_signal.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

/// Adds --once-per, --period-id and the options that go with them. After parsing, the result returns their values, or
/// nothing if none was given.
std::function<std::optional<OnceOptions>()> add_once_options(CLI::App&);

/// The steps of OnceRun, with the tool's messages. Without options they do nothing. A step that returns an
/// exit code has said why the command is not to run. They throw Failure.
class OnceSteps {
 public:
  OnceSteps(const Context&, const Client&, const LeaseKey&, const std::optional<OnceOptions>&, const LeaseOptions&);

  std::optional<int> prepare(Millis& wait, const StopOnSignal&);
  std::optional<int> begin(const Guard&);
  void cancel();
  void finish(const Guard&, int exit_code);
  /// After begin(). Null without options.
  const RunRecord* run() const { return call_ ? &*call_->result().last_run : nullptr; }

 private:
  int report_skip() const;

  const Context& context_;
  const std::string key_;
  std::optional<OnceRun> call_;
};

/// "2027-03-28T03:00:00Z", with milliseconds unless they are 0.
std::string utc_text(std::chrono::sys_time<Millis>);

/// Null if there is no run.
Json run_json(const std::optional<RunRecord>&);

}  // namespace redlease::cli
