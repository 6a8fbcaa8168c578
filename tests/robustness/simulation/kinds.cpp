// Workloads for semaphores, readers, several names, leaders and periodic jobs.
#include <algorithm>
#include <list>

#include "framework/clients/any_guard.hpp"
#include "history.hpp"
#include "loss_check.hpp"
#include "redlease/detail/lease/once_run.hpp"
#include "redlease/leader.hpp"
#include "redlease/once.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

using testing_support::GuardRequest;
using testing_support::GuardView;

constexpr Millis job_retention = std::chrono::days(400);

GuardRequest choose_request(const World& world, const std::string& key, const std::string& other) {
  GuardRequest request = testing_support::random_request(dice(), key, other, !world.scenario.is(Topology::quorum));
  // Sometimes add a third name, because the library pipelines its requests only for three or more names.
  if (request.keys.size() > 1 && one_in(3)) request.keys.emplace_back(other + 'c');
  return request;
}

Claim claim_of(const Guard& guard, const Call& call, const Share& share) {
  Claim claim = Claim::of(guard, call.key);
  claim.held_share.share = share;
  return claim;
}

// One use of a lease, as a guard of any kind, as a leader or as a periodic job.
struct Turn {
  void hold(const GuardRequest& request, const std::function<void()>& on_grant) const {
    const Share& share = request.share;
    std::deque<Call> calls;
    for (const LeaseKey& key : request.keys) {
      calls.push_back({call.machine, call.actor, key.str()});
      calls.back().record(fmt::format("as {} of {}, names {}, asynchronous {}", share.permits, share.limit,
                                      request.keys.size(), request.async));
      world.checker.on_request(calls.back());
      if (options.fence_floor) world.checker.on_floor(key.str(), *options.fence_floor);
    }
    OnLostCheck on_lost(call);
    request.run(client, on_lost.added_to(options), stop, [&](const GuardView& view) {
      const Guard& guard = view.guard;
      on_grant();
      std::deque<Checker::Holder> holders;
      for (const Call& each : calls) holders.emplace_back(world.checker, each, options, claim_of(guard, each, share));
      const StopSignalCheck signal(call, options, guard);
      ProgressCheck progress(call, options, guard);
      progress.work_for(hold_time, signal);
      const std::optional<LossCause> cause = guard.loss();
      signal.finish(!cause);
      // The guard does not tell which name was lost, so a fault at any of them explains it.
      const auto explains = [&](const Call& each) { return world.checker.explains_loss(each, *cause, options); };
      if (cause && !progress.has_resumed_too_late())
        world.checker.on_lost(*std::find_if(calls.begin(), calls.end() - 1, explains), *cause, options);
      if (cause && !request.async) on_lost.on_loss();
      call.record("is released");
    });
    on_lost.after_release();
  }

  void lead() const {
    std::stop_source resign;
    bool deposed = false;
    run_as_leader(client, call.key, options, resign.get_token(), [&](const LeaseGuard& term) {
      const Checker::Holder holder(world.checker, call, options, term);
      const StopSignalCheck signal(call, options, term);
      call.record("leads");
      ProgressCheck(call, options, term).work_for(hold_time, signal);
      signal.finish(term.held());
      deposed = term.stop_token().stop_requested();
      if (one_in(2) || world.phase != World::Phase::faults) resign.request_stop();
      if (resign.stop_requested() && !term.stop_token().stop_requested())
        report_violation("leader", call.key, fmt::format("of {}: the stop has not reached the work", call.actor));
    });
    if (deposed && !resign.stop_requested())
      report_violation("leader", call.key, fmt::format("was lost, and {} did not stand again", call.actor));
  }

  void run_job() const {
    std::string token;
    bool was_told_to_stop = false;
    const auto work = [&](const LeaseGuard& guard, const RunRecord& run) {
      token = guard.token().str();
      const int exit_code = do_job(guard, run);
      was_told_to_stop = guard.stop_token().stop_requested();
      return exit_code;
    };
    const OnceResult result = run_once(client, call.key, once_options(), options, work, stop);
    if (was_told_to_stop && world.checker.has_recorded_result(call, token))
      report_job(result.period, "has a result, although its work was told to stop");
    check_job_result(result, token);
  }

