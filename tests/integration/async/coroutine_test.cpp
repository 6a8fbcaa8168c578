// Tests awaiting AsyncClient's operations from a coroutine type that the program defines itself.
#include <coroutine>
#include <memory>

#include "framework/fixtures/async.hpp"

namespace redlease::testing_support {
namespace {

// A minimal coroutine type. The coroutine starts at once, and its frame is destroyed with this object.
struct Coroutine {
  struct promise_type {  // NOLINT(readability-identifier-naming)
    Coroutine get_return_object() {
      const auto handle = std::coroutine_handle<promise_type>::from_promise(*this);
      return {{handle.address(), [handle](void*) { handle.destroy(); }}};
    }
    std::suspend_never initial_suspend() noexcept { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_void() noexcept {}
    void unhandled_exception() { throw; }
  };
  std::shared_ptr<void> frame;
};

struct AsyncCoroutine : AsyncTest {
  Coroutine wait() { result = co_await leases->try_acquire(key, long_wait); }
};

TEST_F(AsyncCoroutine, ReadsAndWrites) {
  std::optional<std::int64_t> count;
  const AsyncGuard guard = hold(key, no_wait);
  const auto body = [&]() -> Coroutine {
    (co_await leases->write(guard, {{"SET", "count of " + key, 5}, {"INCR", "count of " + key}})).value();
    count = (co_await leases->read(guard, {{"GET", "count of " + key}})).value().at(0).integer();
  };
  const Coroutine running = body();
  EXPECT_EQ(loop.await(count), 6);
}

TEST_F(AsyncCoroutine, TemporaryArgumentsAreSafe) {
  std::optional<ReleaseOutcome> outcome;
  std::stop_source stop;
  const auto body = [&]() -> Coroutine {
    auto literal = co_await leases->try_acquire("order:4200000000000000000000", {.ttl = 1h, .wait = 1h});
    EXPECT_EQ(literal.outcome(), AcquireOutcome::acquired);
    auto computed =
        co_await leases->try_acquire(key + "", {.ttl = 1h, .wait = 1h, .label = "for " + key}, stop.get_token());
    EXPECT_EQ(label(), "for " + key);
    std::optional<AsyncGuard> guard = std::move(computed).lease();
    outcome = co_await leases->release(std::move(*guard));
  };
  const Coroutine coroutine = body();
  EXPECT_NE(loop.await(outcome), ReleaseOutcome::not_held);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncCoroutine, TemporaryTargetsAreSafe) {
  std::optional<ReleaseOutcome> outcome;
  const auto body = [&]() -> Coroutine {
    auto permit = co_await leases->try_acquire(semaphore(key + "1", {.limit = 2}), {.ttl = 1h, .wait = 1h});
    EXPECT_EQ(std::move(permit).lease().value().key().str(), key + "1");
    auto reader = co_await leases->try_acquire(shared_lease(key + "2"), no_wait);
    EXPECT_EQ(reader.outcome(), AcquireOutcome::acquired);
    auto both = co_await leases->try_acquire(multi_lease(key + "", "order:4200000000000000000000"), no_wait);
    outcome = co_await leases->release(std::move(both).lease().value());
  };
  const Coroutine coroutine = body();
  EXPECT_EQ(loop.await(outcome), ReleaseOutcome::released);
}

TEST_F(AsyncCoroutine, DestroyedWhileWaitingLeavesTheQueue) {
  const LeaseGuard holder = occupy();
  Coroutine coroutine = wait();
  ASSERT_TRUE(queue_becomes(1));
  coroutine = {};
  EXPECT_TRUE(queue_becomes(0));
  loop.run_one();
  EXPECT_FALSE(result);
}

TEST_F(AsyncCoroutine, DestroyedAfterTheGrantReleases) {
  Coroutine coroutine = wait();
  const auto completion = loop.take();
  coroutine = {};
  completion();
  EXPECT_FALSE(result);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncCoroutine, SuspendedOneDoesNotKeepItsAsyncClient) {
  const LeaseGuard holder = occupy();
  const Coroutine coroutine = wait();
  leases.reset();
  ASSERT_TRUE(loop.has_work());
  EXPECT_EQ(outcome_of(loop.await(result)), AcquireOutcome::unknown);
}

TEST_F(AsyncCoroutine, ReleaseThatIsNotAwaitedReleases) {
  (void)leases->release(hold(key, no_wait));
  EXPECT_TRUE(becomes_free());
}

}  // namespace
}  // namespace redlease::testing_support
