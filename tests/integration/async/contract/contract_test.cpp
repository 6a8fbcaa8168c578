// Tests that the blocking API and AsyncClient behave in the same way on every topology.
#include <atomic>
#include <future>
#include <map>
#include <thread>
#include <vector>

#include "framework/outcome.hpp"
#include "framework/servers/topology.hpp"
#include "integration/async/blocking_and_async_fixture.hpp"

namespace redlease::testing_support {
namespace {

class Contract : public BlockingAndAsyncTest {
 public:
  static void TearDownTestSuite() { topologies.clear(); }

 protected:
  Contract() : BlockingAndAsyncTest(url()) {}

  static std::string url() {
    if (topology() == "memory") return "memory:contract";
    return topologies.try_emplace(topology(), topology()).first->second.url_;
  }

  // Waits until the lease's queue has `count` waiters. A quorum has no queue, so there it returns true at once.
  bool queued(std::size_t count) { return topology() == "quorum" || queue_becomes(count); }

  static inline std::map<std::string, Topology> topologies;
};

INSTANTIATE_TEST_SUITE_P(Fronts, Contract, BlockingAndAsyncTest::all(), BlockingAndAsyncTest::name);

TEST_P(Contract, HoldsUntilRelease) {
  Guard guard = hold();
  EXPECT_TRUE(guard.held() && guard.key().str() == key);
  EXPECT_THROW((void)occupy(), AcquireError);
  EXPECT_EQ(release(std::move(guard)), ReleaseOutcome::released);
  EXPECT_TRUE(becomes_free());
}

TEST_P(Contract, BusyNamesTheHolder) {
  const Guard guard = hold({.ttl = 1h, .op_timeout = 60s, .label = "monthly invoices"});
  const AcquireError error = failure(no_wait);
  EXPECT_EQ(error.outcome(), AcquireOutcome::busy);
  EXPECT_EQ(error.code(), Errc::busy);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "monthly invoices", error.what());
}

TEST_P(Contract, DroppedGuardFreesTheKeyForTheNextAcquire) {
  for (int i = 0; i < 20; ++i) (void)hold();
  EXPECT_TRUE(becomes_free());
}

TEST_P(Contract, FencesGrowAndExceedTheFloor) {
  const FencingToken floor{std::uint64_t{1} << 51};
  const FencingToken first = fencing_token_of(hold({.ttl = 1h, .op_timeout = 60s, .fence_floor = floor}));
  EXPECT_GT(first, floor);
  EXPECT_GT(fencing_token_of(hold(long_wait)), first);
}

TEST_P(Contract, MinHoldOutlastsTheRelease) {
  EXPECT_EQ(release(hold({.ttl = 1h, .op_timeout = 60s, .min_hold = 30min})), ReleaseOutcome::released);
  EXPECT_EQ(failure(no_wait).code(), Errc::busy);
}

TEST_P(Contract, StopBeforeMaxHoldStopsTheWork) {
  const Guard guard = hold({.ttl = 1h, .op_timeout = 60s, .max_hold = 10min + 20ms, .stop_before = 10min});
  const std::stop_token stop = guard.stop_token();
  EXPECT_TRUE(eventually([&] { return stop.stop_requested(); }, 60s));
}

TEST_P(Contract, ReleaseOfBrokenLeaseIsNotHeld) {
  Guard guard = hold();
  ASSERT_TRUE(other.break_lease(key).value());
  EXPECT_EQ(release(std::move(guard)), ReleaseOutcome::not_held);
}

TEST_P(Contract, WaitersAreServedInOrder) {
  LeaseGuard holder = occupy();
  const auto wait = [this] { return fencing_token_of(hold(long_wait)); };
  auto first = std::async(std::launch::async, wait);
  EXPECT_TRUE(queued(1));
  auto second = std::async(std::launch::async, wait);
  EXPECT_TRUE(queued(2));
  (void)holder.release();
  const FencingToken of_first = first.get(), of_second = second.get();
  EXPECT_GT(of_first, holder.fencing_token());
  EXPECT_TRUE(topology() == "quorum" ? of_first != of_second : of_first < of_second);
}

TEST_P(Contract, StopLeavesTheQueue) {
  const LeaseGuard holder = occupy();
  std::jthread waiter(
      [this](const std::stop_token& stop) { EXPECT_PRED1(is_cancellation, failure(long_wait, stop).code()); });
  EXPECT_TRUE(queued(1));
  waiter.request_stop();
  EXPECT_TRUE(queued(0));
}

TEST_P(Contract, EarlierStopAcquiresNothing) {
  std::stop_source stop;
  stop.request_stop();
  EXPECT_EQ(failure(long_wait, stop.get_token()).code(), Errc::cancelled);
  EXPECT_FALSE(info().held);
}

TEST_P(Contract, ContendersExcludeEachOther) {
  std::atomic<int> inside{0};
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 10; ++i) {
        const Guard guard = hold(long_wait);
        EXPECT_EQ(++inside, 1);
        std::this_thread::sleep_for(1ms);
        --inside;
      }
    });
  }
}

}  // namespace
}  // namespace redlease::testing_support
