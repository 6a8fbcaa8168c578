// Tests MultiLeaseGuard, which holds the leases of several names at once. In the tests with a cluster, the names "a",
// "b" and "c" belong to three different nodes.
#include <optional>
#include <stop_token>
#include <vector>

#include "framework/clients/any_guard.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "many_names.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::each_backend {
namespace {

using SeveralNames = EachBackend;
INSTANTIATE_TEST_SUITE_P(, SeveralNames, all_backends, backend_name);

TEST_P(SeveralNames, OppositeOrdersDoNotDeadlock) {
  MultiLeaseGuard first{client, {"b", "a"}};
  EXPECT_EQ(first.fencing_token("a"), info("a").fence);
  EXPECT_EQ(first.fencing_token("b"), info("b").fence);
  EXPECT_THROW((void)first.fencing_token("c"), std::invalid_argument);
  EXPECT_EQ(metrics->snapshot().held, 2U);
  const auto hold_both = [](const Client& at, const char* name, const char* second_name) {
    const auto both = at.try_acquire(multi_lease(name, second_name), {.wait = 5s});
    EXPECT_NO_THROW(both->ensure_held());
  };
  const auto one = start([&] { hold_both(client, "a", "b"); });
  const auto two = start([&] { hold_both(other, "b", "a"); });
  EXPECT_EQ(first.release(), ReleaseOutcome::released);
  EXPECT_EQ(first.release(), ReleaseOutcome::not_held);
}

TEST_P(SeveralNames, FailureKeepsNoNameDespiteMinHold) {
  const LeaseGuard holder{other, "c"};
  const auto none = client.try_acquire(multi_lease("a", "b", "c"), {.min_hold = 20s});
  EXPECT_EQ(none.outcome(), AcquireOutcome::busy);
  EXPECT_FALSE(info("a").held || info("b").held);
  MultiLeaseGuard(client, {"a", "b"}, {.min_hold = 20s}).release();
  EXPECT_TRUE(info("a").held && info("b").held);
}

TEST_P(SeveralNames, OneDeadlineCoversAllWhileEarlierNamesAreRenewed) {
  const LeaseGuard a{other, "a", {.ttl = 2s, .renew = false}}, b{other, "b"};
  const auto begin = sim::now();
  const AcquireError error = thrown_by([&] { (void)MultiLeaseGuard(client, {"a", "b"}, {.ttl = 1s, .wait = 5s}); });
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), 5s);
  EXPECT_EQ(error.outcome(), AcquireOutcome::busy);
  EXPECT_TRUE(contains(error.what(), "\"b\""));
  EXPECT_FALSE(info("a").held);
}

TEST_P(SeveralNames, LossWhileWaitingStartsAgain) {
  LeaseGuard holder{other, "c"};
  const LeaseOptions options{.ttl = 3s, .wait = forever, .min_hold = 1min, .on_lost = [](LossCause) { ADD_FAILURE(); }};
  FencingToken fence{};
  auto waiter = start([&] {
    const MultiLeaseGuard all{client, {"a", "b", "c"}, options};
    EXPECT_TRUE(all.held() && !all.stop_token().stop_requested());
    fence = all.fencing_token("a");
  });
  const FencingToken first_fence = info("a").fence;
  break_lease("b");
  sleep_for(5s);
  EXPECT_TRUE(info("a").held && info("b").held);
  holder.release();
  waiter.join();
  EXPECT_GT(fence, first_fence);
}

TEST_P(SeveralNames, StartingAgainKeepsTheDeadlineAndTheStop) {
  const LeaseGuard holder{other, "b"};
  const LeaseOptions options{.ttl = 3s, .wait = 10s, .renew = false};
  const auto begin = sim::now();
  EXPECT_EQ(testing_support::code_of(client.try_acquire(multi_lease("a", "b"), options)), Errc::busy);
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), 10s);

  std::stop_source stop;
  auto waiter = start([&] {
    EXPECT_EQ(testing_support::code_of(client.try_acquire(multi_lease("a", "b"), options, stop.get_token())),
              Errc::cancelled);
  });
  sleep_for(5s);
  stop.request_stop();
  waiter.join();
  EXPECT_FALSE(info("a").held);
  EXPECT_EQ(info("b").waiters, 0U);
}

TEST_P(SeveralNames, LossOfAnyNameIsSignalledOnce) {
  int losses = 0;
  MultiLeaseGuard guard{client, {"a", "b", "c"}, {.ttl = 3s, .on_lost = [&](LossCause) { ++losses; }}};
  const std::stop_token stop = guard.stop_token();
  break_lease("b");
  break_lease("c");
  sleep_for(4s);
  EXPECT_TRUE(stop.stop_requested() && !guard.held() && guard.loss());
  EXPECT_EQ(losses, 1);
  EXPECT_TRUE(contains(thrown_by<LeaseLost>([&] { guard.ensure_held(); }).what(), "\"b\""));
  EXPECT_TRUE(info("a").held);
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(info("a").held);
}

