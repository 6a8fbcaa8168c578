// Tests AsioClient::async_run, which acquires a lease, runs a coroutine (the work) and releases the lease.
#include <atomic>
#include <expected>
#include <system_error>
#include <thread>
#include <vector>

#include "asio_fixture.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::testing_support {
namespace {

struct AsioRun : AsioTest {
  using Work = std::function<asio::awaitable<void>()>;

  void start(const Work& work, const LeaseOptions& options = long_wait) {
    leases.async_run(key, options, work, cancellable(into(completion)));
  }
  // Runs the io_context until it is out of work, and rethrows any exception that async_run passed to its handler.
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
  // Calls async_run, and records in `destroyed` the order in which the coroutine frames of the work and of this caller
  // are destroyed.
  asio::awaitable<void> traced_caller(const Work& work) {
    const auto outer = trace("caller");
    const Work traced_work = [&]() -> asio::awaitable<void> {
      const auto inner = trace("work ");
      co_await work();
    };
    co_await leases.async_run(key, long_wait, traced_work, asio::use_awaitable);
  }
  std::shared_ptr<void> trace(const char* name) {
    return {nullptr, [this, name](void*) { destroyed += name; }};
  }

  std::string destroyed;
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

TEST_F(AsioRun, TemporaryOptionsAndWorkMayOwnMemory) {
  const auto order = std::make_shared<std::string>("order");
  spawn([&]() -> asio::awaitable<void> {
    const std::string shipped = co_await leases.async_run(
        key, LeaseOptions{.ttl = 1h, .op_timeout = 60s, .label = std::string(100, 'x')},
        [order]() -> asio::awaitable<std::string> { co_return *order; }, asio::use_awaitable);
    EXPECT_EQ(shipped, "order");
  });
  run();
  EXPECT_EQ(order.use_count(), 1);
}

// Some versions of g++ destroyed the members of an aggregate twice if it was a temporary in a co_await expression.
TEST_F(AsioRun, DesignatedOptionsMayOwnMemory) {
  const auto losses = std::make_shared<std::atomic<int>>();
  spawn([&]() -> asio::awaitable<void> {
    const auto read_label = [&]() -> asio::awaitable<std::string> { co_return label(); };
    const std::string literal = co_await leases.async_run(
        key, {.ttl = 1h, .op_timeout = 60s, .label = "a label that is too long for a short string"}, read_label,
        asio::use_awaitable);
    EXPECT_EQ(literal, "a label that is too long for a short string");
    const std::string brief = co_await leases.async_run(key, {.ttl = 1h, .op_timeout = 60s, .label = "brief"},
                                                        read_label, asio::use_awaitable);
    EXPECT_EQ(brief, "brief");
    const AsyncResult held = co_await leases.async_try_acquire(
        key, {.ttl = 1h, .op_timeout = 60s, .label = "for " + key, .on_lost = [losses](LossCause) { ++*losses; }},
        asio::use_awaitable);
    EXPECT_EQ(label(), "for " + key);
    EXPECT_TRUE(other.break_lease(key).value());
    const Commands reads{{"GET", "count"}};
    EXPECT_FALSE((co_await leases.async_read(*held, reads, asio::use_awaitable)).has_value());
  });
  run();
  EXPECT_EQ(*losses, 1);
  EXPECT_TRUE(eventually([&] { return losses.use_count() == 1; }, 60s));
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

struct AsioRunWithWrite : AsioRun {
  AsioRunWithWrite() { leases = AsioClient(Client(proxy.url()), *io); }

  // Starts a write, and cancels it once it has been sent. Its outcome is then unknown, and the guard is lost.
  asio::awaitable<Result<Replies>> unanswered_write(const Guard& guard) {
    proxy.withhold_requests();
    canceller = std::jthread([this, sent = proxy.stats(0).up_received] {
      EXPECT_TRUE(eventually([&] { return proxy.stats(0).up_received > sent; }, 60s));
      asio::post(*io, [this] { signal.emit(asio::cancellation_type::terminal); });
    });
    const Commands writes{{"INCR", "count"}};
    Result<Replies> written = co_await leases.async_write(guard, writes, asio::use_awaitable);
    proxy.heal();  // for the release
    co_return written;
  }

  FaultProxy proxy{server.url()};
  const LeaseOptions options{.ttl = 1h, .op_timeout = 15min, .renew = false};
  std::jthread canceller;
};

TEST_F(AsioRunWithWrite, UnknownWriteThatTheWorkThrowsIsNotTurnedIntoALoss) {
  const auto work = [&](const AsyncGuard& guard) -> asio::awaitable<void> {
    (co_await unanswered_write(guard)).value();
  };
  leases.async_run(key, options, work, cancellable(into(completion)));
  try {
    finish();
    ADD_FAILURE();
  } catch (const std::system_error& error) {
    EXPECT_EQ(error.code(), Errc::unknown_outcome) << error.what();
  }
}

TEST_F(AsioRunWithWrite, UnknownWriteThatTheWorkReturnsIsNotTurnedIntoALoss) {
  using Written = std::expected<Replies, Error>;
  const auto work = [&](const AsyncGuard& guard) -> asio::awaitable<Written> {
    co_return co_await unanswered_write(guard);
  };
  const auto check = [&](const std::exception_ptr& error, const Written& written) {
    completion = error;
    EXPECT_EQ(written.error_or(Error()).code, Errc::unknown_outcome);
  };
  leases.async_run(key, options, work, cancellable(check));
  finish();
}

TEST_F(AsioRun, LossHidesOnlyErrorsOfWorkThatHasNotWritten) {
  const auto code_after_loss = [&](const auto& exception) {
    completion.reset();
    start([&]() -> asio::awaitable<void> {
      (void)other.break_lease(key);
      throw exception;
    });
    try {
      finish();
    } catch (const std::system_error& error) {
      return error.code();
    }
    return std::error_code();
  };
  EXPECT_EQ(code_after_loss(std::system_error(Errc::command_failed)), Errc::command_failed);
  EXPECT_EQ(code_after_loss(std::system_error(Errc::unconfirmed)), Errc::unconfirmed);
  EXPECT_EQ(code_after_loss(std::system_error(Errc::cancelled)), Errc::lost);
  EXPECT_EQ(code_after_loss(AcquireError(AcquireOutcome::unknown, {Errc::unknown_outcome, "of another lease"})),
            Errc::lost);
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

// In the first iteration, the caller cancels as soon as the grant has been posted to the io_context. Each further
// iteration runs one more handler before it cancels, until the work has begun.
TEST_F(AsioRun, WorkDoesNotBeginAfterACancellationThatCrossesTheGrant) {
  bool has_begun = false;
  const Work work = [&] {
    has_begun = true;
    return sleep(1h);
  };
  for (int handlers = 0; !has_begun; ++handlers) {
    completion.reset();
    start(work, {.ttl = 1h, .op_timeout = 15min, .min_hold = 1h});
    // This second acquire completes after the one that start() began, so the first grant has been posted by then.
    ASSERT_EQ(outcome_of(AsyncCaller(*client).acquire(key + "2", no_wait)), AcquireOutcome::acquired);
    for (int i = 0; i < handlers; ++i) io->poll_one();
    const bool is_in_time = !has_begun;
    signal.emit(asio::cancellation_type::terminal);
    try {
      finish();
      FAIL() << "the cancellation was lost";
    } catch (const AcquireError& error) {
      EXPECT_PRED1(is_cancellation, error.code());
      EXPECT_FALSE(has_begun);
      ASSERT_TRUE(becomes_free()) << "min_hold is for work that has begun";
    } catch (const std::runtime_error&) {
      EXPECT_FALSE(is_in_time) << "the work began after " << handlers << " handlers and a cancellation";
    }
  }
}

TEST_F(AsioRun, DestroyedContextDestroysTheWorkBeforeItsCaller) {
  // Use a timer first. Asio shuts its services down in the reverse order of their first use, so the work's timer will
  // be shut down after the caller's strand.
  asio::steady_timer(*io).cancel();
  const Work work = [&] { return await_cancellation(); };
  asio::co_spawn(asio::make_strand(*io), traced_caller(work), asio::detached);
  run_until_sleeps(1);
  io.reset();
  EXPECT_EQ(destroyed, "work caller");
  EXPECT_TRUE(becomes_free());
}

// The caller runs on a different io_context than its AsioClient. Each iteration runs one more handler on the caller's
// context before both contexts are destroyed.
TEST_F(AsioRun, ContextsMayBeDestroyedInEitherOrderAtEachStep) {
  const Work work = [] { return sleep(0ms); };
  for (const bool clients_context_is_first : {false, true}) {
    bool has_returned = false;
    for (int handlers = 1; !has_returned; ++handlers) {
      io = std::make_unique<asio::io_context>();
      leases = AsioClient(*client, *io);
      auto second = std::make_unique<asio::io_context>();
      // Use a timer first, so that Asio shuts down the work's timer after the caller's strand.
      asio::steady_timer(*second).cancel();
      destroyed.clear();
      asio::co_spawn(asio::make_strand(*second), traced_caller(work),
                     [&](const std::exception_ptr&) { has_returned = true; });
      for (int i = 0; i < handlers; ++i) second->run_one_for(120s);
      if (clients_context_is_first) io.reset();
      second.reset();
      io.reset();
      EXPECT_TRUE(destroyed == "caller" || destroyed == "work caller") << destroyed;
      ASSERT_TRUE(becomes_free());
    }
  }
}

// If the handler is bound to an io_context::strand, the work runs on the AsioClient's context and only the handler runs
// on the strand. The same is true of use_future.
TEST_F(AsioRun, ContextOfTheWorkMayBeDestroyedWhileTheHandlerIsQueuedOnAnother) {
  asio::io_context second;
  const asio::io_context::strand strand(second);
  const auto value = std::make_shared<int>();
  const auto work = [value]() -> asio::awaitable<void> { co_return; };
  leases.async_run(key, no_wait, work, asio::bind_executor(strand, into(completion)));
  // The copy of the work is destroyed when the release begins. The next acquire waits for the release's reply, and
  // handling that reply queues the handler.
  while (value.use_count() > 2) ASSERT_EQ(io->run_one_for(120s), 1U);
  ASSERT_EQ(outcome_of(AsyncCaller(*client).acquire(key, long_wait)), AcquireOutcome::acquired);
  io->poll();
  io.reset();
  second.run();
  EXPECT_FALSE(completion);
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
