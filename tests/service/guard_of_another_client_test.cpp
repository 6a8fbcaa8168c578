// A guard is given the lease of another Client: kept at its key, or refused at once.
#include "redlease/testing/manual_clock.hpp"
#include "renewer_support.hpp"

namespace redlease {
namespace {

using namespace testing_support;

std::string refusal(Client& client, Lease lease) {
  try {
    const LeaseGuard guard(client, std::move(lease), with_ttl(900ms));
    ADD_FAILURE() << "it was taken over";
  } catch (const LeaseLost& error) {
    return error.what();
  }
  return {};
}

class CrossClientLease : public OnItsOwnServer {};

TEST_F(CrossClientLease, TransferredLeaseKeepsKeyDespiteOtherPrefix) {
  for (const auto& [one, two] : std::vector<std::pair<std::string, std::string>>{
           {"one:", "two:"}, {"", "two:"}, {"one:", ""}, {"one:", "one:"}, {"", "k"}}) {
    SCOPED_TRACE(one + " and " + two);
    truth.flushall();
    Client giver(server.url(), {.key_prefix = one});
    Client taker(server.unix_url(), {.key_prefix = two});
    Lease lease = taken(giver, key, with_ttl(900ms));
    const std::string token = lease.token().str();
    const auto fence = lease.fencing_token();
    LeaseGuard guard(taker, std::move(lease), with_ttl(900ms));
    pause_for(3s);
    EXPECT_TRUE(guard.held());
    EXPECT_EQ(truth.get(one + key), token);
    EXPECT_EQ(guard.key().str(), key);
    EXPECT_EQ(guard.token().str(), token);
    EXPECT_EQ(guard.fencing_token(), fence);
    EXPECT_EQ(guard.release(), ReleaseOutcome::released);
    EXPECT_FALSE(truth.exists(one + key));
  }
}

TEST_F(CrossClientLease, TransferredLeaseOutlivesOriginalClient) {
  Client taker(server.url());
  std::optional<Client> giver(std::in_place, server.url(), ClientOptions{.key_prefix = "one:"});
  Lease lease = taken(*giver, key);
  giver.reset();
  LeaseGuard guard(taker, std::move(lease));
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

TEST_F(CrossClientLease, TransferredLeaseIsAdoptedAtItsKey) {
  Client giver(server.url(), {.key_prefix = "one:"});
  Client taker(server.url(), {.key_prefix = "two:"});
  Lease first = taken(giver, key);
  first.abandon();
  LeaseGuard guard(taker, giver.adopt(key, first.token()), with_ttl(60s));
  EXPECT_TRUE(guard.held());
  EXPECT_EQ(guard.fencing_token(), first.fencing_token());
  EXPECT_GT(truth.pttl("one:" + key), 40'000) << "with the options given";
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  EXPECT_FALSE(truth.exists("one:" + key));
}

TEST_F(CrossClientLease, TransferIsRefusedAndReleasesIfServersDiffer) {
  const RedisServer other;
  RawClient there(other.url());
  Client giver(server.url());
  const std::string db = server.url() + "/1";
  for (const std::string& url : {other.url(), db}) {
    Client taker(url);
    const std::string why = refusal(taker, taken(giver, key, with_ttl(30s)));
    EXPECT_TRUE(contains(why, key) && contains(why, server.url() + "/0")) << why;
    EXPECT_TRUE(contains(why, url)) << why;
    EXPECT_FALSE(truth.exists(key)) << "not given back";
    EXPECT_FALSE(there.exists(key));
  }
}

TEST_F(CrossClientLease, TransferIsRefusedAndReleasesIfServersMayDiffer) {
  FaultProxy proxy(server.url());
  Client giver(server.url());
  Client taker(proxy.url());
  proxy.refuse();
  const std::string why = refusal(taker, taken(giver, key, with_ttl(30s)));
  EXPECT_TRUE(contains(why, key) && contains(why, std::to_string(proxy.port()))) << why;
  EXPECT_FALSE(truth.exists(key)) << "not given back";
}

TEST_F(CrossClientLease, TransferredLeaseUsesNewClientsClock) {
  ManualClock clock;
  Client giver(server.url(), {.clock = &clock});
  Client taker(server.url());
  Lease lease = taken(giver, key, with_ttl(60s));
  clock.advance(5s);
  const LeaseGuard guard(taker, std::move(lease), {.ttl = 60s, .max_hold = 30s});
  EXPECT_TRUE(guard.held());
  const auto left = guard.deadline() - LeaseClock::now();
  EXPECT_GT(left, 5s);
  EXPECT_LE(left, 25s) << "max_hold counts from the acquisition";
}

TEST(CrossClientMemoryLease, TransferRequiresSharedMemoryStore) {
  Client one("memory:shared"), two("memory:shared", {.key_prefix = "two:"});
  EXPECT_TRUE(LeaseGuard(two, taken(one, "lease")).held());
  Client mine("memory:"), yours("memory:");
  EXPECT_TRUE(contains(refusal(yours, taken(mine, "lease")), "lease"));
  EXPECT_EQ(mine.try_acquire("lease").outcome(), AcquireOutcome::acquired) << "not given back";
}

TEST(CrossClientMemoryLease, TransferredLeaseIsCountedOnceAndNamedByNewClient) {
  struct Names : Metrics {
    void renewed(const Event& event) noexcept override {
      Metrics::renewed(event);
      name = event.key;
    }
    void released(const Event& event) noexcept override {
      Metrics::released(event);
      released_name = event.key;
    }
    std::string name, released_name;
  };
  const auto before = std::make_shared<Metrics>();
  const auto behind = std::make_shared<Names>();
  Client one("memory:counted", {.key_prefix = "one:", .observer = before});
  Client two("memory:counted", {.key_prefix = "two:", .observer = behind});
  {
    const LeaseGuard guard(two, taken(one, "lease"));
    EXPECT_EQ(before->snapshot().held, 0U);
    EXPECT_EQ(behind->snapshot().held, 1U);
    EXPECT_EQ(behind->name, "one:lease");
  }
  EXPECT_EQ(behind->snapshot().held, 0U);
  EXPECT_EQ(behind->released_name, "one:lease");
  {
    Client same("memory:counted", {.key_prefix = "same:", .observer = before});
    const LeaseGuard guard(same, taken(one, "lease"));
    EXPECT_EQ(before->snapshot().held, 1U);
  }
  EXPECT_EQ(before->snapshot().held, 0U);
}

}  // namespace
}  // namespace redlease
