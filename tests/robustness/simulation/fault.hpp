#pragma once
#include <set>

#include "framework/sim/kernel/network.hpp"
#include "history.hpp"
#include "world.hpp"

namespace redlease::sim {

/// What the faults of a run share.
struct FaultState {
  std::set<const void*> claimed;
  Waiver discovery;                ///< a sentinel's reply may be late
  std::set<std::string> migrated;  ///< names whose slot has moved or is moving
  std::string migrating;           ///< the latest of them
};

/// One fault, from its strike until it is healed. It runs on a thread of its own.
class Fault {
 public:
  Fault(World& in, FaultState& shared) : world(in), state(shared) {}
  Fault(const Fault&) = delete;
  ~Fault();

  /// False: another fault is changing that object, so this one must not happen.
  [[nodiscard]] bool claim(const void* object);
  [[nodiscard]] bool claim_shard(std::size_t shard);
  /// Records it. Service may suffer from now on.
  void strike(std::string description);
  /// The same for one that may keep a client from hearing a sentinel.
  void strike_network(std::string description);
  /// The same for one that gives a client more replies than it has sent requests.
  void strike_replies(std::string description);
  /// Until it is healed.
  void waive(Waiver&);
  void last() const { sleep_for(duration); }

  Host& any_client() const { return pick(world.processes).host; }
  Host& any_host() const { return one_in(2) ? any_client() : pick(world.nodes)->host(); }
  std::size_t any_shard() const { return dice().one_of(servers.shards()); }

  World& world;
  FaultState& state;
  const Scenario& scenario{world.scenario};
  Deployment& servers{world.servers};
  Checker& checker{world.checker};
  const Duration duration{one_in(4) ? between(1ms, 5s) : dice().up_to(2 * scenario.max_fault_interval)};
  /// How soon after its end the service must be as before. A waiter that could send requests, but could not subscribe,
  /// polls for six heartbeats.
  Duration recovery{8s};

 private:
  std::string description_;
  std::vector<const void*> claims_;
  std::vector<Waiver*> waivers_;
};

using FaultKind = void (*)(Fault&);
// The kinds that are possible in the scenario. Each waives only what docs/guarantees.md does not promise for it.
std::vector<FaultKind> server_faults(const Scenario&);
std::vector<FaultKind> topology_faults(const Scenario&);

/// Runs a command as an administrator, if the server is up. An error reply ends the run.
void send(Node&, const std::vector<std::string>& command);

}  // namespace redlease::sim
