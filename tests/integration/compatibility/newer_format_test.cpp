// Tests what happens when a newer release has stored data in a format that this version does not know. The name must
// then count as busy, never as free, and the data must be left unchanged. See docs/protocol.md.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "framework/outcome.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::newer_format_test {

using namespace std::chrono_literals;
using testing_support::outcome_of;

const LeaseOptions one_try{.ttl = 1min, .op_timeout = 20s};
const std::string meta = "job:{job}lease:meta", queue = "job:{job}lease:queue", record = "job:{job}lease:once";
const std::string newer = "v2 of a later release";

class NewerFormat : public ::testing::Test {
 protected:
  // Adds a waiter in a newer format to the queue. The waiter arrived `age` ago, and counts as alive for one minute from
  // its arrival.
  void plant_waiter(std::chrono::seconds age) {
    const long long arrival = (std::stoll(raw.command({"TIME"}).elements.at(0).text) - age.count()) * 1'000'000;
    raw.command({"ZADD", queue, std::to_string(arrival), "v2 token 30000 60000 0 - further words"});
  }

  RedisServer server;
  RawClient raw{server.url()};
  const Client client{server.url(), {.call_timeout = 20s}};
};

TEST_F(NewerFormat, MetaMakesAFreeNameBusyForEveryKind) {
  raw.command({"SET", meta, newer, "PX", "5000000"});
  const auto result = client.try_acquire<Lease>("job", one_try);
  ASSERT_EQ(result.outcome(), AcquireOutcome::busy);
  EXPECT_GT(result.busy()->remaining, 1h) << "a waiter would ask again at once";
  EXPECT_NE(result.error().detail.find("newer-redlease-version"), std::string::npos) << result.error().detail;
  EXPECT_EQ(outcome_of(client.try_acquire(semaphore("job", {.limit = 4}), one_try)), AcquireOutcome::busy);
  EXPECT_NE(outcome_of(client.try_acquire<Lease>("job", {.ttl = 1min, .wait = 1s, .op_timeout = 20s})),
            AcquireOutcome::acquired);
  EXPECT_FALSE(raw.exists("job"));
  EXPECT_EQ(raw.get(meta), newer);
  EXPECT_GT(raw.pttl(meta), 4'000'000);
}

TEST_F(NewerFormat, MetaMakesAServerOfAQuorumBusy) {
  const RedisServer second, third;
  RawClient raw_second(second.url());
  for (RawClient* const each : {&raw, &raw_second}) each->command({"SET", meta, newer, "PX", "5000000"});
  const Client quorum("quorum:" + server.url() + "," + second.url() + "," + third.url(), {.quarantine = 0ms});
  EXPECT_EQ(outcome_of(quorum.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  EXPECT_EQ(raw.get(meta), newer);
  EXPECT_GT(raw.pttl(meta), 4'000'000);
}

TEST_F(NewerFormat, SharesMakeTheNameBusy) {
  raw.command({"HSET", "job", "redlease:shares:2", "totals"});
  raw.command({"PEXPIRE", "job", "600000"});
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  EXPECT_EQ(outcome_of(client.try_acquire(semaphore("job", {.limit = 4}), one_try)), AcquireOutcome::busy);
  EXPECT_EQ(raw.command({"HLEN", "job"}).integer, 1);
}

TEST_F(NewerFormat, LiveWaiterKeepsItsTurnButIsGrantedNothing) {
  auto holder = client.try_acquire<Lease>("job", one_try);
  plant_waiter(0s);
  EXPECT_EQ(holder->release(), ReleaseOutcome::released);
  const auto result = client.try_acquire<Lease>("job", one_try);
  ASSERT_EQ(result.outcome(), AcquireOutcome::busy);
  EXPECT_GT(result.busy()->remaining, 0ms) << "a waiter would ask again at once";
  EXPECT_FALSE(raw.exists("job"));
  EXPECT_EQ(raw.command({"ZCARD", queue}).integer, 1);
}

TEST_F(NewerFormat, DeadWaiterHoldsUpNobody) {
  plant_waiter(2min);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::acquired);
}

TEST_F(NewerFormat, RecordStartsNoRun) {
  raw.set(record, newer);
  const OnceResult result = run_once(client, "job", {.period = 1h}, one_try, [](const LeaseGuard&, const RunRecord&) {
    ADD_FAILURE() << "the job has run";
    return 0;
  });
  EXPECT_EQ(result.outcome, OnceOutcome::busy);
  EXPECT_NE(result.message.find("a newer version of redlease"), std::string::npos) << result.message;
  EXPECT_EQ(raw.get(record), newer);
}

TEST_F(NewerFormat, FencedValueIsNeitherReadNorReplaced) {
  raw.command({"HSET", "stock", "version", "2", "fence", "1", "value", "old"});
  EXPECT_EQ(fenced_get(client, "stock").error().code, Errc::not_a_lease);
  EXPECT_EQ(fenced_set(client, "stock", "new", FencingToken{2}).error().code, Errc::not_a_lease);
  EXPECT_EQ(raw.command({"HGET", "stock", "value"}).text, "old");
}

}  // namespace redlease::newer_format_test
