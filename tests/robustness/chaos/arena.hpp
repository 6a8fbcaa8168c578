#pragma once
// Declares the client processes that contend for one lease in a chaos run, and the shared counters in which they record
// what they observe.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "framework/safety/contest.hpp"

namespace redlease::inline v0 {

/// A call may return, or a loss be signalled, this much later than promised before it counts as late.
inline constexpr Millis tolerated_delay{50};

/// In a round that lasts longer than this, each client that waits must have held the lease at least once.
inline constexpr Millis time_for_all{300'000};

/// How a contender uses the lease.
enum class Role : std::uint8_t {
  guard,   ///< waits for the lease, and holds it in a guard, which renews it
  async,   ///< like `guard`, but through an AsyncClient. It also cancels waits and drops grants
  waiter,  ///< waits for the lease, and renews it by hand
  tries,   ///< never waits, but repeats single tries
  plain,   ///< uses SET NX PX and compare-and-delete, without redlease
  tool,    ///< runs a command with `redlease run`
};

/// The guarantees that hold only for some faults and topologies.
struct Guarantees {
  bool exclusion;
  bool no_revival;  ///< no lease is renewed after a newer one was granted
};

/// The configuration and the contenders of one lease, and the counters that the contenders share across processes.
struct Arena {
  enum Count : std::size_t {
    highest_fence,       ///< the highest fence that any client has received
    highest_written,     ///< the highest fence accepted by the resource server, which only serves fenced_set
    stale_fences,        ///< grants whose fence was not above one that a client had received before the request
    revived,             ///< renewals that succeeded although a client had received a newer grant
    stale_writes,        ///< late writes that the resource server accepted although it had seen a higher fence
    updates,             ///< updates of the Counter that the server accepted
    refused_updates,     ///< updates that the server refused because their lease had ended
    lost_updates,        ///< updates that were accepted although another holder had raised the Counter since the read
    lost,                ///< leases that ended while their holder still used them
    latest_signal,       ///< the longest delay from a guard's held() turning false to the stop of its token, in ms
    late,                ///< calls that returned late, and losses that were signalled late
    unsupported_errors,  ///< acquires that failed with Errc::unsupported, which no fault explains
    measured,            ///< processes that lived for more than a minute, and so measured the next three values
    growth,              ///< the largest growth of a process's memory, in KiB
    more_files,          ///< the largest growth of a process's number of open files
    more_threads,
  };

  /// The id of the process whose Client is shared by several threads. The id is odd, because clients with odd ids
  /// connect through a FaultProxy in every topology.
  static constexpr int threaded_id = 1;

  /// `of_processes` has the role of each process. `of_threads` has the roles of the additional threads of the process
  /// `threaded_id`, which get the ids after those of the processes.
  Arena(ContestConfig initial_config, std::vector<Role> of_processes, const std::vector<Role>& of_threads)
      : config(std::move(initial_config)), processes(of_processes.size()), roles(std::move(of_processes)) {
    roles.insert(roles.end(), of_threads.begin(), of_threads.end());
  }
  std::atomic<std::int64_t>& operator[](Count which) { return facts.counter(which); }
  /// Raises the counter to `value`, unless it is already higher.
  void raise(Count which, std::int64_t value) { facts.raise(which, value); }
  /// Returns how many times the lease has been held, by all contenders together.
  std::int64_t sections();
  /// Returns a message for each rule that has been broken so far. `age` is how long the contenders have been running.
  std::vector<std::string> violations(const Guarantees&, Millis age);

  const ContestConfig config;
  const std::size_t processes;
  std::vector<Role> roles;                   ///< the role of each contender, by id
  std::vector<std::string> counter_servers;  ///< URLs of the servers that may have the Counter. Empty for a quorum
  ContestState state;
  SharedPage facts;
};

/// The body of a client process. It contends for the lease in its role until ContestState::stop_requested is set.
/// Clients with Role::plain connect to `server` instead of `url`.
void run_client(const std::string& url, const std::string& server, Arena&, int id, unsigned seed);

/// The part of run_client() for Role::tool. It repeatedly starts `redlease run`, whose command counts as the holder.
void run_the_tool(const std::string& url, Arena&, int id, unsigned seed);

}  // namespace redlease::inline v0
