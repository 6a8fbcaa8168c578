// Tests that values in format version 1 are understood. They are written here as the first release stores them, so
// these literals must never change. See docs/protocol.md.
//
// Fences and expiry times lie in the year 2100. So nothing expires, and a fence that follows from a stored one cannot
// be mistaken for one that comes from the clock.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "framework/outcome.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::stored_values_test {

using namespace std::chrono_literals;
using testing_support::outcome_of;
using Time = std::chrono::sys_time<Millis>;

const LeaseOptions one_try{.ttl = 1min, .op_timeout = 20s};
const std::string token = "421daa0cc7951c9a.9fc1f12243b20ca03097ad468ffc0d8d";
const std::string other_token = "fc11c5143fb633a8.e33380f8221dd0b58766af19d76ff2fa";
constexpr FencingToken stored_fence{4301725158604800}, next_fence{4301725158604801};

class StoredValues : public ::testing::Test {
 protected:
  void store_meta(const std::string& text) { raw.command({"SET", "job:{job}lease:meta", text, "PX", "1800000"}); }

  void store_lease() {
    raw.command({"SET", "job", token, "PX", "600000"});
    store_meta("v1 4301725158604800 " + token + " 1700000000423076 web-1:4242 nightly run");
  }

  void store_record(const std::string& text) { raw.command({"SET", "job:{job}lease:once", text, "PX", "86400000"}); }

  OnceOutcome run(const OnceOptions& options) const {
    return run_once(client, "job", options, one_try, [] {}).outcome;
  }

  RedisServer server;
  RawClient raw{server.url()};
  const Client client{server.url(), {.call_timeout = 20s}};
};

TEST_F(StoredValues, LeaseIsBusyAndNamesItsHolder) {
  store_lease();

  const auto result = client.try_acquire<Lease>("job", one_try);
  ASSERT_EQ(result.outcome(), AcquireOutcome::busy);
  EXPECT_EQ(result.busy()->holder, "web-1:4242 nightly run");

  const LeaseInfo info = client.inspect("job").value();
  ASSERT_EQ(info.holders.size(), 1U);
  EXPECT_EQ(info.holders[0].holder, "web-1:4242");
  EXPECT_EQ(info.holders[0].label, "nightly run");
  EXPECT_EQ(info.holders[0].fence, stored_fence);
  EXPECT_GT(info.holders[0].held_for, 24h);
}

