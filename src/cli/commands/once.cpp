// The part of `run` that deals with once-per-period jobs.
#include "cli/commands/once.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <stop_token>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/text.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/number_option.hpp"
#include "cli/input/server_url.hpp"
#include "cli/input/suggestions.hpp"
#include "cli/view/progress.hpp"

namespace redlease::cli {
namespace {

// The time that we allow another process between acquiring a job's lease and recording that its run has started.
constexpr Millis time_to_record_start{1'000};

Exit exit_for_skip(const OnceResult& result) {
  switch (result.outcome) {
    case OnceOutcome::succeeded_earlier: return Exit::ok;
    case OnceOutcome::failed_earlier: return Exit::failed_earlier;
    case OnceOutcome::interrupted_earlier: return Exit::interrupted_earlier;
    case OnceOutcome::superseded: return Exit::superseded;
    case OnceOutcome::overrun: return Exit::overrun;
    default: throw failure({result.error, printable(result.message)});
  }
}

// Returns what the tool advises about a job that was not started. It is empty if the library's message has advice.
std::string advice_for(Exit exit, const Context& context, const std::string& key) {
  if (exit == Exit::overrun)
    return "If it hangs, end that process and its command. If the lease then stays held, let it expire";
  if (exit == Exit::superseded)
    return "Only if that record is wrong, and the job can do without its last success, run: " +
           command_line(context, {"reset", "--yes"}, key);
  return "";
}

// Throws for an id such as $TODAY, %F or {{ds}}. If no shell or scheduler has expanded it, such an id is the same in
// every period, so the job would run once, and be skipped with the status 0 ever after.
void reject_unexpanded_id(const std::string& period_id) {
  constexpr std::string_view advice_for_shell =
      "Let a shell expand it, in double quotes: --period-id \"$(date +%F)\". "
      "Write the % as \\% in a crontab, and as %% in a systemd unit.\n"
      "systemd and Kubernetes start no shell, so there use sh -c 'exec redlease run ...', "
      "or --once-per instead of an id.";
  constexpr std::string_view advice_for_template =
      "redlease does not fill in templates. Check that your scheduler replaces this placeholder each time it starts "
      "the job, or use --once-per instead of an id.";

  const std::size_t position = period_id.find_first_of("$%`{}");
  if (position == period_id.npos) return;
  const char found = period_id[position];
  const bool is_template = found == '{' || found == '}';
  throw Failure(
      Exit::usage, "usage",
      fmt::format("--period-id: '{}' contains {}, so it seems not to have been expanded; nothing was done. "
                  "With an id that never changes, the job would run only once.\n{}",
                  printable(without_secret(period_id)), found, is_template ? advice_for_template : advice_for_shell));
}

// The same goes for "today", "YYYY-MM-DD", and what an empty variable leaves of "invoices-$DAY". An id that is empty
// altogether is left to the library, which refuses it even for a one-time job.
void reject_constant_id(const std::string& period_id) {
  if (period_id.empty() || period_id.find_first_of("0123456789") != period_id.npos) return;
  throw Failure(Exit::usage, "usage",
                fmt::format("--period-id: '{}' has no digit, so it seems never to change; nothing was done. With such "
                            "an id, the job would run only once.\n"
                            "If that is intended, keep the id and add --one-time. Otherwise name the period, as in "
                            "--period-id \"$(date +%F)\", or use --once-per.",
                            printable(without_secret(period_id))));
}

}  // namespace

std::function<std::optional<OnceOptions>()> add_once_options(CLI::App& app) {
  const auto given = std::make_shared<OnceOptions>();
  const auto set_id = [given](const std::string& id) { given->period_id = id; };
  const auto set_attempts = [given](std::uint32_t n) { given->attempts = n; };
  const std::vector<CLI::Option*> options{
      add_duration(app, "--once-per", given->period,
                   "Run at most once in each period of this length, by the server's clock"),
      add_duration(
          app, "--period-offset", given->offset,
          "Periods begin this long after 00:00 UTC; default 0. Keep it hours away from the time in the crontab"),
      add_duration(app, "--period-tolerance", given->tolerance,
                   "Wait for a period that begins within this time; default a quarter of the period, at most 270s"),
      app.add_option_function<std::string>(
             "--period-id", set_id,
             "Run at most once for this id, such as the date; later ids must sort higher as text")
          ->type_name("TEXT"),
      add_duration(app, "--period-retention", given->retention,
                   "How long a result is kept; default ten periods and at least 1d, or 400d for ids"),
      add_duration(app, "--retry-delay", given->retry_delay,
                   "The time between two attempts; default 10s, at most a tenth of the period"),
      add_number<std::uint32_t>(app, "--attempts", set_attempts,
                                "Start at most N runs in a period, until one succeeds; default 1")};
  for (CLI::Option* option : options) option->group("Once per period");
  const auto is_one_time = std::make_shared<bool>();
  app.add_flag("--one-time", *is_one_time,
               "For a job that is to run only once: keep its result for ever, and accept an id without a digit")
      ->needs("--period-id")
      ->group("Once per period");
  return [given, options, is_one_time]() -> std::optional<OnceOptions> {
    if (given->period_id) reject_unexpanded_id(*given->period_id);
    if (given->period_id && !*is_one_time) reject_constant_id(*given->period_id);
    // The line of such a job tends to stay in a start script, and would run it again once the record has expired.
    if (*is_one_time && !given->retention) given->retention = forever;
    if (std::ranges::all_of(options, &CLI::Option::empty)) return std::nullopt;
    return *given;
  };
}

OnceSteps::OnceSteps(const Context& context, const Client& client, const LeaseKey& key,
                     const std::optional<OnceOptions>& options, const LeaseOptions& lease, bool reports_waits)
    : context_(context), key_(key.str()), reports_waits_(reports_waits) {
  if (options) call_.emplace(client, key, *options, lease);
}

bool OnceSteps::with_progress(const std::function<bool(const OnceRun::OnWait&)>& step) const {
  if (!reports_waits_) return step({});
  std::mutex mutex;
  std::string line;
  const auto describe = [&](Progress::Scope) {
    const std::scoped_lock lock(mutex);
    return line;
  };
  std::optional<Progress> progress;
  return step([&](std::string_view what) {
    const std::scoped_lock lock(mutex);
    line = fmt::format("{} is waiting for {}", printable(key_), printable(with_flags(what)));
    try {
      if (!progress) progress.emplace(context_, describe);
    } catch (const std::system_error&) {
      // The thread for progress messages could not be started. The wait works without them.
    }
  });
}

std::optional<int> OnceSteps::prepare(Millis& wait, const StopOnSignal& signals) {
  const auto step = [&](const OnceRun::OnWait& on_wait) { return call_->prepare(wait, signals.token(), on_wait); };
  if (!call_) return std::nullopt;
  const bool may_run = with_progress(step);
  if (may_run) return std::nullopt;
  return report_skip(signals);
}

std::optional<int> OnceSteps::acquire(Millis wait, const OnceRun::Request& request, bool hides_busy,
                                      const StopOnSignal& signals) {
  if (!call_) {
    (void)request(wait, signals.token());
    return std::nullopt;
  }
  const OnceResult& result = call_->result();
  const auto has_started = [&] { return result.last_run && result.last_run->period == result.period; };
  // If the run of an earlier period hangs, the tool normally reports that when its wait for the lease times out. With
  // --wait forever there is no timeout, so print a warning now.
  const bool earlier_period_is_running =
      result.last_run && result.last_run->state == RunState::running && !has_started();
  if (wait == forever && earlier_period_is_running) {
    print_error(fmt::format("job {}: period {} is still running, since {}; {} waits for it", printable(key_),
                            result.last_run->period, utc_text(result.last_run->started_at), result.period));
  }
  Error request_error;
  const auto noted_request = [&](Millis limit, const std::stop_token& stop) {
    request_error = request(limit, stop);
    return request_error;
  };
  if (call_->acquire(wait, noted_request, signals.token())) return std::nullopt;
  // The option --busy-exit lets a busy lease count as a success. That is right only if another machine is running the
  // job for this period. If no such run is recorded, nobody may be running the job, and the tool must fail to show
  // that. But the holder may be just about to record its start, so wait a little longer first.
  const auto is_skipped = [&] { return hides_busy && result.outcome == OnceOutcome::busy && !has_started(); };
  if (is_skipped()) {
    const bool acquired = call_->acquire(time_to_record_start, noted_request, signals.token());
    if (acquired) return std::nullopt;
  }
  if (is_skipped()) {
    throw Failure(Exit::busy, "busy",
                  fmt::format("period {} was not started, and no other process is running it: {}", result.period,
                              printable(result.message)));
  }
  // Leave it to the caller to report a busy lease and its holder. But the outcome is also `busy` if a newer version of
  // redlease wrote the job's record. The request was then cancelled and names no holder, so report that case here.
  if (result.outcome == OnceOutcome::busy && request_error.code == Errc::busy) return std::nullopt;
  return report_skip(signals);
}

std::optional<int> OnceSteps::begin(const Guard& guard, const StopOnSignal& signals) {
  const auto step = [&](const OnceRun::OnWait& on_wait) { return call_->begin(guard, signals.token(), on_wait); };
  if (!call_) return std::nullopt;
  const bool may_run = with_progress(step);
  if (may_run) return std::nullopt;
  return report_skip(signals);
}

void OnceSteps::cancel() {
  if (!call_) return;
  const bool undone = call_->cancel();
  if (undone) return;
  print_error(fmt::format("the recorded start of {} could not be undone, so the run may count as interrupted",
                          printable(key_)));
}

int OnceSteps::finish(const Guard& guard, int exit_code, int stop_signal) {
  if (!call_) return exit_code;
  if (stop_signal != 0) {
    call_->interrupt();
  } else {
    // While the server is unreachable, the library keeps trying to record the result. A signal should end those
    // retries, but no thread listens for signals at this point. So `on_retry` checks for a pending signal before each
    // retry.
    std::stop_source give_up;
    bool has_said_so = false;
    const auto on_retry = [&](std::string_view what) {
      if (!has_said_so) {
        has_said_so = true;
        context_.printer().remark(
            fmt::format("the result of {} is waiting for {}", printable(key_), printable(with_flags(what))));
      }
      if (StopOnSignal::has_come()) give_up.request_stop();
    };
    call_->finish(guard, exit_code, give_up.get_token(), on_retry);
  }
  if (call_->result().error) print_error(printable(with_flags(call_->result().message)));
  return stop_signal != 0 && exit_code == 0 ? 128 + stop_signal : exit_code;
}

int OnceSteps::report_skip(const StopOnSignal& signals) const {
  if (signals.signal() != 0) throw interrupted(signals.signal(), "while waiting for " + printable(key_));
  const OnceResult& result = call_->result();
  const Exit exit = exit_for_skip(result);
  const std::string outcome(to_string(result.outcome));
  Json out{{"key", key_}, {"outcome", outcome}, {"period", result.period}, {"last_run", run_json(result.last_run)}};
  std::string message = printable(with_flags(result.message));
  if (exit == Exit::ok) {
    context_.printer().remark(message);
  } else {
    const std::string advice = advice_for(exit, context_, key_);
    if (!advice.empty()) message = with_sentence(message, advice);
    print_error(message);
    out["error"] = {{"code", outcome}, {"message", message}};
  }
  if (context_.json()) print_json(out);
  return number(exit);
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
          {"exit_code", run->exit_code ? Json(*run->exit_code) : Json()},
          {"previous_success", run->previous_success.empty() ? Json() : Json(run->previous_success)}};
}

}  // namespace redlease::cli
