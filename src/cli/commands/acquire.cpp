// The commands `acquire`, `renew` and `release`, with which a shell script holds a lease across several steps.
// `acquire` prints the owner token, and the script passes it to the other two.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/kinds.hpp"
#include "cli/commands/lease_options.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/leases/release_retries.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::cli {
namespace {

Json held_lease_json(const Lease& lease) {
  const auto fence = lease.fencing_token();
  Json out{{"key", lease.key().str()}, {"token", lease.token().str()}};
  out["fence"] = fence ? Json(static_cast<std::uint64_t>(*fence)) : Json();
  out["valid_ms"] = lease.remaining().count();
  return out;
}

// Prints the owner token for the calling script. Printing can block for a long time, so this checks afterwards that the
// lease is still held. Throws Failure if it is not, or if the token could not be printed.
void print_owner_token(const Context& context, const Lease& lease, const StopOnSignal& signals) {
  if (signals.signal() != 0) throw interrupted(signals.signal(), "before the token was printed");
  if (context.json()) {
    print_json(held_lease_json(lease));
  } else {
    print(lease.token().str() + "\n");
  }
  if (!lease.held()) {
    throw Failure(Exit::lost, "lost",
                  fmt::format("{} was lost before its token was printed: this process was paused, or the reader of "
                              "its output was too slow",
                              printable(lease.key().str())));
  }
}

// Converts the request into a target for a plain Lease. `acquire` needs no guard, because it takes only one name and
// does not renew it.
Target<Lease> lease_target(const Request& request) {
  const LeaseKey& key = request.keys.front();
  const Share& share = request.target.share();
  if (share.kind == Share::Kind::reader) return shared_lease(key);
  if (share.kind == Share::Kind::semaphore) return semaphore(key, {.limit = share.limit, .permits = share.permits});
  return key;
}

int acquire(const Context& context, const Request& request, const LeaseOptions& options, int busy_exit) {
  context.require_server();
  const StopOnSignal signals;
  const auto report = std::make_shared<AcquireReport>(context, busy_exit);
  const auto retries = std::make_shared<ReleaseRetries>(context);
  const Client client = context.client({.observer = {report, retries}});
  std::optional<Lease> lease = report->acquire(client, lease_target(request), options, signals);
  if (!lease) return busy_exit;
  try {
    print_owner_token(context, *lease, signals);
  } catch (const Failure&) {
    // The calling script may not have received the owner token, without which it cannot release the lease. So release
    // it here.
    const Deadline give_up = std::min(lease->deadline(), deadline_in(ReleaseRetries::max_time));
    (void)retries->release([&] { return lease->release(); }, give_up);
    throw;
  }
  lease->abandon();
  return number(Exit::ok);
}

struct HeldLeaseArguments {
  std::string key, token;
  Millis ttl{LeaseOptions{}.ttl};
};

Lease adopted(Client& client, const HeldLeaseArguments& held, std::optional<Millis> op_timeout) {
  if (held.token.empty()) {
    throw Failure(Exit::usage, "usage",
                  "no token given: set REDLEASE_TOKEN or --token to the token that acquire printed");
  }
  return client.adopt(held.key, OwnerToken(held.token), {.ttl = held.ttl, .op_timeout = op_timeout});
}

int renew(const Context& context, const HeldLeaseArguments& held) {
  context.require_server();
  Client client = context.client();
  Lease lease = adopted(client, held, context.op_timeout());
  const RenewOutcome outcome = lease.renew();
  const Json renewed = held_lease_json(lease);
  const Error error = lease.last_error();
  const auto cause = lease.loss();
  // The calling script still needs the lease, so the Lease's destructor must not release it.
  lease.abandon();
  switch (outcome) {
    case RenewOutcome::renewed:
      if (context.json()) print_json(renewed);
      return number(Exit::ok);
    case RenewOutcome::lost: throw not_held(held.key, cause);
    case RenewOutcome::unknown: throw unknown_outcome(error);
    case RenewOutcome::unavailable: break;
  }
  throw failure(error);
}

int release(const Context& context, HeldLeaseArguments held) {
  context.require_server();
  // `release` has no --ttl, but adopt() needs one. Choose a ttl that is long enough for the --op-timeout.
  held.ttl = std::max(held.ttl, 3 * std::min<Millis>(context.timeout({}), std::chrono::hours(8)));
  // A quorum refuses a ttl that is longer than its quarantine, the time for which a restarted server grants nothing.
  const bool quarantine = context.on_quorum() && context.quarantine() > Millis(0);
  if (quarantine) held.ttl = std::min(held.ttl, context.quarantine());
  const auto retries = std::make_shared<ReleaseRetries>(context);
  Client client = context.client({.observer = retries});
  Lease lease = adopted(client, held, context.op_timeout());
  // The lease is adopted, which means that this process has only its owner token. Renew it before releasing it. Without
  // that renewal, the release would fail in a cluster while the key's slot is being migrated, and in a quorum it would
  // not wake the waiters.
  if (context.on_cluster() || context.on_quorum()) (void)lease.renew();
  // The Client retries a failed release for at most the lease's ttl, so it is useless to wait any longer.
  const Deadline give_up = deadline_in(std::min(held.ttl, ReleaseRetries::max_time));
  const ReleaseRetries::Report report = retries->release([&] { return lease.release(); }, give_up);
  if (report.first_try == ReleaseOutcome::unknown && !report.may_be_held) {
    throw Failure(Exit::unknown, code_name(Errc::unknown_outcome),
                  fmt::format("{} is no longer held with this token at {}. It is unknown whether it was still held "
                              "before the release, because the first try was not confirmed",
                              printable(held.key), client.server()));
  }
  const bool released_by_retry = report.first_try == ReleaseOutcome::unavailable && !report.may_be_held;
  if (!released_by_retry) throw_unless_released(report.first_try, lease);
  if (context.json()) print_json({{"key", held.key}, {"released", true}});
  return number(Exit::ok);
}

void add_held(CLI::App& command, HeldLeaseArguments& held) {
  command.add_option("key", held.key, "The name of the lease")->required()->type_name("KEY");
  command.add_option("--token", held.token, "The token that acquire printed")
      ->envname("REDLEASE_TOKEN")
      ->type_name("TOKEN");
}

}  // namespace

