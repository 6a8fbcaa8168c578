#pragma once
// What the server reports about a lease: who holds it, and who waits for it.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// The kind of lock and the number of permits that a holder has, or that a waiter asks for. A request is granted if no
/// waiter is ahead of it, all holders have the same kind of lock as it asks for, and there are enough free permits. The
/// limit that applies is the lowest among the request and the holders.
struct Share {
  /// The highest limit of a semaphore, and the most readers that a name can have.
  static constexpr std::uint32_t max_limit = 1'000'000;

  /// The kinds of lock.
  enum class Kind : std::uint8_t {
    exclusive,  ///< the only holder, as with a LeaseGuard: one permit, with a limit of 1
    semaphore,  ///< permits of a semaphore, as with a SemaphoreGuard
    reader,     ///< one of many readers, as with a SharedLeaseGuard: one permit, with a limit of max_limit
  };
  Kind kind{Kind::exclusive};  ///< the kind of lock
  std::uint32_t permits{1};    ///< how many permits are held or asked for; 1 to `limit`
  std::uint32_t limit{1};      ///< how many permits all holders may have together; 1 to max_limit
};

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Share::Kind) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Share::Kind> = true;

/// The reply if somebody else holds the lease.
struct Busy {
  std::optional<Millis> remaining;  ///< the time until the lease expires unless renewed; empty if it never does
  std::string holder;               ///< the holder's "host:pid label", if it uses redlease with a fence
  bool released{false};             ///< its holder has released it, but its LeaseOptions::min_hold is not over

  /// How many readers or holders of a semaphore the name has, or 0 if the lease is exclusive. If there are any,
  /// `holder` names the one with the lowest limit, and `remaining` is the time until enough of their leases have
  /// expired to make room for the request, and for the first waiter if that takes longer. If there are 16 or more, the
  /// server does not read them all. Then `holder` is empty, and `remaining` is the time until the first lease may
  /// expire.
  std::uint32_t shares{0};
  /// How many permits all holders have together. If the request would fit beside them, it was refused because waiters
  /// are ahead of it.
  std::uint32_t permits_held{1};
  std::uint32_t limit{1};  ///< the lowest limit among the holders. The request's own limit applies too
  Share::Kind kind{};      ///< the kind of lock that the holders have

  /// The key's value is not an owner token of redlease, and the key never expires. So the name is probably that of the
  /// application's own data, and waiting will not help. But it may also be another library's lock, which another name
  /// would bypass, so first find out which program writes the key.
  bool may_be_data{false};
};

/// What the server knew about a key at one moment. It may have changed since.
struct LeaseInfo {
  /// One who holds the lease, or a share of it.
  struct Holder {
    std::string holder{};                 ///< "host:pid"; empty if it has no fence or uses another library
    std::string label{};                  ///< the LeaseOptions::label that it has given
    Share share{};                        ///< its kind of lock, and its permits
    std::optional<std::uint32_t> slot{};  ///< its slot number, if it holds a single permit of a semaphore
    FencingToken fence{};                 ///< the fence of its grant, or 0 if that is unknown
    std::optional<Millis> remaining{};    ///< the time until its lease expires; empty if it never does
    std::optional<Millis> held_for{};     ///< the time since its grant, by the server's clock
  };
  /// One who waits for the lease.
  struct Waiter {
    std::string holder{};  ///< the waiting process, as "host:pid"
    std::string label{};   ///< LeaseOptions::label
    Millis waited{};       ///< how long it has waited, by the server's clock
    Share share{};         ///< the kind of lock and the permits that it asks for
  };
  /// The client that was last granted a name which is now free.
  struct LastHolder {
    std::string holder{};   ///< the process that held the lease, as "host:pid"
    std::string label{};    ///< LeaseOptions::label
    Millis acquired_ago{};  ///< the time since its grant, by the server's clock
  };

  bool held{};      ///< nobody else can acquire it exclusively now
  bool released{};  ///< its holder has released it, but its LeaseOptions::min_hold is not over
  /// The time until the last holder's lease expires. It is empty if the name is free, or if its key never expires.
  std::optional<Millis> remaining{};
  FencingToken fence{};           ///< the fence of the last grant, or 0 if the server remembers none
  std::vector<Holder> holders{};  ///< the holders, oldest first; exactly one if an exclusive lease is held
  /// How many wait in the queue. A waiter that has died is left out once it has missed three heartbeats, which takes 3
  /// to 15 s. Only the first 512 entries of the queue are checked for that.
  std::size_t waiters{};
  std::vector<Waiter> waiting{};  ///< the first 100 of those waiters, in the order of the queue

  /// The key's value is not an owner token of redlease, so it is another library's lock, or data. Such a key counts as
  /// held.
  bool foreign{};
  /// The key is `foreign` and never expires. So it is probably the application's own data, and waiting for it will not
  /// help.
  bool may_be_data{};
  /// If the name is free, the client that got the last grant, whose fence is `fence`. The server forgets that client
  /// together with the fence: see ClientOptions::fence_retention. A lease without a fence may leave no such trace.
  std::optional<LastHolder> last_holder{};
};

}  // namespace redlease::inline v0
