// run --once-per, and reset.
#include "cli/commands/once.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "cli/commands/commands.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/exit_code.hpp"
#include "cli/input/flags.hpp"
#include "cli/terminal/output.hpp"

namespace redlease::cli {
namespace {

Exit exit_for_skip(const OnceResult& result) {
  switch (result.outcome) {
    case OnceOutcome::succeeded_earlier: return Exit::ok;
    case OnceOutcome::failed_earlier: return Exit::failed_earlier;
    case OnceOutcome::interrupted_earlier: return Exit::interrupted_earlier;
    case OnceOutcome::superseded: return Exit::superseded;
    default: throw failure({result.error, printable(result.message)});
  }
}

int reset_one(const Context& context, const LeaseKey& key, bool yes) {
  context.insist_on_a_server();
  Client client = context.client();
  if (!yes) {
    throw Failure(
        Exit::usage, "usage",
        fmt::format("reset lets {} run again in a period in which it has run: look at it with {}, then say --yes",
                    printable(key.str()), context.command_line({"show"}, key.str())));
  }
  const auto reset = reset_last_run(client, key);
  if (!reset.has_value()) throw failure(reset.error());
  if (context.json()) {
    Context::print_json({{"key", key.str()}, {"reset", reset.value()}});
  } else {
    context.remark(reset.value() ? "reset: the next caller runs it" : printable(key.str()) + " has no recorded run");
  }
  return number(Exit::ok);
}

}  // namespace

std::function<std::optional<OnceOptions>()> add_once_options(CLI::App& app) {
  const auto given = std::make_shared<OnceOptions>();
  const auto set_id = [given](const std::string& id) { given->period_id = id; };
  const std::vector<const CLI::Option*> options{
      add_duration(app, "--once-per", given->period,
                   "Run at most once in each period of this length, by the server's clock"),
      add_duration(app, "--period-offset", given->offset, "Periods begin so long after 00:00 UTC; default 0"),
      add_duration(app, "--period-tolerance", given->tolerance,
                   "Wait for a period that begins within this time; default a quarter of it, at most 270s"),
      app.add_option_function<std::string>("--period-id", set_id,
                                           "Run at most once for this id; later ids must sort higher")
          ->type_name("TEXT"),
      add_duration(app, "--period-retention", given->retention, "How long the last run is remembered; default 400d"),
      app.add_option("--attempts", given->attempts, "How many runs may start in a period until one succeeds; default 1")
          ->check(missing_number)
          ->type_name("NUMBER")};
  return [given, options]() -> std::optional<OnceOptions> {
    if (std::ranges::all_of(options, &CLI::Option::empty)) return std::nullopt;
    return *given;
  };
}

OnceSteps::OnceSteps(const Context& context, const Client& client, const LeaseKey& key,
                     const std::optional<OnceOptions>& options, const LeaseOptions& lease)
    : context_(context), key_(key.str()) {
  if (options) call_.emplace(client, key, *options, lease);
}

std::optional<int> OnceSteps::prepare(Millis& wait, const StopOnSignal& signals) {
  if (!call_ || call_->prepare(wait, signals.token())) return std::nullopt;
  if (signals.signal() != 0) throw interrupted(signals.signal(), "while waiting for " + printable(key_));
  return report_skip();
}

std::optional<int> OnceSteps::begin(const Guard& guard) {
  if (!call_ || call_->begin(guard)) return std::nullopt;
  return report_skip();
}

void OnceSteps::cancel() {
  if (!call_ || call_->cancel()) return;
  print_error(fmt::format("the start of {} could not be taken back, and may count as interrupted", printable(key_)));
}

void OnceSteps::finish(const Guard& guard, int exit_code) {
  if (!call_) return;
  call_->finish(guard, exit_code);
  if (call_->result().error) print_error(printable(with_flags(call_->result().message)));
}

int OnceSteps::report_skip() const {
  const OnceResult& result = call_->result();
  const Exit exit = exit_for_skip(result);
  const std::string outcome(to_string(result.outcome));
  Json out{{"key", key_}, {"outcome", outcome}, {"period", result.period}, {"last_run", run_json(result.last_run)}};
  std::string message = printable(result.message);
  if (exit == Exit::ok) {
    context_.remark(message);
  } else {
    message += exit == Exit::superseded ? ". If that record is wrong: " : ". To repeat it, raise --attempts, or: ";
    message += context_.command_line({"reset", "--yes"}, key_);
    print_error(message);
    out["error"] = {{"code", outcome}, {"message", message}};
  }
  if (context_.json()) Context::print_json(out);
  return number(exit);
}

std::string utc_text(std::chrono::sys_time<Millis> time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const std::string fraction = time == seconds ? "" : fmt::format(".{:03}", (time - seconds).count());
  return fmt::format("{:%FT%T}{}Z", fmt::gmtime(static_cast<std::time_t>(seconds.time_since_epoch().count())),
                     fraction);
}

Json run_json(const std::optional<RunRecord>& run) {
  if (!run) return nullptr;
  return {{"period", run->period},
          {"state", std::string(to_string(run->state))},
          {"attempt", run->attempt},
          {"fence", to_integer(run->fence)},
          {"holder", run->holder},
          {"label", run->label},
          {"started_at", utc_text(run->started_at)},
          {"duration_ms", run->duration ? Json(run->duration->count()) : Json()},
          {"exit_code", run->exit_code ? Json(*run->exit_code) : Json()}};
}

void add_reset(CLI::App& app, Context& context) {
  struct Given {
    std::string key;
    bool yes{};
  };
  auto given = std::make_shared<Given>();
  CLI::App* command = app.add_subcommand("reset", "Forget the last run of a job that runs once per period");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  command->add_flag("--yes", given->yes, "I know that the job may then run again");
  command->callback(
      [&context, given] { context.action = [&context, given] { return reset_one(context, given->key, given->yes); }; });
}

}  // namespace redlease::cli
