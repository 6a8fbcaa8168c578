// The command `run`. It acquires a lease, starts the user's command as a child process, and releases the lease when
// that command has ended. In between, the Supervisor (process/supervisor.hpp) watches both.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/kinds.hpp"
#include "cli/commands/lease_options.hpp"
#include "cli/commands/once.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/leases/release_retries.hpp"
#include "cli/process/command.hpp"
#include "cli/process/events.hpp"
#include "cli/process/supervisor.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

struct RunInput {
  LeaseOptions options;
  std::optional<Millis> grace, max_hold;
  std::optional<OnceOptions> once;
  int busy_exit{number(Exit::busy)};
  bool signal_command_only{};
};

StopPolicy policy_of(const RunInput& given) {
  StopPolicy policy;
  policy.grace = given.grace.value_or(std::min<Millis>(given.options.ttl / 3, 10s));
  policy.stop = std::max(policy.grace, given.options.stop_before);
  if (policy.stop > given.options.ttl / 2) {
    throw Failure(Exit::usage, "usage",
                  fmt::format("the command would get SIGTERM {} before the end of a ttl of {}: --grace and "
                              "--stop-before may be at most half the --ttl",
                              show(policy.stop), show(given.options.ttl)));
  }
  if (given.max_hold == 0ms)
    throw Failure(Exit::usage, "usage", "--max-hold 0 would stop the command at once: omit it for no limit");
  policy.signal_command_only = given.signal_command_only;
  return policy;
}

// Returns the environment for the user's command: that of this process, plus the variables that describe the lease. If
// this process was itself started by `redlease run`, the outer lease's variables are removed, so that the command
// cannot mistake the outer fence for its own.
std::vector<std::string> environment_of(const Context& context, std::map<std::string, std::string> ours,
                                        const RunRecord* run) {
  ours.merge(context.environment());
  if (run != nullptr) {
    ours["REDLEASE_PERIOD"] = run->period;
    ours["REDLEASE_ATTEMPT"] = fmt::format("{}", run->attempt);
    ours["REDLEASE_PREVIOUS_SUCCESS"] = run->previous_success;
  }
  std::vector<std::string> out;
  for (char** entry = ::environ; *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const std::string name(text.substr(0, text.find('=')));
    if (!ours.contains(name) && !is_lease_variable(name)) out.emplace_back(text);
  }
  for (const auto& [name, value] : ours) out.push_back(fmt::format("{}={}", name, value));
  return out;
}

// Returns the time at which to stop retrying a failed release. Once all of the guard's leases have expired, there is
// nothing left to release.
Deadline end_of_retries(const Guard& guard) {
  const Deadline last_expiry = std::ranges::max(guard.grants(), {}, &Guard::Grant::deadline).deadline;
  return std::min(last_expiry, deadline_in(ReleaseRetries::max_time));
}

// Releases the lease at once if the work has not begun, whatever --min-hold says, so that another machine can do it.
struct CancelUnlessBegun {
  ~CancelUnlessBegun() {
    if (!begun) (void)cancel();
  }
  /// Undoes a job's recorded start and releases the lease. Returns a phrase for an error message, which tells the user
  /// whether the release worked.
  std::string cancel() {
    begun = true;
    once.cancel();
    const ReleaseRetries::Report release = retries.release([&] { return guard.cancel(); }, end_of_retries(guard));
    if (release.first_try == ReleaseOutcome::not_held) return "the lease had already ended";
    if (!release.may_be_held) return "the lease was released";
    return "the lease could not be released and may stay held until it expires: " + user_message(guard.last_error());
  }

  Guard& guard;
  OnceSteps& once;
  ReleaseRetries& retries;
  bool begun{false};
};

int hold(const Context& context, Guard& guard, StopOnSignal& signals, LastRenewal& renewals, ReleaseRetries& retries,
         OnceSteps& once, const Request& request, const RunInput& given) {
  CancelUnlessBegun work{guard, once, retries};
  if (const auto skipped = once.begin(guard, signals)) return *skipped;
  if (const int signal = signals.end()) throw interrupted(signal, "before the command was started");
  Events events;
  StopPolicy policy = policy_of(given);
  if (given.max_hold) policy.cap = deadline_in(*given.max_hold);
  policy.renewal = given.options.op_timeout_or_default();
  guard.ensure_held();
  const std::string names = names_of(guard);
  // The owner token would be a poor mark of the command's processes, because users pass it on to others.
  const std::string run_id = OwnerToken::generate().str();
  Watchdog watchdog(context.inherited, policy.kill_time(guard), names, run_id);
  std::map<std::string, std::string> variables = lease_variables(request, guard);
  variables["REDLEASE_RUN_ID"] = run_id;
  Terminal terminal;
  const bool in_foreground = terminal.for_us_alone();
  Command command(context.command, environment_of(context, std::move(variables), once.run()), context.inherited,
                  watchdog, terminal, in_foreground);
  work.begun = true;
  Supervisor supervisor(events, terminal, in_foreground, command, watchdog, guard, renewals, policy);
  const Ending ending = supervisor.run();
  if (const auto failure = command.start_failure()) {
    throw Failure(failure->exit, failure->code, fmt::format("{}; {}", failure->what(), work.cancel()));
  }
  // At a terminal, Ctrl-C reaches only the user's command, so the tool learns of it from how that command ended.
  const bool is_interrupted = in_foreground && (command.killed_by() == SIGINT || command.killed_by() == SIGQUIT);
  const bool must_stop = ending.was_told_to_stop || is_interrupted;
  // If the server is unreachable, the release is retried until `give_up`, unless the user has told the tool to stop.
  // The deadline is fixed now, so that the time spent on recording a job's result counts towards it.
  const Deadline give_up = must_stop ? LeaseClock::now() : end_of_retries(guard);
  int exit = number(Exit::lost);
  if (!ending.cut_short) exit = once.finish(guard, ending.status, ending.stop_signal);
  const ReleaseRetries::Report release = retries.release([&] { return guard.release(); }, give_up);
  if (ending.cut_short || ending.stopped_for_lease) {
    print_error(fmt::format("the command ended with exit code {}", ending.status));
    return number(Exit::lost);
  }
  if (release.first_try == ReleaseOutcome::not_held) {
    print_error(
        fmt::format("{} was lost while the command ran, and this was noticed only after it had ended (with exit code "
                    "{}): the command may have overlapped with another holder",
                    printable(most_at_risk(guard).key.str()), ending.status));
    return number(Exit::lost);
  }
  if (release.may_be_held) {
    context.printer().remark(fmt::format("{} could not be released and stays held until it expires: {}", names,
                                         user_message(guard.last_error())));
  }
  // If SIGINT or SIGQUIT killed the command, send the same signal to this process, so that a calling shell script stops
  // too. If the command had the terminal, the rest of our process group missed the signal, so send it to the whole
  // group (pid 0). In this process, the signal stays blocked until die_if_interrupted() in main.cpp lets it through.
  if (const int signal = command.killed_by(); signal == SIGINT || signal == SIGQUIT) {
    (void)::kill(ending.had_terminal ? 0 : ::getpid(), signal);
  }
  // The Supervisor has consumed the SIGTERM that ended the command. Make it pending again, for die_if_interrupted().
  if (exit == 128 + SIGTERM && ending.got_sigterm) (void)::raise(SIGTERM);
  return exit;
}

