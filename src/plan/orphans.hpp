#pragma once
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "../base/backoff.hpp"
#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// An owner token that may still be on the server although no caller wants it any more.
struct Orphan {
  std::string key, token;  // key: with the prefix
  Millis op_timeout{};
  // From this time on the server refuses the requests that could still create the lease. An earlier withdrawal is not
  // final. Deadline::max(): unknown.
  Deadline refused_after{Deadline::min()};
  Deadline over{};            // by then its ttl has passed for certain
  std::string queue_entry{};  // see Doubt::queue_entry
  // Set: withdraw with LeaseStore::release_after and this min_hold. Empty: release at once.
  std::optional<Millis> min_hold{};
};

// Decides when to withdraw each orphan: at once, then with growing pauses, and once more after refused_after. It stops
// when the server's answer is final or the ttl has passed. No I/O, no threads, no clock. All times are LeaseClock
// times.
class Orphans {
 public:
  static constexpr std::size_t max_entries = 1'024;
  static constexpr Millis min_backoff{50}, max_backoff{5'000};

  // Adds an orphan whose first withdrawal is due at `first`. If there are `max_entries` orphans already, removes the
  // oldest and returns it: it is not withdrawn any more.
  std::optional<Orphan> add(Orphan, Deadline first);
  // Removes the orphan with this token, because other code takes care of it.
  void forget(std::string_view token) noexcept;

  bool empty() const noexcept { return all_.empty(); }
  // When the next withdrawal is due, and when the first ttl will have passed. Deadline::max(): never. Both may be too
  // early after add() has returned an orphan.
  Deadline next() const noexcept { return next_; }
  Deadline next_over() const noexcept { return next_over_; }
  // For a Client that ends: every withdrawal is due now, and the first reply to it is final. A withdrawal that was
  // sent behind its request on the same connection needs no help.
  void hurry(Deadline now) noexcept;

  // Calls send(ticket, orphan, number of the try) for every orphan that is due.
  template <class Send>
  void send_due(Deadline now, Send&& send) {
    if (now < next_) return;
    for (Entry& entry : all_) {
      if (entry.next > now) continue;
      send(entry.ticket, entry.orphan, entry.tries + 1);
      on_sent(entry, now);
    }
    plan();
  }

  // The server answered try `number`: the lease is gone. Returns the orphan if that answer was final.
  std::optional<Orphan> on_gone(std::uint64_t ticket, std::uint32_t number, bool released, Deadline now);
  void on_failed(std::uint64_t ticket, Deadline now) noexcept;
  // Removes and returns the orphans whose ttl has passed.
  std::vector<Orphan> over(Deadline now);

 private:
  struct Entry {
    Orphan orphan;
    std::uint64_t ticket;
    Deadline next;
    Backoff backoff;
    std::uint32_t tries{0}, first_refused{0};  // first_refused: the first try after refused_after
  };
  static void on_sent(Entry&, Deadline now) noexcept;
  Entry* find(std::uint64_t ticket) noexcept;
  Orphan remove(Entry&);
  void plan() noexcept;

  std::deque<Entry> all_;  // sorted by ticket; one step may add thousands
  Deadline next_{Deadline::max()}, next_over_{Deadline::max()};
  std::uint64_t last_ticket_{0};
};

}  // namespace redlease::inline v0::detail
