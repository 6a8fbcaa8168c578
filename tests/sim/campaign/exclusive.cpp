// The life of one exclusive lease, from the request to the release.
#include "async/event_loop.hpp"
#include "history.hpp"
#include "redlease/redlease.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

// A waiter may have to leave the queue after its wait.
Duration acquire_limit(const LeaseOptions& options) {
  return std::max(std::chrono::ceil<Millis>(options.wait), options.op_timeout_or_default()) +
         options.op_timeout_or_default();
}

// One call and what follows from its result.
struct Attempt {
  void contend() const {
    if (worker.is_async) return contend_on_loop();
    if (options.wait == 0ms) {
      auto result = worker.client.try_acquire<Lease>(call.key, of_lease());
      call.expect_within(options.op_timeout_or_default(), "try_acquire");
      if (result.outcome() != AcquireOutcome::acquired && result.busy() == nullptr) expect_fault("try_acquire");
      if (result.busy() != nullptr) return try_again_at_expiry(*result.busy());
      return on_result(std::move(result));
    }
    const RandomStop stop(worker);
    auto result = worker.client.try_acquire<Lease>(call.key, of_lease(), stop.token());
    call.expect_within(acquire_limit(options), "acquire");
    stop.on_return(call);
    if (result.busy() != nullptr && !stop.token().stop_requested()) expect_whole_wait();
    on_result(std::move(result));
  }

  // A release hands the lease over in the same step. So a lease is free while others wait for it only in the few
  // milliseconds after its expiry, and a try must aim at those to have a chance of overtaking them.
  void try_again_at_expiry(const Busy& busy) const {
    call.record("busy: " + busy.holder);
    if (!busy.remaining || *busy.remaining > 500ms || !one_in(2)) return;
    sleep_for(*busy.remaining + dice().up_to(2ms));
    const Call again = worker.begin(call.key);
    again.record("is tried again at its expiry");
    Attempt{worker, again, options}.on_result(worker.client.try_acquire<Lease>(call.key, of_lease()));
  }

  void contend_on_loop() const {
    testing_support::EventLoop loop;
    std::optional<AsyncClient> leases(std::in_place, worker.client, loop.post());
    const RandomStop stop(worker);
    AsyncResult result;
    int completions = 0;
    leases->try_acquire(call.key, options, stop.token(), [&](AsyncResult given) {
      result = std::move(given);
      ++completions;
    });
    if (one_in(16)) {
      sleep_for(between(1us, 500ms));
      return call.record("is dropped with its event loop");
    }
    loop.run_one();
    call.expect_within(acquire_limit(options), "an asynchronous acquire");
    stop.on_return(call);
    if (result.outcome() != AcquireOutcome::acquired)
      call.record(fmt::format("{}: {}", to_string(result.outcome()), result.error().detail));
    if (std::optional<AsyncGuard> guard = std::move(result).lease()) {
      work(*guard);
      const Call releasing = worker.begin(call.key);
      const bool awaited = one_in(2);
      call.record("is released asynchronously");
      if (awaited) {
        leases->release(*std::move(guard), [](ReleaseOutcome) {});
        loop.run_one();
      } else {
        guard.reset();
      }
      releasing.expect_within(awaited ? options.op_timeout_or_default() : 0ms, "an asynchronous release");
    }
    leases.reset();
    if (completions != 1 || loop.has_work())
      report_violation("completion", call.key, "has completed twice for " + worker.name);
  }

  void on_result(BasicAcquireResult<Lease> result) const {
    std::move(result).match(
        [&](Lease lease) { one_in(3) ? hold_by_hand(std::move(lease)) : hold_in_guard(std::move(lease)); },
        [&](const Busy& busy) { call.record("busy: " + busy.holder); },
        [&](const Unknown& unknown) { call.record("unknown: " + unknown.error.detail); },
        [&](const Unavailable& unavailable) { call.record("unavailable: " + unavailable.error.detail); });
  }

