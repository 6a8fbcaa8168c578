// AsioClient offers a Client's acquires, updates, reads, writes and releases as Asio operations. They run on the thread
// `redlease-async`, and their completion handlers are posted to the program's executor.
//
// Programs include <redlease/asio.hpp> or <redlease/boost_asio.hpp> instead of this file. Each of those includes it in
// a namespace for its kind of Asio, which is why the file has no include guard.
#include <concepts>
#include <exception>
#include <memory>
#include <type_traits>
#include <utility>

#include "redlease/async.hpp"
#include "redlease/detail/async/asio_handler.hpp"
#include "redlease/detail/async/asio_run.hpp"

namespace redlease::inline v0::inline REDLEASE_ASIO {
namespace asio_detail {

// The function object that Asio's async_initiate calls to start an operation. It has an executor,
// because completion tokens such as cancel_after need one.
class Initiation {
 public:
  using executor_type = net::any_io_executor;

  Initiation(const Client& client, executor_type executor) : scope(client), executor_(std::move(executor)) {
    if (!executor_) detail::throw_invalid_argument("redlease: an AsioClient needs an executor, and this one is empty");
  }
  executor_type get_executor() const noexcept { return executor_; }

  template <class Handler, class Kind>
  void operator()(Handler handler, detail::TypedRequest<Kind> request) const {
    launch<BasicAcquireResult<Kind>>(std::move(handler), executor_, [&](const auto& pending) {
      scope.acquire(std::move(request), pending->stop, {}, {pending, pending});
    });
  }
  template <class Handler>
  void operator()(Handler handler, Guard guard) const {
    launch<ReleaseOutcome>(std::move(handler), executor_,
                           [&](const auto& pending) { scope.release(std::move(guard), {pending, pending}); });
  }
  template <class Handler>
  void operator()(Handler handler, detail::PreparedCall call) const {
    launch<Result<Replies>>(std::move(handler), executor_, [&](const auto& pending) {
      scope.call(std::move(call), pending->stop, {}, {pending, pending});
    });
  }
  template <class Handler, class Kind, class Function>
  void operator()(Handler handler, detail::PreparedUpdate update, std::type_identity<Kind>, Function decide) const {
    launch<std::exception_ptr, Result<Replies>>(std::move(handler), executor_, [&](const auto& pending) {
      // The function may own objects of the execution context, so it must be destroyed together with the handler.
      const auto owned = std::make_shared<Function>(std::move(decide));
      pending->keep_with_handler(owned);
      const auto call = [weak = std::weak_ptr(owned)](const Replies& old, Guard& guard) {
        const std::shared_ptr<Function> function = weak.lock();
        return function ? detail::decide_under<Kind>(*function, old, guard) : Commands();
      };
      scope.update(std::move(update), pending->stop, {}, {call, pending, pending});
    });
  }
  template <class Handler, class Kind, class Work>
  void operator()(Handler handler, detail::TypedRequest<Kind> request, Work work) const {
    // If the work runs on the handler's context, the operation does not touch ours. The two may then be destroyed in
    // either order.
    executor_type executor = executor_;
    if constexpr (HasContext<net::associated_executor_t<Handler, executor_type>>) {
      executor = net::get_associated_executor(handler, executor_);
    }
    std::make_shared<RunFor<Kind, Work>>(scope, executor, std::move(work))
        ->start(std::move(handler), executor, std::move(request));
  }

  detail::AsyncScope scope;

 private:
  executor_type executor_;
};

}  // namespace asio_detail

/// Acquires a Client's leases for a program that uses Asio. No call waits for the server. Include
/// `<redlease/asio.hpp>` for standalone Asio, or `<redlease/boost_asio.hpp>`.
///
/// The operations take any completion token. Each completes once, on its handler's executor, never inside the call, and
/// counts as work there until then. They do not use a handler's allocator or immediate executor. Invalid arguments
/// throw std::invalid_argument from the call, whatever the token.
///
/// A `key` is a name or a Target. The result holds the Async guard of its kind, and is an AsyncResult for a name.
///
/// Thread-safe. Copies share their operations. Destroying the last copy completes a pending async_try_acquire,
/// async_write or async_release as `unknown`, an async_read with Errc::cancelled, and an async_update with whichever of
/// these fits. An async_run holds a copy, and so
/// does the result of a lazy token like use_awaitable. Destroying an execution context cancels its operations, and
/// destroys their handlers without calling them. A grant that a stopped context has not taken within one ttl is
/// released. Completions are posted from other threads, so do not turn off the context's locking with a concurrency
/// hint.
///
/// One AsioClient can serve several contexts, which may be destroyed in any order once all have stopped. Give each
/// context its own AsioClient if they end at different times, if the AsioClient's executor is a strand, or if you use
/// cancel_after, cancel_at or any_completion_handler.
class AsioClient {
 public:
  using executor_type = asio_detail::net::any_io_executor;  ///< the type of get_executor(), which Asio requires

  /// `executor` runs the handlers that have none of their own. Throws std::invalid_argument if it is empty.
  AsioClient(const Client& client, executor_type executor) : initiation_(client, std::move(executor)) {}
  /// Uses the executor of an io_context or thread_pool for the handlers that have none of their own.
  template <std::derived_from<asio_detail::net::execution_context> Context>
  AsioClient(const Client& client, Context& context) : AsioClient(client, context.get_executor()) {}