void add_acquire(CLI::App& app, Context& context) {
  struct Given {
    LeaseOptions options;
    int busy_exit{number(Exit::busy)};
  };
  auto given = std::make_shared<Given>();
  CLI::App* command = app.add_subcommand("acquire", "Acquire a lease and print its token, for renew and release");
  command->footer("REDLEASE_TOKEN=$(redlease acquire deploy --ttl 10m) || exit\n  export REDLEASE_TOKEN");
  const auto kind_options = add_kind_options(*command, KeyCount::one);
  add_lease_options(*command, given->options);
  add_busy_exit(*command, given->busy_exit);
  command->callback([&context, given, kind_options] {
    given->options.op_timeout = context.op_timeout();
    context.action = [&context, given, kind_options] {
      return acquire(context, kind_options(), given->options, given->busy_exit);
    };
  });
}

void add_renew(CLI::App& app, Context& context) {
  auto held = std::make_shared<HeldLeaseArguments>();
  CLI::App* command = app.add_subcommand("renew", "Extend a lease to a full ttl from now");
  command->footer("redlease renew deploy --ttl 10m");
  add_held(*command, *held);
  add_duration(*command, "--ttl", held->ttl, "How long the lease lasts without another renewal; default 30s");
  command->callback([&context, held] { context.action = [&context, held] { return renew(context, *held); }; });
}

void add_release(CLI::App& app, Context& context) {
  auto held = std::make_shared<HeldLeaseArguments>();
  CLI::App* command = app.add_subcommand("release", "Release a lease");
  command->footer("redlease release deploy");
  add_held(*command, *held);
  command->callback([&context, held] { context.action = [&context, held] { return release(context, *held); }; });
}

}  // namespace redlease::cli