int run(const Context& context, const Request& request, const RunInput& given) {
  const StopPolicy policy = policy_of(given);
  if (context.command.empty()) {
    throw Failure(Exit::usage, "usage", "no command given: put it after --, at the end of the line");
  }
  if (given.once && request.target.share().kind != Share::Kind::exclusive) {
    throw Failure(Exit::usage, "usage",
                  "a job that runs once per period needs an exclusive lease, so that its runs cannot overlap: remove "
                  "--shared and --limit");
  }
  const auto renewals = std::make_shared<LastRenewal>();
  const auto report = std::make_shared<AcquireReport>(context, given.busy_exit);
  const auto retries = std::make_shared<ReleaseRetries>(context);
  StopOnSignal signals;
  const Client client = context.client({.observer = {renewals, report, retries}});
  LeaseOptions options = given.options;
  // Tell the library when the command would get SIGTERM, so that it renews the lease before then.
  options.stop_before = policy.stop;
  // Wake the Supervisor when the lease is lost. The guard's stop token is not enough for that, because it fires only
  // once. It already fires `stop_before` ahead of the lease's deadline, and could not report a loss after that.
  options.on_lost = [renewals](LossCause) { renewals->wake(); };
  OnceSteps once(context, client, request.keys.front(), given.once, options, reports_busy(given.busy_exit));
  auto wait_left = std::chrono::ceil<Millis>(options.wait);
  if (const auto exit = once.prepare(wait_left, signals)) return *exit;
  BasicAcquireResult<Guard> guard;
  const auto acquire = [&](Millis wait, const std::stop_token& stop) {
    options.wait = wait;
    guard = report->request(client, request.target, options, stop);
    return guard.error();
  };
  const bool hides_busy = given.busy_exit != number(Exit::busy);
  if (const auto exit = once.acquire(wait_left, acquire, hides_busy, signals)) return *exit;
  if (guard) return hold(context, *guard, signals, *renewals, *retries, once, request, given);
  report->explain(guard.outcome(), guard.error(), guard.busy(), signals.signal());
  return given.busy_exit;
}

}  // namespace

void add_run(CLI::App& app, Context& context) {
  auto given = std::make_shared<RunInput>();
  CLI::App* command = app.add_subcommand("run", "Run a command while holding a lease");
  command->footer("redlease run backup --ttl 1m --wait 10m -- ./backup.sh");
  const auto kind_options = add_kind_options(*command, KeyCount::several);
  add_lease_options(*command, given->options);
  add_duration(*command, "--renew-interval", given->options.renew_interval,
               "Renew this often, at most a third of the ttl; default about twice a second");
  add_duration(
      *command, "--stop-before", given->options.stop_before,
      "If renewals fail, send SIGTERM this long before the lease expires, or --grace before if that is longer");
  add_duration(*command, "--grace", given->grace,
               "The time between SIGTERM and SIGKILL; default a third of the ttl, at most 10s");
  add_duration(*command, "--max-hold", given->max_hold,
               "Send the command SIGTERM after this long, and SIGKILL after --grace more");
  command->add_flag("--signal-command-only", given->signal_command_only,
                    "For a service that stops its own workers: forward signals only to the command, and stop what is "
                    "left when it has ended");
  add_duration(*command, "--min-hold", given->options.min_hold,
               "Keep the lease busy for at least this long, even if the command ends sooner");
  add_busy_exit(*command, given->busy_exit);
  const auto once_options = add_once_options(*command);
  command->callback([&context, given, kind_options, once_options] {
    given->options.op_timeout = context.op_timeout();
    context.action = [&context, given, kind_options, once_options] {
      given->once = once_options();
      return run(context, kind_options(), *given);
    };
  });
}

}  // namespace redlease::cli
