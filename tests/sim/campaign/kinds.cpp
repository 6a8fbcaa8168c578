// Workloads for semaphores, readers, several names, leaders and periodic jobs.
#include <algorithm>

#include "history.hpp"
#include "redlease/leader.hpp"
#include "redlease/once.hpp"
#include "support/any_guard.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

using testing_support::GuardRequest;
using testing_support::GuardView;

GuardRequest choose_request(const World& world, const std::string& key, const std::string& other) {
  return testing_support::random_request(dice(), key, other, !world.scenario.is(Topology::quorum));
}

struct Turn {
  void hold(const GuardRequest& request, const std::function<void()>& on_grant) const {
    const Share& share = request.share;
    std::deque<Call> calls;
    for (const LeaseKey& key : request.keys) {
      calls.push_back({call.machine, call.actor, key.str()});
      calls.back().record(fmt::format("as {} of {}, names {}, asynchronous {}", share.permits, share.limit,
                                      request.keys.size(), request.async));
      world.checker.on_request(calls.back());
    }
    request.run(client, options, stop, [&](const GuardView& guard) {
      on_grant();
      std::deque<Checker::Holder> holders;
      for (std::size_t i = 0; i < calls.size(); ++i)
        holders.emplace_back(world.checker, calls[i], options, guard.fences[i], guard.deadline,
                             Place{share, guard.slot});
      const StopSignalCheck signal(call, options, guard.stop, guard.deadline);
      sleep_for(hold_time);
      const std::optional<LossCause> cause = guard.loss();
      signal.finish(!cause);
      // The guard does not tell which name was lost, so a fault at any of them explains it.
      const auto explains = [&](const Call& each) { return world.checker.explains_loss(each, *cause, options); };
      if (cause) world.checker.on_lost(*std::find_if(calls.begin(), calls.end() - 1, explains), *cause, options);
      call.record("is released");
    });
  }

  void lead() const {
    std::stop_source resign;
    bool deposed = false;
    run_as_leader(client, call.key, options, resign.get_token(), [&](const LeaseGuard& term) {
      const auto deadline = [&] { return term.deadline(); };
      const Checker::Holder holder(world.checker, call, options, term.fencing_token(), deadline);
      const StopSignalCheck signal(call, options, term.stop_token(), deadline);
      call.record("leads");
      sleep_for(hold_time);
      signal.finish(term.held());
      deposed = term.stop_token().stop_requested();
      if (one_in(2) || world.phase != World::Phase::faults) resign.request_stop();
    });
    if (deposed && !resign.stop_requested())
      report_violation("leader", call.key, fmt::format("was lost, and {} did not stand again", call.actor));
  }

  void run_job() const {
    const OnceOptions once{.period = 300ms, .attempts = world.scenario.attempts, .retention = std::chrono::days(400)};
    const auto report = [&](const std::string& period, std::string_view what) {
      report_violation("once", call.key, fmt::format("{} {}", period, what));
    };
    std::string token;
    const auto work = [&](const LeaseGuard& guard, const RunRecord& run) {
      const auto deadline = [&] { return guard.deadline(); };
      const Checker::Holder holder(world.checker, call, options, guard.fencing_token(), deadline);
      const StopSignalCheck signal(call, options, guard.stop_token(), deadline);
      token = guard.token().str();
      world.checker.check_record(call, token, Ledger::Stage::start, *once.retention);
      call.record(fmt::format("starts {}, attempt {}", run.period, run.attempt));
      JobPeriod& period = world.periods[call.key + run.period];
      period.first_request = std::min(period.first_request, call.begin);
      if (!world.checker.exclusion.applies_since(call.key, period.first_request)) {
        if (++period.starts > once.attempts) report(run.period, "has started too often");
        if (period.confirmed && guard.held()) report(run.period, "has started after its success");
      }
      sleep_for(hold_time);
      signal.finish(guard.held());
      if (one_in(2)) return 1;
      period.succeeded = true;
      return 0;
    };
    const OnceResult result = run_once(client, call.key, once, options, work, stop);
    call.record(result.message);
    JobPeriod& period = world.periods[call.key + result.period];
    if (result.done() && !period.succeeded) report(result.period, "counts as done without a success");
    if (result.error || (result.outcome != OnceOutcome::succeeded && result.outcome != OnceOutcome::failed)) return;
    world.checker.check_record(call, token, Ledger::Stage::result, *once.retention);
    if (result.outcome == OnceOutcome::succeeded) period.confirmed = true;
  }

  World& world;
  Client& client;
  const Call& call;
  const LeaseOptions& options;
  std::stop_token stop;
  Duration hold_time;
};

}  // namespace

void contend_with_any_kind(const Worker& worker, const Call& call, LeaseOptions options) {
  World& world = worker.world;
  options.min_hold.reset();
  const RandomStop stop(worker);
  Turn turn{world, worker.client, call, options, stop.token(), worker.hold_time(options)};
  const bool is_job = call.key.starts_with("job:");
  if (is_job && !world.scenario.is(Topology::quorum) && one_in(3)) return turn.run_job();

  const bool leads = options.wait > 0ms && one_in(5);
  if (leads && options.max_hold) *options.max_hold += 1s;  // or each term may end before its work, which resigns
  if (leads && is_job && one_in(4)) {                      // its lease ends during its work
    options = {.ttl = std::chrono::ceil<Millis>(6 * world.scenario.min_timeout), .wait = options.wait, .renew = false};
    turn.hold_time = 2 * options.ttl;
  }
  // A late name is still tried once, a waiter leaves its queue, and an earlier name is released.
  const auto on_return = [&] {
    call.expect_within(options.wait + 4 * options.op_timeout_or_default(), "a guard's acquire");
  };
  const std::string other = is_job ? world.shared_key() : call.key;
  try {
    leads ? turn.lead()
          : turn.hold(choose_request(world, call.key, other == call.key ? other + 'b' : other), on_return);
  } catch (const AcquireError& error) {
    call.record(error.what());
    if (!leads) on_return();
  }
}

void take_fair_turns(const Worker& worker) {
  World& world = worker.world;
  const std::string& actor = worker.name;
  if (!world.scenario.all_kinds) return;
  const bool is_baseline = world.phase == World::Phase::baseline;
  const std::string key = is_baseline ? "fair:before" : "fair:after";
  const Duration transit = 5ms + 40 * world.scenario.latency;  // to connect and queue, or to learn of a grant
  const LeaseOptions options{.ttl = 3s, .wait = 5s, .label = actor};
  for (int round = 0; round < 3; ++round) {
    const Call call{worker.process, actor, key};
    world.rivals[actor] = call.begin;
    try {
      Turn{world, worker.client, call, options, {}, transit}.hold(choose_request(world, key, key + '2'),
                                                                  [&] { world.rivals[actor] = Duration::max(); });
    } catch (const AcquireError& error) {
      report_violation("starvation", key, fmt::format("never went to {}: {}", actor, error.what()));
    }
    // After faults, a request may first meet a dead connection.
    if (!is_baseline || world.scenario.is(Topology::quorum)) continue;
    for (const auto& [other, since] : world.rivals) {
      if (since < call.begin - transit)
        report_violation("order", key, fmt::format("went to {} before {}", actor, other));
    }
  }
  world.rivals.erase(actor);
}

}  // namespace redlease::sim
