#pragma once
// An Observer is the program's code and may be slow, so it must not be called from inside an event loop. The loops and
// the Notifier therefore collect events in an EventQueue, and deliver them later. The queue is not thread-safe: its
// owner protects it.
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
// event without an error normally allocates nothing. If the queue is full, further events are only counted, and
// reported as one `dropped` event.
class EventQueue {
 public:
  // Events about renewals and connections are dropped once the queue holds max_frequent events, since there are many
  // and each matters little. Other events have a much higher limit: an observer that counts leases needs every loss,
  // and 100,000 leases may be lost at once.
  static constexpr std::size_t max_frequent = std::size_t{1} << 16;
  static constexpr std::size_t max_events = std::size_t{1} << 20;

  bool empty() const noexcept { return events_.empty() && dropped_ == 0; }
  void add(const Event&) noexcept;
  // Moves all events of the other queue to the end of this one.
  void take(EventQueue& other) noexcept;
  // Passes the events to the observer, and empties the queue. An event that names no server is reported with this
  // `server`. Once the time `until` has passed, the remaining events are only reported as a count, in one `dropped`
  // event. If `until` is Deadline::min(), even that event is left out.
  void deliver(Observer&, std::string_view server, const std::atomic<Deadline>& until) noexcept;

 private:
  struct Item {
    // The string views in this event dangle until restore() is called, but their sizes remain correct.
    Event event;
    std::optional<Error> error;
  };
  // Makes a stored event valid again, by pointing it at the copies of its error and its strings. The strings are taken
  // from the front of `texts`.
  static void restore(Item&, std::string_view& texts) noexcept;
  void clear() noexcept;

  std::vector<Item> events_;
  std::string texts_;  // key, server, holder and label of each event, concatenated
  std::uint64_t dropped_{0};
};

}  // namespace redlease::inline v0::detail
