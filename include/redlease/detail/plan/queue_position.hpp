#pragma once
// The values that a WaitPlan and a Backend exchange about the queue of a lease. The plan chooses a QueueMode for each
// acquire request, and the backend reports a QueuePosition if it has put the waiter into the queue. Both are plain
// data, which any thread may use.
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"

namespace redlease::inline v0::detail {

// What an acquire request does if the lease is busy.
enum class QueueMode : std::uint8_t {
  // The waiter does not join the queue.
  once,
  // The waiter joins the queue or stays in it, and will be woken through its subscription.
  queue,
  // The waiter joins the queue or stays in it, but has no subscription. When its turn comes, the server keeps the lease
  // for it, and the waiter finds the lease with its next request.
  reserve,
  // The waiter leaves the queue, because this is its last request.
  last,
};

// A waiter's position in the queue of a lease, as its backend reported it.
struct QueuePosition {
  std::optional<Millis> remaining{};  // what is left of the holder's ttl, or empty if the key never expires
  std::size_t ahead{};                // how many waiters are ahead of this one
  bool foreign{false};                // The holder does not use redlease, so its release will wake nobody.
  bool subscribed{true};              // The server sees a subscriber on this waiter's channel.
  Deadline sent{};                    // the client's time just before the request was sent
  std::int64_t server_time{};         // the server's time in the reply, in microseconds
  bool must_poll{false};              // The server cannot publish, so the waiter must poll to learn of its turn.
};

}  // namespace redlease::inline v0::detail
