// Experiments in which many callers use a slow server. They look for metastable failures, in which the service stays
// degraded after the outage or overload has ended.
#include <atomic>

#include "crowd.hpp"
#include "redlease/client.hpp"

namespace redlease::sim {
namespace {

// Holds guards on the given names while it exists, and reports a violation if any of them was lost.
class KeptGuards {
 public:
  KeptGuards(const Worker& worker, const std::vector<std::string>& keys, Millis ttl) {
    for (const std::string& key : keys) {
      const Call& call = calls_.emplace_back(worker.begin(key));
      const LeaseGuard& guard = guards_.emplace_back(worker.client, key, LeaseOptions{.ttl = ttl});
      holders_.emplace_back(worker.world.checker, call, LeaseOptions{.ttl = ttl}, guard);
    }
  }
  ~KeptGuards() {
    for (const LeaseGuard& guard : guards_) {
      if (!guard.held()) report_violation("loss", guard.key().str(), "was lost, although its server would renew it");
    }
  }

 private:
  std::deque<Call> calls_;
  std::deque<LeaseGuard> guards_;
  std::deque<Checker::Holder> holders_;
};

std::vector<std::string> new_names(const Experiment& experiment, std::size_t count) {
  std::vector<std::string> keys(count);
  for (std::string& key : keys) key = experiment.new_name(experiment.shard);
  return keys;
}

// Measures the traffic that the experiment's servers have received since this object was created, as an average per
// server.
class Meter {
 public:
  explicit Meter(const Experiment& experiment) {
    for (const Node* const node : experiment.servers()) start_.emplace_back(node, node->usage);
  }

  double operator[](std::uint64_t Usage::* counter) const {
    std::uint64_t sum = 0;
    for (const auto& [node, start] : start_) sum += node->usage.*counter - start.*counter;
    return static_cast<double>(sum) / static_cast<double>(start_.size());
  }

  // Checks that the servers have not received too many commands or script texts. Each connection is allowed some extra
  // commands for its handshake, and may send the text of each of its few scripts. Up to three connections may have been
  // opened before the measurement began.
  void expect_at_most(double commands_allowed) const {
    const double connections = 3 + (*this)[&Usage::connections];
    if (const double texts = (*this)[&Usage::eval_commands]; texts > 4 * connections)
      report_violation("traffic", "a server",
                       fmt::format("got {:.0f} script texts over {:.0f} connections", texts, connections));
    if (const double commands = (*this)[&Usage::commands]; commands > commands_allowed + 10 * connections)
      report_violation("traffic", "a server",
                       fmt::format("got {:.0f} commands, where {:.0f} are enough", commands, commands_allowed));
  }

 private:
  std::vector<std::pair<const Node*, Usage>> start_;
};

// Slows the servers down, and provides a Crowd of callers that do not wait, while a few guards are held in the
// background. `turn` is how long one iteration of a server's event loop takes if it reads a full buffer from one
// connection. The constructor measures how many grants a second that allows.
class Load {
 public:
  Load(const Experiment& experiment, Duration turn)
      : crowd(experiment), guards_(experiment, new_names(experiment, 4), millis_between(6s, 12s)) {
    crowd.arrive(10, 300ms);  // loads the scripts
    // The cost of a grant is measured at slow servers, because a quorum then needs a second round to agree on a fence.
    for (Node* const node : experiment.servers()) node->capacity = {.slow_command_per_turn = turn};
    serve_a_few(turn);
    const Meter meter(experiment);
    const auto grants = static_cast<double>(serve_a_few(turn).calls);
    commands_per_grant_ = meter[&Usage::commands] / grants;
    const double grants_per_turn = ServerLoop::max_read / (meter[&Usage::bytes] / grants);
    capacity = grants_per_turn * (std::chrono::duration<double>(1) / turn);

    const Duration slow_command = one_in(2) ? turn : dice().up_to(turn), on_bytes = dice().up_to(turn - slow_command);
    const Duration per_command = std::chrono::duration_cast<Duration>((turn - slow_command - on_bytes) /
                                                                      (grants_per_turn * commands_per_grant_));
    for (Node* const node : experiment.servers())
      node->capacity = {per_command, on_bytes / ServerLoop::max_read, slow_command};
    record_milestone(fmt::format("the servers can grant {:.0f} leases a second; a turn takes {}, {} for the neighbour",
                                 capacity, in_millis(turn), in_millis(slow_command)));
    meter_.emplace(experiment);
  }

