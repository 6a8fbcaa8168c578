// Experiments with a few leases, in situations that the random workload seldom gets into.
#include <deque>

#include "experiment.hpp"
#include "fault.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::sim {
namespace {

// The ways in which the Client `own` can obtain a lease. Each way ends with keep(), which holds the lease for five
// times the shortest fence_retention.
struct LongHold {
  void take_free_lease() const { keep(LeaseGuard(own, call.key, options)); }

  void wait_for_release() const {
    LeaseGuard before(other, call.key, options);
    const std::jthread ending([&] {
      sleep_for(one_in(2) ? 60ms : 300ms);  // A quick hand-over grants the lease, and a later one only reserves it.
      (void)before.release();
    });
    keep(wait());
  }

  void wait_for_break() const {
    const LeaseGuard before(own, call.key, options);
    const std::jthread ending([&] {
      sleep_for(300ms);
      (void)other.break_lease(call.key);
    });
    keep(wait());
  }

  void adopt() const {
    auto before = other.acquire<Lease>(call.key, options);
    Lease adopted = own.adopt(call.key, before.token(), options);
    before.abandon();
    if (adopted.renew() != RenewOutcome::renewed) report_violation("outcome", call.key, "could not be adopted");
    keep(LeaseGuard(own, std::move(adopted), options));
  }

  void read_beside_another() const {
    const SharedLeaseGuard reader(own, call.key, options);
    SharedLeaseGuard second(other, call.key, options);
    if (second.release() != ReleaseOutcome::released) report_violation("outcome", call.key, "could not be released");
    keep(reader);
  }

  LeaseGuard wait() const { return {own, call.key, {.ttl = options.ttl, .wait = 2s}}; }

  void keep(const Guard& guard) const {
    const Checker::Holder holder(world.checker, call, options, guard);
    sleep_for(5 * world.scenario.fence_retention);
    if (!guard.held()) world.checker.on_lost(call, *guard.loss(), options);
  }

  World& world;
  const Client& own;
  const Client& other;
  const Call call;
  // A quorum needs a fence_retention above the ttl.
  const LeaseOptions options{.ttl = millis_between(600ms, world.scenario.fence_retention)};
};

}  // namespace

// Holds leases for longer than their helper key `meta` would last if nobody extended it. Each holder obtains its lease
// in a different way, and in most of them `meta` was written by a Client with a different fence_retention.
void holds_beyond_retention(const Experiment& experiment) {
  World& world = experiment.world;
  const Client brief = experiment.new_client(world.scenario.fence_retention);
  const Client lasting = experiment.new_client(10min);
  std::vector ways{&LongHold::take_free_lease, &LongHold::wait_for_release, &LongHold::wait_for_break,
                   &LongHold::adopt};
  if (!world.scenario.is(Topology::quorum)) ways.push_back(&LongHold::read_beside_another);

  std::vector<std::jthread> holders;
  holders.reserve(ways.size());
  for (const auto way : ways) {
    holders.emplace_back([&, way] {
      const Client& own = one_in(2) ? brief : lasting;
      const Client& other = &own == &brief ? lasting : brief;
      std::invoke(way, LongHold{world, own, other, experiment.begin(experiment.new_name(experiment.shard))});
    });
  }
  sleep_for(dice().up_to(2s));
  ++summary().faults;
  record_milestone("SCRIPT FLUSH");
  for (Node* const node : experiment.servers()) send(*node, {"SCRIPT", "FLUSH"});
}

// A call for three names times out while it waits for the second. It must not hold the third name meanwhile, because it
// could then deadlock with another call. It waits long enough to send a heartbeat, and must leave no keys behind.
void busy_name_among_several(const Experiment& experiment) {
  const Call first = experiment.begin("order:a");
  const Call second = experiment.begin("order:b");
  const Call third = experiment.begin("order:c");
  const auto is_free = [&](const Call& name) {
    const AcquireResult result = experiment.client.try_acquire(name.key);
    return result.outcome() == AcquireOutcome::acquired;
  };
  const LeaseGuard obstacle(experiment.client, second.key);
  const std::jthread meanwhile([&] {
    sleep_for(1s);
    if (!is_free(third)) report_violation("progress", third.key, "is held by a call that waits for an earlier name");
  });
  const auto all =
      experiment.client.try_acquire(multi_lease(first.key, second.key, third.key), {.ttl = 6s, .wait = 2s});
  if (all.outcome() != AcquireOutcome::busy) report_violation("outcome", second.key, "was not found busy");
  if (!is_free(first)) report_violation("leftover", first.key, "is held by a call that has given up");
}

