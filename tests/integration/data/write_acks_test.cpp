// Tests that ClientOptions::acks covers writes, with a real primary and replica.
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class WriteAcks : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(eventually([&] { return at_replica.info("master_link_status") == "up"; }, 20s));
  }
  // The replica may not yet confirm anything, so the first attempts can fail.
  Lease acquire(Millis op_timeout) {
    return client.acquire<Lease>("lock", {.ttl = 1min, .wait = 20s, .op_timeout = op_timeout});
  }
  bool waits_for_replica() {
    return eventually([&] { return at_primary.info("blocked_clients") == "1"; }, 20s);
  }

  RedisServer primary{{"repl-diskless-sync-delay 0"}};
  FaultProxy replication{primary.url()};
  RedisServer replica{{"replicaof 127.0.0.1 " + std::to_string(replication.port())}};
  RawClient at_primary{primary.unix_url()}, at_replica{replica.unix_url()};
  FaultProxy balancer{primary.url()};
  const std::shared_ptr<WriteEvents> events{std::make_shared<WriteEvents>()};
  const Client client{balancer.url(), {.acks = 1, .observer = events}};
};

TEST_F(WriteAcks, ReplicaHasEachWriteWhenTheCallReturns) {
  replication.delay(20ms);
  for (int i = 1; i <= 5; ++i) {
    client.update("lock", {{"GET", "count"}}, add_one_to_count, unhurried).value();
    EXPECT_EQ(at_replica.get("count"), std::to_string(i));
  }
  const Lease lease = acquire(20s);
  EXPECT_EQ(client.write(lease, {{"INCR", "count"}, {"LPOP", "count"}}).error().failed_command, 2U);
  EXPECT_EQ(at_replica.get("count"), "6");
}

TEST_F(WriteAcks, WriteWithoutReplicasIsDoneButUnconfirmed) {
  const Lease lease = acquire(500ms);
  replication.stall();
  const Error error = client.write(lease, {{"INCR", "count"}}).error();
  EXPECT_EQ(error.code, Errc::unconfirmed) << error.detail;
  EXPECT_TRUE(error.is_final());
  EXPECT_EQ(at_primary.get("count"), "1");
  EXPECT_EQ(events->kinds(), std::vector<std::string>{"write_unconfirmed"});
}

// The repeat comes on a new connection and writes nothing, so a WAIT behind it would succeed at once.
TEST_F(WriteAcks, ReplyToARepeatNeedsTheReplicasToo) {
  const Lease lease = acquire(500ms);
  (void)client.write(lease, {});  // loads the script
  replication.stall();
  balancer.withhold_replies();
  EXPECT_EQ(code_of(client.write(lease, {{"INCR", "count"}})), Errc::unconfirmed);
  EXPECT_EQ(at_primary.get("count"), "1");
  balancer.heal();
}

TEST_F(WriteAcks, RepliesOutlastAConfirmationWithoutAnAnswer) {
  const std::string job(10'000, 'a');
  at_primary.command({"RPUSH", "jobs", job});
  const Lease lease = acquire(20s);
  replication.stall();
  auto pop = std::async(std::launch::async, [&] { return client.write(lease, {{"LPOP", "jobs"}}); });
  ASSERT_TRUE(waits_for_replica());
  balancer.cut_all();
  replication.heal();
  EXPECT_EQ(pop.get().value(), Replies{job});
}

// The primary dies while an update waits for the replica, which has only the grant.
class WriteAcksInAFailover : public WriteAcks {
 protected:
  Result<Replies> update(const std::function<void()>& at_promotion) {
    const auto decide = [&](const Replies&) -> Commands {
      replication.stall();
      return {{"INCR", "count"}};
    };
    auto result = std::async(std::launch::async, [&] { return client.update("lock", {}, decide, unhurried); });
    EXPECT_TRUE(eventually([&] { return at_primary.exists("count"); }, 20s) && waits_for_replica());
    at_replica.command({"REPLICAOF", "NO", "ONE"});
    at_replica.config_set("repl-diskless-sync-delay", "0");
    at_promotion();
    next_replica.emplace(std::vector{"replicaof 127.0.0.1 " + std::to_string(replica.port())});
    balancer.retarget(replica.url());
    primary.kill();
    return result.get();
  }

  std::optional<RedisServer> next_replica;
};

TEST_F(WriteAcksInAFailover, WriteAndReleaseAreDoneAgain) {
  EXPECT_EQ(update([] {}).value(), Replies{1});
  EXPECT_EQ(RawClient(next_replica->unix_url()).get("count"), "1");
  EXPECT_TRUE(eventually([&] { return !at_replica.exists("lock"); }, 20s));
}

TEST_F(WriteAcksInAFailover, WriteIsNotDoneIfItsLeaseIsGoneToo) {
  EXPECT_EQ(code_of(update([&] { at_replica.del("lock"); })), Errc::lost);
  EXPECT_FALSE(at_replica.exists("count"));
}

}  // namespace
}  // namespace redlease
