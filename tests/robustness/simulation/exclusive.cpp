// The workload for exclusive leases. It takes one lease from the request to the release, and checks each step.
#include "counter_update.hpp"
#include "framework/clients/event_loop.hpp"
#include "history.hpp"
#include "loss_check.hpp"
#include "redlease/redlease.hpp"
#include "value_update.hpp"
#include "worker.hpp"

namespace redlease::sim {
namespace {

// Returns how long a waiting acquire may take. A request may be in flight when the wait ends. The waiter then sends a
// last request, and may have to withdraw it. Each of the three can take one op_timeout.
Duration acquire_limit(const LeaseOptions& options) {
  return std::chrono::ceil<Millis>(options.wait) + 3 * options.op_timeout_or_default();
}

// One attempt to acquire a lease and, if it succeeds, to work under the lease and release it.
struct Attempt {
  void contend() const {
    if (worker.is_async) return contend_on_loop();
    if (options.wait == 0ms) {
      auto result = worker.client.try_acquire<Lease>(call.key, without_guard_options(options));
      call.expect_within(options.op_timeout_or_default(), "try_acquire");
      if (!result) worker.check_refusal(call, options, result.outcome());
      if (result.busy() != nullptr) return try_again_at_expiry(*result.busy());
      return on_result(std::move(result));
    }
    const RandomStop stop(worker);
    auto result = worker.client.try_acquire<Lease>(call.key, without_guard_options(options), stop.token());
    call.expect_within(acquire_limit(options), "acquire");
    stop.on_return(call);
    if (!result && !stop.is_requested()) worker.check_refusal(call, options, result.outcome());
    on_result(std::move(result));
  }

  // Sometimes retries a busy lease just when it expires, to test that a single try cannot overtake the waiters. A
  // release hands the lease over atomically, so the few milliseconds after an expiry are the only time at which a lease
  // with waiters is free.
  void try_again_at_expiry(const Busy& busy) const {
    call.record("busy: " + busy.holder);
    if (!busy.remaining || *busy.remaining > 500ms || !one_in(2)) return;
    sleep_for(*busy.remaining + dice().up_to(2ms));
    const Call again = worker.begin(call.key);
    again.record("is tried again at its expiry");
    Attempt{worker, again, options}.on_result(
        worker.client.try_acquire<Lease>(call.key, without_guard_options(options)));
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
    const auto expect_one_completion = [&] {
      leases.reset();
      if (completions == 0 && loop.has_work()) loop.run_one();
      if (completions != 1 || loop.has_work())
        report_violation("completion", call.key, "has not completed exactly once for " + worker.name);
    };
    if (one_in(16)) {
      sleep_for(between(1us, 500ms));
      if (one_in(2)) return call.record("is dropped with its event loop");
      call.record("loses its AsyncClient");
      return expect_one_completion();
    }
    loop.run_one();
    call.expect_within(acquire_limit(options), "an asynchronous acquire");
    stop.on_return(call);
    if (result.outcome() != AcquireOutcome::acquired)
      call.record(fmt::format("{}: {}", to_string(result.outcome()), result.error().detail));
    // A short max_hold may end the lease before the event loop gets it.
    if (!result && !stop.is_requested() && !options.max_hold) worker.check_refusal(call, options, result.outcome());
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
    expect_one_completion();
  }

  void on_result(BasicAcquireResult<Lease> result) const {
    std::move(result).match(
        [&](Lease lease) { one_in(3) ? hold_by_hand(std::move(lease)) : hold_in_guard(std::move(lease)); },
        [&](const Busy& busy) { call.record("busy: " + busy.holder); },
        [&](const Unknown& unknown) { call.record("unknown: " + unknown.error.detail); },
        [&](const Unavailable& unavailable) { call.record("unavailable: " + unavailable.error.detail); });
  }

