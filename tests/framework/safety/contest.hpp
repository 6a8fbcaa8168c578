#pragma once
// Processes that contend for one lease, and a parent that does them harm.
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

/// What the contenders know of each other, in shared memory.
///
/// Each contender has an id, and the time until which it considers itself the holder. It writes that time before it
/// first looks at held(), and clears it before it sends the release. So if a holder finds another whose time is not
/// over, there are two holders. A holder that was paused or killed does no harm here: its time passes by itself.
class Board {
 public:
  static constexpr int max_contenders = 16;
  enum Count : std::size_t {
    stop_requested,   ///< not 0: go home
    busy,             ///< answers
    unknown,          ///< outcomes
    unavailable,      ///< outcomes
    overlaps,         ///< two holders
    lost_early,       ///< a renewal or release found the lease lost before its deadline
    refused_late,     ///< stale writes, of somebody whose deadline had passed
    refused_in_time,  ///< writes of somebody who held the lease
    longest_excess,   ///< of an acquire beyond its limit, in ms
    number_of_counts
  };

  std::int64_t count(Count which) { return cell(which); }
  void add(Count which) { ++cell(which); }
  void record_excess(Millis excess) { page_.raise(longest_excess, excess.count()); }
  std::int64_t done(int id) { return page_.counter(done_at + std::size_t(id)); }
  void add_done(int id) { ++page_.counter(done_at + std::size_t(id)); }
  std::int64_t min_done(int contenders);

  void enter(int id, Deadline until);
  /// Whether this contender and another are inside now. Others with is_held_by() are left out: they look for
  /// overlaps themselves, since only they know whether the machine was too busy to kill their process in time.
  bool overlaps_another(int id);
  void still_inside(int id, Deadline until) { time_of(id) = until.time_since_epoch().count(); }
  void leave(int id);
  bool inside(int id);
  /// The time until which the contender considers itself the holder; long ago if it does not.
  Deadline until(int id) { return Deadline(LeaseClock::duration(time_of(id))); }
  /// From now on this process holds the lease for the contender. It is inside only while it lives.
  void is_held_by(int id, pid_t process) { life_of(id) = process; }

  SharedPage& page() { return page_; }

 private:
  static constexpr std::size_t times_at = number_of_counts;
  static constexpr std::size_t done_at = times_at + max_contenders;
  static constexpr std::size_t lives_at = done_at + max_contenders;
  static_assert(lives_at + max_contenders <= SharedPage::counters);

  std::atomic<std::int64_t>& cell(Count which) { return page_.counter(which); }
  std::atomic<std::int64_t>& time_of(int id) { return page_.counter(times_at + std::size_t(id)); }
  std::atomic<std::int64_t>& life_of(int id) { return page_.counter(lives_at + std::size_t(id)); }

  SharedPage page_;
};

struct ContestConfig {
  std::string key{"contest"};
  std::string resource{};  ///< what is written under the lease by fenced_set; empty: nothing
  std::string witness{};   ///< the URL of the server to which it is written; empty: the one that grants the lease
  std::string journal{};   ///< the file of the contenders' Journal; empty: none
  Millis quarantine{0};    ///< ClientOptions::quarantine: a test's servers have just started, and forgot nothing
  /// How much lower than the last one a fence may be. Servers that have lost their fences take new ones from the time
  /// that the client tells, which may be wrong by a round trip.
  Millis fence_error{0};
  unsigned acks{0};  ///< ClientOptions::acks
  Millis ttl{60};
  Millis op_timeout{20};
};

/// The journal of this contender.
Journal journal_of(const ContestConfig&, Board&, int id);

/// Whether a process is there, and no zombie.
bool is_alive(pid_t);

/// Contends until the board says that it is over.
void contend(const std::string& url, const ContestConfig&, Board&, int id);

/// The same as another library would: SET NX PX and compare-and-delete, on hiredis. Keeps a journal.
void contend_in_plain_redis(const std::string& server, const ContestConfig&, Board&, int id);

/// The processes, one for each contender.
class Contest {
 public:
  /// `contender` is run in each process, with its id. The seed decides who is harmed, and for how long.
  Contest(int contenders, std::function<void(int id)> contender, unsigned seed = 17);

  /// Stops this contender's process, whatever it is doing; returns when it stands still.
  void stop(int which);
  void resume(int which);
  /// Stops a process inside for a random time up to `longest`. Returns that time, or 0 if it had left before it
  /// stopped.
  Millis pause_inside(Board&, Millis longest);
  /// Kills this contender's process, whatever it is doing, and starts another with its id. Returns whether it was
  /// inside.
  bool kill(int which, Board&);
  /// The same with a process that was inside a moment ago.
  bool kill_inside(Board& board) { return kill(await_somebody_inside(board), board); }
  /// Whether a process has ended. None should before the contest is over.
  bool anyone_ended() const;
  /// The exit statuses that are not 0, as a text.
  std::string finish(Board&);

 private:
  int await_somebody_inside(Board&);
  void start(int which);

  std::function<void(int)> contender_;
  std::vector<std::unique_ptr<Children>> processes_;
  Dice dice_;
};

/// How many sections a process makes in the longest of the tests.
inline constexpr int sections = 300;
/// How long a test may take at most.
inline constexpr Millis contest_timeout{300'000};

}  // namespace redlease::inline v0
