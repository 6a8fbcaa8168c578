// MultiLeaseGuard. In a cluster, "a", "b" and "c" are at three nodes.
#include <optional>

#include "kinds/fixture.hpp"

namespace redlease::kinds_test {
namespace {

using SeveralNames = EachStore;
INSTANTIATE_TEST_SUITE_P(, SeveralNames, all_stores, store_name);

TEST_P(SeveralNames, OppositeOrdersDoNotDeadlock) {
  MultiLeaseGuard first{client, {"b", "a"}};
  EXPECT_EQ(first.fencing_token("a"), info("a").fence);
  EXPECT_EQ(first.fencing_token("b"), info("b").fence);
  EXPECT_THROW((void)first.fencing_token("c"), std::invalid_argument);
  EXPECT_EQ(metrics->snapshot().held, 2U);
  const auto one = start([&] { EXPECT_NO_THROW(MultiLeaseGuard(client, {"a", "b"}, {.wait = 5s}).ensure_held()); });
  const auto two = start([&] { EXPECT_NO_THROW(MultiLeaseGuard(other, {"b", "a"}, {.wait = 5s}).ensure_held()); });
  EXPECT_EQ(first.release(), ReleaseOutcome::released);
  EXPECT_EQ(first.release(), ReleaseOutcome::not_held);
}

TEST_P(SeveralNames, FailureKeepsNoNameDespiteMinHold) {
  const LeaseGuard holder{other, "c"};
  const MultiLeaseGuard none{client, {"a", "b", "c"}, std::try_to_lock, {.min_hold = 20s}};
  EXPECT_FALSE(none.owns() || none.held() || info("a").held || info("b").held);
  EXPECT_THROW(none.ensure_held(), LeaseLost);
  MultiLeaseGuard(client, {"a", "b"}, {.min_hold = 20s}).release();
  EXPECT_TRUE(info("a").held && info("b").held);
}

TEST_P(SeveralNames, OneDeadlineCoversAllWhileEarlierNamesAreRenewed) {
  const LeaseGuard a{other, "a", {.ttl = 2s, .renew = false}}, b{other, "b"};
  const auto begin = sim::now();
  const AcquireError error = thrown_by([&] { (void)MultiLeaseGuard(client, {"a", "b"}, {.ttl = 1s, .wait = 5s}); });
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(sim::now() - begin), 5s);
  EXPECT_EQ(error.outcome(), AcquireOutcome::busy);
  EXPECT_TRUE(says(error, "\"b\""));
  EXPECT_FALSE(info("a").held);
}

TEST_P(SeveralNames, LossWhileWaitingEndsTheWait) {
  const LeaseGuard holder{other, "c"};
  const LeaseOptions options{.ttl = 3s, .wait = forever, .on_lost = [](LossCause) { ADD_FAILURE(); }};
  auto waiter = start([&] {
    const AcquireError error = thrown_by([&] { (void)MultiLeaseGuard(client, {"a", "b", "c"}, options); });
    EXPECT_EQ(error.code(), Errc::lost);
    EXPECT_TRUE(says(error, "\"b\""));
  });
  break_lease("b");
  waiter.join();
  EXPECT_FALSE(info("a").held);
  EXPECT_EQ(info("c").waiters, 0U);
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
  EXPECT_TRUE(says(thrown_by<LeaseLost>([&] { guard.ensure_held(); }), "\"b\""));
  EXPECT_TRUE(info("a").held);
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(info("a").held);
}

TEST(SeveralNamesFaults, FailureOfOneNodeIsTheOutcomeOfAll) {
  Store cluster("cluster");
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

TEST(SeveralNamesFaults, EarliestDeadlineStopsTheWork) {
  const Client client("memory:");
  const LeaseGuard holder{client, "b", {.ttl = 500ms, .renew = false}};
  const MultiLeaseGuard guard{client, {"a", "b"}, {.ttl = 3s, .wait = 1s, .renew = false}};
  EXPECT_EQ(guard.deadline(), guard.grants().front().deadline);
  EXPECT_LT(guard.deadline(), guard.grants().back().deadline);
  sleep_for(guard.deadline() + 5ms - LeaseClock::now());
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

}  // namespace
}  // namespace redlease::kinds_test
