// run: runs a command while holding a lease.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "cli/commands/commands.hpp"
#include "cli/commands/kinds.hpp"
#include "cli/commands/once.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/exit_code.hpp"
#include "cli/input/flags.hpp"
#include "cli/input/lease_options.hpp"
#include "cli/input/quantity.hpp"
#include "cli/process/command.hpp"
#include "cli/process/events.hpp"
#include "cli/process/stop_on_signal.hpp"
#include "cli/process/supervisor.hpp"
#include "cli/terminal/output.hpp"
#include "lease/guard_sequence.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

struct RunInput {
  detail::Wanted wanted;  // KEY is the first name
  LeaseOptions options;
  std::optional<Millis> grace, max_hold;
  std::optional<OnceOptions> once;
  int busy_exit{number(Exit::busy)};
};

TimeLimits limits_of(const RunInput& given) {
  TimeLimits limits;
  limits.grace = given.grace.value_or(std::min<Millis>(given.options.ttl / 3, 10s));
  limits.stop = std::max(limits.grace, given.options.stop_before);
  if (limits.stop > given.options.ttl / 2) {
    throw Failure(Exit::usage, "usage",
                  fmt::format("the command would be told to stop {} before the end of a ttl of {}: --grace and "
                              "--stop-before may be at most half the --ttl",
                              show(limits.stop), show(given.options.ttl)));
  }
  if (given.max_hold && *given.max_hold <= limits.stop) {
    throw Failure(Exit::usage, "usage",
                  fmt::format("with --max-hold {} the command would be told to stop at once: it must be longer than "
                              "--grace and --stop-before ({})",
                              show(*given.max_hold), show(limits.stop)));
  }
  return limits;
}

// Throws for a request that is invalid or unsound. Sends nothing.
void check_request(Client& client, const RunInput& given) {
  if (given.once && given.wanted.share.kind != Share::Kind::exclusive) {
    throw Failure(Exit::usage, "usage",
                  "a job that runs once per period needs an exclusive lease, so that its runs cannot overlap: leave "
                  "--shared and --limit out");
  }
  detail::Wanted sorted = given.wanted;
  prepare_request(*LeaseMaker::core(client), sorted, given.options);
}

