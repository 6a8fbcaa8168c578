#pragma once
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// Holds copies of events in order, until a thread can report them to an Observer. It reuses its memory, so adding an
// event without an error normally allocates nothing. Events that find no room are counted, and reported as `dropped`.
class EventQueue {
 public:
  // Renewals and connections are dropped first: they are frequent, and each matters little. Code that counts leases
  // needs every loss, and 100,000 leases may be lost at once.
  static constexpr std::size_t max_frequent = std::size_t{1} << 16;
  static constexpr std::size_t max_events = std::size_t{1} << 20;

  bool empty() const noexcept { return events_.empty() && dropped_ == 0; }
  void add(const Event&) noexcept;
  // Moves all events of the other queue to the end of this one.
  void take(EventQueue& other) noexcept;
  // Reports the events until `until` has passed, then the number of the others, and empties the queue. `server` is for
  // events that name none. An `until` of Deadline::min() reports nothing more, since nobody waits for the queue.
  void deliver(Observer&, std::string_view server, const std::atomic<Deadline>& until) noexcept;

 private:
  struct Item {
    Event event;  // its views have the right sizes, but point nowhere
    std::optional<Error> error;
  };
  // Points the event at its error, and at the next texts of `texts`, which it removes from there.
  static void restore(Item&, std::string_view& texts) noexcept;
  void clear() noexcept;

  std::vector<Item> events_;
  std::string texts_;  // key, server, holder and label of each event, concatenated
  std::uint64_t dropped_{0};
};

}  // namespace redlease::inline v0::detail
