// Each task of the background gets an answer, whichever servers fail.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <variant>

#include "quorum_calls.hpp"
#include "redlease/store/quorum_store.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis op_timeout{50};

// The first answer. None: there was none for a second.
std::optional<BatchExecutor::Said> said(BatchExecutor& executor) {
  const Deadline end = deadline_in(Millis(1'000));
  while (LeaseClock::now() < end) {
    BatchExecutor::News news;
    executor.wait(end, news);
    if (!news.answers.empty()) return news.answers[0].said;
  }
  return std::nullopt;
}

// Until it has connected to so many servers.
void connect(BatchExecutor& executor, std::size_t servers) {
  const Deadline end = deadline_in(Millis(5'000));
  for (std::size_t connected = 0; connected < servers && LeaseClock::now() < end;) {
    (void)executor.ready(Millis(5'000));
    BatchExecutor::News news;
    executor.wait(deadline_in(Millis(20)), news);
    if (news.connect_time && !news.one_down && !news.no_connection) ++connected;
  }
  // It also waits for a moment for servers that are still being connected to.
  ASSERT_TRUE(eventually([&] { return executor.ready(Millis(5'000)); }));
}

void renew(BatchExecutor& executor, Millis limit = op_timeout, BatchExecutor::Verb verb = BatchExecutor::Verb::renew) {
  BatchExecutor::Task task;
  task.verb = verb;
  task.key = "job";
  task.token = "mine";
  task.ttl = Millis(60'000);
  task.op_timeout = limit;
  executor.add(task);
  executor.flush({deadline_in(limit), {}});
}

TEST(QuorumBatch, ATaskIsLateThoughOneOfTheMissingAnswersWasLost) {
  QuorumServers servers;
  QuorumStore store(servers.endpoints(), Millis(0));
  const auto executor = store.batch_executor();
  connect(*executor, servers.size());
  for (std::size_t i = 0; i < servers.size(); ++i) RawClient(servers[i].unix_url()).set("job", "mine");
  // Two say yes, one breaks, and two are late: no majority yet.
  for (const std::size_t i : {0U, 1U, 4U}) servers[i].pause();
  renew(*executor);
  servers[4].kill();
  std::this_thread::sleep_for(2 * op_timeout);  // so that all of it is found at the same time
  EXPECT_TRUE(said(*executor).has_value());
  for (const std::size_t i : {0U, 1U}) servers[i].resume();
}

// Two of three servers refuse a renewal, and their answers are late.
class QuorumBatchLateRefusal : public ::testing::Test {
 protected:
  void SetUp() override {
    const Acquisition granted =
        store.acquire({.key = "job", .token = "mine", .ttl = Millis(60'000)}, {deadline_in(Millis(5'000)), {}});
    ASSERT_TRUE(std::holds_alternative<Granted>(granted));
    connect(*executor, servers.size());
    servers_have("mine", "other");
    std::array<std::uint64_t, 2> answered{};
    for (std::size_t i = 0; i < 2; ++i) {
      proxies[i].withhold_replies();
      answered[i] = proxies[i].newest().down_received;
    }
    renew(*executor);
    ASSERT_EQ(said(*executor), BatchExecutor::Said::late);
    for (std::size_t i = 0; i < 2; ++i) {
      ASSERT_TRUE(eventually([&] { return proxies[i].newest().down_received > answered[i]; }));
    }
  }
  void servers_have(const std::string& first, const std::string& others) {
    for (std::size_t i = 0; i < 3; ++i) RawClient(servers[i].unix_url()).set("job", i == 0 ? first : others);
  }
  void refusal_arrives() {
    for (FaultProxy& proxy : proxies) proxy.heal();
    ASSERT_EQ(said(*executor), BatchExecutor::Said::not_ours);
  }

  QuorumServers servers{3};
  std::array<FaultProxy, 2> proxies{FaultProxy(servers[1].unix_url()), FaultProxy(servers[2].unix_url())};
  QuorumStore store{
      {parse_endpoint(servers[0].unix_url()), parse_endpoint(proxies[0].url()), parse_endpoint(proxies[1].url())},
      Millis(0)};
  const std::unique_ptr<BatchExecutor> executor{store.batch_executor()};
};

TEST_F(QuorumBatchLateRefusal, TakesBackWhatAMinorityStillHas) {
  refusal_arrives();
  EXPECT_TRUE(eventually([&] {
    (void)executor->ready(Millis(5'000));
    BatchExecutor::News news;
    executor->wait(deadline_in(Millis(1)), news);
    return servers.holding("job", "mine") == 0;
  }));
}

// The late refusal no longer counts: a later renewal has kept the lease.
TEST_F(QuorumBatchLateRefusal, TakesNothingBackAfterALaterRenewal) {
  servers_have("mine", "mine");
  connect(*executor, 2);
  renew(*executor, Millis(5'000));
  ASSERT_EQ(said(*executor), BatchExecutor::Said::done);
  refusal_arrives();
  BatchExecutor::News news;
  executor->wait(deadline_in(Millis(100)), news);  // time for whatever else it sends
  EXPECT_EQ(servers.holding("job", "mine"), 3U);
}

// The Keeper renews leases with a min_hold this way.
TEST(QuorumBatch, AnAdoptedLeaseIsRenewedIfAMajorityHasIt) {
  QuorumServers servers(3);
  QuorumStore store(servers.endpoints(), Millis(0));
  const auto executor = store.batch_executor();
  connect(*executor, servers.size());
  const auto adopted_if_held_at = [&](std::size_t count) {
    for (std::size_t i = 0; i < servers.size(); ++i) {
      RawClient(servers[i].unix_url()).command({"SET", "job", i < count ? "mine" : "other", "PX", "20000"});
    }
    renew(*executor, Millis(5'000), BatchExecutor::Verb::adopt);
    return said(*executor);
  };
  EXPECT_EQ(adopted_if_held_at(2), BatchExecutor::Said::done);
  EXPECT_TRUE(eventually([&] { return RawClient(servers[1].unix_url()).pttl("job") > 20'000; }));
  EXPECT_EQ(adopted_if_held_at(1), BatchExecutor::Said::not_ours);
}

TEST(QuorumBatch, ATaskThatNoServerCanDecideIsUnavailable) {
  QuorumServers servers(2);
  const std::string gone = servers[1].unix_url();
  servers[1].kill();
  QuorumStore store({parse_endpoint(servers[0].unix_url()), parse_endpoint(servers[0].url()), parse_endpoint(gone)},
                    Millis(0));
  const auto executor = store.batch_executor();
  connect(*executor, 2);
  renew(*executor);
  EXPECT_EQ(said(*executor), BatchExecutor::Said::unavailable);
}

// It would miss renewals, and its leases would end there.
TEST(QuorumBatch, ADistantServerWithManyRequestsIsWaitedFor) {
  QuorumServers servers(3);
  FaultProxy distant(servers[2].unix_url());
  distant.delay(Millis(100));
  QuorumStore store(
      {parse_endpoint(servers[0].unix_url()), parse_endpoint(servers[1].unix_url()), parse_endpoint(distant.url())},
      Millis(0));
  EXPECT_TRUE(eventually([&] {
    const auto executor = store.batch_executor();
    connect(*executor, servers.size());
    const Stopwatch watch;
    while (executor->ready(Millis(5'000))) renew(*executor, Millis(5'000));
    // The two others have answered everything by now.
    for (BatchExecutor::News news; watch.elapsed() < Millis(100);) executor->wait(deadline_in(Millis(5)), news);
    const bool waits = !executor->ready(Millis(5'000));
    return waits && watch.elapsed() < Millis(200);  // later, the machine may have been too slow
  }));
}

}  // namespace
}  // namespace redlease::inline v0
