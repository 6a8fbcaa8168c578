#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// How a waiter asks for a lease.
enum class Ask : std::uint8_t {
  once,     ///< takes no place in the queue if another holds the lease
  queue,    ///< takes or keeps a place in the queue, and is woken through its inbox
  reserve,  ///< takes or keeps a place without an inbox: its turn is reserved until it asks again
  last,     ///< leaves the queue if another holds the lease
};

/// A waiter's place in the queue of a lease, as its store told it.
struct QueuePlace {
  std::optional<Millis> remaining{};  ///< of the holder's ttl; none: the key never expires
  std::size_t ahead{};                ///< how many waiters come first
  bool foreign{false};                ///< the holder does not use this library, so nobody will wake us
  bool heard{true};                   ///< the store can reach this waiter's inbox
  Deadline sent{};                    ///< read before the request left
  std::int64_t server_time{};         ///< of the answer, in microseconds
  bool must_poll{false};              ///< the store reserves this waiter's turn, but cannot announce it
};

}  // namespace redlease::inline v0
