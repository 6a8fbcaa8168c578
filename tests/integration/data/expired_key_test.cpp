// Tests with a real server that an update does not revive a key that has expired between its read and its write.
#include <future>
#include <string>
#include <vector>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ExpiredKey : public ::testing::Test {
 protected:
  // Reads the keys `k` and `j`, lets `k` expire, and writes.
  template <class Names = const char*>
  Result<Replies> write_after_expiry(const Commands& writes, const LeaseOptions& options = unhurried,
                                     const Names& names = "lock") {
    const auto decide = [&](const Replies&) {
      data.command({"PEXPIREAT", "k", "1"});
      return writes;
    };
    return client.update(names, {{"EXISTS", "j"}, {"TYPE", "k"}}, decide, options);
  }
  void fill() {
    data.flushall();
    data.command({"SET", "k", "1", "EX", "100"});
    data.command({"SADD", "j", "a"});
  }

  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.call_timeout = 20s}};
};

TEST_F(ExpiredKey, WriteThatBuildsOnItIsRefusedWhole) {
  for (const char* const text :
       {"INCR k", "HSET k f 1", "RPUSH k a", "SET k 2 keepttl", "SET k 2 XX EX 5", "SET k 2 NX", "APPEND k a",
        "EXPIRE k 5", "RENAME k other", "SUNIONSTORE k j k", "COPY j k", "MSETNX k 1"}) {
    fill();
    Commands writes{{"SET", "first", 1}};
    writes.push_back(words_of(text));
    writes.push_back({"SET", "k", 1});
    const Error error = write_after_expiry(writes).error();
    EXPECT_EQ(error.code, Errc::key_expired) << text;
    EXPECT_FALSE(error.is_final());
    EXPECT_TRUE(contains(error.detail, "the key \"k\"")) << error.detail;
    EXPECT_FALSE(data.exists("k") || data.exists("first") || data.exists("lock")) << text;
  }
}

TEST_F(ExpiredKey, WriteThatFirstReplacesItRuns) {
  for (const char* const text : {"SET k nx EX 60", "set k 2", "SETEX k 5 2", "MSET other 1 k 2", "DEL other k",
                                 "UNLINK k", "GETSET k 2", "RENAME j k", "SUNIONSTORE k j", "SORT j ALPHA STORE k"}) {
    fill();
    Commands writes;
    writes.push_back(words_of(text));
    writes.push_back({"EXPIRE", "k", 5});
    EXPECT_EQ(code_of(write_after_expiry(writes)), std::error_code()) << text;
  }
}

TEST_F(ExpiredKey, OnlyKeysThatWereFoundAndAreUsedCount) {
  fill();
  EXPECT_EQ(write_after_expiry({{"SADD", "j", "b"}, {"INCR", "unread"}}).value(), (Replies{1, 1}));
  EXPECT_EQ(write_after_expiry({{"INCR", "k"}}).value(), Replies{1}) << "it was missing at the read";
}

TEST_F(ExpiredKey, IsNoticedHoweverTheReadWasMade) {
  const Commands increment{{"INCR", "k"}};
  fill();
  EXPECT_EQ(code_of(write_after_expiry(increment, {.op_timeout = 10s, .fenced = false})), Errc::key_expired);
  fill();
  EXPECT_EQ(code_of(write_after_expiry(increment, unhurried, multi_lease("a", "b", "c"))), Errc::key_expired);

  fill();
  auto holder = client.acquire("lock", unhurried);
  auto waiter =
      std::async(std::launch::async, [&] { return write_after_expiry(increment, {.wait = 20s, .op_timeout = 10s}); });
  ASSERT_TRUE(eventually([&] { return client.inspect("lock").value().waiters == 1; }, 20s));
  holder.release();
  EXPECT_EQ(code_of(waiter.get()), Errc::key_expired);
}

}  // namespace
}  // namespace redlease
