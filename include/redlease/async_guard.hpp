#pragma once
// The options and results of AsyncClient and AsioClient.
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "redlease/acquire_result.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

namespace detail {

// The type of AsyncOptions::label. It keeps a copy of the text, so that a label which was put together from temporaries
// does not dangle. Unlike std::string, it never allocates, and a std::string_view converts to it.
class InlineLabel {
 public:
  InlineLabel() noexcept = default;
  template <std::convertible_to<std::string_view> Text>
  InlineLabel(const Text& text) noexcept {
    size_ = std::string_view(text).copy(text_.data(), text_.size());
  }
  operator std::string_view() const noexcept { return {text_.data(), size_}; }

 private:
  // The array holds one byte more than a label may have. A label that is too long is cut off there, so it is still too
  // long and the acquire refuses it.
  std::array<char, max_label_size + 1> text_{};
  std::size_t size_{0};
};

}  // namespace detail

/// LeaseOptions for asynchronous calls, with the same meanings and bounds. LeaseOptions convert to them.
///
/// They are a type of their own, so that the compiler refuses the two options that do not apply: on_lost, for which an
/// asynchronous guard has its stop_token(), and await_release, because such a guard only queues its release.
struct AsyncOptions {
  /// How long the server keeps the lease without a renewal; 10 ms to 24 h.
  Millis ttl{30'000};
  /// How long the acquire keeps trying, such as `5s` or `forever`. Zero or less means one try.
  std::chrono::duration<double, std::milli> wait{0};
  /// The timeout of one request, connecting included; 1 ms to ttl/3. By default ttl/3, but at most 1 s.
  std::optional<Millis> op_timeout{};
  /// Whether the guard is renewed in the background. With false, it holds the lease for one ttl.
  bool renew{true};
  /// The guard renews about this often; 10 ms to ttl/3. See LeaseOptions::renew_interval.
  std::optional<Millis> renew_interval{};
  /// The longest time that the guard holds the lease, however often it is renewed; positive.
  std::optional<Millis> max_hold{};
  /// The guard is renewed only while its work has called Guard::report_progress() within this time; positive.
  std::optional<Millis> progress_timeout{};
  /// How long after the grant the lease stays busy for others, even if it is released earlier; positive, at most 24 h.
  std::optional<Millis> min_hold{};
  /// How long before the deadline the guard's stop_token() stops; 0 to ttl/2, and less than max_hold.
  Millis stop_before{0};
  /// The grant gets a fencing token above this number, which must be below 2^52.
  std::optional<FencingToken> fence_floor{};
  /// Whether the lease has a fencing token. LeaseOptions::fenced explains what false saves and gives up.
  bool fenced{true};
  /// Whether it is healthy to hold this lease, or to wait for it, for any time, so that neither raises an alert.
  bool long_lived{false};
  /// A text of up to 256 bytes that is shown to whoever inspects the lease. It takes any kind of string, and keeps a
  /// copy.
  detail::InlineLabel label{};
};

/// The guard of an asynchronous acquire. It is the guard `Kind`, without the members that wait for the server. So work
/// that takes a `const LeaseGuard&` or a `const Guard&` accepts blocking and asynchronous guards alike. The Client
/// renews it from the grant on, even while the program's loop is blocked. At a loss, callbacks on stop_token() run on a
/// thread of the Client.
///
/// The destructor only queues the release, and that stays so if the guard is moved into a plain `Kind`. The Client's
/// next acquire of that name waits up to half an op_timeout for it. The destructor itself waits only if this guard was
/// the Client's last owner. A normal exit of the process waits for the release too, for up to one op_timeout.
template <std::derived_from<Guard> Kind>
class [[nodiscard]] Async : public Kind {
 public:
  void release() = delete;  // pass the guard to AsyncClient::release or AsioClient::async_release
  void cancel() = delete;

 private:
  friend struct detail::Access;
  Async(detail::OfKind kind, Guard&& guard) noexcept : Kind(kind, std::move(guard)) {}
};

/// The guard that an asynchronous acquire of a name gives.
using AsyncGuard = Async<LeaseGuard>;
/// The result of an asynchronous acquire of a name. It owns an AsyncGuard if the lease was acquired.
using AsyncResult = BasicAcquireResult<AsyncGuard>;

}  // namespace redlease::inline v0
