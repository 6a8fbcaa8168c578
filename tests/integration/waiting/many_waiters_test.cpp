// Tests many waiters of one Client, which share a single connection for their subscriptions.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

using ManyWaiters = QueueFaults;

TEST_F(ManyWaiters, WaitersTakeManyTurnsAndReuseChannels) {
  take_turns(client, 32, 10, [&] { EXPECT_LE(channels(), 32U); });
  expect_nothing_left();
}

TEST_F(ManyWaiters, WaitersLeavingTogetherLeakNothingAndDoNotAffectOthers) {
  for (const bool stopped : {true, false}) {
    Lease lease = hold();
    std::stop_source source;
    Waiters leaving(300);
    for (auto& waiter : leaving) waiter = start_waiter(client, wait_options(30s, 2s), source.get_token());
    ASSERT_TRUE(await_queued(300));
    auto staying = enqueue_many(4, client);
    if (stopped) source.request_stop();
    for (auto& waiter : leaving) EXPECT_NE(waiter.get().outcome, AcquireOutcome::acquired);
    EXPECT_TRUE(await_queued(4));
    lease.release();
    expect_served_in_order(staying, at_once);
    expect_nothing_left();
  }
}

TEST_F(ManyWaiters, UserWithoutUnsubscribeServesAllWaitersAndLeaksNoChannel) {
  // The work is so long that the first waiter's channel is due to be unsubscribed while the last waiter still waits.
  work_time = 300ms;
  Client restricted(url_with_rule("-unsubscribe"));
  Lease lease = hold();
  auto waiters = enqueue_many(4, restricted);
  lease.release();
  expect_served_in_order(waiters, 1s);
  expect_nothing_left();
}

TEST_F(ManyWaiters, SharedSubscriptionEndsWithWaitersEvenIfServerIsDown) {
  struct Connects : Observer {
    void on_event(const Event& event) noexcept override {
      count += event.kind == Event::Kind::connected || event.kind == Event::Kind::connect_failed;
      given_up += event.kind == Event::Kind::withdraw_failed;
    }
    std::atomic<int> count{0}, given_up{0};
  };
  const auto connects = std::make_shared<Connects>();
  Client counted(server.url(), {.observer = connects});
  hold().abandon();
  {
    const std::jthread waiter(
        [&](const std::stop_token& stop) { unknown_of(counted.try_acquire<Lease>(key, long_wait, stop)); });
    ASSERT_TRUE(await_queued(1));
    server.kill();
    ASSERT_TRUE(eventually([&] { return connects->count >= 5; }));
  }
  // The withdrawal of the stopped waiter also tries to connect, so wait until it has given up.
  ASSERT_TRUE(eventually([&] { return connects->given_up == 1; }, 1min));
  std::this_thread::sleep_for(2s);
  const int before = connects->count;
  std::this_thread::sleep_for(1min);
  EXPECT_EQ(connects->count, before);
}

// The server drops the connection for subscriptions, but the client is never told. This happens when another machine
// takes over the server's address.
TEST_F(ManyWaiters, SilentlyLostSharedSubscriptionIsReplaced) {
  FaultProxy proxy(server.url());
  Client far(proxy.url());
  Lease lease = hold();
  auto waiters = enqueue_many(1, far, fast_heartbeat);
  proxy.withhold_replies();
  EXPECT_EQ(raw.command({"CLIENT", "KILL", "TYPE", "pubsub"}).integer, 1);
  waiters.push_back(enqueue(far, fast_heartbeat));  // This waiter subscribes on the dead connection.
  std::this_thread::sleep_for(10s);
  EXPECT_EQ(channels(), 2U);
  EXPECT_EQ(polling(), 0);
  lease.release();
  expect_served_in_order(waiters, at_once);
  expect_nothing_left();
}

TEST_F(ManyWaiters, WaiterJoiningDeniedSubscriptionEnqueuesImmediately) {
  Client restricted(url_with_rule("-subscribe"));
  Lease lease = hold();
  const Deadline start = LeaseClock::now();
  const auto waiters = enqueue_many(3, restricted);
  EXPECT_LE(since(start), 3 * at_once);
  lease.release();
}

TEST_F(ManyWaiters, ClientShutsDownImmediatelyAfterLastWaiter) {
  for (const bool stopped : {true, false}) {
    std::optional<Client> passing(std::in_place, server.url());
    Lease lease = hold();
    std::stop_source source;
    Waiters waiters(4);
    for (auto& waiter : waiters) waiter = enqueue(*passing, long_wait, source.get_token());
    const Deadline start = LeaseClock::now();
    stopped ? void(source.request_stop()) : void(lease.release());
    waiters.clear();
    passing.reset();
    EXPECT_LE(since(start), at_once);
    lease.release();
    expect_nothing_left(at_once);
  }
}

TEST_F(ManyWaiters, LossAndStopCallbacksMayWaitForLease) {
  for (const bool on_lost : {true, false}) {
    Lease lease = hold();
    std::promise<WaitResult> end;
    auto waiter = end.get_future();
    const auto wait_if = [&](bool wanted) {
      if (wanted) end.set_value(take_turn(client));
    };
    const LeaseGuard guard(client, "lost", {.ttl = 3s, .on_lost = [&](LossCause) { wait_if(on_lost); }});
    const std::stop_callback callback(guard.stop_token(), [&] { wait_if(!on_lost); });
    raw.del("lost");
    ASSERT_TRUE(await_queued(1));
    lease.release();
    expect_served(waiter);
  }
}

}  // namespace
}  // namespace redlease
