// AsioClient::async_run. g++ 12 compiles this file with AddressSanitizer: see asan.cmake.
#include <atomic>
#include <thread>
#include <vector>

#include "async/asio_fixture.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::testing_support {
namespace {

struct AsioRun : AsioTest {
  using Work = std::function<asio::awaitable<void>()>;

  void start(const Work& work, const AsyncOptions& options = long_wait) {
    leases.async_run(key, options, work, cancellable(into(completion)));
  }
  // Throws what the handler got.
  void finish() {
    run();
    if (completion.value()) std::rethrow_exception(*completion);
  }
  void run_until_sleeps(int count) {
    while (sleeps < count) ASSERT_EQ(io->run_one_for(120s), 1U);
  }
  asio::awaitable<void> await_cancellation() {
    ++sleeps;
    try {
      co_await sleep(1h);
    } catch (const std::runtime_error&) {
      ++cancellations;
    }
  }

  std::optional<std::exception_ptr> completion;
  int sleeps{0}, cancellations{0};
};

TEST_F(AsioRun, HoldsDuringTheWorkAndReturnsItsValueAfterTheRelease) {
  spawn([&]() -> asio::awaitable<void> {
    const auto fence = co_await leases.async_run(
        key + "", {.ttl = 1h, .op_timeout = 60s, .label = "for " + key},
        [&](const AsyncGuard& guard) -> asio::awaitable<std::unique_ptr<FencingToken>> {
          co_await sleep(1ms);
          EXPECT_EQ(label(), "for " + key);
          co_return std::make_unique<FencingToken>(guard.fencing_token());
        },
        asio::use_awaitable);
    EXPECT_FALSE(info().held);
    EXPECT_EQ(*fence, info().fence);
  });
  run();
}

TEST_F(AsioRun, WorkGetsItsKindOfGuardAndIsCancelledByTheLossOfAnyName) {
  spawn([&]() -> asio::awaitable<void> {
    const auto first =
        co_await leases.async_try_acquire(semaphore(key + "1", {.limit = 2}), no_wait, asio::use_awaitable);
    EXPECT_TRUE(first);
    const auto slot_of = [](const Async<SemaphoreGuard>& permit) -> asio::awaitable<unsigned> {
      co_return permit.slot()->index;
    };
    const unsigned slot =
        co_await leases.async_run(semaphore(key + "1", {.limit = 2}), no_wait, slot_of, asio::use_awaitable);
    EXPECT_EQ(slot, 1U);
    const auto work = [&](const Async<MultiLeaseGuard>& both) {
      (void)other.break_lease(both.grants().back().key);
      return await_cancellation();
    };
    co_await leases.async_run(multi_lease(key + "2", key), {.ttl = 9s, .wait = 1h}, work, asio::use_awaitable);
  });
  EXPECT_THROW(run(), LeaseLost);
  EXPECT_EQ(cancellations, 1);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioRun, BusyLeaseRunsNoWork) {
  const LeaseGuard holder = occupy();
  start([&] { return await_cancellation(); }, no_wait);
  EXPECT_THROW(finish(), AcquireError);
  EXPECT_EQ(sleeps, 0);
}

TEST_F(AsioRun, ExceptionOfTheWorkArrivesAfterTheRelease) {
  start([]() -> asio::awaitable<void> { throw std::range_error("work"); });
  EXPECT_THROW(finish(), std::range_error);
  EXPECT_FALSE(info().held);
}

TEST_F(AsioRun, LossThatOnlyTheReleaseFindsNestsTheException) {
  start([&]() -> asio::awaitable<void> {
    (void)other.break_lease(key);
    throw std::range_error("work");
  });
  try {
    finish();
    ADD_FAILURE();
  } catch (const LeaseLost& loss) {
    EXPECT_THROW(std::rethrow_if_nested(loss), std::range_error);
  }
}

TEST_F(AsioRun, LossCancelsEvenTheCleanUpAndIsReportedThoughTheWorkReturns) {
  ManualClock clock;
  Client manual("memory:", {.clock = &clock});
  leases = AsioClient(manual, *io);
  start([&]() -> asio::awaitable<void> {
    co_await await_cancellation();
    co_await asio::this_coro::reset_cancellation_state();
    co_await await_cancellation();
  });
  run_until_sleeps(1);
  signal.emit(asio::cancellation_type::terminal);
  run_until_sleeps(2);
  clock.advance(2h);
  EXPECT_THROW(finish(), LeaseLost);
  EXPECT_EQ(cancellations, 2);
  leases = AsioClient(*client, *io);
}

TEST_F(AsioRun, StopBeforeCountsAsLoss) {
  start([] { return sleep(1h); }, {.ttl = 1h, .op_timeout = 60s, .max_hold = 10min + 1ms, .stop_before = 10min});
  EXPECT_THROW(finish(), LeaseLost);
  EXPECT_FALSE(info().held);
}

TEST_F(AsioRun, CancellationEndsTheWait) {
  const LeaseGuard holder = occupy();
  start([] { return sleep(1h); });
  ASSERT_TRUE(queue_becomes(1));
  signal.emit(asio::cancellation_type::terminal);
  EXPECT_THROW(finish(), AcquireError);
  EXPECT_TRUE(queue_becomes(0));
}

TEST_F(AsioRun, CancellationThatCrossesTheGrantIsNotLost) {
  start([] { return sleep(1h); });
  ASSERT_EQ(outcome_of(AsyncCaller(*client).acquire(key + "2", no_wait)), AcquireOutcome::acquired);  // is behind it
  signal.emit(asio::cancellation_type::terminal);
  run();
  EXPECT_TRUE(completion.value());
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioRun, DestroyedContextDestroysTheWorkBeforeItsCaller) {
  std::string destroyed;
  const auto trace = [&](const char* name) {
    return std::shared_ptr<void>(nullptr, [&destroyed, name](void*) { destroyed += name; });
  };
  const auto caller = [&]() -> asio::awaitable<void> {
    const auto outer = trace("caller");
    const Work work = [&]() -> asio::awaitable<void> {
      const auto inner = trace("work ");
      co_await await_cancellation();
    };
    co_await leases.async_run(key, long_wait, work, asio::use_awaitable);
  };
  asio::steady_timer(*io).cancel();  // services shut down in the reverse order of their first use
  asio::co_spawn(asio::make_strand(*io), caller, asio::detached);
  run_until_sleeps(1);
  io.reset();
  EXPECT_EQ(destroyed, "work caller");
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsioRun, ExcludesOnContextWithSeveralThreads) {
  std::atomic<int> inside{0}, done{0};
  const Work work = [&]() -> asio::awaitable<void> {
    EXPECT_EQ(++inside, 1);
    co_await sleep(0ms);
    --inside;
  };
  for (int i = 0; i < 8; ++i) {
    spawn([&]() -> asio::awaitable<void> {
      for (int turn = 0; turn < 20; ++turn, ++done)
        co_await leases.async_run(key, long_wait, work, asio::use_awaitable);
    });
  }
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) thread = std::jthread([&] { io->run(); });
  threads.clear();
  EXPECT_EQ(done, 160);
}

}  // namespace
}  // namespace redlease::testing_support
