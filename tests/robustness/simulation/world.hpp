#pragma once
#include <deque>

#include "checker.hpp"

namespace redlease::sim {

/// Waiters of all processes for one lease. Its holder keeps it until the convoy starts. Then each takes one turn.
struct Convoy {
  int round{0};
  bool moving{false};
  std::set<std::string> waiting{};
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
  Duration started{0};
  /// What its Client has had to do with the real cluster: see reuse_address().
  enum class Contact : std::uint8_t { none, was_sent_slot_map, ran_script } contact{Contact::none};
};

/// All that the workload and the faults share. Threads switch only in system calls, so it needs no lock.
struct World {
  explicit World(Topology);

  std::string url(const Process&);
  /// Adds the node's commands to the history and its data to the checker.
  void observe(Node&, Redis::Observer on_command);
  /// The running process that has a connection from this ip:port, or null.
  Process* process_at(std::string_view address);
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
/// Lets the convoy move until all have had their turn. Returns its slowest hand-over.
Duration run_convoy(World&);
/// Runs Scenario::experiment.
void run_experiment(World&);
/// Runs a random subset of the kinds of faults, several at once. Returns when all are healed.
void inject_faults(World&);
/// Turns this process into a simulation. A violation ends it.
void simulate(Topology, std::uint64_t seed);

}  // namespace redlease::sim
