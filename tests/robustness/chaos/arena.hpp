#pragma once
// What the client processes of one lease do, and the rules that they watch.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "framework/safety/contest.hpp"

namespace redlease::inline v0 {

/// By which a call may end, or a loss be signalled, after its time. More than that counts as late.
inline constexpr Millis tolerated_delay{50};

/// After so long, each client has held the lease at least once.
inline constexpr Millis time_for_all{300'000};

enum class Role : std::uint8_t {
  guard,   ///< waits, and lets the Client renew the lease
  async,   ///< as guard, through an AsyncClient; it also cancels waits and drops grants
  waiter,  ///< waits, and renews by itself
  tries,   ///< asks once, again and again
  plain,   ///< SET NX PX and compare-and-delete, without redlease
  tool,    ///< `redlease run`
};

/// What depends on the faults and on the servers.
struct Guarantees {
  bool exclusion;
  bool no_revival;  ///< no lease is renewed after a newer one was granted
};

/// One lease, and what its clients tell each other about it in shared memory.
struct Arena {
  enum Count : std::size_t {
    highest_fence,    ///< of all grants that clients have received
    highest_written,  ///< fence that the witness accepted
    stale_fences,     ///< grants whose fence was not above one that a client had received before the request
    revived,          ///< renewals that succeeded although a client had received a newer grant
    stale_writes,     ///< late writes that the witness took although it knew a newer fence
    updates,          ///< of the Counter, that the server accepted
    refused_updates,  ///< that it refused with LEASELOST
    lost_updates,     ///< that it accepted, although another holder had raised the Counter since the read
    lost,             ///< leases that ended while their holder still used them
    latest_signal,    ///< the longest time from the end of a guard's held() to its stop token, in ms
    late,             ///< ends of calls and signals of losses
    no_reason,        ///< acquires that ended because the server does not support them, which no fault explains
    measured,         ///< processes that lived for more than a minute. The next three are for these
    growth,           ///< of the memory, in KiB
    more_files,       ///< that are open
    more_threads,
  };

  /// The process whose Client is shared by several threads. Odd ids are behind a proxy in every topology.
  static constexpr int threaded_id = 1;

  /// `of_threads`: the further threads of the process in `threaded_id`. They get the last ids.
  Arena(ContestConfig initial_config, std::vector<Role> of_processes, const std::vector<Role>& of_threads)
      : config(std::move(initial_config)), processes(of_processes.size()), roles(std::move(of_processes)) {
    roles.insert(roles.end(), of_threads.begin(), of_threads.end());
  }
  std::atomic<std::int64_t>& operator[](Count which) { return facts.counter(which); }
  /// Raises it to `value`, if it is lower.
  void raise(Count which, std::int64_t value) { facts.raise(which, value); }
  /// How often the lease was held, whoever held it.
  std::int64_t sections();
  /// The rules that were broken in all this time.
  std::vector<std::string> violations(const Guarantees&, Millis age);

  const ContestConfig config;
  const std::size_t processes;
  std::vector<Role> roles;                   ///< of each contender
  std::vector<std::string> counter_servers;  ///< those that may have the lease's Counter; none for a quorum
  Board board;
  SharedPage facts;
};

/// Contends for the lease until the board says that it is over. `server` is for plain clients.
void run_client(const std::string& url, const std::string& server, Arena&, int id, unsigned seed);

/// The same with the tool. The holder is the command that it runs.
void run_the_tool(const std::string& url, Arena&, int id, unsigned seed);

}  // namespace redlease::inline v0
