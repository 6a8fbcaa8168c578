#pragma once
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

// Holds events in order until a thread can report them to an Observer. Reuses its memory, so that adding an event
// normally allocates nothing. If there is no room, an event is dropped, counted, and reported as missed.
class EventQueue {
 public:
  using Method = void (Observer::*)(const Event&) noexcept;

  // Renewals are dropped first: they are frequent, and each matters little. Code that counts leases needs every loss,
  // and 100,000 leases may be lost at once.
  static constexpr std::size_t max_renewals = std::size_t{1} << 16;
  static constexpr std::size_t max_events = std::size_t{1} << 20;

  bool empty() const noexcept { return events_.empty() && missed_ == 0; }
  // The event's server, if it has one, goes before the one given to deliver().
  void add(Method, std::string_view key, const Event&, std::shared_ptr<const Error> = {},
           bool renewal = false) noexcept;
  // Moves all events of the other queue to the end of this one.
  void take(EventQueue& other) noexcept;
  // Reports the events until `until` has passed, then the number of missed and unreported ones, and empties the queue.
  // Deadline::min(): reports nothing more, since the caller that closed the queue does not wait.
  void deliver(Observer&, std::string_view server, const std::atomic<Deadline>& until) noexcept;

 private:
  struct Item {
    Method method;
    Event event;  // its views and its pointer are set when it is reported
    std::shared_ptr<const Error> error;
    std::size_t key_size, server_size;
    bool renewal;
  };
  void push(Item, std::string_view key, std::string_view server) noexcept;
  void clear() noexcept;

  std::vector<Item> events_;
  std::string names_;  // the key and the server of each event, concatenated
  std::uint64_t missed_{0};
};

}  // namespace redlease::inline v0::detail
