// Tests the order of fenced_set() calls that have the same fence. A write that got no reply can reach the server after
// later ones, and must not replace them. No other write may be skipped.
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/process/in_child.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class WriteOrder : public ::testing::Test {
 protected:
  static constexpr FencingToken former{7}, present{8};

  bool write(const std::string& value, FencingToken fence = present) const {
    const Result<Unit> written = fenced_set(client, "count", value, fence);
    EXPECT_TRUE(written.has_value() || written.error().code == Errc::lost) << written.error().detail;
    return written.has_value();
  }
  std::optional<std::string> stored() const { return fenced_get(client, "count").value(); }

  // Starts a write with the present fence on another thread, and returns once the proxy holds its request back. The
  // write must be accepted after the test has healed the proxy.
  std::jthread start_delayed_write(const std::string& value) {
    const Client distant{proxy.url(), {.call_timeout = 1min}};
    EXPECT_TRUE(reachable(distant));
    proxy.withhold_requests();
    std::jthread writer([=] { EXPECT_TRUE(fenced_set(distant, "count", value, present).has_value()); });
    EXPECT_TRUE(eventually([&] { return proxy.newest().up_received > proxy.newest().up; }));
    return writer;
  }

  RedisServer server;
  FaultProxy proxy{server.url()};
  RawClient raw{server.url()};
  const Client client{server.url(), {.call_timeout = 20s}};
};

TEST_F(WriteOrder, LateWriteDoesNotReplaceThatOfAnotherThreadAndClient) {
  ASSERT_TRUE(write("1"));
  const Client distant{proxy.url()};
  ASSERT_TRUE(reachable(distant));
  proxy.withhold_requests();
  ASSERT_EQ(fenced_set(distant, "count", "2", present).error().code, Errc::unknown_outcome);
  std::jthread([&] { EXPECT_TRUE(write("3")); }).join();

  raw.command({"CONFIG", "RESETSTAT"});
  proxy.heal();
  ASSERT_TRUE(eventually([&] { return contains(raw.command({"INFO", "commandstats"}).text, "cmdstat_hget"); }));
  EXPECT_EQ(stored(), "3");
}

TEST_F(WriteOrder, SimultaneousWritesAreBothAccepted) {
  const std::jthread overtaken = start_delayed_write("1");
  EXPECT_TRUE(write("2"));
  proxy.heal();
}

// The write with the former fence has the higher sequence number, and the read then stores the present fence beside it.
TEST_F(WriteOrder, LaterWriteWithAFormerFenceDoesNotCountAfterARead) {
  std::jthread rightful = start_delayed_write("rightful");
  EXPECT_TRUE(write("stale", former));
  EXPECT_EQ(fenced_get(client, "count", present).value(), "stale");
  proxy.heal();
  rightful.join();
  EXPECT_EQ(stored(), "rightful");
}

// Each process in turn has counted fewer writes than the one that wrote before it.
TEST_F(WriteOrder, ForkedProcessesCanShareAFence) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(write("parent"));
  for (const int writes : {20, 10}) {
    const std::string value = "child with " + std::to_string(writes);
    expect_success_in_child([&] {
      for (int i = 0; i < writes; ++i) require(write(value), "a write was refused");
    });
    EXPECT_EQ(stored(), value);
  }
  EXPECT_TRUE(write("parent again"));
  EXPECT_EQ(stored(), "parent again");
}

TEST_F(WriteOrder, EachWriteInARowIsStoredInAHashThatHadNoWriter) {
  raw.command({"HSET", "count", "version", "1", "fence", "8", "value", "0"});
  for (int i = 1; i <= 120; ++i) {
    ASSERT_TRUE(write(std::to_string(i)));
    ASSERT_EQ(stored(), std::to_string(i));
  }
}

}  // namespace
}  // namespace redlease