  void renew_by_hand(Lease& lease) const {
    const Deadline before = lease.deadline();
    const Millis longer = std::min(options.ttl + dice().up_to(4'000ms), worker.world.scenario.max_ttl);
    const RenewOutcome outcome = worker.within(options.op_timeout_or_default(), call.key, "renew",
                                               [&] { return one_in(16) ? lease.renew(longer) : lease.renew(); });
    call.record(fmt::format("renewal: {}", to_string(outcome)));
    if (outcome == RenewOutcome::lost) return worker.world.checker.on_lost(call, *lease.loss(), {.renew = false});
    if (lease.deadline() < before) report_violation("loss", call.key, "was shortened by a renewal");
    if (outcome == RenewOutcome::renewed) return;
    if (lease.deadline() != before) report_violation("loss", call.key, "has a new deadline after a failed renewal");
    if (lease.held()) expect_fault("renew");
  }

  void hold_by_hand(Lease lease) const {
    {
      const Checker::Holder holder(worker.world.checker, call, options, Claim::of(lease));
      const CounterUpdate update(worker, call, options, lease);
      for (sleep_for(worker.hold_time(options)); one_in(2) && lease.held(); sleep_for(between(10us, 20ms)))
        renew_by_hand(lease);
      update.finish(lease.held());
    }
    if (one_in(8) && lease.held() && options.ttl < worker.world.scenario.max_ttl) {
      const Deadline deadline = lease.deadline();
      LeaseOptions of_adoption = without_guard_options(options);
      of_adoption.fence_floor.reset();
      Lease adopted = worker.client.adopt(call.key, lease.token(), of_adoption);
      lease.abandon();
      lease = std::move(adopted);
      const RenewOutcome renewed = lease.renew();
      call.record(fmt::format("adoption: {}", to_string(renewed)));
      if (renewed != RenewOutcome::renewed && LeaseClock::now() < deadline) expect_fault("adoption");
      if (renewed == RenewOutcome::renewed && options.fenced)
        worker.world.checker.check_fence_is_stored(call, Claim::of(lease));
    }
    release(std::move(lease));
  }

  void hold_in_guard(Lease lease) const {
    OnLostCheck on_lost(call);
    LeaseOptions of_guard = on_lost.added_to(options);
    // Given a fence_floor, the guard would throw if the fence is too low, before the checker could report that.
    of_guard.fence_floor.reset();
    try {
      LeaseGuard guard(worker.client, std::move(lease), of_guard);
      if (!work(guard)) on_lost.on_loss();
      if (options.await_release) {
        release(std::move(guard));
      } else {
        release_without_waiting(std::move(guard));
      }
      on_lost.after_release();
    } catch (const LeaseLost& lost) {
      call.record(lost.what());
    }
  }

  void release_without_waiting(LeaseGuard guard) const {
    const std::stop_token stop = guard.stop_token();
    const Call releasing = worker.begin(call.key);
    {
      const LeaseGuard ending = std::move(guard);
    }
    call.record("is released without waiting");
    releasing.expect_within(0ms, "a release that is not awaited");
    if (!stop.stop_requested()) report_violation("loss", call.key, "has a token that did not stop at its release");
  }

  // Simulates work under the guard, with all the checks on a holder. Returns false if the lease was lost.
  bool work(const LeaseGuard& guard) const {
    const Checker::Holder holder(worker.world.checker, call, options, guard);
    const StopSignalCheck signal(call, options, guard);
    ProgressCheck progress(call, options, guard);
    const CounterUpdate update(worker, call, options, guard);
    Duration hold_time = worker.hold_time(options);
    // Work that ends right at the deadline may notice the loss before the library's own threads do.
    if (one_in(4)) hold_time = std::min<Duration>(hold_time, guard.deadline() - LeaseClock::now());
    progress.work_for(hold_time, signal);
    if (one_in(worker.lingers ? 2 : 16)) update_value(worker, call, options, guard);
    const bool held = guard.held();
    update.finish(held);
    // Waiting for the stop token also gives on_lost time to run. So after a loss we sometimes skip the wait, to test
    // work that releases its guard at once.
    if (held || one_in(2)) signal.finish(held);
    if (!held && !progress.has_resumed_too_late()) worker.world.checker.on_lost(call, *guard.loss(), options);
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

  void expect_fault(std::string_view what) const { worker.expect_fault(call, options, what); }

  const Worker& worker;
  const Call& call;
  const LeaseOptions& options;
};

}  // namespace

void contend_exclusively(const Worker& worker, const Call& call, const LeaseOptions& options) {
  Attempt{worker, call, options}.contend();
}

}  // namespace redlease::sim
