#pragma once
// Declares World, which holds the servers, the client processes and the checker of one simulated run, and the functions
// that drive the run.
#include <deque>

#include "checker.hpp"
#include "data_check.hpp"

namespace redlease::sim {

/// A queue of workers from all processes that wait for the same lease, which is used to measure hand-over times. The
/// first holder keeps the lease until `moving` is set. Then each worker acquires it once and releases it at once.
struct Convoy {
  int round{0};
  bool moving{false};
  std::set<std::string> waiting{};
  Duration released_at{0}, slowest_hand_over{0};
};

/// What the workload has seen of a periodic job in one period.
struct JobPeriod {
  Duration first_request{Duration::max()};  ///< when the earliest of the calls that started the job began
  unsigned starts{0};
  bool succeeded{false}, confirmed{false};
};

struct Process : Machine {
  std::string name;
  std::jthread thread{};
  bool exiting{false};
  Duration started{0};
  std::function<void()> before_next_write{};  ///< lets a fault strike just before a call of fenced_set or write
  /// The most that this process's Client has got from the real cluster so far. reuse_address() in topology_faults.cpp
  /// uses it to decide whether the Client may mistake another cluster for the real one.
  enum class Contact : std::uint8_t { none, was_sent_slot_map, ran_script } contact{Contact::none};
};

/// The state that the workload and the faults share. It needs no mutex, because simulated threads switch only in system
/// calls.
struct World {
  World(Topology, bool renew_intervals);

  std::string url(const Process&);
  /// Records the node's commands in the history and passes them to `on_command`. Also reports each change of the node's
  /// data to the checks.
  void observe(Node&, Redis::Observer on_command);
  /// Returns the running process that has a connection from this ip:port, or null.
  Process* process_at(std::string_view address);
  /// Returns one of a few names at random. There are so few that workers contend for them.
  std::string shared_key() const;
  /// Returns a name that changes every 200 ms. As each such name is used only briefly, a later call cannot hide a leak
  /// by cleaning up what an earlier call has left behind.
  static std::string order_key();

  const Scenario scenario;
  Deployment servers;
  Checker checker{scenario, servers};
  DataCheck data{scenario, servers, checker};
  std::deque<Process> processes;
  std::vector<Node*> nodes;  ///< all servers, including the sentinels
  std::vector<std::string> host_names;

  enum class Phase : std::uint8_t { baseline, faults, settling, recovery } phase{Phase::baseline};
  Convoy convoy;
  /// The workers that are in take_fair_turns(), each with the time since which it has been waiting.
  std::map<std::string, Duration> rivals;
  std::map<std::string, JobPeriod> periods;  ///< by key and period
  /// When each counter of CounterUpdate was last set to each value, at any server.
  std::map<std::pair<std::string, std::int64_t>, Duration> counter_set_at;

  struct Provider {
    std::string password{"secret"};
    Duration delay{0};
    bool fails{false};
  } provider;
};

/// Starts the process, with a Client and a random workload. The workload follows World::phase, and ends once
/// Process::exiting is set.
void start_process(World&, Process&);
/// Starts the convoy, and waits until each of its workers has held the lease. Returns the time of the slowest
/// hand-over.
Duration run_convoy(World&);
/// Runs the experiment that Scenario::experiment selects.
void run_experiment(World&);
/// Chooses a few kinds of fault and injects them at random times, often several at once. Returns when all faults are
/// healed.
void inject_faults(World&);
/// Runs one simulation in this process. If a check fails, the process exits with an error.
void simulate(Topology, std::uint64_t seed);

}  // namespace redlease::sim
