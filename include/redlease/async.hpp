#pragma once
#include <concepts>
#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include "redlease/async/guard.hpp"
#include "redlease/async/kinds.hpp"
#include "redlease/async/receiver.hpp"
#include "redlease/client.hpp"

namespace redlease::inline v0 {
namespace detail {

// The arguments of an acquire, validated and copied.
struct AsyncRequest {
  Wanted wanted;
  LeaseOptions options;
};
template <class Guard>
struct TypedRequest : AsyncRequest {};

// Starts the operations of an AsyncClient or AsioClient. The last copy aborts those that are pending.
class REDLEASE_EXPORT AsyncScope {
 public:
  explicit AsyncScope(Client&);
  AsyncScope(const AsyncScope&) = default;  // also for moves, so that none is ever empty
  AsyncScope& operator=(const AsyncScope&) = default;

  template <class Key>
  TypedRequest<GuardFor<Key>> prepare(const Key& key, const AsyncOptions& options) const {
    return {validated(to_target(key), options)};
  }
  // Both the source, which is the operation's own, and the token cancel it.
  template <class Guard>
  void acquire(TypedRequest<Guard> request, std::stop_source source, const std::stop_token& token,
               Continuation<BasicAsyncResult<Guard>> next) const {
    start_acquire(std::move(request), std::move(source), token,
                  {std::move(next.scheduler), std::make_shared<TypedReceiver<Guard>>(std::move(next.receiver))});
  }
  template <class Guard>
  void release(Guard guard, Continuation<ReleaseOutcome> next) const {
    start_release(guard_cast<AnyGuard>(std::move(guard)), std::move(next));
  }
  // Stops when the Client is destroyed.
  std::stop_token client_closed() const;

 private:
  AsyncRequest validated(Wanted, const AsyncOptions&) const;
  void start_acquire(AsyncRequest, std::stop_source, const std::stop_token&, Continuation<AnyResult>) const;
  void start_release(AnyGuard, Continuation<ReleaseOutcome>) const;

  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace detail

/// Acquires a Client's leases for a program with an event loop, by callbacks or coroutines. No call waits for the
/// server. For Asio, use AsioClient.
///
/// Each operation completes once, through `post`. If `post` throws, or the loop destroys the function without calling
/// it, there is no completion and the lease is released. So is a grant that the loop has not taken within one ttl: it
/// then arrives as unavailable.
///
/// A `key` is a LeaseKey. For the other kinds of guard it is what semaphore(), shared_lease() or multi_lease() return.
///
/// Thread-safe. Copies share their operations. Destroying the last copy cancels the pending ones and posts their
/// completions at once, as unknown. `post` is never called after that, so destroy it before the loop. Guards are not
/// affected. Destroying the Client cancels pending and later acquires.
class REDLEASE_EXPORT AsyncClient {
 public:
  /// Queues a function on the program's loop. It is called from any thread, and must not wait for the loop.
  using Post = std::function<void(std::function<void()>)>;

  /// Throws std::invalid_argument if `post` is empty.
  AsyncClient(Client&, Post post);
  AsyncClient(const AsyncClient&) = default;             ///< a move copies too
  AsyncClient& operator=(const AsyncClient&) = default;  ///< a move copies too

  /// As Client::acquire, but returns at once and calls `handler(AsyncResult)` on the loop. The handler may be
  /// move-only. After a stop the outcome is unavailable (Errc::cancelled) or unknown, unless another one was decided
  /// before.
  ///
  /// Throws std::invalid_argument as Client::acquire does, and std::system_error if no thread can be started. Then
  /// nothing has started, and the handler is not called.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void acquire(const Key& key, const AsyncOptions& options, const std::stop_token& stop, Handler handler) const {
    scope_.acquire(scope_.prepare(key, options), {}, stop, callback<detail::ResultFor<Key>>(std::move(handler)));
  }
  /// The same without a stop token.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void acquire(const Key& key, const AsyncOptions& options, Handler handler) const {
    acquire(key, options, std::stop_token(), std::move(handler));
  }
  /// The same for `co_await`, which starts it and returns the AsyncResult on the loop. Destroying the suspended
  /// coroutine cancels it; that must not run concurrently with the functions given to `post`.
  template <class Key = LeaseKey>
  auto acquire(const Key& key, const AsyncOptions& options = {}, const std::stop_token& stop = {}) const {
    auto start = [self = *this, request = scope_.prepare(key, options), token = stop](auto receiver,
                                                                                      auto cancel) mutable {
      self.scope_.acquire(std::move(request), std::move(cancel), token, {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<detail::ResultFor<Key>, decltype(start)>(std::move(start));
  }

  /// As LeaseGuard::release, but returns at once and calls `handler(ReleaseOutcome)` on the loop. It cannot be
  /// cancelled.
  template <detail::AsyncGuardType Guard, std::invocable<ReleaseOutcome> Handler>
  void release(Guard guard, Handler handler) const {
    scope_.release(std::move(guard), callback<ReleaseOutcome>(std::move(handler)));
  }
  /// The same for `co_await`, which returns the ReleaseOutcome.
  template <detail::AsyncGuardType Guard>
  auto release(Guard guard) const {
    auto start = [self = *this, owned = std::move(guard)](auto receiver, const auto&) mutable {
      self.scope_.release(std::move(owned), {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<ReleaseOutcome, decltype(start)>(std::move(start));
  }

 private:
  template <class Result, class Handler>
  detail::Continuation<Result> callback(Handler handler) const {
    return {scheduler_, std::make_shared<detail::CallbackReceiver<Result, Handler>>(std::move(handler))};
  }

  std::shared_ptr<detail::Scheduler> scheduler_;
  detail::AsyncScope scope_;
};

}  // namespace redlease::inline v0
