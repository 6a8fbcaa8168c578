// Tests in virtual time what Client::write and Client::read report if the network or the server fails.
#include <algorithm>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "data_fixture.hpp"
#include "framework/servers/monitor.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class WriteFaults : public ::testing::Test {
 protected:
  WriteFaults() { client.write(client.acquire("lock"), {}).value(); }  // loads the script

  template <class Holder>
  Result<Replies> increment(const Holder& holder, const std::stop_token& stop = {}) {
    return client.write(holder, {{"INCR", "count"}}, stop);
  }
  template <class Action>
  static std::jthread after(Millis delay, Action action) {
    return std::jthread([delay, action] {
      std::this_thread::sleep_for(delay);
      action();
    });
  }

  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const std::shared_ptr<WriteEvents> events{std::make_shared<WriteEvents>()};
  const Client client{proxy.url(), {.observer = events}};
};

TEST_F(WriteFaults, WriteCountsOnceWhereverItsConnectionIsCut) {
  const auto lease = client.acquire<Lease>("lock", {.ttl = 1h});
  int count = 0;
  for (std::uint64_t bytes = 0; bytes < 450; bytes += 3) {
    proxy.cut_after(bytes, bytes < 400 ? 0 : bytes - 400);
    ASSERT_EQ(increment(lease).value(), Replies{++count});
    proxy.heal();
  }
  EXPECT_TRUE(events->kinds().empty());
}

TEST_F(WriteFaults, WriteLearnsThatItIsDoneAfterItsLeaseIsLost) {
  const auto lease = client.acquire("lock", {.ttl = 1s});
  proxy.withhold_replies();
  proxy.refuse();
  const auto network = after(5s, [&] {
    const Client other(server.url());
    other.update("lock", {{"GET", "count"}}, add_one_to_count).value();
    proxy.refuse(false);
  });
  EXPECT_EQ(increment(lease).value(), Replies{1});
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(data.get("count"), "2");
}

TEST_F(WriteFaults, WriteLearnsThatItIsNotDoneAndStaysSo) {
  const auto lease = client.acquire("lock", {.ttl = 1s});
  proxy.withhold_requests();
  proxy.refuse();
  const auto network = after(5s, [&] { proxy.refuse(false); });
  EXPECT_EQ(code_of(increment(lease)), Errc::lost);
  proxy.heal();
  std::this_thread::sleep_for(1s);
  EXPECT_FALSE(data.exists("count"));
}

TEST_F(WriteFaults, WriteIsUnknownAtItsDeadline) {
  const std::pair<Millis, Millis> ttls_and_timeouts[]{{1s, 30s}, {2min, 2min}, {1h, 10min}};
  for (const auto& [ttl, timeout] : ttls_and_timeouts) {
    const auto lease = client.acquire("lock", {.ttl = ttl, .wait = 2h});
    proxy.stall();
    const Stopwatch watch;
    const Error error = increment(lease).error();
    EXPECT_EQ(error.code, Errc::unknown_outcome);
    EXPECT_EQ(std::chrono::round<std::chrono::seconds>(watch.elapsed()), timeout);
    EXPECT_FALSE(lease.held());
    expect_helpful_error(error, "lock", "127.0.0.1");
    std::this_thread::sleep_for(1s);
    proxy.heal();
  }
  EXPECT_FALSE(data.exists("count")) << "the late copies are too old";
}

TEST_F(WriteFaults, UnknownWriteEndsItsGuardSoThatNoLateCopyRuns) {
  LossRecorder loss;
  auto both = client.acquire(multi_lease("lock", "more"), {.on_lost = loss.recorder()});
  const std::stop_token work = both.stop_token();
  proxy.withhold_requests();
  std::stop_source stop;
  const auto caller = after(100ms, [&] { stop.request_stop(); });
  EXPECT_EQ(code_of(increment(both, stop.get_token())), Errc::unknown_outcome);
  EXPECT_EQ(both.loss(), LossCause::unknown_write);
  EXPECT_EQ(code_of(client.read(both, {{"GET", "count"}})), Errc::lost);
  EXPECT_TRUE(eventually([&] { return !data.exists("lock") && !data.exists("more"); }, 5s));
  EXPECT_TRUE(work.stop_requested());
  EXPECT_EQ(loss.times, 1);
  EXPECT_EQ(loss.cause, LossCause::unknown_write);
  proxy.heal();
  EXPECT_EQ(both.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(data.exists("count"));
  EXPECT_EQ(std::ranges::count(events->kinds(), "write_unknown"), 1);
}

TEST_F(WriteFaults, UnknownWriteEndsItsLease) {
  auto lease = client.acquire<Lease>("lock");
  proxy.withhold_requests();
  std::stop_source stop;
  const auto caller = after(100ms, [&] { stop.request_stop(); });
  EXPECT_EQ(code_of(increment(lease, stop.get_token())), Errc::unknown_outcome);
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(lease.loss(), LossCause::unknown_write);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  EXPECT_TRUE(eventually([&] { return !data.exists("lock"); }, 5s));
  proxy.heal();
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  EXPECT_FALSE(data.exists("count"));
}

TEST_F(WriteFaults, StopBeforeAWriteOrDuringAReadKeepsTheGuard) {
  const auto lease = client.acquire("lock");
  proxy.withhold_replies();
  std::stop_source stop;
  const auto caller = after(100ms, [&] { stop.request_stop(); });
  EXPECT_EQ(code_of(client.read(lease, {{"GET", "count"}}, stop.get_token())), Errc::cancelled);
  EXPECT_EQ(code_of(increment(lease, stop.get_token())), Errc::cancelled);
  proxy.heal();
  EXPECT_EQ(increment(lease).value(), Replies{1});
}

TEST_F(WriteFaults, WriteThatWasNeverSentEndsWithItsLease) {
  const auto guard = client.acquire("guard", {.ttl = 2s});
  const auto lease = client.acquire<Lease>("lease", {.ttl = 4s});
  proxy.refuse();
  proxy.cut_all();
  std::this_thread::sleep_for(10ms);
  const Stopwatch watch;
  EXPECT_EQ(code_of(increment(guard)), Errc::lost);
  EXPECT_EQ(code_of(increment(lease)), Errc::connect_failed);
  EXPECT_LT(watch.elapsed(), 6s);
}

TEST_F(WriteFaults, CallsOutlastAnOutageAndASlowNetwork) {
  const auto lease = client.acquire<Lease>("lock", {.op_timeout = 100ms});
  proxy.refuse();
  proxy.cut_all();
  const auto network = after(3s, [&] { proxy.refuse(false); });
  EXPECT_EQ(client.read(lease, {{"GET", "count"}}).value(), Replies{std::nullopt});
  proxy.delay(300ms);
  EXPECT_EQ(increment(lease).value(), Replies{1});
}

// The estimate of the server's clock would otherwise drift, for a lease that lasts for months.
TEST_F(WriteFaults, OnlyAWriteReadsTheServersTimeAgain) {
  const auto lease = client.acquire("lock");
  Monitor monitor(server.url());
  const auto readings = [&] { return std::ranges::count(monitor.script_commands(), "TIME"); };
  std::this_thread::sleep_for(250s);
  EXPECT_EQ(readings(), 0);
  increment(lease).value();
  increment(lease).value();
  EXPECT_EQ(readings(), 3) << "one for the estimate, and one in each write";
}

}  // namespace
}  // namespace redlease
