#pragma once
// What a Client remembers about each lease that it holds, or may hold, at a quorum. A renewal needs the fence and the
// holder's name to restore the lease at a server that lacks it. A release needs to know which earlier requests are
// unanswered, since they could arrive after it. The backends of the Client's two event loops share this table, so it is
// thread-safe.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The requests of one owner token that can create a missing key, and were sent but got no reply. These are acquires and
// some renewals. If a release on another connection overtakes such a request, the released key can reappear.
struct Unanswered {
  std::uint32_t servers{0};  // a bit mask of the servers that have not replied
  // A release cannot overtake these requests if its connection was already open at this time.
  Deadline ordered_since{Deadline::min()};
  // After this time, the servers no longer let these requests create the key.
  Deadline refused_after{Deadline::min()};
};

// Maps owner tokens to what is known about their leases.
class QuorumGrants {
 public:
  struct Grant {
    std::string who{};      // the holder's name as the servers store it: "host:pid label"
    FencingToken fence{0};  // the lease's fence, or 0 if the acquire's outcome is unknown
    Deadline until{};       // when the lease ends at the latest, by the event loop's clock
    // A release cannot overtake this token's earlier requests if its connection was already open at this time. At
    // first, this is a time before the acquire was sent: a connection that has been open since then has carried the
    // acquire, so a release on that connection arrives second. Renewals may use other connections, so the first renewal
    // sets this to Deadline::min(), which means that any release may overtake a request.
    Deadline ordered_since{Deadline::min()};
    std::uint32_t servers{~0U};            // a bit mask of the servers that may have the lease
    std::uint32_t confirmed{0};            // a bit mask of the servers whose latest reply has confirmed the lease
    Deadline renewed{Deadline::min()};     // when the latest successful renewal was sent, by ClientOptions::clock
    Deadline granted_at{Deadline::max()};  // when this Client acquired or adopted the lease, by the event loop's clock
    Unanswered unanswered{};
  };

  // Adds a token or replaces what is known of it.
  void put(std::string_view token, Grant, Deadline now);
  // Records that a renewal is about to be sent, and returns the entry as it was before. The result's fence is 0 if the
  // token is unknown or its lease has expired.
  Grant renewing(std::string_view token, Millis ttl, Deadline now);
  // Adds the servers in this bit mask to those that may have the lease. It is called when a renewal was sent to them,
  // because a renewal recreates a missing key.
  void on_sent(std::string_view token, std::uint32_t servers) noexcept;
  // Records that these servers have not replied to a renewal that may recreate a missing key. That request could bring
  // a released lease back if it arrives late. The servers refuse it after `refused_after`.
  void on_unanswered(std::string_view token, std::uint32_t servers, Deadline refused_after, Deadline now) noexcept;
  // Records a server's reply to a renewal.
  void on_reply(std::string_view token, std::size_t server, bool has_lease) noexcept;
  // Records that these servers, which are a majority, have confirmed the renewal that was sent at the time `sent`. The
  // others no longer count as confirmed, because their replies may never be read.
  void renewed(std::string_view token, std::uint32_t servers, Deadline sent) noexcept;
  // Whether a majority has confirmed a renewal that was sent after `sent`. For an unknown token, the cautious answer is
  // true.
  bool may_be_renewed_after(std::string_view token, Deadline sent) noexcept;
  // Removes the token's entry and returns it. For an unknown token, it returns a default Grant.
  Grant take(std::string_view token) noexcept;

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view token) const noexcept { return std::hash<std::string_view>{}(token); }
  };

  Mutex mutex_;
  std::unordered_map<std::string, Grant, Hash, std::equal_to<>> grants_ REDLEASE_GUARDED_BY(mutex_);
  // When the table reaches this size, put() removes the expired entries. Leases that are never released would otherwise
  // stay in it for ever.
  std::size_t sweep_at_ REDLEASE_GUARDED_BY(mutex_){64};
};

}  // namespace redlease::inline v0::detail