  // Checks that at least nine in ten callers get their lease, starting 3 s after the outage or overload has ended.
  // Normally all of them would.
  void expect_recovery(double rate) {
    crowd.arrive(rate, 3s);
    const Crowd::Tally& after = crowd.arrive(rate, 1s);
    crowd.await_all(2s);
    if (10 * after.granted < 9 * after.calls)
      report_violation("recovery", "the crowd",
                       fmt::format("got {} of {} leases, 3 s after the trouble", after.granted, after.calls));
    // A call's clean-up and retries may cost as much as the call.
    meter_->expect_at_most(2 * commands_per_grant_ * static_cast<double>(crowd.total().calls));
  }

  Crowd crowd;
  double capacity;  // grants a second

 private:
  const Crowd::Tally& serve_a_few(Duration turn) {
    const Crowd::Tally& tally = crowd.arrive(20, 500ms);
    crowd.await_all(2s);
    sleep_for(100ms + 3 * turn);  // lets the releases reach the servers
    return tally;
  }

  const KeptGuards guards_;
  double commands_per_grant_;
  std::optional<Meter> meter_;
};

double fraction_between(unsigned min_percent, unsigned max_percent) {
  return static_cast<double>(min_percent + dice().one_of(max_percent - min_percent + 1)) / 100;
}

}  // namespace

// The servers are unavailable for up to 2 s, under a load that they can easily handle. The service must then recover.
void outage_under_load(const Experiment& experiment) {
  Load load(experiment, between(20ms, 100ms));
  const double rate = load.capacity * fraction_between(15, 40);
  record_milestone(fmt::format("{:.0f} callers arrive a second", rate));
  load.crowd.arrive(rate, 500ms);
  const Duration duration = one_in(2) ? 2s : between(200ms, 2s);
  const std::jthread outage([&] { experiment.cause_outage(duration); });
  load.crowd.arrive(rate, duration);
  load.expect_recovery(rate);
}

// Up to five times as many callers arrive as the servers can handle. The servers must still grant leases at 70 % of
// their capacity or more, and recover afterwards.
void overload(const Experiment& experiment) {
  Load load(experiment, between(70ms, 120ms));
  const double rate = load.capacity * (one_in(2) ? 5 : fraction_between(120, 500));
  record_milestone(fmt::format("{:.0f} callers arrive a second", rate));
  load.crowd.arrive(rate, 2s);
  const std::size_t before = load.crowd.total().granted;
  load.crowd.arrive(rate, 3s);
  if (const double granted = static_cast<double>(load.crowd.total().granted - before) / 3;
      granted < 0.7 * load.capacity)
    report_violation("overload", "the crowd", fmt::format("got {:.0f} leases a second", granted));
  record_milestone("the overload is over");
  load.expect_recovery(load.capacity * fraction_between(15, 40));
}

// Up to about 300 callers wait for leases that another process holds, while the servers have an outage. The waiters
// must not flood the servers afterwards, and each must get its lease once the holder releases it.
void outage_with_waiters(const Experiment& experiment) {
  const std::vector<std::string> keys = new_names(experiment, 5 + dice().one_of(25));
  std::atomic<bool> holding{false}, released{false};
  const std::jthread holder = experiment.start_rival([&](const Worker& rival) {
    const KeptGuards guards(rival, keys, 30s);
    for (holding = true; !released;) sleep_for(100ms);
  });
  while (!holding) sleep_for(10ms);

  Crowd::Tally waiters;
  Crowd crowd(experiment);
  for (std::size_t i = 0; i < 10 * keys.size(); ++i, sleep_for(dice().up_to(10ms)))
    crowd.add(keys[i % keys.size()], {.wait = forever}, waiters);
  sleep_for(1s);
  const Duration slow_command = between(1ms, 30ms);
  for (Node* const node : experiment.servers())
    node->capacity = {.per_command = 50us, .slow_command_per_turn = slow_command};
  record_milestone(fmt::format("{} callers wait, beside commands of {}", waiters.calls, in_millis(slow_command)));

  const Meter meter(experiment);
  experiment.cause_outage(between(1s, 6s));
  sleep_for(3s);
  // Allow ten commands for each waiter. In this time it sends two heartbeats, and may have to send an acquire,
  // subscribe and send the acquire again. At a quorum only the first of the ten waiters for each name polls, which
  // takes fewer requests in total.
  meter.expect_at_most(10 * static_cast<double>(waiters.calls));
  released = true;
  crowd.await_all(15s);  // a waiter that was skipped sends a new request within two heartbeats
  if (waiters.granted < waiters.calls)
    report_violation("starvation", "billing", fmt::format("went to {} of {} waiters", waiters.granted, waiters.calls));
}

}  // namespace redlease::sim
