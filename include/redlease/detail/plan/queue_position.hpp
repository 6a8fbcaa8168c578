#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

/// How a waiter asks for a lease.
enum class QueueMode : std::uint8_t {
  once,     ///< takes no position in the queue if another holds the lease
  queue,    ///< takes or keeps a position in the queue, and is woken through its subscription
  reserve,  ///< takes or keeps a position without a subscription: its turn is reserved until it asks again
  last,     ///< leaves the queue if another holds the lease
};

/// A waiter's position in the queue of a lease, as its backend reported it.
struct QueuePosition {
  std::optional<Millis> remaining{};  ///< of the holder's ttl; none: the key never expires
  std::size_t ahead{};                ///< how many waiters come first
  bool foreign{false};                ///< the holder does not use this library, so nobody will wake us
  bool subscribed{true};              ///< this waiter's channel has a subscriber
  Deadline sent{};                    ///< read before the request left
  std::int64_t server_time{};         ///< of the reply, in microseconds
  bool must_poll{false};              ///< the backend reserves this waiter's turn, but cannot announce it
};

}  // namespace redlease::inline v0::detail