  void hold_by_hand(Lease lease) const {
    {
      const Checker::Holder holder(worker.world.checker, call, options, Claim::of(lease));
      for (sleep_for(worker.hold_time(options)); one_in(2) && lease.held(); sleep_for(between(10us, 20ms))) {
        const Deadline before = lease.deadline();
        const auto outcome =
            worker.within(options.op_timeout_or_default(), call.key, "renew", [&] { return lease.renew(); });
        call.record(fmt::format("renewal: {}", to_string(outcome)));
        if (outcome == RenewOutcome::lost) {
          worker.world.checker.on_lost(call, *lease.loss(), {.renew = false});
        } else if (outcome != RenewOutcome::renewed && lease.deadline() != before) {
          report_violation("loss", call.key, "has a new deadline after a failed renewal");
        }
      }
    }
    if (one_in(8) && lease.held() && options.ttl < worker.world.scenario.max_ttl) {
      const Deadline deadline = lease.deadline();
      LeaseOptions of_adoption = of_lease();
      of_adoption.fence_floor.reset();
      Lease adopted = worker.client.adopt(call.key, lease.token(), of_adoption);
      lease.abandon();
      lease = std::move(adopted);
      const RenewOutcome renewed = lease.renew();
      call.record(fmt::format("adoption: {}", to_string(renewed)));
      if (renewed != RenewOutcome::renewed && LeaseClock::now() < deadline) expect_fault("adoption");
    }
    release(std::move(lease));
  }

  void hold_in_guard(Lease lease) const {
    int losses = 0;
    LeaseOptions with_callback = options;
    with_callback.on_lost = [&](LossCause) { ++losses; };
    try {
      LeaseGuard guard(worker.client, std::move(lease), with_callback);
      if (!work(guard) && losses != 1)
        report_violation("loss", call.key, fmt::format("of {}: on_lost was called {} times", worker.name, losses));
      if (options.await_release) return release(std::move(guard));
      const std::stop_token stop = guard.stop_token();
      const Call releasing = worker.begin(call.key);
      { const LeaseGuard ending = std::move(guard); }
      call.record("is released without waiting");
      releasing.expect_within(0ms, "a release that is not awaited");
      if (!stop.stop_requested()) report_violation("loss", call.key, "has a token that did not stop at its release");
    } catch (const LeaseLost& lost) {
      call.record(lost.what());
    }
  }

  // False: the lease was lost, and there was time to signal that.
  bool work(const LeaseGuard& guard) const {
    const FencingToken fence = options.fenced ? guard.fencing_token() : FencingToken{0};
    const Checker::Holder holder(worker.world.checker, call, options, guard);
    const StopSignalCheck signal(call, options, guard);
    signal.watch_for(worker.hold_time(options));
    if (one_in(16)) {
      (void)worker.within(1s, call.key, "fenced_set",
                          [&] { return fenced_set(worker.client, "data:" + call.key, worker.name, fence); });
    }
    const bool held = guard.held();
    signal.finish(held);
    // Gives on_lost time, in steps, since one sleep could end together with a pause.
    for (int step = 0; !held && step < 5; ++step) sleep_for(2ms);
    if (!held) worker.world.checker.on_lost(call, *guard.loss(), options);
    return held;
  }

  void release(auto lease) const {
    const auto outcome = worker.within(options.op_timeout_or_default(), call.key, "release", [&] {
      auto last = std::move(lease);
      if (one_in(2)) return std::string_view("by its destructor");
      const ReleaseOutcome released = last.release();
      if (released != ReleaseOutcome::released && LeaseClock::now() < last.deadline()) expect_fault("release");
      return to_string(released);
    });
    call.record(fmt::format("release: {}", outcome));
  }

  // A Lease refuses `renew` and `await_release`, which are for the guard that may take it over.
  LeaseOptions of_lease() const {
    LeaseOptions plain = options;
    plain.renew.reset();
    plain.max_hold.reset();
    plain.stop_before = 0ms;
    plain.await_release = true;
    return plain;
  }

  // A waiter sends its last request a little early, so that the reply comes in time. It goes by the round trips that it
  // has measured, which a fault can make as long as the whole wait.
  void expect_whole_wait() const {
    if (worker.world.checker.availability.applies_since(call.begin)) return;
    const Duration waited = call.machine.host.monotonic_time() - call.local_begin;
    if (waited < options.wait - 30ms - 40 * worker.world.scenario.latency)
      report_violation("wait", call.key, fmt::format("of {}: the wait ended after {}", worker.name, in_millis(waited)));
  }

  // A request has failed.
  void expect_fault(std::string_view what) const {
    const Checker& checker = worker.world.checker;
    if (options.op_timeout_or_default() < worker.world.scenario.min_timeout ||
        checker.availability.applies_since(call.begin) || checker.exclusion.applies_since(call.key, call.begin))
      return;
    report_violation("outcome", call.key, fmt::format("of {}: {} failed, and no fault explains it", worker.name, what));
  }

  const Worker& worker;
  const Call& call;
  const LeaseOptions& options;
};

}  // namespace

void contend_exclusively(const Worker& worker, const Call& call, const LeaseOptions& options) {
  Attempt{worker, call, options}.contend();
}

}  // namespace redlease::sim