// The server is down for so long that a waiter gives up its subscription and polls. It must subscribe again as soon as
// the server is back, so that it learns of its turn at once.
void hand_over_after_restart(const Experiment& experiment) {
  const std::string key = experiment.begin(experiment.new_name(experiment.shard)).key;
  LeaseGuard holder(experiment.client, key);
  Duration released_at{};
  const std::jthread waiter = experiment.start_rival([&](const Worker& rival) {
    const LeaseGuard guard(rival.client, key, {.ttl = 6s, .wait = forever});  // with a heartbeat of 1 s
    const Duration hand_over = now() - released_at;
    if (hand_over > 5ms + 20 * rival.world.scenario.latency)
      report_violation("recovery", key, fmt::format("needed {} for a hand-over", in_millis(hand_over)));
  });
  sleep_for(500ms);

  ++summary().faults;
  record_milestone("the server restarts");
  Node& server = *experiment.servers().front();
  server.kill();
  sleep_for(between(2s, 4s));
  server.restart(Node::Data::kept);
  sleep_for(2s);
  released_at = now();
  (void)holder.release();
}

// The server restarts without its data. The standby must not start before the leader has been told, nor much later.
void standby_after_crash(const Experiment& experiment) {
  const std::string key = experiment.begin(experiment.new_name(experiment.shard)).key;
  const Target<Guard> exclusive{LeaseKey(key)}, permit = semaphore(key, {.limit = 1}), reader = shared_lease(key);
  const auto [held, wanted] = pick(std::array{std::pair{exclusive, exclusive}, std::pair{permit, permit},
                                              std::pair{reader, exclusive}, std::pair{exclusive, reader}});
  const Guard leader = experiment.client.acquire(held, {.ttl = millis_between(15s, 2min)});
  bool is_told = false;
  const std::stop_callback on_loss(leader.stop_token(), [&] { is_told = true; });
  const std::jthread standby = experiment.start_rival([&](const Worker& rival) {
    const auto guard = rival.client.try_acquire(wanted, {.wait = 14s});
    if (!guard) report_violation("progress", key, "stays closed after a crash");
    if (!is_told) report_violation("notice", key, "has a second holder before the first is told of a crash");
  });
  sleep_for(between(1s, 3s));

  ++summary().faults;
  record_milestone("the server restarts without its data");
  Node& server = *experiment.servers().front();
  server.kill();
  sleep_for(dice().up_to(4s));
  experiment.world.checker.on_data_loss(server);
  server.restart(Node::Data::lost);
}

// Breaks one of several leases of a Client. Its holder must soon be told, whatever its ttl and its age are.
void broken_lease(const Experiment& experiment) {
  std::deque<LeaseGuard> guards;
  for (auto count = 1 + dice().one_of(20); count > 0; --count) {
    const Call call = experiment.begin(experiment.new_name(dice().one_of(experiment.world.servers.shards())));
    // From about 5 s on, the regular renewals alone would be too late.
    guards.emplace_back(experiment.client, call.key, LeaseOptions{.ttl = millis_between(1s, 15s)});
  }
  sleep_for(dice().up_to(2s));
  const LeaseGuard& victim = guards[dice().one_of(guards.size())];
  (void)experiment.client.break_lease(victim.key());
  sleep_for(1'500ms);
  if (victim.held())
    report_violation("notice", std::string(victim.key().str()), "was broken, and its holder is not told");
}

// The first waiter is paused when a lease is handed over after a longer hold. The second must soon get it.
void frozen_waiter(const Experiment& experiment) {
  const std::string key = experiment.begin(experiment.new_name(experiment.shard)).key;
  LeaseGuard holder(experiment.client, key);
  const std::jthread first = experiment.start_rival([&](const Worker& rival) {
    const LeaseGuard guard(rival.client, key, {.ttl = millis_between(3s, 60s), .wait = forever});
  });
  sleep_for(1s);
  Host& frozen = experiment.world.processes[1].host;
  const std::jthread ending([&] {
    sleep_for(1s);
    ++summary().faults;
    record_milestone("the first waiter is paused");
    frozen.pause();
    (void)holder.release();
  });
  const AcquireResult second = experiment.client.try_acquire(key, {.wait = 3s});
  if (!second) report_violation("progress", key, "is kept for a frozen waiter for more than 2 s");
  frozen.resume();
}

}  // namespace redlease::sim
