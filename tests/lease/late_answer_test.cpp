// Answers that come when the deadline has passed, and requests that the server executes after the release.
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "promise_support.hpp"
#include "redlease/metrics.hpp"
#include "redlease/store/memory_store.hpp"
#include "redlease/store/wait_session.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class LateAnswer : public ::testing::Test {
 protected:
  // Time passes while the store does this.
  void take_for(std::string_view what, LeaseClock::duration time) {
    store->behind = [=, this](std::string_view verb) {
      if (verb == what) clock.advance(time);
    };
  }

  ManualClock clock;
  const std::shared_ptr<SpyStore> store{std::make_shared<SpyStore>(std::make_shared<MemoryStore>(clock))};
  Client client{store, {.clock = &clock}};
};

TEST_F(LateAnswer, OfARenewalDoesNotReviveALeaseWhoseDeadlineHasPassed) {
  Lease lease = taken(client, "key", {.ttl = 10s});
  clock.advance(5s);
  take_for("renew", 6s);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), LossCause::deadline);
}

// The server may say that another holds it now. That is due to the deadline, and not to anybody who took it away.
TEST_F(LateAnswer, OfAReleaseSaysThatTheDeadlineHasPassed) {
  for (const auto& [late, cause] : {std::pair(4s, LossCause::gone), std::pair(6s, LossCause::deadline)}) {
    Lease lease = taken(client, "key", {.ttl = 10s});
    clock.advance(5s);
    ASSERT_TRUE(client.break_lease("key").value());
    take_for("release", late);
    EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
    EXPECT_EQ(lease.loss(), cause);
  }
}

TEST_F(LateAnswer, OfAReleaseCountsTheLeaseAsHeldNoLonger) {
  const auto metrics = std::make_shared<Metrics>();
  Client counted(store, {.observer = metrics, .clock = &clock});
  for (const auto late : {4s, 6s}) {
    Lease lease = taken(counted, "key", {.ttl = 10s});
    clock.advance(5s);
    ASSERT_TRUE(client.break_lease("key").value());
    take_for("release", late);
    EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  }
  const MetricsSnapshot seen = metrics->snapshot();
  EXPECT_EQ(seen.held, 0);
  EXPECT_EQ(seen.hold_time.count, 2U);
  EXPECT_EQ(seen.release_failed, 2U);
  EXPECT_EQ(seen.lost_gone, 1U) << "the other may only have expired, when its work was over";
}

// The holder looks at the clock, and before it goes on, the Keeper hears that the lease is gone, and the deadline
// passes.
TEST(LossOfAGuard, HasOneCauseThoughItIsHeardWhileTheHolderLooks) {
  struct : Clock {
    Deadline now() const noexcept override {
      if (std::this_thread::get_id() == holder && meanwhile) std::exchange(meanwhile, nullptr)();
      return time.now();
    }
    ManualClock time;
    mutable std::function<void()> meanwhile;
    const std::thread::id holder{std::this_thread::get_id()};
  } clock;
  std::atomic<bool> lost{false};
  Client client(std::make_shared<MemoryStore>(clock), {.clock = &clock});
  const LeaseGuard guard(client, "key", {.ttl = 10s, .on_lost = [&](LossCause) { lost = true; }});
  clock.meanwhile = [&] {
    EXPECT_TRUE(client.break_lease("key").value());
    clock.time.advance(5s);
    EXPECT_TRUE(eventually([&] { return lost.load(); }));
    clock.time.advance(5s);
  };
  EXPECT_EQ(guard.loss(), LossCause::gone);
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

// The first renewal of an adopted lease has no earlier deadline.
TEST_F(LateAnswer, OfAnAdoptionIsNoLeaseIfItsOwnDeadlineHasPassed) {
  Lease giver = taken(client, "key", {.ttl = 10s});
  giver.abandon();
  class SlowAdoption final : public SpyStore {
   public:
    SlowAdoption(std::shared_ptr<LeaseStore> to, ManualClock& clock) : SpyStore(std::move(to)), clock_(clock) {}
    Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) override {
      Renewal renewal = SpyStore::adopt(key, token, ttl, limits);
      renewal.counted_from = clock_.now();
      clock_.advance(11s);
      return renewal;
    }

   private:
    ManualClock& clock_;
  };
  Client slow(std::make_shared<SlowAdoption>(store, clock), {.clock = &clock});
  Lease lease = slow.adopt("key", giver.token(), {.ttl = 10s});
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_FALSE(lease.held());
}

