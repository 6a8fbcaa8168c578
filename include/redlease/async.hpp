#pragma once
#include <concepts>
#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include "redlease/async_guard.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/async/receiver.hpp"
#include "redlease/detail/async/scope.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::inline v0 {

/// Acquires a Client's leases for a program with an event loop, by callbacks or coroutines. No call waits for the
/// server. For Asio, use AsioClient.
///
/// Each operation completes once, through `post`. If `post` throws, or the loop destroys the function without calling
/// it, there is no completion and the lease is released. So is a grant that the loop has not taken within one ttl: it
/// then arrives as unavailable.
///
/// A `key` is a name or a Target. The result holds the Async guard of its kind, and is an AsyncResult for a name.
///
/// Thread-safe. Copies share their operations. Destroying the last copy cancels the pending ones and posts their
/// completions at once, as unknown. `post` is never called after that, so destroy it before the loop. Guards are not
/// affected. An AsyncClient keeps its Client alive, and as the last owner its destructor waits as that of a Client
/// does.
class REDLEASE_EXPORT AsyncClient {
 public:
  /// Queues a function on the program's loop. It is called from any thread, and must not wait for the loop.
  using Post = std::function<void(std::function<void()>)>;

  /// Throws std::invalid_argument if `post` is empty.
  AsyncClient(const Client&, Post post);
  AsyncClient(const AsyncClient&) = default;             ///< a move copies too
  AsyncClient& operator=(const AsyncClient&) = default;  ///< a move copies too

  /// Acquires as Client::try_acquire does, but returns at once and calls `handler(AsyncResult)` on the loop. The
  /// handler may be move-only. After a stop the outcome is unavailable (Errc::cancelled) or unknown, unless another one
  /// was decided before.
  ///
  /// Throws std::invalid_argument as Client::try_acquire does, and std::system_error if no thread can be started. Then
  /// nothing has started, and the handler is not called.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void try_acquire(const Key& key, const AsyncOptions& options, const std::stop_token& stop, Handler handler) const {
    scope_.acquire(scope_.prepare(key, options), {}, stop, callback<detail::ResultFor<Key>>(std::move(handler)));
  }
  /// The same without a stop token.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void try_acquire(const Key& key, const AsyncOptions& options, Handler handler) const {
    try_acquire(key, options, std::stop_token(), std::move(handler));
  }
  /// The same for `co_await`, which starts it and returns the AsyncResult on the loop. Destroying the suspended
  /// coroutine cancels it; that must not run concurrently with the functions given to `post`.
  template <class Key = LeaseKey>
  auto try_acquire(const Key& key, const AsyncOptions& options = {}, const std::stop_token& stop = {}) const {
    auto start = [self = *this, request = scope_.prepare(key, options), token = stop](auto receiver,
                                                                                      auto cancel) mutable {
      self.scope_.acquire(std::move(request), std::move(cancel), token, {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<detail::ResultFor<Key>, decltype(start)>(std::move(start));
  }

  /// Releases as Guard::release does, but returns at once and calls `handler(ReleaseOutcome)` on the loop. It cannot be
  /// cancelled.
  template <std::invocable<ReleaseOutcome> Handler>
  void release(Guard guard, Handler handler) const {
    scope_.release(std::move(guard), callback<ReleaseOutcome>(std::move(handler)));
  }
  /// The same for `co_await`, which returns the ReleaseOutcome.
  auto release(Guard guard) const {
    auto start = [self = *this, owned = std::move(guard)](auto receiver, const auto&) mutable {
      self.scope_.release(std::move(owned), {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<ReleaseOutcome, decltype(start)>(std::move(start));
  }

 private:
  template <class Result, class Handler>
  detail::Continuation<Result> callback(Handler handler) const {
    // This may throw, and g++ 11 would then leak an earlier member of the braces.
    auto receiver = std::make_shared<detail::CallbackReceiver<Result, Handler>>(std::move(handler));
    return {scheduler_, std::move(receiver)};
  }

  std::shared_ptr<detail::Scheduler> scheduler_;
  detail::AsyncScope scope_;
};

}  // namespace redlease::inline v0
