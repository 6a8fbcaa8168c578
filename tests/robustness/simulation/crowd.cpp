#include "crowd.hpp"

namespace redlease::sim {

Crowd::Crowd(const Experiment& experiment)
    : experiment_(experiment), thread_([this](const std::stop_token& stop) {
        while (!stop.stop_requested()) loop_.run_one();
      }) {}

Crowd::~Crowd() {
  thread_.request_stop();
  loop_.post()([] {});
}

void Crowd::add(const std::string& key, const LeaseOptions& options, Tally& tally) {
  ++tally.calls;
  ++total_.calls;
  leases_.try_acquire(key, options, [this, &tally, options, call = experiment_.begin(key)](AsyncResult result) {
    ++tally.completed;
    ++total_.completed;
    // Allow an extra 50 ms, because hundreds of calls may complete at once, and one thread runs all their callbacks.
    if (options.wait == 0ms)
      call.expect_within(LeaseOptions{.ttl = options.ttl}.op_timeout_or_default() + 50ms, "an asynchronous try");
    if (result.outcome() != AcquireOutcome::acquired)
      return call.record(fmt::format("{}: {}", to_string(result.outcome()), result.error().detail));
    ++tally.granted;
    ++total_.granted;
    const AsyncGuard guard = *std::move(result).lease();
    const Checker::Holder holder(experiment_.world.checker, call, {.ttl = options.ttl}, guard);
  });
}

const Crowd::Tally& Crowd::arrive(double per_second, Duration duration) {
  Tally& tally = tallies_.emplace_back();
  const auto interval = std::chrono::duration_cast<Duration>(1s / per_second);
  for (Duration next = now(), end = next + duration; next < end; next += interval) {
    sleep_for(next + dice().up_to(interval) - now());
    add(experiment_.new_name(experiment_.shard), {}, tally);
  }
  return tally;
}

void Crowd::await_all(Duration limit) const {
  for (const Duration end = now() + limit; total_.completed < total_.calls; sleep_for(10ms)) {
    if (now() > end)
      report_violation("progress", "the crowd",
                       fmt::format("has {} of {} calls pending", total_.calls - total_.completed, total_.calls));
  }
}

}  // namespace redlease::sim
