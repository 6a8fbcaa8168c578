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
#include "lease/core.hpp"

namespace redlease::cli {
namespace {

using namespace std::chrono_literals;

struct RunInput {
  std::string key;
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

// This process's environment, plus the variables that identify the lease.
std::vector<std::string> environment_of(const Context& context, const LeaseGuard& guard, const RunRecord* run) {
  std::map<std::string, std::string> ours = context.environment();
  ours["REDLEASE_KEY"] = guard.key().str();
  ours["REDLEASE_TOKEN"] = guard.token().str();
  ours["REDLEASE_FENCE"] = fmt::format("{}", static_cast<std::uint64_t>(guard.fencing_token()));
  if (run != nullptr) {
    ours["REDLEASE_PERIOD"] = run->period;
    ours["REDLEASE_ATTEMPT"] = fmt::format("{}", run->attempt);
  }
  std::vector<std::string> out;
  for (char** entry = ::environ; *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    if (!ours.contains(std::string(text.substr(0, text.find('='))))) out.emplace_back(text);
  }
  for (const auto& [name, value] : ours) out.push_back(fmt::format("{}={}", name, value));
  return out;
}

// Releases the lease at once if the work has not begun, whatever --min-hold says, so that another machine can do it.
// Must be destroyed before any other owner of the lease.
struct NotBegun {
  ~NotBegun() {
    if (!begun) (void)give_back();
  }
  /// Says what became of the lease.
  std::string give_back() {
    begun = true;
    once.cancel();
    Lease lease = client.adopt(key, token, {.ttl = options.ttl, .op_timeout = options.op_timeout});  // no min_hold
    switch (lease.release()) {
      case ReleaseOutcome::released: return "the lease was given back";
      case ReleaseOutcome::not_held: return "the lease had ended already";
      case ReleaseOutcome::unknown:
      case ReleaseOutcome::unavailable: break;
    }
    return "the lease could not be given back and may stay until it expires: " + user_message(lease.last_error());
  }

  Client& client;
  const LeaseKey& key;
  const OwnerToken& token;
  const LeaseOptions& options;
  OnceSteps& once;
  bool begun{false};
};

int hold(const Context& context, Client& client, Events& events, Lease lease, LastRenewal& renewals, OnceSteps& once,
         const RunInput& given) {
  TimeLimits limits = limits_of(given);
  if (given.max_hold) limits.cap = deadline_in(*given.max_hold);
  LeaseOptions options = given.options;
  limits.renewal = op_timeout_of(options, context.on_disk());
  options.stop_before = limits.stop;  // so that the lease is renewed early enough
  // Not the stop token: it fires only once, and may have fired for stop_before already.
  options.on_lost = [&events](LossCause) { events.wake(); };
  LeaseMaker::state(lease)->unused = true;  // if the guard cannot be made, min_hold does not apply
  LeaseGuard guard(client, std::move(lease), options);
  NotBegun work{client, guard.key(), guard.token(), options, once};
  if (const auto exit = once.begin(guard)) return *exit;
  const std::string key = printable(guard.key().str());
  Watchdog watchdog(context.inherited, guard.deadline(), key);
  Terminal terminal;
  const bool in_foreground = terminal.for_us_alone();
  Command command(context.command, environment_of(context, guard, once.run()), context.inherited, watchdog, terminal,
                  in_foreground);
  work.begun = true;
  Supervisor supervisor(context, events, terminal, in_foreground, command, watchdog, guard, renewals, limits);
  const int status = supervisor.run();
  if (const auto failure = command.start_failure()) {
    throw Failure(failure->exit, failure->code, fmt::format("{}; {}", failure->what(), work.give_back()));
  }
  if (!supervisor.cut_short()) once.finish(guard, status);
  const ReleaseOutcome released = guard.release();
  if (supervisor.cut_short()) {
    print_error(fmt::format("the command ended with exit code {}", status));
    return number(Exit::lost);
  }
  if (released == ReleaseOutcome::not_held) {
    print_error(
        fmt::format("{} was lost while the command ran, which was seen only when it had ended (with exit code "
                    "{}): what it did last may have met another holder",
                    key, status));
    return number(Exit::lost);
  }
  if (released != ReleaseOutcome::released) {
    context.remark(fmt::format("{} could not be given back and stays until its ttl has passed: {}", key,
                               user_message(guard.last_error())));
  }
  // This signal is blocked, so it stays pending until die_if_interrupted() in main.cpp lets it through.
  if (const int signal = command.killed_by(); signal == SIGINT || signal == SIGQUIT) {
    (void)::kill(supervisor.had_terminal() ? 0 : ::getpid(), signal);
  }
  return status;
}

int run(const Context& context, const RunInput& given) {
  (void)limits_of(given);  // checked before anything is sent
  if (context.command.empty()) {
    throw Failure(Exit::usage, "usage", "no command is given: put it after --, at the end of the line");
  }
  const LeaseKey key(given.key);
  const auto renewals = std::make_shared<LastRenewal>();
  StopOnSignal signals;
  ClientOptions base;
  base.observer = renewals;
  Client client = context.client(std::move(base));
  LeaseOptions options = given.options;
  OnceSteps once(context, client, key, given.once, options);
  if (const auto exit = once.prepare(options.wait, signals)) return *exit;
  auto result = acquire_and_report(context, client, key, options, signals.token(), given.busy_exit);
  const int signal = signals.end();
  auto lease = lease_or_explain(context, std::move(result), key, signal, given.busy_exit);
  if (!lease) return given.busy_exit;
  NotBegun work{client, key, lease->token(), given.options, once};
  if (signal != 0) throw interrupted(signal, "before the command was started");
  Events events;
  work.begun = true;  // from here on, hold() gives the lease back
  return hold(context, client, events, std::move(*lease), *renewals, once, given);
}

}  // namespace

void add_run(CLI::App& app, Context& context) {
  auto given = std::make_shared<RunInput>();
  CLI::App* command = app.add_subcommand("run", "Run a command while holding a lease: run KEY [options] -- command …");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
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
  command->callback([&context, given, once_options] {
    given->once = once_options();
    given->options.op_timeout = context.op_timeout();
    context.action = [&context, given] { return run(context, *given); };
  });
}

}  // namespace redlease::cli
