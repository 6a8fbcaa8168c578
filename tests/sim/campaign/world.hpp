#pragma once
#include <deque>

#include "checker.hpp"

namespace redlease::sim {

/// Waiters of all processes for one lease. Its holder keeps it until the convoy starts. Then each takes one turn.
struct Convoy {
  int round{0};
  bool moving{false};
  std::map<std::string, Duration> waiting{};  ///< who, and since when
  Duration released_at{0}, slowest_hand_over{0};
};

struct JobPeriod {
  Duration first_request{Duration::max()};  ///< of those that started it
  unsigned starts{0};
  bool succeeded{false}, confirmed{false};
};

struct Process : Machine {
  std::string name;
  std::jthread thread{};
  bool exiting{false};
};

/// All that the workload and the faults share. Threads switch only in system calls, so it needs no lock.
struct World {
  explicit World(Topology);

  std::string url(const Process&);
  /// Adds the node's commands to the history.
  static void observe(Node&);
  /// Few keys, so that they are contended.
  std::string shared_key() const;
  /// In use only for a moment, so that no later call cleans up what an earlier one has left.
  static std::string order_key();

  const Scenario scenario;
  Deployment servers;
  Checker checker{scenario, servers};
  std::deque<Process> processes;
  std::vector<Node*> nodes;  ///< sentinels too
  std::vector<std::string> host_names;

  enum class Phase : std::uint8_t { baseline, faults, settling, recovery } phase{Phase::baseline};
  Convoy convoy;
  std::map<std::string, Duration> rivals;    ///< in take_fair_turns(), and since when each waits
  std::map<std::string, JobPeriod> periods;  ///< by key and period

  struct Provider {
    std::string password{"secret"};
    Duration delay{0};
    bool fails{false};
  } provider;
};

/// Starts a Client with a random workload, which follows World::phase and ends after Process::exiting.
void start_process(World&, Process&);
/// Runs a random subset of the kinds of faults, several at once. Returns when all are healed.
void inject_faults(World&);
/// Turns this process into a simulation. A violation ends it.
void simulate(Topology, std::uint64_t seed);

}  // namespace redlease::sim
