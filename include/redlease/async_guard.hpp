#pragma once
// The options and results of AsyncClient and AsioClient.
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "redlease/acquire_result.hpp"
#include "redlease/lease_guard.hpp"

namespace redlease::inline v0 {

namespace detail {

// The type of AsyncOptions::label. It keeps a copy of the text, so that a label which was put together from temporaries
// does not dangle. Unlike std::string, it needs no destructor for that.
class InlineLabel {
 public:
  InlineLabel() noexcept = default;
  template <std::convertible_to<std::string_view> Text>
  InlineLabel(const Text& text) noexcept {
    size_ = std::string_view(text).copy(text_.data(), text_.size());
  }
  operator std::string_view() const noexcept { return {text_.data(), size_}; }

 private:
  // A longer label is cut off after one byte too many, so that the call still refuses it.
  std::array<char, max_label_size + 1> text_{};
  std::size_t size_{0};
};

}  // namespace detail

/// LeaseOptions for asynchronous calls, with the same meanings and bounds. LeaseOptions convert to them. There is no
/// on_lost, so use the guard's stop_token(), and there is no await_release, since these guards never wait.
///
/// This type exists because it has no destructor: g++ 12 would run that twice in `co_await f({.ttl = 5s})`.
struct AsyncOptions {
  Millis ttl{30'000};                         ///< see LeaseOptions::ttl
  std::chrono::nanoseconds wait{0};           ///< see LeaseOptions::wait
  std::optional<Millis> op_timeout{};         ///< see LeaseOptions::op_timeout
  bool renew{true};                           ///< see LeaseOptions::renew
  std::optional<Millis> max_hold{};           ///< see LeaseOptions::max_hold
  std::optional<Millis> min_hold{};           ///< see LeaseOptions::min_hold
  Millis stop_before{0};                      ///< see LeaseOptions::stop_before
  std::optional<FencingToken> fence_floor{};  ///< see LeaseOptions::fence_floor
  bool fenced{true};                          ///< see LeaseOptions::fenced
  detail::InlineLabel label{};                ///< see LeaseOptions::label. It takes any text, and keeps a copy
};
static_assert(std::is_trivially_destructible_v<AsyncOptions>);

/// The guard of an asynchronous acquire. It is the guard `Kind`, without the members that wait for the server. So work
/// that takes a `const LeaseGuard&` or a `const Guard&` runs under both. The Client renews it from the grant on, even
/// while the program's loop is blocked. At a loss, callbacks on stop_token() run on a thread of the Client.
///
/// The destructor queues the release, also after a move into a plain `Kind`. A later acquire of the same name and
/// Client goes behind that release. Only if this guard was the last owner of its Client does the destructor
/// wait, so that the process does not exit before the release is sent.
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
/// The result of that acquire.
using AsyncResult = BasicAcquireResult<AsyncGuard>;

}  // namespace redlease::inline v0
