#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/types.hpp"

namespace redlease::inline v0 {

/// How much of a name a holder has, or a waiter asks for. A request is granted if no waiter is ahead of it, the holders
/// are of its kind, and its permits and theirs fit into the lowest limit of them all.
struct Share {
  static constexpr std::uint32_t max_limit = 1'000'000;  ///< of a semaphore, and of a name's readers

  /// Which guard it is.
  enum class Kind : std::uint8_t {
    exclusive,  ///< LeaseGuard: 1 of 1
    semaphore,  ///< SemaphoreGuard
    reader,     ///< SharedLeaseGuard: 1 of max_limit
  };
  Kind kind{Kind::exclusive};  ///< which guard it is
  std::uint32_t permits{1};    ///< 1 to `limit`
  std::uint32_t limit{1};      ///< 1 to max_limit
};

/// The enumerator's name, for logs; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(Share::Kind) noexcept;
template <>
inline constexpr bool detail::is_named_enum<Share::Kind> = true;

/// The reply if somebody else holds the lease.
struct Busy {
  std::optional<Millis> remaining;  ///< until it ends if nobody renews it; none: never
  std::string holder;               ///< "host:pid label", if it is one of ours and has a fence
  bool released{false};             ///< its holder has released it, but its LeaseOptions::min_hold is not over

  /// How many hold shares of the name; 0 if the lease is exclusive. With shares, `holder` is the one with the lowest
  /// limit, and `remaining` the time until enough of them have expired. From 16 shares on, the server does not read
  /// them all: `holder` is then empty, and `remaining` is the time until the first may expire.
  std::uint32_t shares{0};
  std::uint32_t permits_held{1};  ///< by all holders. If the request would fit beside them, waiters are ahead of it
  std::uint32_t limit{1};         ///< the lowest among the holders. The request's own limit applies too
  Share::Kind kind{};             ///< of the holders

  /// The key's value is not one of our tokens and never expires. So the name is probably that of the application's own
  /// data, and waiting will not help. Choose another name, or set ClientOptions::key_prefix.
  bool may_be_data{false};
};

/// What the server knew about a key at one moment. It may have changed since.
struct LeaseInfo {
  /// One who holds the lease, or a share of it.
  struct Holder {
    std::string holder{};                 ///< "host:pid"; empty if it has no fence or uses another library
    std::string label{};                  ///< LeaseOptions::label
    Share share{};                        ///< what it holds
    std::optional<std::uint32_t> slot{};  ///< of a semaphore's single permit
    FencingToken fence{};                 ///< of its grant; 0: unknown
    std::optional<Millis> remaining{};    ///< none: it never expires
    std::optional<Millis> held_for{};     ///< since the grant, by the server's clock
  };
  /// One who waits for the lease.
  struct Waiter {
    std::string holder{};  ///< "host:pid"
    std::string label{};   ///< LeaseOptions::label
    Millis waited{};       ///< since it came, by the server's clock
    Share share{};         ///< what it asks for
  };
  /// The client that was last granted a name which is now free.
  struct LastHolder {
    std::string holder{};   ///< "host:pid"
    std::string label{};    ///< LeaseOptions::label
    Millis acquired_ago{};  ///< the time since its grant, by the server's clock
  };

  bool held{};                        ///< nobody else can acquire it exclusively now
  bool released{};                    ///< its holder has released it, but its LeaseOptions::min_hold is not over
  std::optional<Millis> remaining{};  ///< the longest among the holders; none: free, or a key that never expires
  FencingToken fence{};               ///< of the last grant that is still remembered; 0: none is
  std::vector<Holder> holders{};      ///< oldest first; exactly one if an exclusive lease is held
  std::size_t waiters{};              ///< how many are in the queue; may include some whose process has died
  std::vector<Waiter> waiting{};      ///< the first 100 of them, in order

  /// The key's value is not one of our tokens, so it is another library's lock, or data. Such a key counts as held.
  bool foreign{};
  /// The key is `foreign` and never expires. See Busy::may_be_data.
  bool may_be_data{};
  /// If the name is free, the client that was granted `fence`. The server forgets it together with the fence: see
  /// ClientOptions::fence_retention. A lease without a fence leaves no such trace on a server.
  std::optional<LastHolder> last_holder{};
};

/// What a fenced resource replied.
struct [[nodiscard]] Fenced {
  bool accepted{};              ///< false: a newer fence has written, and nothing was changed
  FencingToken highest_seen{};  ///< this one included if it was accepted
};

}  // namespace redlease::inline v0
