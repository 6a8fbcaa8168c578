// Chooses the calls that a worker makes and their options, and checks whether a failed call was allowed to fail.
#include "worker.hpp"

#include "formats.hpp"
#include "history.hpp"
#include "redlease/client.hpp"

namespace redlease::sim {
namespace {

bool await(const Worker& worker, World::Phase phase) {
  while (worker.world.phase < phase && !worker.process.exiting) sleep_for(100ms);
  return !worker.process.exiting;
}

std::optional<Millis> random_renew_interval(const Worker& worker, const LeaseOptions& options) {
  if (!worker.world.scenario.renew_intervals || !*options.renew || one_in(3)) return std::nullopt;
  return millis_between(10ms, options.ttl / 3);
}

LeaseOptions random_options(const Worker& worker, bool is_order) {
  const Duration min_timeout = worker.world.scenario.min_timeout;
  LeaseOptions options{.ttl = is_order ? worker.world.scenario.max_ttl : millis_between(6 * min_timeout, 3s),
                       .label = worker.name};
  if (!one_in(3)) options.wait = millis_between(1ms, 3s);
  if (one_in(2)) options.op_timeout = millis_between(min_timeout, options.op_timeout_or_default());
  if (worker.is_impatient && !is_order) options.op_timeout = millis_between(1ms, min_timeout);
  if (one_in(8)) options.stop_before = dice().up_to(options.ttl / 2);
  if (one_in(16)) options.max_hold = options.stop_before + millis_between(1ms, 3s);
  if (one_in(16) && !is_order) options.min_hold = millis_between(1ms, 500ms);
  // A floor makes a difference only if it is still ahead of the server's clock at the grant.
  if (worker.world.scenario.floors && one_in(8))
    options.fence_floor = fence_at(worker.process.host.wall_time() + between(10ms, 5s));
  options.renew = !one_in(16);
  options.renew_interval = random_renew_interval(worker, options);
  if (*options.renew && !is_order && one_in(16)) options.progress_timeout = millis_between(10ms, options.ttl);
  options.await_release = !one_in(4);
  return options;
}

// Returns options with which a guard often ends during its work, even without a fault.
LeaseOptions options_for_long_hold(const Worker& worker) {
  LeaseOptions options{.ttl = millis_between(6 * worker.world.scenario.min_timeout, 1s), .label = worker.name};
  if (one_in(2)) options.wait = millis_between(1ms, 1s);
  if (!one_in(4)) options.stop_before = dice().up_to(options.ttl / 2);
  if (one_in(2)) options.max_hold = options.stop_before + 1ms + dice().up_to(2 * options.ttl);
  options.renew = !one_in(4);
  options.renew_interval = random_renew_interval(worker, options);
  if (*options.renew && one_in(3)) options.progress_timeout = millis_between(10ms, options.ttl);
  return options;
}

void contend_for(const Worker& worker, std::string key, const LeaseOptions& options) {
  const Call call = worker.begin(std::move(key));
  call.record(fmt::format("requested, ttl {} wait {} op_timeout {} min_hold {} max_hold {} stop_before {}",
                          options.ttl.count(), std::chrono::ceil<Millis>(options.wait).count(),
                          options.op_timeout_or_default().count(), options.min_hold.value_or(0ms).count(),
                          options.max_hold.value_or(0ms).count(), options.stop_before.count()));
  if (options.renew_interval) call.record(fmt::format("with renew_interval {}", options.renew_interval->count()));
  if (options.progress_timeout) call.record(fmt::format("with progress_timeout {}", options.progress_timeout->count()));
  if (options.fence_floor) worker.world.checker.on_floor(call.key, *options.fence_floor);
  if (worker.world.scenario.all_kinds && !one_in(5)) return contend_with_any_kind(worker, call, options);
  const bool uses_data = one_in(worker.world.scenario.is(Topology::quorum) ? 100 : 4);
  const auto workload = uses_data ? work_with_data : contend_exclusively;
  if (options.min_hold || options.fence_floor || !one_in(4)) return workload(worker, call, options);
  LeaseOptions plain = options;
  plain.fenced = false;
  plain.label.clear();
  call.record("without a fence");
  workload(worker, call, plain);
}

void contend(const Worker& worker) {
  const bool is_order = one_in(3);
  std::string key = is_order ? World::order_key() : worker.world.shared_key();
  contend_for(worker, std::move(key), random_options(worker, is_order));
}

void administer(const Worker& worker) {
  const std::string key = worker.world.shared_key();
  if (worker.world.scenario.lossy && one_in(100)) {
    worker.world.checker.exclusion.of_name(key).extend(1min);  // it may be executed late
    record_milestone(fmt::format("{} breaks {}", worker.name, key));
    worker.within(1s, key, "break_lease", [&] { return worker.client.break_lease(key).has_value(); });
  }
  const Call call{worker.process, worker.name, key};
  const bool has_worked = one_in(2) ? worker.client.inspect(key).has_value() : worker.client.ping().has_value();
  call.expect_within(1s, "inspect or ping");
  if (!has_worked) worker.expect_fault(call, {}, "inspect or ping");
}

// Checks that a free lease can be acquired after the faults. The call may wait, because the Client may first have to
// find out that an idle connection is dead.
void probe(const Worker& worker) {
  const Call call = worker.begin("probe:" + worker.name);
  try {
    const LeaseGuard guard(worker.client, call.key, {.ttl = 3s, .wait = 2s});
  } catch (const AcquireError& error) {
    report_violation("recovery", call.key, error.what());
  }
}

}  // namespace

Call Worker::begin(std::string key) const {
  Call call{process, name, std::move(key)};
  world.checker.on_request(call);
  return call;
}

bool Worker::is_undisturbed(const Call& call, const LeaseOptions& options) const {
  if (options.op_timeout_or_default() < world.scenario.min_timeout) return false;
  return !world.checker.availability.applies_since(call.begin) &&
         !world.checker.exclusion.applies_since(call.key, call.begin);
}

void Worker::expect_fault(const Call& call, const LeaseOptions& options, std::string_view what) const {
  if (is_undisturbed(call, options))
    report_violation("outcome", call.key, fmt::format("of {}: {} failed, and no fault explains it", name, what));
}

void Worker::check_refusal(const Call& call, const LeaseOptions& options, AcquireOutcome outcome) const {
  if (outcome != AcquireOutcome::busy) return expect_fault(call, options, "the acquire");
  const Millis wait = std::chrono::ceil<Millis>(options.wait);
  const Duration waited = process.host.monotonic_time() - call.local_begin;
  if (waited < wait)
    report_violation("wait", call.key, fmt::format("of {}: the wait ended after {}", name, in_millis(waited)));
  if (is_undisturbed(call, options)) call.expect_within(wait + world.scenario.min_timeout, "the end of the wait");
}

Duration Worker::hold_time(const LeaseOptions& options) const {
  if (lingers) return dice().up_to(3 * options.ttl);
  const bool is_long = one_in(options.progress_timeout ? 2 : long_hold_one_in);
  return is_long ? dice().up_to(std::min<Duration>(2 * options.ttl, 3s)) : between(10us, 5ms);
}

RandomStop::RandomStop(const Worker& worker) {
  if (!one_in(worker.stop_one_in)) return;
  std::thread([state = state_] {
    sleep_for(between(1us, 1s));
    state->at = Host::current().monotonic_time();
    state->source.request_stop();
  }).detach();
}

void RandomStop::on_return(const Call& call, Duration clean_up) const {
  if (is_requested()) call.expect_by(state_->at + 60ms + clean_up, "the return after a stop request");
}

LeaseOptions without_guard_options(LeaseOptions options) {
  options.renew.reset();
  options.renew_interval.reset();
  options.max_hold.reset();
  options.progress_timeout.reset();
  options.stop_before = 0ms;
  options.await_release = true;
  return options;
}

void run_random_calls(const Worker& worker) {
  const World& world = worker.world;
  const Duration max_idle = between(5ms, 3s);
  if (world.phase == World::Phase::baseline) take_fair_turns(worker);
  await(worker, World::Phase::faults);
  for (; worker.is_contending(); sleep_for(dice().up_to(max_idle))) {
    if (one_in(12)) {
      administer(worker);
    } else {
      contend(worker);
    }
  }
  if (!await(worker, World::Phase::recovery)) return;
  probe(worker);
  take_fair_turns(worker);
}

void run_long_holds(const Worker& worker) {
  const Scenario& scenario = worker.world.scenario;
  const bool has_shares = scenario.all_kinds && !scenario.is(Topology::quorum);
  await(worker, World::Phase::faults);
  while (worker.is_contending()) {
    if (has_shares && one_in(3)) {
      keep_several_shares(worker);
    } else {
      contend_for(worker, "long:" + worker.name, options_for_long_hold(worker));
    }
    sleep_for(dice().up_to(300ms));
  }
}

}  // namespace redlease::sim
