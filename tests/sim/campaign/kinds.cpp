#include "kinds.hpp"

#include <algorithm>

#include "history.hpp"
#include "redlease/leader.hpp"
#include "redlease/once.hpp"
#include "support/any_guard.hpp"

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
      sleep_for(hold_time);
      if (const auto cause = guard.loss()) {
        world.checker.on_lost(call, *cause, options);
        for (const Call signal{call.machine, call.actor, call.key}; !guard.stop.stop_requested(); sleep_for(1ms))
          signal.expect_within(0ms, "the stop signal");
      }
      call.record("is released");
    });
  }

  void lead() const {
    std::stop_source resign;
    bool deposed = false;
    run_as_leader(client, call.key, options, resign.get_token(), [&](const std::stop_token& term, FencingToken fence) {
      // A leader has only its stop token, which is late after a pause.
      const Checker::Holder holder(world.checker, call, options, fence, [&] {
        const bool paused = call.machine.host.is_paused() || call.machine.paused > call.paused_before;
        return term.stop_requested() || paused ? Deadline::min() : Deadline::max();
      });
      call.record("leads");
      sleep_for(hold_time);
      deposed = term.stop_requested();
      if (one_in(2) || world.phase != World::Phase::faults) resign.request_stop();
    });
    if (deposed && !resign.stop_requested())
      report_violation("leader", call.key, fmt::format("was lost, and {} did not stand again", call.actor));
  }

  void run_job() const {
    const OnceOptions once{.period = 300ms, .attempts = world.scenario.attempts};
    const auto report = [&](const std::string& period, std::string_view what) {
      report_violation("once", call.key, fmt::format("{} {}", period, what));
    };
    const auto work = [&](const LeaseGuard& guard, const RunRecord& run) {
      const Checker::Holder holder(world.checker, call, options, guard.fencing_token(),
                                   [&] { return guard.deadline(); });
      call.record(fmt::format("starts {}, attempt {}", run.period, run.attempt));
      JobPeriod& period = world.periods[call.key + run.period];
      period.first_request = std::min(period.first_request, call.begin);
      if (!world.checker.exclusion.applies_since(period.first_request)) {
        if (++period.starts > once.attempts) report(run.period, "has started too often");
        if (period.confirmed && guard.held()) report(run.period, "has started after its success");
      }
      sleep_for(hold_time);
      if (one_in(2)) return 1;
      period.succeeded = true;
      return 0;
    };
    const OnceResult result = run_once(client, call.key, once, options, work, stop);
    call.record(result.message);
    JobPeriod& period = world.periods[call.key + result.period];
    if (result.done() && !period.succeeded) report(result.period, "counts as done without a success");
    if (result.outcome == OnceOutcome::succeeded && !result.error) period.confirmed = true;
  }

  World& world;
  Client& client;
  const Call& call;
  const LeaseOptions& options;
  std::stop_token stop;
  Duration hold_time;
};

}  // namespace

void contend_with_any_kind(World& world, Client& client, const Call& call, LeaseOptions options,
                           const std::stop_token& stop, Duration hold_time) {
  options.min_hold.reset();
  Turn turn{world, client, call, options, stop, hold_time};
  const bool is_job = call.key.starts_with("job:");
  if (is_job && !world.scenario.is(Topology::quorum) && one_in(3)) return turn.run_job();

  const bool leads = options.wait > 0ms && one_in(5);
  if (leads && is_job && one_in(4)) {  // its lease ends during its work
    options = {.ttl = std::chrono::ceil<Millis>(6 * world.scenario.min_timeout), .wait = options.wait, .renew = false};
    turn.hold_time = 2 * options.ttl;
  }
  // A late name is still tried once, a waiter leaves its queue, and an earlier name is released.
  const auto on_return = [&] { call.expect_within(options.wait + 4 * op_timeout_of(options), "a guard's acquire"); };
  const std::string other = is_job ? world.shared_key() : call.key;
  try {
    leads ? turn.lead()
          : turn.hold(choose_request(world, call.key, other == call.key ? other + 'b' : other), on_return);
  } catch (const AcquireError& error) {
    call.record(error.what());
    if (!leads) on_return();
  }
}

void take_fair_turns(World& world, Client& client, const Machine& machine, const std::string& actor) {
  if (!world.scenario.all_kinds) return;
  const bool is_baseline = world.phase == World::Phase::baseline;
  const std::string key = is_baseline ? "fair:before" : "fair:after";
  const Duration transit = 5ms + 40 * world.scenario.latency;  // to connect and queue, or to learn of a grant
  const LeaseOptions options{.ttl = 3s, .wait = 5s, .label = actor};
  for (int round = 0; round < 3; ++round) {
    const Call call{machine, actor, key};
    world.rivals[actor] = call.begin;
    try {
      Turn{world, client, call, options, {}, transit}.hold(choose_request(world, key, key + '2'),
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
