// Counts the round trips of Client::update in virtual time, and tests it at a server that is slow or unreachable.
#include <future>
#include <string>
#include <thread>

#include "data_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class FarUpdate : public ::testing::Test {
 protected:
  FarUpdate() {
    for (const bool fenced : {true, false}) add_one({.fenced = fenced}).value();  // connects, and loads the scripts
    client.update(multi_lease("lock", "more"), {{"GET", "count"}}, add_one_to_count).value();
    data.del("count");
  }
  Result<Replies> add_one(const LeaseOptions& options = {}) {
    return client.update("lock", {{"GET", "count"}}, add_one_to_count, options);
  }
  template <class Call>
  long long round_trips_of(const Call& call) {
    proxy.delay(round_trip / 2);
    const Stopwatch watch;
    call().value();
    return watch.elapsed() / round_trip;
  }

  static constexpr Millis round_trip{20};
  RedisServer server;
  RawClient data{server.url()};
  FaultProxy proxy{server.url()};
  const std::shared_ptr<WriteEvents> events{std::make_shared<WriteEvents>()};
  const Client client{proxy.url(), {.observer = events}};
};

TEST_F(FarUpdate, TakesTwoRoundTrips) {
  EXPECT_EQ(round_trips_of([&] { return add_one(); }), 2);
  EXPECT_EQ(round_trips_of([&] { return add_one({.wait = 1s}); }), 2);
  EXPECT_EQ(round_trips_of([&] { return add_one({.fenced = false}); }), 2);
  const auto names = multi_lease("a", "b", "c");
  EXPECT_EQ(round_trips_of([&] { return client.update(names, {{"GET", "count"}}, add_one_to_count); }), 3);
  EXPECT_EQ(data.get("count"), "4");
}

// After one wait, a Client's first request joins the queue at once, which takes another script.
TEST_F(FarUpdate, TakesTwoRoundTripsAfterAWaitToo) {
  std::jthread holder([guard = Client(server.url()).acquire("lock")] { std::this_thread::sleep_for(100ms); });
  add_one({.wait = 1s}).value();
  EXPECT_EQ(round_trips_of([&] { return add_one({.wait = 1s}); }), 2);
}

TEST_F(FarUpdate, ReadWithoutALeaseTakesOneRoundTripOrOneTimeout) {
  client.read({}).value();
  EXPECT_EQ(round_trips_of([&] { return client.read({{"GET", "count"}}); }), 1);
  proxy.stall();
  const Stopwatch watch;
  EXPECT_EQ(code_of(client.read({{"GET", "count"}})), Errc::timed_out);
  EXPECT_EQ(std::chrono::round<Millis>(watch.elapsed()), 1s);
}

TEST_F(FarUpdate, RetryTimeoutLimitsAnOutage) {
  const Client impatient(proxy.url(), {.retry_timeout = 2s});
  const auto lease = impatient.acquire("more");
  const auto decide = [&](const Replies& old) {
    proxy.stall();
    return add_one_to_count(old);
  };
  const Stopwatch watch;
  EXPECT_EQ(code_of(impatient.update("lock", {{"GET", "count"}}, decide)), Errc::unknown_outcome);
  EXPECT_EQ(code_of(impatient.read(lease, {{"GET", "count"}})), Errc::timed_out);
  EXPECT_EQ(std::chrono::round<std::chrono::seconds>(watch.elapsed()), 4s);
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return !data.exists("lock"); }, 2s));
  EXPECT_FALSE(data.exists("count")) << "the late copies are too old";
  EXPECT_THROW(Client(proxy.url(), {.retry_timeout = 0s}), std::invalid_argument);
}

TEST_F(FarUpdate, WriteSharesTheRoundTripOfAHandOver) {
  const Client near(server.url());
  std::future<Replies> seen;
  Deadline decided_at;
  const auto decide = [&](const Replies& old) {
    seen = std::async(std::launch::async,
                      [&] { return near.read(near.acquire("lock", {.wait = 5s}), {{"GET", "count"}}).value(); });
    EXPECT_TRUE(eventually([&] { return near.inspect("lock").value().waiters == 1; }, 5s));
    decided_at = LeaseClock::now();
    return add_one_to_count(old);
  };
  proxy.delay(round_trip / 2);
  client.update("lock", {{"GET", "count"}}, decide).value();
  EXPECT_EQ(seen.get(), Replies{"1"});
  EXPECT_EQ((LeaseClock::now() - decided_at) / round_trip, 1);
}

TEST_F(FarUpdate, SlowFunctionKeepsItsLease) {
  const auto slow = [](const Replies& old) {
    std::this_thread::sleep_for(10s);
    return add_one_to_count(old);
  };
  client.update("lock", {{"GET", "count"}}, slow, {.ttl = 1s}).value();
  EXPECT_EQ(data.get("count"), "1");
}

TEST_F(FarUpdate, LostRepliesCauseNeitherASecondWriteNorAFalseLoss) {
  LossRecorder loss;
  const auto decide = [&](const Replies&) -> Commands {
    proxy.withhold_replies();
    return {{"INCR", "count"}};
  };
  EXPECT_EQ(client.update("lock", {}, decide, {.on_lost = loss.recorder()}).value(), Replies{1});
  EXPECT_EQ(loss.times, 0);
  EXPECT_FALSE(data.exists("lock"));
}

TEST_F(FarUpdate, LostRequestsAreRepeatedAndTheLeaseIsFreed) {
  const auto decide = [&](const Replies&) -> Commands {
    proxy.withhold_requests();
    return {{"INCR", "count"}};
  };
  EXPECT_EQ(client.update("lock", {}, decide).value(), Replies{1});
  EXPECT_TRUE(eventually([&] { return !data.exists("lock"); }, 5s));
  proxy.heal();
  std::this_thread::sleep_for(1s);
  EXPECT_EQ(data.get("count"), "1");
}

TEST_F(FarUpdate, OnlyAWriteCanBeUnknown) {
  proxy.stall();
  EXPECT_EQ(code_of(add_one()), Errc::timed_out);
  proxy.heal();
  const auto decide = [&](const Replies& old) {
    proxy.stall();
    return add_one_to_count(old);
  };
  EXPECT_EQ(code_of(client.update("lock", {{"GET", "count"}}, decide, {.wait = 5s})), Errc::unknown_outcome);
  EXPECT_EQ(events->kinds(), (std::vector<std::string>{"write_unknown", "lost", "release_failed"}));
}

}  // namespace
}  // namespace redlease
