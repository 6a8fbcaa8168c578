// Tests the transfer in bank.hpp, first with a fake store and then against a real server.
#include "bank.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <functional>
#include <map>
#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>
#include <system_error>
#include <thread>
#include <vector>

struct Bank : testing::Test {
  redlease::CommandReply run(const std::vector<std::string>& words) {  // The transfer sends only GET and MSET.
    before_command();
    if (words[0] == "GET") return data.contains(words[1]) ? data[words[1]] : redlease::CommandReply();
    for (std::size_t i = 1; i < words.size(); i += 2) data[words[i]] = words[i + 1];
    return "OK";
  }

  std::map<std::string, std::string> data{{"balance:a", "100"}};
  std::function<void()> before_command = [] {};
  const redlease::Client redis{"memory:", {.store = [this](const auto& words) { return run(words); }}};
};

TEST_F(Bank, MoneyMovesOnceForEachId) {
  EXPECT_TRUE(transfer(redis, "t1", "a", "b", 70));
  EXPECT_TRUE(transfer(redis, "t1", "a", "b", 70));
  EXPECT_THROW(transfer(redis, "t1", "a", "b", 5), std::invalid_argument);
  EXPECT_FALSE(transfer(redis, "t2", "a", "b", 70));
  EXPECT_EQ(data["balance:b"], "70");
}

TEST_F(Bank, WriteIsRefusedAfterALoss) {
  before_command = [this] { redis.break_lease("lock:b").value(); };  // during the read, so just before the write
  EXPECT_THROW(transfer(redis, "t1", "a", "b", 70), std::system_error);
  EXPECT_EQ(data["balance:a"], "100");

  before_command = [] {};
  EXPECT_TRUE(transfer(redis, "t1", "a", "b", 70));
  EXPECT_EQ(data["balance:a"], "30");
}

TEST_F(Bank, BalanceCannotOverflow) {
  data["balance:b"] = "9223372036854775806";
  EXPECT_THROW(transfer(redis, "t1", "a", "b", 2), std::invalid_argument);
  EXPECT_TRUE(transfer(redis, "t2", "a", "b", 1));
  EXPECT_EQ(data["balance:a"], "99");
  EXPECT_EQ(data["balance:b"], "9223372036854775807");
}

TEST_F(Bank, BadArgumentsMoveNothing) {
  EXPECT_THROW(transfer(redis, "t1", "a", "a", 5), std::invalid_argument);
  EXPECT_THROW(transfer(redis, "t1", "a", "b", 0), std::invalid_argument);
  EXPECT_THROW(transfer(redis, "t1", "b", "a", -5), std::invalid_argument);
  EXPECT_EQ(data, (decltype(data){{"balance:a", "100"}}));
}

struct BankAtAServer : testing::Test {
  void SetUp() override { fill("a", 100); }
  void fill(const std::string& account, int amount) const {
    redis.write(redis.acquire("lock:" + account, {.wait = 10s}), {{"SET", "balance:" + account, amount}}).value();
  }
  redlease::CommandReply balance(const std::string& account) const {
    return redis.read({{"GET", "balance:" + account}}).value().at(0);
  }

  // The server is declared first, so that it outlives its clients.
  redlease::RedisServer server{{"user clerk on >secret ~* +@all -mset"}};
  const redlease::Client redis{server.url()};
};

TEST_F(BankAtAServer, WriteRunsOnceIfItsReplyIsLost) {
  redlease::FaultProxy proxy{server.url()};
  const redlease::Client unreliable{proxy.url()};
  const auto lease = unreliable.acquire("lock:a", {.wait = 10s});
  proxy.withhold_replies();                                                          // on the connections that are open
  EXPECT_EQ(unreliable.write(lease, {{"INCRBY", "balance:a", 5}}).value()[0], 105);  // times out, and is repeated
  EXPECT_EQ(balance("a"), 105);
}

TEST_F(BankAtAServer, TransfersInOppositeDirectionsLoseNoMoney) {
  fill("b", 100);
  const auto repeat = [this](const std::string& from, const std::string& to, int amount) {
    for (int i = 0; i < 20; ++i) EXPECT_TRUE(transfer(redis, from + std::to_string(i), from, to, amount));
  };
  std::jthread forth{repeat, "a", "b", 3};
  repeat("b", "a", 1);
  forth.join();
  EXPECT_EQ(balance("a"), 60);
  EXPECT_EQ(balance("b"), 140);
}

TEST_F(BankAtAServer, RefusedWriteMovesNothingAndCanBeRepeated) {
  const redlease::Client clerk{std::format("redis://clerk:secret@127.0.0.1:{}", server.port())};
  EXPECT_FALSE(transfer(clerk, "t1", "a", "b", 101));  // This user may do everything but the write.
  EXPECT_THROW(transfer(clerk, "t1", "a", "b", 30), std::system_error);
  EXPECT_EQ(balance("a"), 100);
  EXPECT_TRUE(transfer(redis, "t1", "a", "b", 30));
  EXPECT_EQ(balance("a"), 70);
}
