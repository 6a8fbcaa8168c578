#pragma once
// What a Client at a quorum remembers of its leases.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "redlease/clock.hpp"
#include "redlease/detail/base/mutex.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The acquires and renewals of a token that got no reply. A release on another connection may overtake them, and they
// would then put the lease back.
struct Unanswered {
  std::uint32_t servers{0};                 // a bit mask
  Deadline ordered_since{Deadline::min()};  // see QuorumGrants::Grant
  Deadline refused_after{Deadline::min()};
};

// By owner token: the fence and the holder's name, with which a renewal puts the lease back at a server that lost it,
// and whether a request of the token may overtake its release. Thread-safe.
class QuorumGrants {
 public:
  struct Grant {
    std::string who{};      // "host:pid label"
    FencingToken fence{0};  // 0: not granted yet
    Deadline until{};       // when the lease ends at the latest, by LeaseClock
    // All requests of the token went over the call loop's connections of this time, so a release over one that was
    // opened by then follows them. Deadline::min(): a release may overtake one.
    Deadline ordered_since{Deadline::min()};
    std::uint32_t servers{~0U};            // those that may have the lease, as a bit mask
    Deadline renewed{Deadline::min()};     // when the latest renewal by a majority was sent, by the Client's clock
    Deadline granted_at{Deadline::max()};  // at the latest, by LeaseClock
    Unanswered unanswered{};
  };

  // Adds a token or replaces what is known of it.
  void put(std::string_view token, Grant, Deadline now);
  // A renewal is about to be sent. Returns the grant as it was; without a fence if the lease is unknown or has ended.
  Grant renewing(std::string_view token, Millis ttl, Deadline now);
  // These servers, a bit mask, may have got it by a renewal.
  void on_sent(std::string_view token, std::uint32_t servers) noexcept;
  // These servers have not answered a renewal, and refuse to repair the lease by it after that time.
  void on_unanswered(std::string_view token, std::uint32_t servers, Deadline refused_after, Deadline now) noexcept;
  // A majority has renewed it, by a request that was sent at this time.
  void renewed(std::string_view token, Deadline sent) noexcept;
  // Whether a majority may have renewed it by a later request. Also true if the lease is unknown.
  bool may_be_renewed_after(std::string_view token, Deadline sent) noexcept;
  // Forgets the token, and returns what was known.
  Grant take(std::string_view token) noexcept;

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view token) const noexcept { return std::hash<std::string_view>{}(token); }
  };

  Mutex mutex_;
  std::unordered_map<std::string, Grant, Hash, std::equal_to<>> grants_ REDLEASE_GUARDED_BY(mutex_);
  std::size_t sweep_at_ REDLEASE_GUARDED_BY(mutex_){64};  // an abandoned lease is never released
};

}  // namespace redlease::inline v0::detail
