#pragma once
#include <span>

#include "history.hpp"
#include "worker.hpp"

// An experiment replaces a run's random workload and faults by one situation with random parameters. Nothing else goes
// wrong meanwhile, so it can demand rates and times that a run with random faults has to excuse.
namespace redlease::sim {

/// The first process of an experiment. It has one Client with the default options.
struct Experiment : Worker {
  /// Runs `body` in a second process with its own Client.
  std::jthread start_rival(std::function<void(const Worker&)> body) const;
  /// Returns a further Client of this process.
  Client new_client(Millis fence_retention) const;
  /// A name that nobody has used. In a cluster it belongs to that shard.
  std::string new_name(std::size_t of_shard) const;
  /// The primary of `shard`, or all servers of a quorum.
  std::vector<Node*> servers() const;
  /// For so long, those servers hang, are down or refuse all connections. They keep their data.
  void cause_outage(Duration) const;

  /// Has the experiment's names, so that the load that one server can take is enough in each topology.
  const std::size_t shard{dice().one_of(world.servers.shards())};
};

// Each is described where it is defined.
void holds_beyond_retention(const Experiment&);
void busy_name_among_several(const Experiment&);
void few_guards_end_together(const Experiment&);
void hand_over_after_restart(const Experiment&);
void outage_under_load(const Experiment&);
void overload(const Experiment&);
void outage_with_waiters(const Experiment&);
void guards_end_together(const Experiment&);
void full_server(const Experiment&);
void silent_subscriber(const Experiment&);
void migration_with_waiting_writer(const Experiment&);

}  // namespace redlease::sim