// This process's environment, plus the variables that identify the lease. Those of an enclosing run are left out: its
// fence must not pass for this lease's.
std::vector<std::string> environment_of(const Context& context, std::map<std::string, std::string> ours,
                                        const RunRecord* run) {
  ours.merge(context.environment());
  if (run != nullptr) {
    ours["REDLEASE_PERIOD"] = run->period;
    ours["REDLEASE_ATTEMPT"] = fmt::format("{}", run->attempt);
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

// Releases the lease at once if the work has not begun, whatever --min-hold says, so that another machine can do it.
struct NotBegun {
  ~NotBegun() {
    if (!begun) (void)give_back();
  }
  /// Says what became of the lease.
  std::string give_back() {
    begun = true;
    once.cancel();
    waive_min_hold(guards);
    switch (guards.release()) {
      case ReleaseOutcome::released: return "the lease was given back";
      case ReleaseOutcome::not_held: return "the lease had ended already";
      case ReleaseOutcome::unknown:
      case ReleaseOutcome::unavailable: break;
    }
    return "the lease could not be given back and may stay until it expires: " + user_message(guards.last_error());
  }

  GuardSet<LeaseGuard>& guards;
  OnceSteps& once;
  bool begun{false};
};

int hold(const Context& context, GuardSet<LeaseGuard>& guards, StopOnSignal& signals, LastRenewal& renewals,
         OnceSteps& once, const RunInput& given) {
  NotBegun work{guards, once};
  if (const int signal = signals.end()) throw interrupted(signal, "before the command was started");
  Events events;
  TimeLimits limits = limits_of(given);
  if (given.max_hold) limits.cap = deadline_in(*given.max_hold);
  limits.renewal = op_timeout_of(given.options, context.on_disk());
  const LeaseGuard& guard = guard_for(guards, given.wanted.keys.front());
  if (const auto exit = once.begin(guard)) return *exit;
  guards.ensure_held();
  const std::string names = names_of(guards);
  Watchdog watchdog(context.inherited, guards.deadline(), names);
  Terminal terminal;
  const bool in_foreground = terminal.for_us_alone();
  Command command(context.command, environment_of(context, lease_variables(given.wanted, guards), once.run()),
                  context.inherited, watchdog, terminal, in_foreground);
  work.begun = true;
  Supervisor supervisor(context, events, terminal, in_foreground, command, watchdog, guards, renewals, limits);
  const int status = supervisor.run();
  if (const auto failure = command.start_failure()) {
    throw Failure(failure->exit, failure->code, fmt::format("{}; {}", failure->what(), work.give_back()));
  }
  if (!supervisor.cut_short()) once.finish(guard, status);
  const ReleaseOutcome released = guards.release();
  if (supervisor.cut_short()) {
    print_error(fmt::format("the command ended with exit code {}", status));
    return number(Exit::lost);
  }
  if (released == ReleaseOutcome::not_held) {
    print_error(
        fmt::format("{} was lost while the command ran, which was seen only when it had ended (with exit code "
                    "{}): what it did last may have met another holder",
                    printable(most_at_risk(guards).key().str()), status));
    return number(Exit::lost);
  }
  if (released != ReleaseOutcome::released) {
    context.remark(fmt::format("{} could not be given back and stays until its ttl has passed: {}", names,
                               user_message(guards.last_error())));
  }
  // This signal is blocked, so it stays pending until die_if_interrupted() in main.cpp lets it through.
  if (const int signal = command.killed_by(); signal == SIGINT || signal == SIGQUIT) {
    (void)::kill(supervisor.had_terminal() ? 0 : ::getpid(), signal);
  }
  return status;
}

int run(const Context& context, const RunInput& given) {
  const TimeLimits limits = limits_of(given);
  if (context.command.empty()) {
    throw Failure(Exit::usage, "usage", "no command is given: put it after --, at the end of the line");
  }
  const auto renewals = std::make_shared<LastRenewal>();
  StopOnSignal signals;
  ClientOptions base;
  base.observer = renewals;
  Client client = context.client(std::move(base));
  check_request(client, given);
  LeaseOptions options = given.options;
  options.stop_before = limits.stop;  // so that the lease is renewed early enough
  // Not the stop token: it fires only once, and may have fired for stop_before already.
  options.on_lost = [renewals](LossCause) { renewals->wake(); };
  OnceSteps once(context, client, given.wanted.keys.front(), given.once, options);
  if (const auto exit = once.prepare(options.wait, signals)) return *exit;
  auto guards = guards_or_explain(context, client, given.wanted, options, signals, given.busy_exit);
  if (!guards) return given.busy_exit;
  return hold(context, *guards, signals, *renewals, once, given);
}

}  // namespace

void add_run(CLI::App& app, Context& context) {
  auto given = std::make_shared<RunInput>();
  CLI::App* command = app.add_subcommand("run", "Run a command while holding a lease: run KEY [options] -- command …");
  const auto kind_options = add_kind_options(*command);
  add_lease_options(*command, given->options);
  add_duration(*command, "--stop-before", given->options.stop_before,
               "Tell the command to stop (SIGTERM) so long before the lease would be lost");
  add_duration(*command, "--grace", given->grace,
               "How long the command gets between SIGTERM and SIGKILL; default a third of the ttl, at most 10s");
  add_duration(*command, "--max-hold", given->max_hold, "End the command after so long, in the same way");
  add_duration(
      *command, "--min-hold", given->options.min_hold,
      "Keep others from the lease for at least so long, also when the command has ended: for cron, whose clocks "
      "differ");
  add_busy_exit(*command, given->busy_exit);
  const auto once_options = add_once_options(*command);
  command->callback([&context, given, kind_options, once_options] {
    given->once = once_options();
    given->options.op_timeout = context.op_timeout();
    context.action = [&context, given, kind_options] {
      given->wanted = kind_options();
      return run(context, *given);
    };
  });
}

}  // namespace redlease::cli
