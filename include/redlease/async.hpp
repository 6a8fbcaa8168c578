#pragma once
// AsyncClient, which acquires leases and works under them for a program with any event loop, without blocking it.
#include <concepts>
#include <exception>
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
/// Each operation completes once: the AsyncClient passes a function to `post`, and that function delivers the result
/// when the program's loop calls it. If `post` throws, or the loop destroys the function without calling it, no result
/// is delivered and the lease is released. The lease is also released if the loop has not called the function within
/// one ttl, and the outcome is then `unavailable`.
///
/// A `key` is a name or a Target. The result holds an Async guard of the matching kind. For a name, the result is an
/// AsyncResult.
///
/// Thread-safe. Copies share their operations. Destroying the last copy cancels the pending operations, and at once
/// posts their completions with the outcome `unknown`, or with Errc::cancelled if nothing can have been written. `post`
/// is never called after that, so destroy the AsyncClient before the loop. Guards are not affected, unless one has a
/// pending write and is therefore lost. An AsyncClient keeps its Client alive. If it is the Client's last owner, its
/// destructor waits as the destructor of a Client does.
class REDLEASE_EXPORT AsyncClient {
 public:
  /// Queues a function on the program's loop. It is called from any thread, and must not wait for the loop.
  ///
  /// A program without a loop may call the function at once instead. Handlers then run on the one thread that serves
  /// the Client's asynchronous operations, so they should be short, and must not wait for another such operation. Their
  /// exceptions are ignored. They can also run inside release() and inside the destructor of the last AsyncClient, so
  /// do not hold a mutex there that a handler locks.
  using Post = std::function<void(std::function<void()>)>;

  /// Makes an AsyncClient that uses the Client's connections, and delivers its results through `post`. Throws
  /// std::invalid_argument if `post` is empty.
  AsyncClient(const Client&, Post post);
  /// Makes a copy that shares the pending operations. A move copies too, so no AsyncClient is ever empty.
  AsyncClient(const AsyncClient&) = default;
  /// Shares the other AsyncClient's operations from now on. If this object was the last copy, the operations that it
  /// had pending are cancelled.
  AsyncClient& operator=(const AsyncClient&) = default;