TEST(SeveralNamesFaults, FailureOfOneNodeIsTheOutcomeOfAll) {
  BackendUnderTest cluster("cluster");
  const auto acquire = [&] { return MultiLeaseGuard(cluster.client, {"a", "b"}); };
  acquire().release();
  sim::Node& node = cluster.servers.primary(cluster.servers.shard_of("b"));
  node.host().pause();
  EXPECT_EQ(thrown_by(acquire).outcome(), AcquireOutcome::unknown);
  node.host().resume();
  sleep_for(5s);
  EXPECT_FALSE(cluster.info("a").held || cluster.info("b").held);
  node.kill();
  sleep_for(1s);
  EXPECT_EQ(thrown_by(acquire).outcome(), AcquireOutcome::unavailable);
  EXPECT_FALSE(cluster.info("a").held);
}

TEST(SeveralNamesFaults, WaitOutlastsAHangAndAnEmptyRestart) {
  for (const bool async : {false, true}) {
    BackendUnderTest backend("server");
    sim::Node& node = backend.servers.primary();
    LeaseGuard holder{backend.other, "b", {.ttl = 1h}};
    bool held = false;
    auto waiter = BackendUnderTest::start([&] {
      const testing_support::GuardRequest both{{"a", "b"}, {}, async};
      EXPECT_NO_THROW(both.run(backend.client, {.ttl = 9s, .wait = forever}, {},
                               [&](const auto& guard) { held = !guard.loss() && backend.info("a").held; }));
    });
    node.host().pause();
    sleep_for(21s);
    node.host().resume();
    sleep_for(10s);
    EXPECT_TRUE(backend.info("a").held);
    EXPECT_EQ(backend.info("b").waiters, 1U);
    node.kill();
    sleep_for(21s);
    node.restart(sim::Node::Data::lost);
    waiter.join();
    EXPECT_TRUE(held);
  }
}