// The call must not last for another op_timeout.
TEST_F(LateAnswer, OfAnAcquireIsWithdrawnWithinTheLimitOfTheCall) {
  class SlowGrant final : public SpyStore {
   public:
    SlowGrant(std::shared_ptr<LeaseStore> to, ManualClock& clock) : SpyStore(std::move(to)), clock_(clock) {}
    Acquisition acquire(const AcquireRequest& request, const Limits& limits) override {
      asked = limits.deadline;
      Acquisition granted = SpyStore::acquire(request, limits);
      clock_.advance(11s);
      return granted;
    }
    Released release(std::string_view key, std::string_view token, const Limits& limits) override {
      withdrawn = limits.deadline;
      return SpyStore::release(key, token, limits);
    }
    Deadline asked{}, withdrawn{};

   private:
    ManualClock& clock_;
  };
  const auto slow = std::make_shared<SlowGrant>(store, clock);
  const AcquireResult result = Client(slow, {.clock = &clock}).try_acquire("key", {.ttl = 10s, .op_timeout = 3s});
  EXPECT_EQ(result.outcome(), AcquireOutcome::unavailable);
  EXPECT_EQ(slow->withdrawn, slow->asked);
}

// Each waiter is granted the lease at once, and an earlier request of it may be executed until `refused_after`.
class StoreWithLateComers final : public SpyStore {
 public:
  explicit StoreWithLateComers(std::shared_ptr<LeaseStore> store) : SpyStore(std::move(store)) {}
  std::unique_ptr<WaitSession> wait_session(const AcquireRequest& request) override {
    return std::make_unique<Session>(*this, request);
  }
  const Deadline refused_after{deadline_in(1'500ms)};

 private:
  class Session final : public WaitSession {
   public:
    Session(StoreWithLateComers& store, const AcquireRequest& request) : store_(store), request_(request) {
      request_.token = token_.str();
    }
    const OwnerToken& token() const noexcept override { return token_; }
    bool has_queue() const noexcept override { return false; }
    bool has_inbox() const noexcept override { return false; }
    Answer ask(Ask, Millis, const Limits& limits) override {
      return std::get<Granted>(store_.acquire(request_, limits));
    }
    Subscribed subscribe(const Limits&) override { return Subscribed::refused; }
    Heard listen(const Limits&) override { return Silence::time_is_up; }
    Released leave(const Limits& limits) override { return store_.release(request_.key, request_.token, limits); }
    Deadline refused_after() const noexcept override { return store_.refused_after; }
    std::unique_ptr<Doubt> doubt() override { return nullptr; }

   private:
    StoreWithLateComers& store_;
    AcquireRequest request_;
    const OwnerToken token_{OwnerToken::generate()};
  };
};

TEST(LateRequest, ThatIsExecutedAfterTheReleaseIsWithdrawn) {
  const auto store = std::make_shared<StoreWithLateComers>(std::make_shared<MemoryStore>());
  Client client(store);
  Lease lease = lease_of(client.acquire("key", {.ttl = 30s, .wait = 5s}));
  const std::string token = lease.token().str();
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  ASSERT_LT(LeaseClock::now(), store->refused_after);
  const AcquireRequest late{.key = "key", .token = token, .ttl = 30s, .holder = "host:1"};
  ASSERT_TRUE(std::holds_alternative<Granted>(store->acquire(late, {})));
  EXPECT_TRUE(eventually([&] { return !client.inspect("key").value().held; }));
}

}  // namespace
}  // namespace redlease
