// Tests that AsioClient's acquire and release follow Asio's rules for completion tokens, executors and cancellation.
#include <future>

#include "asio_fixture.hpp"

namespace redlease::testing_support {
namespace {

using AsioAcquire = AsioTest;

TEST_F(AsioAcquire, TemporaryArgumentsAreSafe) {
  spawn([&]() -> asio::awaitable<void> {
    auto literal =
        co_await leases.async_try_acquire("order:4200000000000000000000", {.ttl = 1h, .wait = 1h}, asio::use_awaitable);
    EXPECT_EQ(literal.outcome(), AcquireOutcome::acquired);
    auto computed = co_await leases.async_try_acquire(key + "", {.ttl = 1h, .wait = 1h, .label = "for " + key},
                                                      asio::use_awaitable);
    EXPECT_EQ(label(), "for " + key);
    std::optional<AsyncGuard> guard = std::move(computed).lease();
    co_await leases.async_release(std::move(*guard), asio::use_awaitable);
  });
  run();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioAcquire, ReadsAndWritesUnderItsGuard) {
  std::int64_t count = 0;
  spawn([&]() -> asio::awaitable<void> {
    const auto guard = *co_await leases.async_try_acquire(key, no_wait, asio::use_awaitable);
    const auto written = co_await leases.async_write(guard, {{"SET", "count of " + key, 5}}, asio::use_awaitable);
    EXPECT_EQ(written.value().at(0).text(), "OK");
    const auto read = co_await leases.async_read(guard, {{"GET", "count of " + key}}, asio::use_awaitable);
    count = read.value().at(0).integer();
  });
  run();
  EXPECT_EQ(count, 5);
}

TEST_F(AsioAcquire, CancelledWriteIsNotReportedAsDone) {
  const auto lease = client->acquire<Lease>(key, {.ttl = 1h, .op_timeout = 15min});
  std::optional<Result<Replies>> written;
  server.pause();
  leases.async_write(lease, {{"INCR", "count"}}, cancellable(into(written)));
  signal.emit(asio::cancellation_type::terminal);
  run();
  server.resume();
  EXPECT_EQ(written.value().error().code, lease.held() ? Errc::cancelled : Errc::unknown_outcome);
}

TEST_F(AsioAcquire, LazyTokenCopiesItsArguments) {
#ifdef REDLEASE_TEST_BOOST
  auto lazy = leases.async_try_acquire(key + "", {.ttl = 1h, .wait = 1h, .label = "for " + key}, asio::deferred);
  std::move(lazy)(into(result));
#else
  auto lazy = leases.async_try_acquire(key + "", {.ttl = 1h, .wait = 1h, .label = "for " + key}, asio::use_awaitable);
  spawn([&]() -> asio::awaitable<void> { result = co_await std::move(lazy); });
#endif
  run();
  EXPECT_EQ(label(), "for " + key);
}

TEST_F(AsioAcquire, InvalidArgumentsThrowFromTheCall) {
  EXPECT_THROW((void)leases.async_try_acquire(key, {.ttl = 0ms}, asio::use_awaitable), std::invalid_argument);
  EXPECT_THROW(leases.async_try_acquire(key, {.ttl = 0ms}, into(result)), std::invalid_argument);
  EXPECT_THROW(AsioClient(*client, asio::any_io_executor()), std::invalid_argument);
  EXPECT_EQ(io->run(), 0U);
}

TEST_F(AsioAcquire, FutureNeedsNoRunningContext) {
  std::optional<AsyncGuard> guard = leases.async_try_acquire(key, no_wait, asio::use_future).get().lease();
  EXPECT_EQ(leases.async_release(std::move(guard).value(), asio::use_future).get(), ReleaseOutcome::released);
}

TEST_F(AsioAcquire, DetachedResultIsReleased) {
  leases.async_try_acquire(key, no_wait, asio::detached);
  run();
  EXPECT_GT(info().fence, FencingToken{0});
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioAcquire, CountsAsWorkOnBothExecutorsAndCompletesOnTheHandlers) {
  LeaseGuard holder = occupy();
  asio::io_context second;
  const auto strand = asio::make_strand(second);
  int calls = 0;
  leases.async_try_acquire(key, long_wait,
                           asio::bind_executor(strand, [&, one = std::make_unique<int>(1)](AsyncResult) {
                             EXPECT_TRUE(strand.running_in_this_thread());
                             calls += *one;
                           }));
  EXPECT_EQ(io->poll() + second.poll(), 0U);
  EXPECT_FALSE(io->stopped() || second.stopped());
  (void)holder.release();
  second.run();
  EXPECT_EQ(io->run(), 0U);
  EXPECT_EQ(calls, 1);
}

#ifdef REDLEASE_TEST_BOOST  // standalone Asio 1.22 has no any_completion_handler
TEST_F(AsioAcquire, TypeErasedHandlerKeepsItsExecutorAndCancellationSlot) {
  using ErasedHandler = asio::any_completion_handler<void(AsyncResult)>;
  const LeaseGuard holder = occupy();
  const auto strand = asio::make_strand(*io);
  const auto handler = [&](AsyncResult cancelled) {
    EXPECT_TRUE(strand.running_in_this_thread());
    result = std::move(cancelled);
  };
  leases.async_try_acquire(key, long_wait, ErasedHandler(cancellable(asio::bind_executor(strand, handler))));
  signal.emit(asio::cancellation_type::terminal);
  run();
  EXPECT_PRED1(is_cancellation, result.value().error().code);
}

// The type-erased system_executor runs a handler immediately on the calling thread if it is allowed to, so AsioClient
// must not use it from inside the initiating call.
TEST_F(AsioAcquire, TypeErasedHandlerIsNotCalledInsideTheCall) {
  using ErasedHandler = asio::any_completion_handler<void(ReleaseOutcome)>;
  AsyncGuard empty = AsyncCaller(*client).hold(key, no_wait);
  const AsyncGuard owner = std::move(empty);
  std::optional<ReleaseOutcome> outcome;
  // NOLINTNEXTLINE(bugprone-use-after-move)
  leases.async_release(std::move(empty), ErasedHandler(asio::bind_executor(asio::system_executor(), into(outcome))));
  EXPECT_FALSE(outcome);
  run();
  EXPECT_EQ(outcome, ReleaseOutcome::not_held);
}
#endif

TEST_F(AsioAcquire, HandlerOnAnotherContextMayDestroyTheFirst) {
  asio::io_context second;
  leases.async_try_acquire(key, no_wait, asio::bind_executor(second, [&](AsyncResult) { io.reset(); }));
  second.run();
  EXPECT_FALSE(io);
}

TEST_F(AsioAcquire, ImmediateResultIsNotDeliveredInsideTheCall) {
  AsyncGuard empty = AsyncCaller(*client).hold(key, no_wait);
  const AsyncGuard owner = std::move(empty);
  std::optional<ReleaseOutcome> outcome;
  asio::post(*io, [&] {  // NOLINT(bugprone-use-after-move)
    leases.async_release(std::move(empty), into(outcome));
    EXPECT_FALSE(outcome);
  });
  run();
  EXPECT_EQ(outcome, ReleaseOutcome::not_held);
}

TEST_F(AsioAcquire, TerminalAndPartialCancellationLeaveTheQueue) {
  const LeaseGuard holder = occupy();
  for (const auto type : {asio::cancellation_type::terminal, asio::cancellation_type::partial}) {
    result.reset();
    leases.async_try_acquire(key, long_wait, cancellable(into(result)));
    ASSERT_TRUE(queue_becomes(1));
    signal.emit(type);
    run();
    EXPECT_PRED1(is_cancellation, result.value().error().code);
    EXPECT_TRUE(queue_becomes(0));
  }
}

TEST_F(AsioAcquire, TotalAndLateCancellationDoNothing) {
  LeaseGuard holder = occupy();
  leases.async_try_acquire(key, long_wait, cancellable(into(result)));
  signal.emit(asio::cancellation_type::total);
  ASSERT_TRUE(queue_becomes(1));
  (void)holder.release();
  run();
  signal.emit(asio::cancellation_type::terminal);
  EXPECT_TRUE(result.value()->held());
}

TEST_F(AsioAcquire, AwaitableOperatorsCancelTheLoser) {
  using namespace asio::experimental::awaitable_operators;
  spawn([&]() -> asio::awaitable<void> {
    const auto won = co_await (leases.async_try_acquire(key, long_wait, asio::use_awaitable) || sleep(1h));
    EXPECT_EQ(outcome_of(std::get<0>(won)), AcquireOutcome::acquired);
    const auto lost = co_await (leases.async_try_acquire(key, long_wait, asio::use_awaitable) || sleep(20ms));
    EXPECT_EQ(lost.index(), 1U);
  });
  run();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioAcquire, DestroyedContextReleasesGrantsAndCancelsWaits) {
  const auto frames = std::make_shared<int>();
  for (int i = 0; i < 3; ++i) {
    spawn([&, frames]() -> asio::awaitable<void> {
      [[maybe_unused]] const auto held = co_await leases.async_try_acquire(key, long_wait, asio::use_awaitable);
      co_await sleep(1h);
    });
  }
  io->poll();
  ASSERT_TRUE(queue_becomes(2));
  io.reset();
  EXPECT_EQ(frames.use_count(), 1);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioAcquire, DestructorMayReleaseWhileItsContextIsBeingDestroyed) {
  leases.async_try_acquire(key, no_wait, into(result));
  run();
  const auto handlers = std::make_shared<int>();
  const auto release = [&](void*) { leases.async_release(std::move(**result), [handlers](ReleaseOutcome) {}); };
  asio::post(*io, [session = std::shared_ptr<void>(nullptr, release)] {});
  // Pause the server, so that the reply to the release arrives only after the context has been destroyed.
  server.pause();
  io.reset();
  server.resume();
  EXPECT_EQ(handlers.use_count(), 1);
  EXPECT_TRUE(becomes_free());
}

}  // namespace
}  // namespace redlease::testing_support