TEST_F(StoredValues, LeaseCanBeAdoptedRenewedAndReleased) {
  store_lease();

  Lease lease = client.adopt("job", OwnerToken(token), one_try);
  ASSERT_EQ(lease.renew(1h), RenewOutcome::renewed);
  EXPECT_EQ(lease.fencing_token(), stored_fence);
  EXPECT_GT(raw.pttl("job"), 600'000);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists("job"));
}

TEST_F(StoredValues, MetaOfAFreeNameGivesTheLastHolderAndTheNextFence) {
  store_meta("v1 4301725158604800 " + token + " 1700000000423076 web-1:4242 ");

  const LeaseInfo info = client.inspect("job").value();
  EXPECT_FALSE(info.held);
  ASSERT_TRUE(info.last_holder);
  EXPECT_EQ(info.last_holder->holder, "web-1:4242");
  EXPECT_EQ(info.last_holder->label, "");

  const LeaseGuard lease = client.acquire("job", one_try);
  EXPECT_EQ(lease.fencing_token(), next_fence);
}

TEST_F(StoredValues, MetaMarksALeaseThatRemainsAfterItsRelease) {
  raw.command({"SET", "job", token, "PX", "600000"});
  store_meta("v1 4301725158604800 " + token + " 1700000000423076-web-1:4242 ");

  EXPECT_TRUE(client.inspect("job").value().released);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  Lease lease = client.adopt("job", OwnerToken(token), one_try);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
}

TEST_F(StoredValues, SemaphoreKeepsItsPermitsAndSlots) {
  const std::string totals =
      "semaphore holders=2 permits=3 limit=8 at_limit=2 sweep_ms=4102444800000 fence=4301725158604800 full_blocks=";
  raw.command({"HSET", "job", "redlease:shares:1", totals, "slots:0", "1"});
  raw.command({"HSET", "job", token + "+1/8", "4102444800000 4301725158604799/0"});
  raw.command({"HSET", "job", "4301725158604799/0", "1700000000040235 web-1:4242 "});
  raw.command({"HSET", "job", other_token + "+2/8", "4102444800000 4301725158604800"});
  raw.command({"HSET", "job", "4301725158604800", "1700000000353378 web-2:77 big"});
  raw.command({"PEXPIREAT", "job", "4102444800000"});
  store_meta("v1 4301725158604800 " + other_token + "+2/8 1700000000353378 web-2:77 big");

  const LeaseInfo info = client.inspect("job").value();
  ASSERT_EQ(info.holders.size(), 2U);
  EXPECT_EQ(info.holders[0].holder, "web-1:4242");
  EXPECT_EQ(info.holders[0].slot, 0U);
  EXPECT_EQ(info.holders[1].label, "big");
  EXPECT_EQ(info.holders[1].share.permits, 2U);

  EXPECT_EQ(outcome_of(client.try_acquire(semaphore("job", {.limit = 8, .permits = 6}), one_try)),
            AcquireOutcome::busy);
  const SemaphoreGuard permit = client.acquire(semaphore("job", {.limit = 8}), one_try);
  EXPECT_EQ(permit.slot().value().index, 1U);
  EXPECT_EQ(permit.slot().value().fence, next_fence);

  EXPECT_EQ(client.adopt("job", OwnerToken(other_token + "+2/8"), one_try).release(), ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(client.try_acquire(semaphore("job", {.limit = 8, .permits = 6}), one_try)),
            AcquireOutcome::acquired);
}

TEST_F(StoredValues, ReaderAdmitsReadersAndExcludesAWriter) {
  const std::string totals =
      "reader holders=1 permits=1 limit=1000000 at_limit=1 sweep_ms=4102444800000 fence=4301725158604800 full_blocks=";
  raw.command({"HSET", "job", "redlease:shares:1", totals});
  raw.command({"HSET", "job", token + "+r", "4102444800000 4301725158604800"});
  raw.command({"HSET", "job", "4301725158604800", "1700000000649513 web-1:4242 "});
  raw.command({"PEXPIREAT", "job", "4102444800000"});
  store_meta("v1 4301725158604800 " + token + "+r 1700000000649513 web-1:4242 ");

  EXPECT_EQ(outcome_of(client.try_acquire(shared_lease("job"), one_try)), AcquireOutcome::acquired);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::busy);
  EXPECT_EQ(client.adopt("job", OwnerToken(token + "+r"), one_try).release(), ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", one_try)), AcquireOutcome::acquired);
}

// The waiter has arrived long ago, so only its heartbeat shows that it is alive.
TEST_F(StoredValues, WaiterInTheQueueGetsTheLease) {
  store_lease();
  raw.command({"ZADD", "job:{job}lease:queue", "1700000000733204",
               "v1 " + other_token + " 60000 120000 0 fc11c5143fb633a8.1 web-2:77 second"});
  raw.command({"HSET", "job:{job}lease:seen", other_token, "4102444800000"});
  RawClient listener{server.url()};
  listener.command({"SUBSCRIBE", "redlease:notify:fc11c5143fb633a8.1"});

  const LeaseInfo info = client.inspect("job").value();
  ASSERT_EQ(info.waiting.size(), 1U);
  EXPECT_EQ(info.waiting[0].holder, "web-2:77");
  EXPECT_EQ(info.waiting[0].label, "second");

  EXPECT_EQ(client.adopt("job", OwnerToken(token), one_try).release(), ReleaseOutcome::released);
  EXPECT_EQ(listener.receive(20s).elements.at(0).text, "message");
  const std::string meta = raw.get("job:{job}lease:meta").value();
  EXPECT_TRUE(meta.starts_with("v1 4301725158604801 " + other_token)) << meta;
}

TEST_F(StoredValues, RecordOfAFailedRunCountsAsAnAttempt) {
  store_record("v1 " + token + " 2023-11-14 - 1 4301725158604800 1700000000101 3 8 previous=2023-11-13 1699913600087" +
               " - web-1:4242 billing");

  const RunRecord record = last_run(client, "job").value().value();
  EXPECT_EQ(record.period, "2023-11-14");
  EXPECT_EQ(record.state, RunState::failed);
  EXPECT_EQ(record.attempt, 1U);
  EXPECT_EQ(record.fence, stored_fence);
  EXPECT_EQ(record.started_at, Time(1700000000101ms));
  EXPECT_EQ(record.exit_code, 3);
  EXPECT_EQ(record.duration, 8ms);
  EXPECT_EQ(record.previous_success, "2023-11-13");
  EXPECT_EQ(record.previous_success_at, Time(1699913600087ms));
  EXPECT_EQ(record.holder, "web-1:4242");
  EXPECT_EQ(record.label, "billing");

  EXPECT_EQ(run({.period_id = "2023-11-13"}), OnceOutcome::superseded);
  EXPECT_EQ(run({.period_id = "2023-11-14"}), OnceOutcome::failed_earlier);
  EXPECT_EQ(run({.period_id = "2023-11-15"}), OnceOutcome::succeeded);
}

TEST_F(StoredValues, RecordOfAPeriodByTheClockKeepsEarlierPeriodsFromRunning) {
  store_record("v1 " + token + " 2100-01-01T00:00:00Z 4102444800000 1 4301725158604800 4102444800003 0 5 previous= -" +
               " 3600000 web-1:4242 ");

  const RunRecord record = last_run(client, "job").value().value();
  EXPECT_EQ(record.state, RunState::succeeded);
  EXPECT_EQ(record.period_start, Time(4102444800000ms));
  EXPECT_EQ(record.period_length, 1h);
  EXPECT_EQ(record.previous_success, "");

  EXPECT_EQ(run({.period = 1h, .tolerance = 0ms}), OnceOutcome::superseded);
}

TEST_F(StoredValues, FencedValueIsReadAndRefusesALowerFence) {
  raw.command({"HSET", "price", "version", "1", "fence", "4301725158604800", "value", "4.00", "writer",
               "4301725158604800 36e520a9a382130d5ade3e72dc32622e", "sequence", "1"});

  EXPECT_EQ(fenced_get(client, "price").value(), "4.00");
  EXPECT_EQ(fenced_set(client, "price", "3.50", FencingToken{4301725158604799}).error().code, Errc::lost);
  EXPECT_EQ(fenced_get(client, "price", stored_fence).value(), "4.00");
  EXPECT_TRUE(fenced_set(client, "price", "4.50", next_fence).has_value());
  EXPECT_EQ(fenced_get(client, "price").value(), "4.50");
}

TEST_F(StoredValues, FenceThatAReadHasStoredRefusesALowerOne) {
  raw.command({"HSET", "price", "version", "1", "fence", "4301725158604800"});

  EXPECT_EQ(fenced_get(client, "price").value(), std::nullopt);
  EXPECT_EQ(fenced_get(client, "price", FencingToken{4301725158604799}).error().code, Errc::lost);
}

}  // namespace redlease::stored_values_test