  // Tests requests that record a job's start, result or cancellation only after its lease has ended, when another run
  // may have started. With run_once that needs a rare delay, so this function calls the steps of OnceRun itself, and
  // releases the lease between them.
  void run_job_with_late_record() const {
    detail::OnceRun job(client, call.key, once_options(), options);
    LeaseOptions lease = options;
    AcquireResult guard;
    const auto request = [&](Millis wait, const std::stop_token& end_wait) {
      lease.wait = wait;
      guard = client.try_acquire(call.key, lease, end_wait);
      return guard.error();
    };
    auto wait_left = std::chrono::ceil<Millis>(options.wait);
    if (!job.prepare(wait_left, stop) || !job.acquire(wait_left, request, stop))
      return check_job_result(job.result(), {});
    if (one_in(4)) end_unnoticed(*guard);
    if (!job.begin(*guard, stop)) return check_job_result(job.result(), {});
    const bool cancels = one_in(3);
    const int exit_code = cancels ? 0 : do_job(*guard, *job.result().last_run);
    (void)guard->release();
    call.record("is released before the end of its run is recorded");
    sleep_for(dice().up_to(1s));
    if (cancels) {
      (void)job.cancel();
      return;
    }
    job.finish(*guard, exit_code);
    check_job_result(job.result(), guard->token().str());
  }

  // Releases the lease on the server without the guard knowing. If that fails, the guard itself is released instead.
  void end_unnoticed(LeaseGuard& guard) const {
    Lease twin = client.adopt(call.key, guard.token(), {.ttl = options.ttl});
    if (twin.release() != ReleaseOutcome::released) (void)guard.release();
  }

  OnceOptions once_options() const {
    return {.period = 300ms, .attempts = world.scenario.attempts, .retention = job_retention};
  }

  // Simulates the work of a job, and checks that the job was allowed to start. Returns a random exit code.
  int do_job(const LeaseGuard& guard, const RunRecord& run) const {
    const Checker::Holder holder(world.checker, call, options, guard);
    const StopSignalCheck signal(call, options, guard);
    world.checker.check_record(call, guard.token().str(), Ledger::Stage::start, job_retention);
    call.record(fmt::format("starts {}, attempt {}", run.period, run.attempt));
    JobPeriod& period = world.periods[call.key + run.period];
    period.first_request = std::min(period.first_request, call.begin);
    if (!world.checker.exclusion.applies_since(call.key, period.first_request)) {
      if (++period.starts > world.scenario.attempts) report_job(run.period, "has started too often");
      if (period.confirmed && guard.held()) report_job(run.period, "has started after its success");
    }
    ProgressCheck(call, options, guard).work_for(hold_time, signal);
    signal.finish(guard.held());
    if (one_in(2)) return 1;
    period.succeeded = true;
    return 0;
  }

  void check_job_result(const OnceResult& result, const std::string& token) const {
    call.record(result.message);
    JobPeriod& period = world.periods[call.key + result.period];
    if (result.done() && !period.succeeded) report_job(result.period, "counts as done without a success");
    if (result.error || (result.outcome != OnceOutcome::succeeded && result.outcome != OnceOutcome::failed)) return;
    world.checker.check_record(call, token, Ledger::Stage::result, job_retention);
    if (result.outcome == OnceOutcome::succeeded) period.confirmed = true;
  }

  [[noreturn]] void report_job(const std::string& period, std::string_view what) const {
    report_violation("once", call.key, fmt::format("{} {}", period, what));
  }

  World& world;
  Client& client;
  const Call& call;
  const LeaseOptions& options;
  std::stop_token stop;
  Duration hold_time;
};

void take_guard(const Worker& worker, const Turn& turn, const RandomStop& stop) {
  const Call& call = turn.call;
  const LeaseOptions& options = turn.options;
  const std::string other = call.key.starts_with("job:") ? worker.world.shared_key() : call.key;
  const GuardRequest request = choose_request(worker.world, call.key, other == call.key ? other + 'b' : other);
  const bool has_several = request.keys.size() > 1;
  const auto on_return = [&] {
    // The call may take several op_timeouts longer than its wait. After the wait has ended, it still tries a remaining
    // name once, leaves the queue, and releases the names that it has already acquired.
    const Millis op_timeout = options.op_timeout_or_default();
    call.expect_within(std::chrono::ceil<Millis>(options.wait) + 4 * op_timeout, "a guard's acquire");
    stop.on_return(call, has_several ? 2 * op_timeout : 0ms);
  };
  try {
    turn.hold(request, on_return);
  } catch (const AcquireError& error) {
    call.record(error.what());
    on_return();
    // A name may reach its max_hold, expire or be broken before the call has all of them.
    const bool may_have_ended = options.max_hold || (has_several && error.code() == Errc::lost);
    if (!stop.is_requested() && !may_have_ended) worker.check_refusal(call, options, error.outcome());
  }
}

}  // namespace

