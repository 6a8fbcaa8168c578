#pragma once
// Declares what the simulated faults have in common. Each kind of fault is a function that takes a Fault.
#include <set>

#include "framework/sim/kernel/network.hpp"
#include "history.hpp"
#include "world.hpp"

namespace redlease::sim {

/// The state that all faults of a run share.
struct FaultState {
  std::set<const void*> claimed;
  Waiver discovery;                ///< applies while a client may get a sentinel's or a node's reply late
  std::set<std::string> migrated;  ///< names whose slot has moved or is moving
  std::string migrating;           ///< the name whose slot began to move most recently
};

/// One occurrence of a fault. It takes effect with strike(), and counts as healed when this object is destroyed. Each
/// fault runs on its own thread.
class Fault {
 public:
  Fault(World& in, FaultState& shared) : world(in), state(shared) {}
  Fault(const Fault&) = delete;
  ~Fault();

  /// Reserves an object for this fault. Returns false if another fault has reserved it. This fault must then be
  /// skipped.
  [[nodiscard]] bool claim(const void* object);
  [[nodiscard]] bool claim_shard(std::size_t shard);
  /// Records that the fault begins. From now on, the checker excuses calls that fail.
  void strike(std::string description);
  /// Like strike(), for a fault that may keep a sentinel's reply from reaching a client.
  void strike_network(std::string description);
  /// Like strike_network(), for a fault that makes a client receive more replies than it has sent requests.
  void strike_replies(std::string description);
  /// Applies the waiver until this fault is healed.
  void waive(Waiver&);
  /// Sleeps for the duration of the fault.
  void sleep_for_duration() const { sleep_for(duration); }

  Host& any_client() const { return pick(world.processes).host; }
  Host& any_host() const { return one_in(2) ? any_client() : pick(world.nodes)->host(); }
  std::size_t any_shard() const { return dice().one_of(servers.shards()); }

  World& world;
  FaultState& state;
  const Scenario& scenario{world.scenario};
  Deployment& servers{world.servers};
  Checker& checker{world.checker};
  const Duration duration{one_in(4) ? between(1ms, 5s) : dice().up_to(2 * scenario.max_fault_interval)};
  /// How long after the end of the fault the service may still be degraded. The default allows for a waiter that could
  /// send requests but could not subscribe, and therefore polls for six heartbeats.
  Duration recovery{8s};

 private:
  std::string description_;
  std::vector<const void*> claims_;
  std::vector<Waiver*> waivers_;
};

using FaultKind = void (*)(Fault&);
// These return the kinds of fault that are possible in the scenario. A fault waives only the guarantees that
// docs/guarantees.md does not give for it.
std::vector<FaultKind> server_faults(const Scenario&);
std::vector<FaultKind> topology_faults(const Scenario&);

/// Runs a command as an administrator, if the server is up. An error reply ends the run.
void send(Node&, const std::vector<std::string>& command);

}  // namespace redlease::sim