  /// Returns the executor that the client was constructed with.
  executor_type get_executor() const noexcept { return initiation_.get_executor(); }

  /// Acquires the lease, runs `work`, waits for its end, and releases. If the lease is lost, the work gets a terminal
  /// cancellation: its current and later `co_await`s throw.
  ///
  /// `work` takes the guard by const reference, or nothing, and returns an `awaitable<T>`. It is copied or moved, and
  /// runs on a strand of the handler's executor. If that is not an I/O executor, as with use_future,
  /// any_completion_handler and io_context::strand, it runs on a strand of the AsioClient's.
  ///
  /// As with co_spawn, the completion handler has the signature `void(std::exception_ptr, T)`, or
  /// `void(std::exception_ptr)` if T is void. The exception is:
  /// - AcquireError if the work did not run, because the lease was not acquired or the caller had cancelled;
  /// - LeaseLost if it was lost or stop_before was reached, even if the work returned. What the work threw is nested;
  /// - otherwise what the work threw.
  ///
  /// If the work throws the error of a write that may have been done (Error::may_have_written), or returns it in a
  /// std::expected, the handler gets that error even after a loss.
  ///
  /// A terminal or partial cancellation cancels the wait or the work, but not the release. If it comes between the
  /// grant and the work, the work does not begin, and the lease is released in the background whatever min_hold says.
  template <class Key = LeaseKey, class Work, class Token>
  auto async_run(const Key& key, const LeaseOptions& options, Work&& work, Token&& token) const {
    return initiate<Token, typename asio_detail::RunFor<detail::GuardFor<Key>, std::decay_t<Work>>::Signature>(
        token, initiation_.scope.prepare(key, options), std::decay_t<Work>(std::forward<Work>(work)));
  }

  /// Acquires the lease as Client::try_acquire does, and calls the completion handler `void(AsyncResult)`.
  ///
  /// A terminal or partial cancellation ends the wait. The outcome is then `unavailable` with Errc::cancelled, or
  /// `unknown` if the server has not replied. If the acquire had already finished, its result is delivered as usual.
  template <class Key = LeaseKey, class Token>
  auto async_try_acquire(const Key& key, const LeaseOptions& options, Token&& token) const {
    return initiate<Token, void(detail::ResultFor<Key>)>(token, initiation_.scope.prepare(key, options));
  }

  /// Changes data as Client::update does. `key` is a name or a multi_lease(). `decide` is copied or moved, and runs on
  /// the handler's executor.
  ///
  /// The completion handler has the signature `void(std::exception_ptr, Result<Replies>)`, so with use_awaitable the
  /// call returns the result, or throws what Client::update would have thrown once `decide` was called. With an
  /// exception, nothing was written, and the result has Errc::cancelled.
  ///
  /// After a terminal or partial cancellation, `decide` is no longer called. The result then has Errc::cancelled, or is
  /// that of the write if one was sent. LeaseOptions::on_lost is called only until `decide` returns.
  template <class Key = LeaseKey, detail::Decides<detail::GuardOfUpdate<Key>> Function, class Token>
  auto async_update(const Key& key, Commands reads, Function decide, const LeaseOptions& options, Token&& token) const {
    return initiate<Token, void(std::exception_ptr, Result<Replies>)>(
        token, initiation_.scope.prepare(key, std::move(reads), options),
        std::type_identity<detail::GuardOfUpdate<Key>>(), std::move(decide));
  }

  /// Reads without a lease as Client::read does, and calls the completion handler `void(Result<Replies>)`. A terminal
  /// or partial cancellation acts like a stop request.
  template <class Token>
  auto async_read(Commands commands, Token&& token) const {
    return initiate<Token, void(Result<Replies>)>(token, initiation_.scope.prepare(std::move(commands)));
  }
  /// Reads as Client::read does, and calls the completion handler `void(Result<Replies>)`. `holder` is a guard or a
  /// Lease, and may be moved or destroyed meanwhile. A terminal or partial cancellation acts like a stop request.
  template <detail::GuardOrLease Holder, class Token>
  auto async_read(const Holder& holder, Commands commands, Token&& token) const {
    return initiate<Token, void(Result<Replies>)>(
        token, initiation_.scope.prepare(detail::CallKind::read, holder, std::move(commands)));
  }

  /// Writes as Client::write does, and is otherwise like async_read().
  ///
  /// The asynchronous reads and writes of one holder run one at a time, in the order in which they were started. Its
  /// release waits for them, up to the lease's deadline. A guard's destructor then only queues the release.
  template <detail::GuardOrLease Holder, class Token>
  auto async_write(const Holder& holder, Commands commands, Token&& token) const {
    return initiate<Token, void(Result<Replies>)>(
        token, initiation_.scope.prepare(detail::CallKind::write, holder, std::move(commands)));
  }

  /// Releases the lease as Guard::release does, and calls the completion handler `void(ReleaseOutcome)`. A release
  /// cannot be cancelled.
  template <class Token>
  auto async_release(Guard guard, Token&& token) const {
    return initiate<Token, void(ReleaseOutcome)>(token, std::move(guard));
  }

 private:
  template <class Token, class Signature, class... Arguments>
  auto initiate(Token& token, Arguments... arguments) const {
    return asio_detail::net::async_initiate<Token, Signature>(asio_detail::Initiation(initiation_), token,
                                                              std::move(arguments)...);
  }

  asio_detail::Initiation initiation_;
};

}  // namespace redlease::inline v0::inline REDLEASE_ASIO