TEST(SeveralNamesFaults, LossAtTheEndOfTheWaitBlamesNoStop) {
  BackendUnderTest backend("server");
  const LeaseGuard holder{backend.other, "b"};
  auto waiter = BackendUnderTest::start([&] {
    const auto result = backend.client.try_acquire(multi_lease("a", "b"), {.ttl = 3s, .wait = 3'500ms});
    EXPECT_EQ(result.outcome(), AcquireOutcome::unknown);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "lost before all names were acquired", result.error().detail);
  });
  backend.servers.primary().host().pause();
  waiter.join();
  backend.servers.primary().host().resume();
}

// A Clock that makes the thread which created it sleep for two seconds, once that thread has read the clock
// `readings_left` times.
struct DelayingClock final : Clock {
  Deadline now() const noexcept override {
    if (std::this_thread::get_id() == thread && --readings_left == 0) sleep_for(2s);
    return LeaseClock::now();
  }
  const std::thread::id thread{std::this_thread::get_id()};
  mutable int readings_left{0};
};

// Each round delays the caller at another point of the acquire, for so long that it loses the names which it has by
// then. Once on_lost has been called, the acquire must not return a held guard. The program would regard that guard as
// lost, and would never be told of its real loss.
TEST(SeveralNamesFaults, NoGuardIsHeldAfterItsOnLostWasCalled) {
  int calls_with_a_loss = 0;
  for (int readings = 1;; ++readings) {
    DelayingClock clock;
    const Client client("memory:", {.clock = &clock});
    int losses = 0;
    const LeaseOptions options{.ttl = 1s, .wait = 1min, .renew = false, .on_lost = [&](LossCause) { ++losses; }};
    clock.readings_left = readings;
    const auto result = client.try_acquire(multi_lease("a", "b"), options);
    if (std::exchange(clock.readings_left, 0) > 0) break;
    if (losses == 0) continue;
    ++calls_with_a_loss;
    EXPECT_FALSE(result && result->held()) << "with a delay at reading " << readings;
  }
  EXPECT_GT(calls_with_a_loss, 0);
}

TEST_P(SeveralNames, NameThatIsGivenTwiceIsAcquiredOnce) {
  const auto cart = client.acquire(multi_lease("b", "a", "b"));
  EXPECT_EQ(cart.grants().size(), 2U);
}

TEST_P(SeveralNames, WaiterHoldsNoNameBehindTheBusyOne) {
  LeaseGuard holder{other, "c"};
  const auto waiter = start([&] {
    const auto all = client.acquire(multi_lease("a", "b", "c", "d", "e"), {.wait = 5s, .min_hold = 20s});
    std::string names;
    for (const Guard::Grant& grant : all.grants()) names += grant.key.str();
    EXPECT_EQ(names, "abcde");
  });
  EXPECT_TRUE(info("a").held && info("b").held);
  EXPECT_FALSE(info("d").held || info("e").held);
  holder.release();
}

TEST_P(SeveralNames, OneOfTwoTriesForTheSameFreeNamesWins) {
  const auto names = multi_lease(many_names(10));
  for (int round = 0; round < 20; ++round) {
    BasicAcquireResult<MultiLeaseGuard> mine, theirs;
    sleep_for(10ms);
    std::jthread rival([&] { theirs = other.try_acquire(names); });
    mine = client.try_acquire(names);
    rival.join();
    EXPECT_NE(static_cast<bool>(mine), static_cast<bool>(theirs));
  }
}

// A guard acquires its first name alone, and the others in a pipeline. The first names differ here, so both callers get
// as far as their pipelines, and each may take a name that the other needs.
TEST(SeveralNamesFaults, OneOfTwoTriesForOverlappingNamesWins) {
  BackendUnderTest cluster("cluster");
  const auto my_names = multi_lease("0", "a", "b", "c"), their_names = multi_lease("1", "a", "b", "c");
  cluster.client.acquire(my_names).release();
  cluster.other.acquire(their_names).release();
  for (int round = 0; round < 50; ++round) {
    BasicAcquireResult<MultiLeaseGuard> mine, theirs;
    sleep_for(10ms);
    std::jthread rival([&] { theirs = cluster.other.try_acquire(their_names); });
    mine = cluster.client.try_acquire(my_names);
    rival.join();
    ASSERT_NE(static_cast<bool>(mine), static_cast<bool>(theirs)) << round;
  }
}

TEST(SeveralNamesFaults, OneOfTwoTriesWinsAlsoIfTheyBeginApartOrHaveNoFence) {
  BackendUnderTest cluster("cluster");
  const auto my_names = multi_lease("0", "a", "b", "c"), their_names = multi_lease("1", "a", "b", "c");
  cluster.client.acquire(my_names).release();
  cluster.other.acquire(their_names).release();
  for (sim::Node& node : cluster.servers.nodes()) {
    node.host().latency = 3ms;
    node.host().jitter = 2ms;
  }
  for (int round = 0; round < 200; ++round) {
    const LeaseOptions options{.fenced = round % 4 != 0};
    BasicAcquireResult<MultiLeaseGuard> mine, theirs;
    sleep_for(100ms);
    std::jthread rival([&] { theirs = cluster.other.try_acquire(their_names, options); });
    sleep_for(round * 10us);
    mine = cluster.client.try_acquire(my_names, options);
    rival.join();
    ASSERT_NE(static_cast<bool>(mine), static_cast<bool>(theirs)) << round;
  }
}

TEST(SeveralNamesFaults, RefusedTryOfThreeNamesTakesThreeRoundTrips) {
  for (const char* const kind : {"server", "quorum"}) {
    BackendUnderTest backend(kind);
    for (sim::Node& node : backend.servers.nodes()) node.host().latency = 10ms;
    const auto names = multi_lease("a", "b", "c");
    backend.client.acquire(names).release();
    const LeaseGuard holder{backend.other, "b"};
    sleep_for(1s);
    const auto begin = sim::now();
    EXPECT_EQ(testing_support::outcome_of(backend.client.try_acquire(names)), AcquireOutcome::busy);
    EXPECT_LT(sim::now() - begin, 4 * 20ms) << kind;
  }
}

TEST(SeveralNamesFaults, TryThatWaitsForARivalNeedsNeitherPubSubNorTheQueue) {
  BackendUnderTest backend("server");
  backend.client.acquire("connect").release();
  backend.servers.primary().redis().command({"ACL", "SETUSER", "default", "-subscribe", "-zadd", "-zrem"});
  const LeaseGuard young{backend.other, "b"};
  EXPECT_EQ(testing_support::outcome_of(backend.client.try_acquire(multi_lease("a", "b", "c"))), AcquireOutcome::busy);
  EXPECT_EQ(backend.metrics->snapshot().wait_time.count, 1U);
  EXPECT_EQ(backend.metrics->snapshot().polling, 0U);
}

TEST(SeveralNamesFaults, FreeNamesTakeTwoRoundTrips) {
  BackendUnderTest backend("server");
  FaultProxy proxy(backend.url);
  proxy.delay(10ms);
  const Client distant(proxy.url());
  distant.acquire("connect").release();
  const auto begin = sim::now();
  const auto all = distant.try_acquire(multi_lease(many_names(100)));
  EXPECT_TRUE(all) << all.error().detail;
  EXPECT_LT(sim::now() - begin, 60ms);
}

TEST(SeveralNamesFaults, MoreNamesThanOnePipelineHoldsAreAcquired) {
  BackendUnderTest backend("server");
  FaultProxy proxy(backend.url);
  proxy.delay(1ms);
  const auto all = Client(proxy.url()).acquire(multi_lease(many_names(1'200)));
  EXPECT_EQ(all.grants().size(), 1'200U);
}

TEST(SeveralNamesFaults, UnansweredTryBehindAFailedOneMakesTheOutcomeUnknown) {
  BackendUnderTest cluster("cluster");
  const auto names = multi_lease("a", "b", "c");
  cluster.client.acquire(names).release();
  cluster.servers.primary(cluster.servers.shard_of("b")).kill();
  sleep_for(1s);
  sim::Host& hung = cluster.servers.primary(cluster.servers.shard_of("c")).host();
  hung.pause();
  EXPECT_EQ(testing_support::outcome_of(cluster.client.try_acquire(names)), AcquireOutcome::unknown);
  hung.resume();
  sleep_for(5s);
  EXPECT_FALSE(cluster.info("a").held || cluster.info("c").held);
}

TEST(SeveralNamesFaults, OneTimeoutCoversTheReleaseOfAllNames) {
  for (const bool by_destructor : {false, true}) {
    BackendUnderTest cluster("cluster");
    std::optional<MultiLeaseGuard> guard(std::in_place, cluster.client, many_names(20));
    for (sim::Node& node : cluster.servers.nodes()) node.host().pause();
    const auto begin = sim::now();
    if (!by_destructor) {
      EXPECT_EQ(guard->release(), ReleaseOutcome::unknown);
    }
    guard.reset();
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), 1s);
    for (sim::Node& node : cluster.servers.nodes()) node.host().resume();
    sleep_for(2s);
    for (const LeaseKey& name : many_names(20)) EXPECT_FALSE(cluster.info(name).held);
  }
}

TEST(SeveralNamesFaults, OneTimeoutCoversTheLastGuardAndItsClient) {
  BackendUnderTest cluster("cluster");
  std::optional<MultiLeaseGuard> guard(std::in_place, Client(cluster.url), many_names(3));
  for (sim::Node& node : cluster.servers.nodes()) node.host().pause();
  const auto begin = sim::now();
  guard.reset();
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), 1s);
  for (sim::Node& node : cluster.servers.nodes()) node.host().resume();
}

TEST(SeveralNamesFaults, OneTimeoutCoversTheTriesOfAllNames) {
  struct SlowGrants : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind == Event::Kind::acquired) sleep_for(3ms);
    }
  };
  const Client client("memory:", {.observer = std::make_shared<SlowGrants>()});
  const auto begin = sim::now();
  EXPECT_EQ(testing_support::code_of(client.try_acquire(multi_lease(many_names(2'000)), {})), Errc::timed_out);
  EXPECT_LT(sim::now() - begin, 2s);
  EXPECT_FALSE(client.inspect("0").value().held);
}

TEST(SeveralNamesFaults, EarliestDeadlineStopsTheWork) {
  const Client client("memory:");
  const LeaseGuard holder{client, "b", {.ttl = 500ms, .renew = false}};
  const MultiLeaseGuard guard{client, {"a", "b"}, {.ttl = 3s, .wait = 1s, .renew = false}};
  EXPECT_EQ(guard.deadline(), guard.grants().front().deadline);
  EXPECT_LT(guard.deadline(), guard.grants().back().deadline);
  sleep_for(guard.deadline() + 5ms - LeaseClock::now());
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

// Each name that a guard looks at costs one reading of the clock.
TEST(SeveralNamesCost, HeldGuardAnswersWithoutLookingAtEachName) {
  DelayingClock clock;
  const Client client("memory:", {.clock = &clock});
  std::vector<std::string> names;
  names.reserve(200);
  for (int i = 0; i < 200; ++i) names.push_back("name:" + std::to_string(i));
  const auto all = client.acquire(multi_lease(names), {.ttl = 3s});
  constexpr int plenty = 1'000'000;
  clock.readings_left = plenty;
  for (std::size_t i = 0; i < names.size(); ++i) all.ensure_held();
  EXPECT_LT(plenty - std::exchange(clock.readings_left, 0), 1'000);
  for (const Guard::Grant& grant : all.grants()) EXPECT_EQ(to_integer(all.fencing_token(grant.key)), grant.fence);

  ASSERT_TRUE(client.break_lease("name:99").value());
  sleep_for(1500ms);
  EXPECT_FALSE(all.held()) << "a renewal has found the loss, long before the deadline";
  EXPECT_EQ(all.loss(), LossCause::gone);
}

}  // namespace
}  // namespace redlease::each_backend
