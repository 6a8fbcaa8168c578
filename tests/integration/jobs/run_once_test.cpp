// Tests the rules of run_once() with the memory backend, and tests the record of the last run that it keeps on a real
// server.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/wall_clock.hpp"
#include "redlease/detail/lease/once_rules.hpp"
#include "redlease/detail/lease/once_run.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/manual_clock.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::once_test {
namespace {

using namespace std::chrono_literals;
using enum OnceOutcome;

const OnceOptions today{.period_id = "2027-03-28"};
const LeaseOptions patient{.ttl = 5min, .wait = 1min, .op_timeout = 20s};
const std::string record_key = "job:{job}lease:once";

// These texts name the periods in stored records.
TEST(PeriodName, HasMillisecondsOnlyIfThereAreAny) {
  const auto name = [](Millis since_epoch) { return detail::utc_text(detail::ServerTime(since_epoch)); };
  EXPECT_EQ(name(0ms), "1970-01-01T00:00:00Z");
  EXPECT_EQ(name(-10ms), "1969-12-31T23:59:59.990Z");
  EXPECT_EQ(name(1'835'398'923'000ms), "2028-02-29T01:02:03Z");
  EXPECT_EQ(name(1'835'398'923'040ms), "2028-02-29T01:02:03.040Z");
}

class OnceTest : public ::testing::Test {
 protected:
  OnceResult call(Client& at, const OnceOptions& options = today, int exit_code = 0) {
    return run_once(at, "job", options, patient, [&](const LeaseGuard&, const RunRecord&) {
      ++starts;
      return exit_code;
    });
  }
  std::atomic<int> starts{0};
};

class OnceRules : public OnceTest {
 protected:
  ManualClock clock;  // starts at 01:00 on 1970-01-01
  Client client{"memory:", {.clock = &clock}};
};

TEST_F(OnceRules, PeriodChangesAtOffsetMinusTolerance) {
  const auto at = [](Millis time, const OnceOptions& options) {
    return detail::period_at(std::chrono::sys_days(2027y / 3 / 28) + time, options).name;
  };
  EXPECT_EQ(at(-1ms, {.period = 24h, .tolerance = 0ms}), "2027-03-27T00:00:00Z");
  EXPECT_EQ(at(0ms, {.period = 24h, .tolerance = 0ms}), "2027-03-28T00:00:00Z");
  EXPECT_EQ(at(3h - 270s - 1ms, {.period = 24h, .offset = 3h}), "2027-03-27T03:00:00Z");
  EXPECT_EQ(at(3h - 270s, {.period = 24h, .offset = 3h}), "2027-03-28T03:00:00Z");
  EXPECT_EQ(at(74ms, {.period = 100ms}), "2027-03-28T00:00:00Z");
  EXPECT_EQ(at(75ms, {.period = 100ms}), "2027-03-28T00:00:00.100Z");
}

TEST_F(OnceRules, EarlyCallerSleepsAndRunsTheComingPeriod) {
  EXPECT_EQ(call(client, {.period = 1h}).outcome, succeeded);
  clock.advance(1h - 30ms);
  const Deadline boundary = deadline_in(30ms);
  EXPECT_EQ(call(client, {.period = 1h}).period, "1970-01-01T02:00:00Z");
  EXPECT_GE(LeaseClock::now(), boundary);
  clock.advance(1s);
  EXPECT_EQ(call(client, {.period = 1h}).outcome, succeeded_earlier);
  EXPECT_EQ(call(client, {.period = 24h}).outcome, succeeded_earlier) << "a longer period includes that run";
  EXPECT_EQ(starts, 2);
}

TEST_F(OnceRules, WaiterKeepsItsPeriodAndDoesNotOutliveTheRecord) {
  const OnceOptions hourly{.period = 1h, .retention = 2h};
  detail::OnceRun waiter(client, "job", hourly, patient);
  Millis wait{0};
  ASSERT_TRUE(waiter.prepare(wait, {}));
  EXPECT_EQ(call(client, hourly).outcome, succeeded);
  // Use so many names that the memory backend removes its unused entries. The job's record must survive that.
  for (int i = 0; i < 2'000; ++i) (void)client.try_acquire<Lease>(std::to_string(i));
  for (const OnceOutcome outcome : {succeeded_earlier, superseded}) {
    clock.advance(1h);
    const LeaseGuard guard(client, "job", patient);
    EXPECT_FALSE(waiter.begin(guard));
    EXPECT_EQ(waiter.result().outcome, outcome);
  }
  EXPECT_FALSE(last_run(client, "job").value());
}

TEST_F(OnceRules, ResultOfWorkThatWasToldToStopIsNotRecorded) {
  const auto outlive_lease = [&](const LeaseGuard&, const RunRecord&) { return clock.advance(1h), 0; };
  const OnceResult result = run_once(client, "job", today, patient, outlive_lease);
  EXPECT_EQ(result.outcome, lost);
  EXPECT_NE(result.message.find("its deadline passed without a renewal (ttl 300000 ms)"), std::string::npos)
      << result.message;
  EXPECT_EQ(call(client).outcome, interrupted_earlier);
}

TEST_F(OnceRules, ResultLastsTenPeriodsAndAtLeastADay) {
  const auto lasts = [&](const OnceOptions& options, std::chrono::hours time) {
    EXPECT_EQ(call(client, options).outcome, succeeded);
    clock.advance(time - 1min);
    const bool remembered = last_run(client, "job").value().has_value();
    clock.advance(2min);
    return remembered && !last_run(client, "job").value();
  };
  EXPECT_TRUE(lasts({.period = 1min}, 24h));
  EXPECT_TRUE(lasts({.period = 24h}, 240h));
}

TEST_F(OnceRules, IdThatSortsLowerAsTextIsExplained) {
  EXPECT_EQ(call(client, {.period_id = "9"}).outcome, succeeded);
  const OnceResult result = call(client, {.period_id = "10"});
  EXPECT_EQ(result.outcome, superseded);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, R"(compared as text, so "10" comes before "9")", result.message);
}

TEST_F(OnceRules, OnlyIdsThatMaySortWronglyGetAdviceOnTheirFormat) {
  const auto advises_format = [&](const std::string& recorded, const std::string& refused) {
    EXPECT_TRUE(reset_last_run(client, "job").has_value());
    EXPECT_EQ(call(client, {.period_id = recorded}).outcome, succeeded);
    const OnceResult result = call(client, {.period_id = refused});
    EXPECT_EQ(result.outcome, superseded);
    return result.message.find("pad numbers") != std::string::npos;
  };
  EXPECT_FALSE(advises_format("2027-03-29", "2027-03-28"));
  EXPECT_FALSE(advises_format("2028-01-01", "2027-12-31"));
  EXPECT_FALSE(advises_format("v2-2027-03-29T0500", "v2-2027-03-28T0500"));
  EXPECT_FALSE(advises_format("batch-0010", "batch-0009"));
  EXPECT_TRUE(advises_format("2027-9-30", "2027-10-1"));
  EXPECT_TRUE(advises_format("31.03.2027", "01.04.2027"));
  EXPECT_TRUE(advises_format("2027-Mar", "2027-Apr"));
}

TEST_F(OnceRules, UnsoundCallsAreRefused) {
  Client quorum("quorum:redis://127.0.0.1:1,redis://127.0.0.1:2,redis://127.0.0.1:3");
  EXPECT_THROW((void)call(quorum), std::invalid_argument);
  EXPECT_THROW((void)reset_last_run(quorum, "job"), std::invalid_argument);
  const std::vector<OnceOptions> invalid{{},
                                         {.period = 0ms},
                                         {.period = 1h, .period_id = "1"},
                                         {.period = 1h, .offset = 1h},
                                         {.period = 1h, .tolerance = 31min},
                                         {.period = 1h, .attempts = 0},
                                         {.period = 1h, .retry_delay = -1ms},
                                         {.period = 1h, .retention = 1h},
                                         {.period_id = "a b"}};
  for (const OnceOptions& options : invalid) EXPECT_THROW((void)call(client, options), std::invalid_argument);
}

TEST_F(OnceRules, StepsThatAreMisusedRecordNothing) {
  EXPECT_THROW(detail::OnceRun(client, "job", {}, patient), std::invalid_argument);
  EXPECT_THROW(detail::OnceRun(client, "job", today, {.min_hold = 1s}), std::invalid_argument);
  detail::OnceRun run(client, "job", today, patient);
  const auto expect_refused = [&](const Guard& wrong) { EXPECT_THROW((void)run.begin(wrong), std::invalid_argument); };
  expect_refused(LeaseGuard(client, "another job"));
  expect_refused(SharedLeaseGuard(client, "job"));
  MultiLeaseGuard moved_from(client, {"input", "job"}, patient);
  const MultiLeaseGuard guard = std::move(moved_from);
  expect_refused(moved_from);  // NOLINT(bugprone-use-after-move)
  EXPECT_THROW(run.finish(guard, 0), std::logic_error);
  EXPECT_TRUE(run.cancel());
  EXPECT_FALSE(last_run(client, "job").value());

  ASSERT_TRUE(run.begin(guard));
  EXPECT_TRUE(run.cancel());
  EXPECT_THROW(run.finish(guard, 0), std::logic_error);
  ASSERT_TRUE(run.begin(guard)) << "the cancelled start has used up the attempt";
  run.finish(guard, 0);
  EXPECT_THROW(run.finish(guard, 1), std::logic_error);
  EXPECT_THROW(run.interrupt(), std::logic_error);
  EXPECT_TRUE(run.cancel());
  EXPECT_EQ(last_run(client, "job").value().value().state, RunState::succeeded);
}

class OnceAtBackend : public OnceTest, public ::testing::WithParamInterface<bool> {
 protected:
  const std::unique_ptr<RedisServer> server = GetParam() ? std::make_unique<RedisServer>() : nullptr;
  Client client{server ? server->url() : "memory:", {.key_prefix = "app:", .call_timeout = 20s}};
};
INSTANTIATE_TEST_SUITE_P(, OnceAtBackend, ::testing::Bool(),
                         [](const auto& backend) { return backend.param ? "Server" : "Memory"; });

TEST_P(OnceAtBackend, ManyCallersStartOnlyTheAllowedAttempts) {
  const auto crowd = [&](const OnceOptions& options, int exit_code) {
    std::vector<std::jthread> callers(16);
    for (auto& caller : callers)
      caller = std::jthread([&] { EXPECT_EQ(call(client, options, exit_code).done(), exit_code == 0); });
  };
  crowd({.period_id = "1", .attempts = 3, .retry_delay = 0ms}, 7);
  EXPECT_EQ(starts, 3);
  crowd({.period_id = "2", .attempts = 3}, 0);
  EXPECT_EQ(starts, 4);
  EXPECT_EQ(last_run(client, "job").value()->attempt, 1U);
  EXPECT_EQ(call(client, {.period_id = "1", .attempts = 9}).outcome, superseded);
}

TEST_P(OnceAtBackend, ExceptionIsAFailureUntilReset) {
  const auto work = [&](const LeaseGuard& guard, const RunRecord& run) -> int {
    EXPECT_EQ(run.fence, guard.fencing_token());
    EXPECT_EQ(last_run(client, "job").value()->state, RunState::running);
    EXPECT_EQ(run_once(client, "job", today, {.op_timeout = 10s}, [](auto&&...) { return 0; }).outcome, busy);
    EXPECT_EQ(reset_last_run(client, "job").error().code, Errc::busy);
    throw std::range_error("work");
  };
  EXPECT_THROW((void)run_once(client, "job", today, {.op_timeout = 10s, .label = "two words"}, work), std::range_error);
  const OnceResult later = call(client);
  ASSERT_EQ(later.outcome, failed_earlier);
  EXPECT_TRUE(later.message.ends_with("just raising OnceOptions::attempts would use up the next one")) << later.message;
  EXPECT_EQ(later.last_run->exit_code, 1);
  EXPECT_EQ(later.last_run->label, "two words");
  EXPECT_LT(std::chrono::abs(std::chrono::system_clock::now() - later.last_run->started_at), 10min);
  EXPECT_TRUE(reset_last_run(client, "job").value());
  EXPECT_FALSE(reset_last_run(client, "job").value());
  EXPECT_EQ(call(client).outcome, succeeded);
}

TEST_P(OnceAtBackend, StaleHolderNeitherStartsNorOverwritesALaterRun) {
  const auto work = [&](const LeaseGuard& guard, const RunRecord&) {
    EXPECT_TRUE(client.break_lease("job").value());
    EXPECT_FALSE(detail::OnceRun(client, "job", {.period_id = "2028"}, patient).begin(guard));
    EXPECT_EQ(call(client).outcome, interrupted_earlier);
    EXPECT_EQ(call(client, {.period_id = today.period_id, .attempts = 2, .retry_delay = 0ms}, 7).outcome, failed);
    return 0;
  };
  // On a slow machine, an early renewal would notice the loss while the work still runs.
  const OnceResult result =
      run_once(client, "job", today, {.ttl = 6min, .op_timeout = 20s, .renew_interval = 2min}, work);
  EXPECT_EQ(result.outcome, lost);
  EXPECT_TRUE(result.message.starts_with("job \"job\": the work for period 2027-03-28 succeeded")) << result.message;
  EXPECT_NE(result.message.find("another run may have overlapped it"), std::string::npos) << result.message;
  EXPECT_EQ(last_run(client, "job").value()->exit_code, 7);
}

class OnceAtServer : public OnceTest {
 protected:
  ServersWithOwnClocks own_clocks;
  RedisServer server{{"repl-diskless-sync-delay 0"}};
  RawClient raw{server.unix_url()};
  Client client{server.url(), {.call_timeout = 20s}};
};

TEST_F(OnceAtServer, ClockSetBackRepeatsNothingAndIsReported) {
  const OnceOptions daily{.period = 24h, .tolerance = 0ms};
  WallClock clock(server.dir());
  EXPECT_EQ(call(client, daily).outcome, succeeded);
  clock.set_ahead(72h);
  EXPECT_EQ(call(client, daily).outcome, succeeded);
  clock.set_ahead(0h);
  const OnceResult result = call(client, daily);
  EXPECT_EQ(result.outcome, superseded);
  EXPECT_NE(result.message.find("in the future"), std::string::npos) << result.message;
  EXPECT_TRUE(reset_last_run(client, "job").value());
  EXPECT_EQ(call(client, daily).outcome, succeeded);
}

TEST_F(OnceAtServer, AnyLostReplyStillGivesOneRecordedRun) {
  FaultProxy proxy(server.url());
  for (std::uint64_t bytes = 1;; bytes += 23) {
    raw.flushall();
    const std::size_t connection = proxy.connections();
    proxy.on_next({.down = {.cut_after = bytes}});
    Client through(proxy.url());
    const OnceResult result = call(through);
    // If the release's reply is cut, the repeated release finds the key gone. That must not count as a lost lease.
    EXPECT_EQ(result.outcome, succeeded) << bytes << ": " << result.message;
    EXPECT_EQ(call(client).outcome, succeeded_earlier);
    ASSERT_EQ(starts.exchange(0), 1) << bytes;
    if (proxy.stats(connection).down < bytes) break;
  }
}

TEST_F(OnceAtServer, StartCountsOnlyOnceReplicasHaveIt) {
  Client with_acks(server.url(), {.acks = 1});
  {
    const LeaseGuard guard(client, "job", patient);
    detail::OnceRun unconfirmed(with_acks, "job", today, {});
    EXPECT_FALSE(unconfirmed.begin(guard));
    EXPECT_EQ(unconfirmed.result().outcome, unknown);
  }
  const RedisServer replica{{"replicaof 127.0.0.1 " + std::to_string(server.port())}};
  const auto work = [&](auto&&...) { return RawClient(replica.unix_url()).exists(record_key) ? 0 : 1; };
  EXPECT_EQ(run_once(with_acks, "job", today, patient, work).outcome, succeeded) << "the first start was taken back";
}

TEST_F(OnceAtServer, FullServerTakesTheResult) {
  EXPECT_FALSE(
      run_once(client, "job", today, patient, [&](auto&&...) { return raw.config_set("maxmemory", "1"), 0; }).error);
  EXPECT_EQ(call(client).outcome, succeeded_earlier);
}

TEST_F(OnceAtServer, LostRecordRunsAgain) {
  const OnceResult result =
      run_once(client, "job", today, patient, [&](auto&&...) { return raw.del(record_key) ? 0 : 1; });
  EXPECT_EQ(result.outcome, succeeded);
  EXPECT_EQ(result.error, Errc::lost);
  EXPECT_EQ(call(client).outcome, succeeded);
  EXPECT_EQ(std::chrono::round<std::chrono::days>(Millis(raw.pttl(record_key))).count(), 400);
}

TEST_F(OnceAtServer, RecordThatCannotBeComparedStartsNothing) {
  raw.set(record_key, "something else");
  EXPECT_EQ(call(client).error, Errc::not_a_lease);
  EXPECT_TRUE(reset_last_run(client, "job").value());
  EXPECT_EQ(call(client).outcome, succeeded);
  const OnceResult other_kind = call(client, {.period = 1h});
  EXPECT_EQ(other_kind.error, Errc::not_a_lease);
  EXPECT_NE(other_kind.message.find("was started with OnceOptions::period_id"), std::string::npos)
      << other_kind.message;
  EXPECT_EQ(starts, 1);
}

}  // namespace
}  // namespace redlease::once_test
