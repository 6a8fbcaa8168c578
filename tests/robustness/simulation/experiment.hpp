#pragma once
#include <span>

#include "history.hpp"
#include "worker.hpp"

// Declares the experiments. An experiment replaces a run's random workload and faults with one particular situation
// that has random parameters. Since nothing else goes wrong meanwhile, it can check rates and response times that a run
// with random faults could not guarantee.
namespace redlease::sim {

/// The worker that runs an experiment, with helpers for setting up its situation. Its Client has the default options.
struct Experiment : Worker {
  /// Runs `body` in a second process with its own Client.
  std::jthread start_rival(std::function<void(const Worker&)> body) const;
  /// Returns a further Client of this process.
  Client new_client(Millis fence_retention) const;
  /// Returns a new, unused lease name. In a cluster, the name belongs to the given shard.
  std::string new_name(std::size_t of_shard) const;
  /// Returns the primary of `shard`, or all servers of a quorum.
  std::vector<Node*> servers() const;
  /// Makes the servers() hang, go down or refuse all connections for this long. They keep their data.
  void cause_outage(Duration) const;

  /// The shard that holds the experiment's names. With all names in one shard, a cluster is as easy to overload as a
  /// single server.
  const std::size_t shard{dice().one_of(world.servers.shards())};
};

// Each experiment is described at its definition, in one of the files *_experiments.cpp.
void holds_beyond_retention(const Experiment&);
void busy_name_among_several(const Experiment&);
void few_guards_end_together(const Experiment&);
void hand_over_after_restart(const Experiment&);
void standby_after_crash(const Experiment&);
void broken_lease(const Experiment&);
void frozen_waiter(const Experiment&);
void loss_while_minority_is_down(const Experiment&);
void renewals_arrive_after_release(const Experiment&);
void outage_under_load(const Experiment&);
void overload(const Experiment&);
void outage_with_waiters(const Experiment&);
void guards_end_together(const Experiment&);
void full_server(const Experiment&);
void silent_subscriber(const Experiment&);
void migration_with_waiting_writer(const Experiment&);

}  // namespace redlease::sim
