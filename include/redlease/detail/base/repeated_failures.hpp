#pragma once
// Counts the failures that a Logger has already written a line about. One outage makes every renewal of every lease
// fail in the same way, and thousands of equal warnings would bury the few lines that matter.
//
// This class only counts. It reads no clock and writes nothing, and any thread that reports an event may call it.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

class RepeatedFailures {
 public:
  // Repeats are counted for this long, and then summarized. A failure that was not repeated for a whole interval is
  // forgotten, so its next occurrence is logged in full again.
  static constexpr std::chrono::seconds interval{10};

  // The repeats of one failure in one interval.
  struct Summary {
    Event::Kind kind{};
    std::string server{};
    std::uint64_t repeats{0};
    Deadline last_at{};        // when the last repeat was reported
    std::string last_error{};  // the error text of the last repeat, which usually names a lease
  };

  // Whether no failure is remembered. This takes no lock, since a Logger calls it for every event.
  bool empty() const noexcept { return next_due_.load() == Deadline::max(); }

  // Returns true if the event repeats a recent failure, and was counted. Otherwise the failure is remembered, and the
  // caller should log it. The event must have an error.
  bool count_if_repeated(const Event&, Deadline now);

  // Call this when a connection to the server has succeeded. If connecting had failed before, the outage is over. In
  // that case the function returns true, and the next take_due() returns the summaries of all failures at once. The
  // first failure of the next outage is logged in full again.
  bool end_outage(std::string_view server);

  // Returns the summaries of the intervals that have ended by `now`. With Deadline::max(), it returns all of them.
  std::vector<Summary> take_due(Deadline now);

 private:
  struct Entry {
    Summary summary;
    Deadline due;  // when the current interval ends
    // True if this is a failure to connect, and the server is reachable again. The next take_due() removes the entry.
    bool is_over{false};
  };

  Mutex mutex_;
  // The key comes from failure_identity(), and is the same for all repeats of a failure.
  std::map<std::string, Entry> entries_ REDLEASE_GUARDED_BY(mutex_);
  std::atomic<Deadline> next_due_{Deadline::max()};  // the earliest `due`; it is changed only under the mutex
};

}  // namespace redlease::inline v0::detail
