// A server that has forgotten the scripts says so, and nobody reads it. Whatever gives something back is carried out
// all the same.
#include "queue_at_server.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QueueUnreadReplies : public QueueTest {
 protected:
  // From now on the newest connection receives nothing, and the server knows no script.
  void forget_and_withhold() {
    proxy.withhold_replies();
    truth.command({"SCRIPT", "FLUSH"});
  }
  void expect_free() {
    EXPECT_TRUE(eventually([&] { return !truth.exists(key) && !truth.exists(queue); }, 2s)) << holder();
  }

  FaultProxy proxy{server.url()};
  RedisStore far{parse_endpoint(proxy.url())};
};

TEST_F(QueueUnreadReplies, LeavingWaiterReleasesRacingGrant) {
  hold();
  TestWaiter waiter(far, key, "waiter");
  waiter.subscribe();
  only<Queued>(waiter.ask());
  release();
  ASSERT_EQ(holder(), waiter.token());
  forget_and_withhold();
  EXPECT_EQ(waiter.steps().leave({deadline_in(25ms), {}}).outcome, ReleaseOutcome::unknown);
  expect_free();
}

TEST_F(QueueUnreadReplies, LeaseIsReleasedWithoutBackgroundWork) {
  ASSERT_EQ(far.release(key, "holder", ample()).outcome, ReleaseOutcome::not_held);
  hold();
  forget_and_withhold();
  EXPECT_EQ(far.release(key, "holder", {deadline_in(300ms), {}}).outcome, ReleaseOutcome::unknown);
  expect_free();
}

TEST_F(QueueUnreadReplies, BackgroundWithdrawalWorksWithoutReadingReply) {
  Backend& backend = *Engine::of(far)->renewals;
  const ReleaseRequest request{key, "holder", ReleaseKind::withdraw};
  const auto withdraw = [&](const Limits& limits) {
    return backend.loop().run([&] { return backend.release(request, limits); }).outcome;
  };
  ASSERT_EQ(withdraw(ample()), ReleaseOutcome::not_held);  // it learns that the server knows the script
  hold();
  forget_and_withhold();
  EXPECT_EQ(withdraw({deadline_in(300ms), {}}), ReleaseOutcome::unknown);
  expect_free();
}

}  // namespace
}  // namespace redlease
