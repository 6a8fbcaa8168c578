#pragma once
// Runs several processes that compete for one lease, while the parent process pauses and kills them at random.
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "framework/dice.hpp"
#include "framework/process/children.hpp"
#include "framework/process/shared_page.hpp"
#include "journal.hpp"
#include "redlease/client.hpp"

namespace redlease::inline v0 {

/// The state that the contenders share, in shared memory. It is used to detect two holders at the same time.
///
/// Each contender has an id, and publishes the time until which it considers itself the holder. It is "inside" until
/// then. It writes that time before it first calls held(), and clears it before it sends the release. So if a holder
/// finds another contender inside, there are two holders. A holder that was paused or killed causes no false alarm,
/// because its time runs out by itself.
class ContestState {
 public:
  static constexpr int max_contenders = 16;
  enum Count : std::size_t {
    stop_requested,   ///< set to 1 to make all contenders exit
    busy,             ///< acquires with the outcome `busy`
    unknown,          ///< acquires with the outcome `unknown`
    unavailable,      ///< acquires with the outcome `unavailable`
    overlaps,         ///< how often two contenders held the lease at once
    lost_early,       ///< how often a renewal or release found the lease lost before its deadline
    refused_late,     ///< fenced writes that were refused when the writer no longer held the lease
    refused_in_time,  ///< fenced writes that were refused although the writer still held the lease
    longest_excess,   ///< the longest time by which an acquire exceeded its time limit, in ms
    number_of_counts
  };

  std::int64_t count(Count which) { return cell(which); }
  void add(Count which) { ++cell(which); }
  void record_excess(Millis excess) { page_.raise(longest_excess, excess.count()); }
  std::int64_t done(int id) { return page_.counter(done_at + static_cast<std::size_t>(id)); }
  void add_done(int id) { ++page_.counter(done_at + static_cast<std::size_t>(id)); }
  std::int64_t min_done(int contenders);

  void enter(int id, Deadline until);
  /// Returns whether this contender and another are both inside now. It ignores other contenders that have called
  /// is_held_by(). Those check for overlaps themselves, because only they know whether the machine was too busy to kill
  /// their process in time.
  bool overlaps_another(int id);
  void still_inside(int id, Deadline until) { time_of(id) = until.time_since_epoch().count(); }
  void leave(int id);
  bool inside(int id);
  /// Returns the time until which the contender considers itself the holder, or a time long past if it does not.
  Deadline until(int id) { return Deadline(LeaseClock::duration(time_of(id))); }
  /// Declares that `process`, such as a command of `redlease run`, holds the lease on behalf of the contender. From now
  /// on, the contender counts as inside only while that process is alive.
  void is_held_by(int id, pid_t process) { life_of(id) = process; }

  SharedPage& page() { return page_; }

 private:
  static constexpr std::size_t times_at = number_of_counts;
  static constexpr std::size_t done_at = times_at + max_contenders;
  static constexpr std::size_t lives_at = done_at + max_contenders;
  static_assert(lives_at + max_contenders <= SharedPage::counters);

  std::atomic<std::int64_t>& cell(Count which) { return page_.counter(which); }
  std::atomic<std::int64_t>& time_of(int id) { return page_.counter(times_at + static_cast<std::size_t>(id)); }
  std::atomic<std::int64_t>& life_of(int id) { return page_.counter(lives_at + static_cast<std::size_t>(id)); }

  SharedPage page_;
};

struct ContestConfig {
  std::string key{"contest"};
  std::string resource{};      ///< the key that holders write with fenced_set; if empty, they write nothing
  std::string resource_url{};  ///< the URL of the server that stores `resource`; if empty, the lease's server
  std::string journal{};       ///< the file for the contenders' Journal; if empty, no journal is kept
  Millis quarantine{0};        ///< ClientOptions::quarantine; 0 because a test's servers have only just started
  /// How much lower than the previous fence a new one may be. Servers that have lost their fences derive new ones from
  /// a time that the client sends, which may be wrong by a round trip.
  Millis fence_error{0};
  unsigned acks{0};  ///< ClientOptions::acks
  Millis ttl{60};
  Millis op_timeout{20};
};

/// Opens the journal of the contender `id`.
Journal journal_of(const ContestConfig&, ContestState&, int id);

/// Returns whether the process exists and is not a zombie.
bool is_alive(pid_t);

/// Acquires and releases the lease in a loop, until ContestState::stop_requested is set.
void contend(const std::string& url, const ContestConfig&, ContestState&, int id);

/// Like contend(), but locks as another library would, with SET NX PX and a compare-and-delete script sent through
/// hiredis. It records its requests in a Journal.
void contend_in_plain_redis(const std::string& server, const ContestConfig&, ContestState&, int id);

/// Runs one process for each contender, and lets the test pause and kill these processes.
class Contest {
 public:
  /// Each process runs `contender` with its id. The seed decides which processes are paused or killed, and how long the
  /// pauses last.
  Contest(int contenders, std::function<void(int id)> contender, unsigned seed = 17);

  /// Pauses this contender's process with SIGSTOP, whatever it is doing. Returns once the process has stopped.
  void stop(int which);
  void resume(int which);
  /// Pauses a process that holds the lease, for a random time up to `longest`. Returns that time, or 0 if the process
  /// no longer held the lease when it stopped.
  Millis pause_inside(ContestState&, Millis longest);
  /// Kills this contender's process, whatever it is doing, and starts another with the same id. Returns whether the
  /// killed process held the lease.
  bool kill(int which, ContestState&);
  /// Like kill(), but chooses a process that held the lease a moment ago.
  bool kill_inside(ContestState& state) { return kill(await_somebody_inside(state), state); }
  /// Returns whether any process has ended, which should not happen before finish() is called.
  bool anyone_ended() const;
  /// Tells all contenders to exit, and waits for them. Returns a list of those that failed, or an empty string.
  std::string finish(ContestState&);

 private:
  int await_somebody_inside(ContestState&);
  void start(int which);

  std::function<void(int)> contender_;
  std::vector<std::unique_ptr<Children>> processes_;
  Dice dice_;
};

/// How many critical sections each process must complete in the longest of the tests.
inline constexpr int required_sections = 300;
/// The time limit for a test that runs a contest.
inline constexpr Millis contest_timeout{300'000};

}  // namespace redlease::inline v0
