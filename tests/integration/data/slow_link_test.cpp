// Tests in virtual time that large commands and replies get through a slow network, and are not lost in a fault.
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class SlowLink : public ::testing::Test {
 protected:
  SlowLink() {
    client.update("lock", {{"GET", "count"}}, add_one_to_count).value();  // loads the scripts
    std::this_thread::sleep_for(1s);
  }
  void limit_to(std::size_t bytes_per_second) { proxy.dribble(4'096, Millis(4'096'000 / bytes_per_second)); }
  std::uint64_t bytes_moved() const {
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; i < proxy.connections(); ++i)
      bytes += proxy.stats(i).up_received + proxy.stats(i).down_received;
    return bytes;
  }
  Result<Replies> take_value(const LeaseOptions& options = {}) {
    const auto take = [](const Replies&) -> Commands { return {{"GET", "value"}, {"DEL", "value"}}; };
    return client.update("lock", {}, take, options);
  }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const Client client{proxy.url()};
};

TEST_F(SlowLink, LargeWriteIsSentOnceUnderARenewedLease) {
  const std::string value(15'000'000, 'a');
  limit_to(1'000'000);
  const auto store = [&](const Replies&) -> Commands { return {{"SET", "value", value}}; };
  EXPECT_EQ(client.update("lock", {}, store, {.ttl = 3s}).value(), Replies{"OK"});
  EXPECT_LT(bytes_moved(), 15'200'000U);
  EXPECT_FALSE(data.exists("lock"));
}

TEST_F(SlowLink, LargeReplyIsSentOnceEvenBeyondTheDeadline) {
  const std::string value(5'000'000, 'a');
  data.set("value", value);
  limit_to(100'000);
  EXPECT_TRUE(take_value().value() == (Replies{value, 1}));
  EXPECT_LT(bytes_moved(), 5'200'000U);
}

TEST_F(SlowLink, RepliesThatQueueOnOneConnectionAreSentOnce) {
  data.set("value", std::string(50'000, 'a'));
  const auto lease = client.acquire<Lease>("lock");
  limit_to(1'000'000);
  std::vector<std::jthread> threads;
  threads.reserve(40);
  for (int i = 0; i < 40; ++i) threads.emplace_back([&] { client.write(lease, {{"GET", "value"}}).value(); });
  threads.clear();
  EXPECT_LT(bytes_moved(), 2'200'000U);
}

TEST_F(SlowLink, ConnectionThatDiesAfterALargeWriteIsReplacedInTime) {
  const auto lease = client.acquire("lock");
  const Commands append{{"APPEND", "value", std::string(4'000'000, 'a')}};
  client.write(lease, append).value();
  proxy.withhold_replies();
  EXPECT_EQ(client.write(lease, append).value(), Replies{8'000'000});
}

TEST_F(SlowLink, FurtherLargeWritesDoNotKeepADeadConnectionAlive) {
  const auto lease = client.acquire("lock");
  const Commands append{{"APPEND", "value", std::string(100'000, 'a')}};
  client.write(lease, append).value();
  proxy.on_newest({.down = {.withhold = true}});
  std::vector<std::jthread> threads;
  threads.reserve(20);
  for (int i = 0; i < 20; ++i) {
    threads.emplace_back([&] {
      const Stopwatch watch;
      EXPECT_EQ(code_of(client.write(lease, append)), std::error_code());
      EXPECT_LT(watch.elapsed(), 10s);
    });
    std::this_thread::sleep_for(2s);
  }
  threads.clear();
  EXPECT_EQ(client.write(lease, {{"APPEND", "value", ""}}).value(), Replies{2'100'000});
}

TEST_F(SlowLink, ReadOfAnUpdateMayTakeLongerThanAnOpTimeout) {
  data.set("value", std::string(60'000, 'a'));
  limit_to(40'000);
  const std::uint64_t before = bytes_moved();
  const auto count = [](const Replies& old) -> Commands { return {{"SET", "size", old[0].text().size()}}; };
  EXPECT_EQ(code_of(client.update("lock", {{"GET", "value"}}, count)), std::error_code());
  EXPECT_EQ(data.get("size"), "60000");
  EXPECT_LT(bytes_moved() - before, 100'000U);
}

TEST_F(SlowLink, RepeatGetsRepliesOfAnySize) {
  for (const std::size_t size : {100U, 9'000U, 70'000U, 1'000'000U}) {
    const std::string value(size, 'a');
    data.set("value", value);
    const auto lease = client.acquire<Lease>("lock");
    proxy.withhold_replies();
    EXPECT_TRUE(client.write(lease, {{"GET", "value"}, {"DEL", "value"}}).value() == (Replies{value, 1})) << size;
    proxy.heal();
  }
}

TEST_F(SlowLink, WriteDoesNotSucceedWithoutItsReplies) {
  data.set("value", std::string(100'000, 'a'));
  proxy.refuse();
  EXPECT_EQ(code_of(take_value()), Errc::unknown_outcome);
  EXPECT_FALSE(data.exists("value"));
}

}  // namespace
}  // namespace redlease