void contend_with_any_kind(const Worker& worker, const Call& call, LeaseOptions options) {
  World& world = worker.world;
  options.min_hold.reset();
  const RandomStop stop(worker);
  Turn turn{world, worker.client, call, options, stop.token(), worker.hold_time(options)};
  const bool is_job = call.key.starts_with("job:");
  if (is_job && !world.scenario.is(Topology::quorum) && one_in(3)) {
    if (!one_in(5)) return turn.run_job();
    // This job reports no progress between its grant and its work, so it must not have a progress_timeout.
    options.progress_timeout.reset();
    return turn.run_job_with_late_record();
  }

  const bool leads = options.wait > 0ms && one_in(5);
  // A leader resigns only from within its work. With a very short max_hold, every term could end before the work
  // starts, and the leader would never resign.
  if (leads && options.max_hold) *options.max_hold += 1s;
  if (leads && is_job && one_in(4)) {  // let the leader's lease expire during its work
    options = {.ttl = std::chrono::ceil<Millis>(6 * world.scenario.min_timeout), .wait = options.wait, .renew = false};
    turn.hold_time = 2 * options.ttl;
  }
  if (!leads) return take_guard(worker, turn, stop);
  try {
    turn.lead();
  } catch (const AcquireError& error) {
    call.record(error.what());
  }
}

void keep_several_shares(const Worker& worker) {
  struct KeptShare {
    KeptShare(const Worker& of, Call request, const LeaseOptions& options, const Share& share, Guard granted)
        : call(std::move(request)),
          guard(std::move(granted)),
          holder(of.world.checker, call, options, claim_of(guard, call, share)) {}
    const Call call;
    const Guard guard;
    const Checker::Holder holder;
  };
  const Duration min_ttl = 6 * worker.world.scenario.min_timeout;
  const bool reads = one_in(2);
  std::list<KeptShare> kept;
  for (int step = 0; step < 8 && worker.is_contending(); ++step) {
    sleep_for(between(1ms, 500ms));
    if (!kept.empty() && one_in(3)) {
      kept.erase(std::next(kept.begin(), static_cast<std::ptrdiff_t>(dice().one_of(kept.size()))));
      continue;
    }
    const Call call = worker.begin(reads ? "readers" : "permits");
    const LeaseOptions options{.ttl = millis_between(min_ttl, 3s), .renew = !one_in(4)};
    Share share{Share::Kind::reader, 1, Share::max_limit};
    Target<Guard> target = shared_lease(call.key);
    if (!reads) {
      share = {Share::Kind::semaphore, 1, one_in(2) ? 4U : 8U};
      target = semaphore(call.key, {share.limit, share.permits});
    }
    try {
      kept.emplace_back(worker, call, options, share, Guard(worker.client, target, options));
    } catch (const AcquireError& error) {
      call.record(error.what());
    }
  }
}

void take_fair_turns(const Worker& worker) {
  World& world = worker.world;
  const std::string& actor = worker.name;
  if (!world.scenario.all_kinds) return;
  const bool is_baseline = world.phase == World::Phase::baseline;
  const std::string key = is_baseline ? "fair:before" : "fair:after";
  // Enough time for a worker to connect and join the queue, or to learn of its grant.
  const Duration transit = 5ms + 40 * world.scenario.latency;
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
    // The order is not checked at a quorum, which has no queue. Nor is it checked after the faults, when a request may
    // be delayed by a dead connection.
    if (!is_baseline || world.scenario.is(Topology::quorum)) continue;
    for (const auto& [other, since] : world.rivals) {
      if (since < call.begin - transit)
        report_violation("order", key, fmt::format("went to {} before {}", actor, other));
    }
  }
  world.rivals.erase(actor);
}

}  // namespace redlease::sim
