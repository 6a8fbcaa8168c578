// Tests what happens to waiters when a lease is released before its min_hold is over.
#include <algorithm>
#include <iterator>

#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class MinHoldQueue : public QueueTest {
 protected:
  Released release_after(Millis min_hold, const std::string& token = "holder") {
    return backend.release_after(key, token, min_hold, generous_timeout());
  }
  void expect_hinted(TestWaiter& waiter, Millis at_most = minimum) {
    const auto notification = waiter.receive();
    ASSERT_TRUE(notification) << "not told to ask";
    EXPECT_EQ(notification->fence, FencingToken{}) << "granted";
    const auto queued = reply_as<Queued>(waiter.ask());
    EXPECT_TRUE(queued.busy.released);
    EXPECT_FALSE(queued.position.foreign);
    EXPECT_LE(queued.position.remaining.value_or(1h), at_most);
  }
  static constexpr Millis minimum{20s};
};

TEST_F(MinHoldQueue, EarlyReleaseNotifiesFirstWaitersAndKeepsOrder) {
  hold();
  TestWaiter a(backend, key, "a"), b(backend, key, "b"), c(backend, key, "c"), d(backend, key, "d");
  for (TestWaiter* waiter : {&a, &b, &c, &d}) waiter->enqueue();
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  EXPECT_EQ(holder(), "holder");
  for (TestWaiter* waiter : {&a, &b, &c}) expect_hinted(*waiter);
  EXPECT_FALSE(d.receive(100ms));
  const Tokens in_order{a.token(), b.token(), c.token(), d.token()};
  EXPECT_EQ(queued_tokens(), in_order);
}

TEST_F(MinHoldQueue, EarlyReleaseNotifiesLiveWaitersNotDeadOnes) {
  hold();
  for (int i = 0; i < 5; ++i)
    insert_queue_entry(RawAcquire{.token = "dead" + std::to_string(i), .subscription = "nobody"}.member(), "1");
  insert_queue_entry(RawAcquire{.token = "polls"}.member(), "2");
  TestWaiter alive(backend, key, "alive");
  alive.enqueue();
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  expect_hinted(alive);
}

TEST_F(MinHoldQueue, EarlyReleaseCostIsIndependentOfQueueLength) {
  RawClient listener(server.url());
  listener.command({"SUBSCRIBE", "redlease:notify:listener"});
  std::vector<std::string> few, many;
  for (auto* names : {&few, &many}) {
    hold();
    const int waiters = names == &few ? 4 : 200;
    for (int i = 0; i < waiters; ++i) {
      insert_queue_entry(RawAcquire{.token = "w" + std::to_string(i), .subscription = "listener"}.member(),
                         std::to_string(server_now()));
    }
    Monitor monitor(server.url());
    EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
    for (const MonitorLine& line : monitor.lines()) {
      if (line.by_script()) names->push_back(line.name());
    }
    raw.del(key);
    raw.del(queue);
  }
  EXPECT_EQ(few, many);
  EXPECT_EQ(std::count(few.begin(), few.end(), "PUBLISH"), 3);
}

TEST_F(MinHoldQueue, ReleaseAfterMinHoldHandsOver) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  std::this_thread::sleep_for(50ms);
  EXPECT_EQ(release_after(20ms).outcome, ReleaseOutcome::released);
  const auto notification = a.receive();
  ASSERT_TRUE(notification);
  // On a busy machine, the hold may have been long enough for a reservation.
  EXPECT_TRUE(notification->fence != FencingToken{} || notification->kind == Notification::Kind::reservation);
  EXPECT_EQ(holder(), a.token());
}

TEST_F(MinHoldQueue, BreakHandsOverAtOnce) {
  hold();
  TestWaiter a(backend, key, "a");
  a.enqueue();
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  EXPECT_TRUE(backend.break_lease(key, generous_timeout()).value());
  EXPECT_EQ(holder(), a.token());
}

TEST_F(MinHoldQueue, LateRequestNeitherEnqueuesNorExtendsLease) {
  hold();
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  for (const std::string how : {"join", "leave"}) {
    const RawReply reply = ask({.token = "holder", .how = how});
    EXPECT_EQ(outcome_in(reply), "busy") << to_string(reply);
  }
  EXPECT_LE(raw.pttl(key), minimum.count());
  EXPECT_TRUE(members().empty());
}

TEST_F(MinHoldQueue, LeaseWithoutMetaKeyLastsAtMostFullMinHold) {
  hold();
  raw.del(meta);
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  EXPECT_LE(raw.pttl(key), minimum.count());
  EXPECT_GT(raw.pttl(key), minimum.count() / 2);
}

TEST_F(MinHoldQueue, EarlyReleaseKeepsFenceRetention) {
  const std::uint64_t granted = hold();
  EXPECT_EQ(release_after(minimum).outcome, ReleaseOutcome::released);
  EXPECT_EQ(fence(), granted);
  EXPECT_LE(raw.pttl(meta), minimum.count() + 600'000);
  EXPECT_GT(raw.pttl(meta), 600'000);
}

}  // namespace
}  // namespace redlease
