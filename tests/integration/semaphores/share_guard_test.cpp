// Tests SemaphoreGuard and SharedLeaseGuard. The Lua scripts behind them are tested in share_rules_test.cpp.
#include <sstream>
#include <tuple>
#include <type_traits>

#include "framework/fixtures/each_backend.hpp"
#include "framework/sim/kernel/network.hpp"

namespace redlease::each_backend {
namespace {

template <class Kind>
concept FencesWrites =
    requires(Client& client, const Kind& guard) { fenced_set(client, "", "", guard.fencing_token()); };
static_assert(FencesWrites<LeaseGuard> && !FencesWrites<SharedLeaseGuard> && !FencesWrites<SemaphoreGuard>);
static_assert(!std::is_constructible_v<FencingToken, SharedFence> &&
              !std::is_convertible_v<SharedFence, std::uint64_t>);

using Shares = EachBackend;
INSTANTIATE_TEST_SUITE_P(, Shares, backends_with_queue, backend_name);

TEST_P(Shares, WaiterGetsTheFreedSlotWithAHigherFence) {
  const SemaphoreGuard first{client, "gpu", {.limit = 2}, {.ttl = 1s}};
  SemaphoreGuard second{client, "gpu", {.limit = 2}, {.ttl = 1s}};
  EXPECT_EQ(first.slot()->index, 0U);
  const auto none = client.try_acquire(semaphore("gpu", {.limit = 2}));
  EXPECT_EQ(none.outcome(), AcquireOutcome::busy);
  const AcquireError busy = thrown_by([&] { (void)SemaphoreGuard(client, "gpu", {.limit = 3}); });
  EXPECT_EQ(busy.outcome(), AcquireOutcome::busy);
  EXPECT_TRUE(contains(busy.what(), "2 permits are in use, and 1 more would exceed that holder's lower limit of 2"));

  std::optional<SemaphoreGuard> third;
  const auto waiter = start([&] { third = SemaphoreGuard(other, "gpu", {.limit = 2}, {.wait = 1min}); });
  sleep_for(3s);
  EXPECT_FALSE(third);
  EXPECT_EQ(second.release(), ReleaseOutcome::released);
  sleep_for(10ms);
  ASSERT_TRUE(third);
  EXPECT_EQ(third->slot()->index, 1U);
  EXPECT_GT(third->slot()->fence, second.slot()->fence);
  EXPECT_TRUE(first.held());
  const MetricsSnapshot counted = metrics->snapshot();
  EXPECT_EQ(std::tuple(counted.acquired, counted.busy, counted.released, counted.held, counted.waiting),
            std::tuple(2U, 2U, 1U, 1U, 0U));
}

TEST_P(Shares, NobodyPassesAHeavyWaiterUntilItIsCancelled) {
  const SemaphoreGuard holder{client, "gpu", {.limit = 3, .permits = 2}};
  EXPECT_FALSE(holder.slot());
  std::stop_source stop;
  auto heavy = start([&] {
    const auto wait = [&] { (void)SemaphoreGuard(other, "gpu", {3, 2}, {.wait = 1min}, stop.get_token()); };
    EXPECT_EQ(thrown_by(wait).code(), Errc::cancelled);
  });
  EXPECT_TRUE(contains(thrown_by([&] { (void)SemaphoreGuard(client, "gpu", {.limit = 3}); }).what(), "earlier waiter"));
  stop.request_stop();
  heavy.join();
  const SemaphoreGuard light{client, "gpu", {.limit = 3}};
  EXPECT_TRUE(light.held());
}

TEST_P(Shares, ReadersWaitBehindAWriterAndEnterTogether) {
  std::string history;
  FencingToken written{};
  SharedLeaseGuard first{client, "catalog"};
  const auto writer = start([&] {
    const LeaseGuard guard{other, "catalog", {.wait = 1min}};
    written = guard.fencing_token();
    history += '[';
    sleep_for(10ms);
    history += ']';
  });
  const auto read = [&] {
    const SharedLeaseGuard guard{client, "catalog", {.wait = 1min}};
    EXPECT_GT(to_integer(guard.fencing_token()), to_integer(written));
    history += '(';
    sleep_for(10ms);
    history += ')';
  };
  const auto second = start(read), third = start(read);
  EXPECT_EQ(history, "");
  first.release();
  sleep_for(50ms);
  EXPECT_EQ(history, "[](())");
  EXPECT_LT(to_integer(first.fencing_token()), to_integer(written));
}

TEST_P(Shares, LossIsSignalledToThatHolderAlone) {
  int losses = 0;
  const LeaseOptions options{.ttl = 3s, .on_lost = [&](LossCause) { ++losses; }};
  SharedLeaseGuard kept{client, "catalog", options}, broken{client, "catalog", options};
  const std::stop_token stop = broken.stop_token();
  EXPECT_TRUE(other.break_lease("catalog", FencingToken{to_integer(broken.fencing_token())}).value());
  sleep_for(1500ms);
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_THROW(broken.ensure_held(), LeaseLost);
  EXPECT_EQ(broken.loss(), LossCause::gone);
  EXPECT_EQ(broken.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(losses, 1);
  EXPECT_EQ(metrics->snapshot().held, 1U);
  EXPECT_EQ(kept.release(), ReleaseOutcome::released);
}

TEST_P(Shares, ReaderAtASemaphoreIsToldOfTheMistake) {
  const SemaphoreGuard permit{client, "gpu", {.limit = 4}};
  const SharedLeaseGuard reader{client, "catalog"};
  EXPECT_TRUE(contains(thrown_by([&] { (void)SharedLeaseGuard(other, "gpu"); }).what(), "in use as a semaphore"));
  EXPECT_TRUE(
      contains(thrown_by([&] { (void)SemaphoreGuard(other, "catalog", {.limit = 4}); }).what(), "different names"));
}

TEST_P(Shares, HundredsHoldTogetherAndAreAllInspected) {
  std::vector<SemaphoreGuard> guards;
  for (unsigned i = 0; i < 300; ++i)
    ASSERT_EQ(guards.emplace_back(client, "gpu", SemaphoreOptions{300}).slot()->index, i);
  EXPECT_TRUE(
      contains(thrown_by([&] { (void)SemaphoreGuard(other, "gpu", {.limit = 300}); }).what(), "has 300 holders"));
  const LeaseInfo all = other.inspect("gpu").value();
  ASSERT_EQ(all.holders.size(), 300U);
  EXPECT_EQ(all.holders.back().slot, 299U);
}

using ShareFaults = OneServer;

TEST_F(ShareFaults, LostReplyIsUnknownAndItsPermitIsWithdrawn) {
  const auto acquire = [&] { return SemaphoreGuard(client, "gpu", {.limit = 2}); };
  const SemaphoreGuard holder = acquire();
  sim::block(servers.primary().host(), sim::Host::current());
  EXPECT_EQ(thrown_by(acquire).outcome(), AcquireOutcome::unknown);
  sim::unblock(servers.primary().host(), sim::Host::current());
  sleep_for(5s);
  const LeaseInfo after = info("gpu");
  EXPECT_GT(after.fence, holder.slot()->fence) << "the request was not executed";
  EXPECT_EQ(after.holders.size(), 1U);

  servers.primary().kill();
  sleep_for(1s);
  EXPECT_EQ(thrown_by(acquire).outcome(), AcquireOutcome::unavailable);
}

TEST_F(ShareFaults, DataLossExceedsTheLimitUntilTheNextRenewal) {
  const SemaphoreGuard before{client, "gpu", {.limit = 1}};
  servers.primary().restart(sim::Node::Data::lost);
  const SemaphoreGuard after{other, "gpu", {.limit = 1}, {.wait = 1s}};
  EXPECT_TRUE(before.held());
  EXPECT_GT(after.slot()->fence, before.slot()->fence);
  sleep_for(12s);
  EXPECT_FALSE(before.held());
}

TEST(Kinds, UnsoundRequestsAreRefusedBeforeAnythingIsSent) {
  BackendUnderTest quorum("quorum");
  Client& client = quorum.client;
  const auto refused = thrown_by<std::invalid_argument>;
  EXPECT_TRUE(contains(refused([&] { (void)SemaphoreGuard(client, "a", {.limit = 2}); }).what(), "admits too many"));
  EXPECT_TRUE(contains(refused([&] { (void)SharedLeaseGuard(client, "a"); }).what(), "no queue"));
  EXPECT_TRUE(contains(refused([&] { (void)SemaphoreGuard(client, "a", {}); }).what(), "limit must be"));
  EXPECT_TRUE(
      contains(refused([&] { (void)SemaphoreGuard(client, "a", {Share::max_limit + 1}); }).what(), "limit must be"));
  EXPECT_TRUE(contains(refused([&] { (void)SemaphoreGuard(client, "a", {2, 0}); }).what(), "at least 1"));
  EXPECT_TRUE(contains(refused([&] { (void)SemaphoreGuard(client, "a", {2, 3}); }).what(), "more permits"));
  EXPECT_TRUE(contains(refused([&] { (void)SharedLeaseGuard(client, "a", {.min_hold = 1s}); }).what(), "min_hold"));
  EXPECT_TRUE(contains(refused([&] { (void)MultiLeaseGuard(client, {}); }).what(), "at least one name"));
  sleep_for(1s);
  EXPECT_EQ(quorum.metrics->snapshot().connected, 0U);
}

TEST(Kinds, SharedFenceIsPrintable) {
  EXPECT_EQ((std::ostringstream() << SharedFence{7}).str() + fmt::format(" {}", SharedFence{8}), "7 8");
}

}  // namespace
}  // namespace redlease::each_backend
