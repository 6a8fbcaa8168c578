// Tests the transfer in bank.hpp against a real server, also with lost replies and lost leases.
#include "bank.hpp"

#include <gtest/gtest.h>

#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>

struct Bank : testing::Test {
  void SetUp() override { data.send({"SET", "balance:a", "100"}); }

  redlease::RedisServer server;  // is declared first, so that it outlives its clients
  const redlease::Client redis{server.url(), {.call_timeout = 10s}};
  Data data{server.url()};
};

TEST_F(Bank, MoneyMovesOnceForEachId) {
  EXPECT_TRUE(transfer(redis, data, "t1", "a", "b", 70));
  EXPECT_TRUE(transfer(redis, data, "t1", "a", "b", 70));
  EXPECT_THROW(transfer(redis, data, "t1", "a", "b", 5), std::invalid_argument);
  EXPECT_FALSE(transfer(redis, data, "t2", "a", "b", 70));
  EXPECT_EQ(data.send({"GET", "balance:b"}), "70");
}

TEST_F(Bank, WriteIsRefusedAfterALoss) {
  const auto both = redis.acquire(redlease::multi_lease("lock:a", "lock:b"), {.wait = 10s});
  const auto write = redlease::if_held(both, {{"SET", "balance:a", "0"}});
  ASSERT_TRUE(redis.break_lease("lock:b").value());
  EXPECT_THROW(data.send(write), redlease::LeaseLost);
  EXPECT_EQ(data.send({"GET", "balance:a"}), "100");
}

TEST_F(Bank, WriteRunsOnceIfItsReplyIsLost) {
  redlease::FaultProxy proxy{server.url()};
  Data unreliable{proxy.url()};
  unreliable.send({"PING"});  // opens the connection
  proxy.withhold_replies();
  const auto lease = redis.acquire("lock:a", {.wait = 10s});
  unreliable.send(redlease::if_held(lease, {{"INCRBY", "balance:a", "5"}}));  // times out, and is repeated
  EXPECT_EQ(data.send({"GET", "balance:a"}), "105");
}

TEST_F(Bank, TransfersInOppositeDirectionsLoseNoMoney) {
  data.send({"SET", "balance:b", "100"});
  const auto repeat = [this](const std::string& from, const std::string& to, int amount) {
    Data own{server.url()};
    for (int i = 0; i < 20; ++i) EXPECT_TRUE(transfer(redis, own, from + std::to_string(i), from, to, amount));
  };
  std::thread forth{repeat, "a", "b", 3};
  repeat("b", "a", 1);
  forth.join();
  EXPECT_EQ(data.send({"GET", "balance:a"}), "60");
  EXPECT_EQ(data.send({"GET", "balance:b"}), "140");
}

TEST_F(Bank, BalanceCannotOverflow) {
  data.send({"SET", "balance:b", "9223372036854775806"});
  EXPECT_THROW(transfer(redis, data, "t1", "a", "b", 2), std::invalid_argument);
  EXPECT_TRUE(transfer(redis, data, "t2", "a", "b", 1));
  EXPECT_EQ(data.send({"GET", "balance:a"}), "99");
}

TEST_F(Bank, RefusedWriteMovesNothingAndCanBeRepeated) {
  data.send({"ACL", "SETUSER", "default", "-mset"});
  EXPECT_THROW(transfer(redis, data, "t1", "a", "b", 30), std::runtime_error);
  data.send({"ACL", "SETUSER", "default", "+mset"});
  EXPECT_TRUE(transfer(redis, data, "t1", "a", "b", 30));
  EXPECT_EQ(data.send({"GET", "balance:a"}), "70");
}

TEST(BankData, UrlThatItCannotServeIsRefused) {
  for (const char* const url : {"redis://host/1", "redis://:secret@host", "rediss://host", "redis+cluster://host"})
    EXPECT_THROW(Data{url}, std::invalid_argument) << url;
}
