// Tests AsyncClient with callbacks. The tests check the outcomes that handlers receive, and that a lease is released
// whenever its guard does not reach the program.
#include <future>
#include <memory>
#include <thread>

#include "framework/fixtures/async.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::testing_support {
namespace {

using AsyncCallback = AsyncTest;
using AsyncOwnership = AsyncTest;

// These options let a test check that a lease which the program never received is freed at once, despite min_hold.
const LeaseOptions with_min_hold{.ttl = 1h, .op_timeout = 15min, .min_hold = 1h};

std::string matched(AsyncResult result) {
  return std::move(result).match([](AsyncGuard) { return "acquired"; }, [](const Busy&) { return "busy"; },
                                 [](const Unknown&) { return "unknown"; },
                                 [](const Unavailable&) { return "unavailable"; });
}

TEST_F(AsyncCallback, MoveOnlyHandlerRunsOnceAndIsDestroyedOnTheLoop) {
  const auto calls = std::make_shared<int>(0);
  leases->try_acquire(key, no_wait, [calls, one = std::make_unique<int>(1)](AsyncResult) { *calls += *one; });
  const auto completion = loop.take();
  EXPECT_EQ(*calls, 0);
  completion();
  EXPECT_EQ(*calls, 1);
  EXPECT_EQ(calls.use_count(), 1);
  leases.reset();
  client.reset();
  EXPECT_FALSE(loop.has_work());
}

TEST_F(AsyncCallback, KnownOutcomesStayApart) {
  AsyncResult first = acquire(key, no_wait);
  EXPECT_EQ(matched(acquire(key, no_wait)), "busy");
  EXPECT_EQ(matched(std::move(first)), "acquired");
  RawClient(server.url()).command({"LPUSH", "list", "x"});
  AsyncResult refused = acquire("list", long_wait);
  EXPECT_EQ(refused.error().code, Errc::not_a_lease);
  EXPECT_EQ(matched(std::move(refused)), "unavailable");
}

TEST_F(AsyncCallback, InvalidArgumentsThrowBeforeAnythingStarts) {
  EXPECT_THROW(leases->try_acquire(key, {.ttl = 0ms}, into(result)), std::invalid_argument);
  EXPECT_THROW((void)leases->try_acquire(key, {.ttl = 0ms}), std::invalid_argument);
  EXPECT_THROW(leases->try_acquire(key, {}, std::function<void(AsyncResult)>()), std::invalid_argument);
  EXPECT_THROW(AsyncClient(*client, nullptr), std::invalid_argument);
  client.reset();
  EXPECT_FALSE(loop.has_work());
  EXPECT_EQ(info().fence, FencingToken{0});
}

TEST_F(AsyncCallback, AssignmentReleasesAndEmptiesTheSource) {
  AsyncGuard guard = hold(key, no_wait), source = hold("second", no_wait);
  guard = std::move(source);
  EXPECT_TRUE(becomes_free());
  EXPECT_EQ(release(std::move(source)), ReleaseOutcome::not_held);  // NOLINT(bugprone-use-after-move)
  EXPECT_EQ(release(std::move(guard)), ReleaseOutcome::released);
}

// A fresh server has not cached the release script, so the release has to be sent a second time after NOSCRIPT. The
// acquire must not overtake that second request.
TEST_F(AsyncCallback, AcquireFollowsQueuedReleaseOnFreshServer) {
  std::optional<AsyncGuard> guard = hold(key, no_wait);
  server.pause();
  guard.reset();
  leases->try_acquire(key, no_wait, into(result));
  EXPECT_FALSE(loop.has_work(50ms));
  server.resume();
  EXPECT_EQ(outcome_of(loop.await(result)), AcquireOutcome::acquired);
}

// The op_timeout is 15 minutes, so a call that waited for the paused server would make this test time out.
TEST_F(AsyncCallback, NoCallWaitsForStoppedServer) {
  std::optional<AsyncGuard> dropped = hold(key, no_wait), released = hold("second", no_wait);
  std::optional<ReleaseOutcome> outcome;
  std::stop_source stop;
  server.pause();
  EXPECT_TRUE(dropped->held() && !dropped->stop_token().stop_requested());
  dropped.reset();
  leases->release(*std::move(released), into(outcome));
  leases->try_acquire("third", long_wait, stop.get_token(), into(result));
  EXPECT_FALSE(loop.has_work(50ms));
  stop.request_stop();
  EXPECT_PRED1(is_cancellation, code_of(loop.await(result)));
  leases.reset();
  EXPECT_EQ(loop.await(outcome), ReleaseOutcome::unknown);
  server.resume();
  EXPECT_TRUE(becomes_free());
}

void run_at_once(const std::function<void()>& task) { task(); }

TEST_F(AsyncCallback, HandlerThatRunsInsidePostMayStartAnotherOperation) {
  std::promise<ReleaseOutcome> released;
  auto outcome = released.get_future();
  const AsyncClient direct(*client, run_at_once);
  direct.try_acquire(key, no_wait, [&](AsyncResult granted) {
    direct.release(*std::move(granted), [&](ReleaseOutcome how) { released.set_value(how); });
  });
  EXPECT_EQ(outcome.get(), ReleaseOutcome::released);
}

TEST_F(AsyncCallback, HandlerThatRunsInsidePostMayThrowAndOwnTheAsyncClient) {
  LeaseGuard holder = occupy();
  auto direct = std::make_shared<AsyncClient>(*client, run_at_once);
  const std::weak_ptr<AsyncClient> weak = direct;
  direct->try_acquire(key, long_wait, [direct](const AsyncResult& granted) {
    EXPECT_TRUE(granted);
    throw std::range_error("handler");
  });
  direct.reset();
  holder.release();
  EXPECT_TRUE(eventually([&] { return weak.expired(); }, 60s));
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, StopThatCrossesTheGrantIsUnknownAndWithdrawn) {
  FaultProxy proxy(server.url());
  Client proxied(proxy.url());
  AsyncCaller caller(proxied);
  caller.release(caller.hold(key, no_wait));
  proxy.withhold_replies();
  std::stop_source stop;
  caller.leases->try_acquire(key, with_min_hold, stop.get_token(), into(result));
  EXPECT_TRUE(eventually([&] { return info().held; }, 60s));
  stop.request_stop();
  EXPECT_EQ(matched(caller.loop.await(result)), "unknown");
  proxy.heal();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, StopAfterTheDecisionDeliversTheGrant) {
  std::stop_source stop;
  leases->try_acquire(key, no_wait, stop.get_token(), into(result));
  const auto completion = loop.take();
  stop.request_stop();
  completion();
  EXPECT_EQ(release(loop.await(result).lease().value()), ReleaseOutcome::released);
}

TEST_F(AsyncOwnership, HandlerThatThrowsReleases) {
  leases->try_acquire(key, no_wait, [](const AsyncResult&) { throw std::range_error("handler"); });
  const auto completion = loop.take();
  EXPECT_THROW(completion(), std::range_error);
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, CompletionThatIsDestroyedReleases) {
  leases->try_acquire(key, with_min_hold, into(result));
  loop.take();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, PostThatThrowsReleasesAndDestroysTheHandler) {
  auto closed = std::make_shared<AsyncClient>(*client, [](const auto&) { throw std::runtime_error("closed"); });
  const std::weak_ptr<AsyncClient> weak = closed;
  closed->try_acquire(key, with_min_hold, [closed](AsyncResult) { ADD_FAILURE(); });
  closed.reset();
  EXPECT_TRUE(eventually([&] { return weak.expired(); }, 60s));
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, LastCopyOfAsyncClientCompletesItsWaitsAtOnce) {
  const LeaseGuard holder = occupy();
  AsyncClient(*leases).try_acquire(key, long_wait, into(result));
  ASSERT_TRUE(queue_becomes(1));
  leases.reset();
  ASSERT_TRUE(loop.has_work());
  EXPECT_EQ(outcome_of(loop.await(result)), AcquireOutcome::unknown);
  EXPECT_TRUE(queue_becomes(0));
  client.reset();
  EXPECT_FALSE(loop.has_work());
}

TEST_F(AsyncOwnership, AsyncClientKeepsItsClientAlive) {
  LeaseGuard holder = occupy();
  leases->try_acquire(key, long_wait, into(result));
  ASSERT_TRUE(queue_becomes(1));
  client.reset();
  holder.release();
  EXPECT_EQ(matched(loop.await(result)), "acquired");
  EXPECT_EQ(matched(acquire("later", no_wait)), "acquired");
}

TEST_F(AsyncOwnership, DestroyedClientRevokesUndeliveredGrant) {
  leases->try_acquire(key, with_min_hold, into(result));
  const auto completion = loop.take();
  leases.reset();
  client.reset();
  EXPECT_FALSE(info().held);
  completion();
  EXPECT_EQ(result->error().code, Errc::cancelled);
}

TEST_F(AsyncOwnership, GuardThatOutlivesItsClientReleases) {
  std::optional<AsyncGuard> guard = hold(key, no_wait);
  leases.reset();
  client.reset();
  guard.reset();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, ObserverMayDestroyTheClient) {
  struct Destroyer : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::acquired) last_handle.reset();
    }
    std::optional<AsyncClient> last_handle;
  };
  const auto observer = std::make_shared<Destroyer>();
  observer->last_handle.emplace(Client(server.url(), {.observer = observer}), loop.post());
  observer->last_handle->try_acquire(key, no_wait, into(result));
  const auto completion = loop.take();
  EXPECT_TRUE(becomes_free());
}

TEST_F(AsyncOwnership, GrantThatExpiredOnItsWayIsUnavailable) {
  ManualClock clock;
  Client manual("memory:", {.clock = &clock});
  AsyncCaller caller(manual);
  caller.leases->try_acquire(key, no_wait, into(result));
  const auto completion = caller.loop.take();
  clock.advance(2h);
  completion();
  EXPECT_EQ(result->outcome(), AcquireOutcome::unavailable);
  EXPECT_EQ(result->error().code, Errc::timed_out);
}

}  // namespace
}  // namespace redlease::testing_support
