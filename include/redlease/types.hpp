#pragma once
// The small value types of the library: a lease's name, its owner token and fencing token, and the outcomes of calls.
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "redlease/clock.hpp"
#include "redlease/export.hpp"
#include "redlease/format.hpp"

namespace redlease::inline v0 {

/// The name of a lease. Its key on the server is ClientOptions::key_prefix followed by this name.
///
/// 1 to 512 bytes (together with the prefix), any bytes at all, but not ending in `lease:meta`, `lease:once`,
/// `lease:queue` or `lease:seen`: those are the helper keys of other leases. Anything else throws
/// std::invalid_argument, a null `const char*` included. Calls that get a moved-from LeaseKey throw it too.
/// validate_name() checks a name without an exception.
class REDLEASE_EXPORT LeaseKey {
 public:
  static constexpr std::size_t max_size = 512;  ///< in bytes, ClientOptions::key_prefix included

  LeaseKey(std::nullptr_t) = delete;
  /// From any text: a literal, std::string or std::string_view. Not explicit, so that calls take the name itself.
  template <std::convertible_to<std::string_view> S>
  LeaseKey(const S& name) : LeaseKey(view(name), 0) {}

  const std::string& str() const noexcept { return name_; }  ///< the name, without ClientOptions::key_prefix
  /// Compares the names byte by byte.
  friend auto operator<=>(const LeaseKey&, const LeaseKey&) = default;

 private:
  template <class S>
  static std::string view(const S& name) {
    if constexpr (std::convertible_to<const S&, const char*>) {
      const char* text = name;
      if (text == nullptr) return {};  // refused as an empty name
    }
    return std::string(std::string_view(name));
  }
  LeaseKey(std::string, int);
  std::string name_;
};

/// The secret by which the server knows a lease's holder: the value of its key. Each acquisition has a new one.
class REDLEASE_EXPORT OwnerToken {
 public:
  static constexpr std::size_t max_size = 256;  ///< the length of the longest token, in bytes

  /// A new token: 16 hexadecimal digits for the process, a dot, and 32 for the token, all from the kernel. A forked
  /// child has other digits than its parent. Throws std::system_error if the kernel gives no randomness.
  static OwnerToken generate();

  /// Makes a token from the text that another process has passed on, for Client::adopt. Throws std::invalid_argument
  /// unless it has 1 to 256 bytes.
  explicit OwnerToken(std::string);
  /// Makes a token from a C string of 1 to 256 bytes. Throws std::invalid_argument for other lengths and for null,
  /// which std::getenv() returns if the variable is not set.
  explicit OwnerToken(const char* text) : OwnerToken(std::string(text != nullptr ? text : "")) {}

  /// The token's text. Keep it secret, since whoever knows it can release the lease.
  const std::string& str() const noexcept { return value_; }
  /// Compares all bytes.
  friend bool operator==(const OwnerToken&, const OwnerToken&) = default;

 private:
  std::string value_;
};

/// A number that grows with every grant of a name. Pass it to the resource with every write. The resource refuses a
/// number that is lower than the highest it has seen: nothing else stops a process that was paused until its lease had
/// ended. At most 2^53 - 2, which every language can represent exactly.
///
/// A fence orders holders, but not the writes of one holder: a write that has timed out may still run after the next
/// ones. So after a timeout, acquire again, and read with the new fence. Only fenced_set() keeps that order itself.
/// Before you redo such a write, see "Applying an update only once" in docs/protecting-data.md, since it may have been
/// stored.
enum class FencingToken : std::uint64_t {};

/// The fence of a reader, or of one holder of a semaphore. It comes from the same counter as the name's FencingToken,
/// but does not convert to one. Several such holders are valid at the same time, so a resource that refuses every fence
/// below the highest would refuse rightful holders.
enum class SharedFence : std::uint64_t {};

/// Returns the fencing token as a plain number, for a database column, an HTTP header or a log.
constexpr std::uint64_t to_integer(FencingToken fence) noexcept { return static_cast<std::uint64_t>(fence); }
/// Returns the fence of a reader or of a semaphore's holder as a plain number.
constexpr std::uint64_t to_integer(SharedFence fence) noexcept { return static_cast<std::uint64_t>(fence); }

/// What Client::break_lease() may delete.
enum class BreakMode : std::uint8_t {
  leases_only,  ///< only a lease that redlease has granted, in any process
  force,        ///< also any other string of 1 to 256 bytes, which may be another library's lock, or data
};

/// How a lease was lost.
enum class LossCause : std::uint8_t {
  deadline,     ///< the local deadline has passed
  gone,         ///< before the deadline, the server reported that the key does not exist
  taken,        ///< before the deadline, the server reported that the key has another holder's token
  max_hold,     ///< LeaseOptions::max_hold ended it
  no_progress,  ///< it was not renewed, because its work reported nothing within LeaseOptions::progress_timeout
  /// The Client has given it up, because the outcome of a write under it is unknown. That write could otherwise still
  /// run after a later read.
  unknown_write,
};

/// What is known after an acquire.
enum class [[nodiscard]] AcquireOutcome : std::uint8_t {
  acquired,     ///< the lease is held from now on
  busy,         ///< somebody else holds the lease
  unknown,      ///< the request was sent and no reply came; while the Client exists, it tries to withdraw it
  unavailable,  ///< nothing is left on the server: the request was not executed, or was undone
};

/// What is known after a renewal.
enum class RenewOutcome : std::uint8_t {
  renewed,      ///< there is a new deadline
  lost,         ///< the lease cannot be renewed any more
  unknown,      ///< the request was sent and no reply came; the deadline has not changed
  unavailable,  ///< the request was certainly not executed; the deadline has not changed
};

/// What is known after a release. If neither it nor a retry gets through, the lease stays busy until it expires.
enum class ReleaseOutcome : std::uint8_t {
  released,     ///< the lease was held until now, and the server has released it
  not_held,     ///< the lease had been lost or released before
  unknown,      ///< the request was sent and no reply came; while the Client exists, it retries the release
  unavailable,  ///< the request was certainly not executed; while the Client exists, it retries the release
};

/// For logs: "acquired", "busy", "unknown" or "unavailable"; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(AcquireOutcome) noexcept;
/// For logs: "renewed", "lost", "unknown" or "unavailable"; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(RenewOutcome) noexcept;
/// For logs: "released", "not_held", "unknown" or "unavailable"; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(ReleaseOutcome) noexcept;
/// For logs: "deadline", "gone", "taken", "max_hold", "no_progress" or "unknown_write"; "?" for any other value.
REDLEASE_EXPORT std::string_view to_string(LossCause) noexcept;

namespace detail {

inline constexpr FencingToken highest_fencing_token{(std::uint64_t{1} << 53) - 2};

template <>
inline constexpr bool is_fence<FencingToken> = true;
template <>
inline constexpr bool is_fence<SharedFence> = true;
template <>
inline constexpr bool is_named_enum<AcquireOutcome> = true;
template <>
inline constexpr bool is_named_enum<RenewOutcome> = true;
template <>
inline constexpr bool is_named_enum<ReleaseOutcome> = true;
template <>
inline constexpr bool is_named_enum<LossCause> = true;

}  // namespace detail

}  // namespace redlease::inline v0

/// So that a LeaseKey can be the key of an unordered container.
template <>
struct std::hash<redlease::LeaseKey> {
  /// The hash of its name.
  std::size_t operator()(const redlease::LeaseKey& key) const noexcept { return std::hash<std::string>{}(key.str()); }
};