  /// Acquires as Client::try_acquire does, but returns at once and calls `handler(AsyncResult)` on the loop. The
  /// handler may be move-only.
  ///
  /// A stop request on the stop token ends the wait. The outcome is then `unavailable` with Errc::cancelled, or
  /// `unknown` if the server has not replied. If the acquire had already finished, its result is delivered as usual.
  ///
  /// Throws std::invalid_argument as Client::try_acquire does, and std::system_error if no thread can be started. Then
  /// nothing has started, and the handler is not called.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void try_acquire(const Key& key, const LeaseOptions& options, const std::stop_token& stop, Handler handler) const {
    scope_.acquire(scope_.prepare(key, options), {}, stop, callback<detail::ResultFor<Key>>(std::move(handler)));
  }
  /// Starts an acquire that has no stop token, returns at once, and calls `handler(AsyncResult)` on the loop.
  template <class Key = LeaseKey, std::invocable<detail::ResultFor<Key>> Handler>
  void try_acquire(const Key& key, const LeaseOptions& options, Handler handler) const {
    try_acquire(key, options, std::stop_token(), std::move(handler));
  }
  /// Returns an acquire for a coroutine to `co_await`. It starts when it is awaited, and resumes the coroutine on the
  /// loop with the AsyncResult. Destroying the suspended coroutine cancels the acquire. Do not destroy it while another
  /// thread runs a function that was given to `post`.
  template <class Key = LeaseKey>
  auto try_acquire(const Key& key, const LeaseOptions& options = {}, const std::stop_token& stop = {}) const {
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
  /// Returns a release for a coroutine to `co_await`. It resumes the coroutine on the loop with the ReleaseOutcome.
  auto release(Guard guard) const {
    auto start = [self = *this, owned = std::move(guard)](auto receiver, const auto&) mutable {
      self.scope_.release(std::move(owned), {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<ReleaseOutcome, decltype(start)>(std::move(start));
  }

  /// Changes data as Client::update does, but returns at once. `key` is a name or a multi_lease(). It calls `decide` on
  /// the loop, and then `handler(std::exception_ptr, Result<Replies>)`. Both may be move-only. The exception is what
  /// Client::update would have thrown once `decide` was called, or else null. With an exception, nothing was written,
  /// and the result has Errc::cancelled.
  ///
  /// After a stop request, `decide` is no longer called. The result then has Errc::cancelled, or is that of the write
  /// if one was sent. LeaseOptions::on_lost is called only until `decide` returns. Throws as Client::update does before
  /// it sends anything, and std::system_error if no thread can be started.
  template <class Key = LeaseKey, detail::Decides<detail::GuardOfUpdate<Key>> Function,
            std::invocable<std::exception_ptr, Result<Replies>> Handler>
  void update(const Key& key, Commands reads, Function decide, const LeaseOptions& options, const std::stop_token& stop,
              Handler handler) const {
    using Callback = detail::CallbackReceiver<Handler, std::exception_ptr, Result<Replies>>;
    scope_.update(scope_.prepare(key, std::move(reads), options), std::stop_source(std::nostopstate), stop,
                  {erased<Key>(std::move(decide)), scheduler_, std::make_shared<Callback>(std::move(handler))});
  }
  /// Starts an update that has no stop token, returns at once, and calls `decide` and `handler` on the loop.
  template <class Key = LeaseKey, detail::Decides<detail::GuardOfUpdate<Key>> Function,
            std::invocable<std::exception_ptr, Result<Replies>> Handler>
  void update(const Key& key, Commands reads, Function decide, const LeaseOptions& options, Handler handler) const {
    update(key, std::move(reads), std::move(decide), options, std::stop_token(), std::move(handler));
  }
  /// Returns an update for a coroutine to `co_await`. It resumes the coroutine on the loop with a `Result<Replies>`, or
  /// with the exception. Destroying the suspended coroutine acts like a stop request.
  template <class Key = LeaseKey, detail::Decides<detail::GuardOfUpdate<Key>> Function>
  auto update(const Key& key, Commands reads, Function decide, const LeaseOptions& options = {},
              const std::stop_token& stop = {}) const {
    auto start = [self = *this, request = scope_.prepare(key, std::move(reads), options),
                  function = erased<Key>(std::move(decide)), token = stop](auto receiver, const auto& cancel) mutable {
      self.scope_.update(std::move(request), cancel, token,
                         {std::move(function), self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<Result<Replies>, decltype(start)>(std::move(start));
  }

  /// Reads without a lease as Client::read does, but returns at once and calls `handler(Result<Replies>)` on the loop.
  /// Throws as Client::read does, and std::system_error if no thread can be started.
  template <std::invocable<Result<Replies>> Handler>
  void read(Commands commands, const std::stop_token& stop, Handler handler) const {
    start_call(scope_.prepare(std::move(commands)), stop, std::move(handler));
  }
  /// Starts a read without a lease that has no stop token, and calls `handler(Result<Replies>)` on the loop.
  template <std::invocable<Result<Replies>> Handler>
  void read(Commands commands, Handler handler) const {
    read(std::move(commands), std::stop_token(), std::move(handler));
  }
  /// Returns a read without a lease for a coroutine to `co_await`. It resumes the coroutine with a `Result<Replies>`.
  template <std::same_as<Commands> Reads = Commands>
  auto read(std::type_identity_t<Reads> commands, const std::stop_token& stop = {}) const {
    return awaitable_call(scope_.prepare(std::move(commands)), stop);
  }

  /// Reads as Client::read does, but returns at once and calls `handler(Result<Replies>)` on the loop. `holder` is a
  /// guard or a Lease, and may be moved or destroyed meanwhile. Throws as Client::read does, and std::system_error if
  /// no thread can be started.
  template <detail::GuardOrLease Holder, std::invocable<Result<Replies>> Handler>
  void read(const Holder& holder, Commands commands, const std::stop_token& stop, Handler handler) const {
    start_call(scope_.prepare(detail::CallKind::read, holder, std::move(commands)), stop, std::move(handler));
  }
  /// Starts a read that has no stop token, returns at once, and calls `handler(Result<Replies>)` on the loop.
  template <detail::GuardOrLease Holder, std::invocable<Result<Replies>> Handler>
  void read(const Holder& holder, Commands commands, Handler handler) const {
    read(holder, std::move(commands), std::stop_token(), std::move(handler));
  }
  /// Returns a read for a coroutine to `co_await`. It resumes the coroutine on the loop with a `Result<Replies>`.
  template <detail::GuardOrLease Holder>
  auto read(const Holder& holder, Commands commands, const std::stop_token& stop = {}) const {
    return awaitable_call(scope_.prepare(detail::CallKind::read, holder, std::move(commands)), stop);
  }

  /// Writes as Client::write does, but returns at once and calls `handler(Result<Replies>)` on the loop. It is
  /// otherwise like read().
  ///
  /// The asynchronous reads and writes of one holder run one at a time, in the order in which they were started. Its
  /// release waits for them, up to the lease's deadline. A guard's destructor then only queues the release.
  template <detail::GuardOrLease Holder, std::invocable<Result<Replies>> Handler>
  void write(const Holder& holder, Commands commands, const std::stop_token& stop, Handler handler) const {
    start_call(scope_.prepare(detail::CallKind::write, holder, std::move(commands)), stop, std::move(handler));
  }
  /// Starts a write that has no stop token, returns at once, and calls `handler(Result<Replies>)` on the loop.
  template <detail::GuardOrLease Holder, std::invocable<Result<Replies>> Handler>
  void write(const Holder& holder, Commands commands, Handler handler) const {
    write(holder, std::move(commands), std::stop_token(), std::move(handler));
  }
  /// Returns a write for a coroutine to `co_await`. It resumes the coroutine on the loop with a `Result<Replies>`.
  /// Destroying the suspended coroutine acts like a stop request.
  template <detail::GuardOrLease Holder>
  auto write(const Holder& holder, Commands commands, const std::stop_token& stop = {}) const {
    return awaitable_call(scope_.prepare(detail::CallKind::write, holder, std::move(commands)), stop);
  }

 private:
  template <class Key, class Function>
  static std::function<Commands(const Replies&, Guard&)> erased(Function decide) {
    return [shared = std::make_shared<Function>(std::move(decide))](const Replies& old, Guard& guard) {
      return detail::decide_under<detail::GuardOfUpdate<Key>>(*shared, old, guard);
    };
  }
  template <class Handler>
  void start_call(detail::PreparedCall call, const std::stop_token& stop, Handler handler) const {
    scope_.call(std::move(call), {}, stop, callback<Result<Replies>>(std::move(handler)));
  }
  // This is a template so that the members above may use its deduced type before it is defined.
  template <std::same_as<detail::PreparedCall> Call>
  auto awaitable_call(Call call, const std::stop_token& stop) const {
    auto start = [self = *this, owned = std::move(call), token = stop](auto receiver, auto cancel) mutable {
      self.scope_.call(std::move(owned), std::move(cancel), token, {self.scheduler_, std::move(receiver)});
    };
    return detail::Awaitable<Result<Replies>, decltype(start)>(std::move(start));
  }

  template <class Result, class Handler>
  detail::Continuation<Result> callback(Handler handler) const {
    return {scheduler_, std::make_shared<detail::CallbackReceiver<Handler, Result>>(std::move(handler))};
  }

  std::shared_ptr<detail::Scheduler> scheduler_;
  detail::AsyncScope scope_;
};

}  // namespace redlease::inline v0
