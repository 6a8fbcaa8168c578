// Tests waiters whose connections to the server have a high latency.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class SlowLink : public QueueFaults {
 protected:
  std::string url_over(Millis each_way) {
    proxy.on_new({.up = {.delay = each_way}, .down = {.delay = each_way}});
    return proxy.url();
  }

  void expect_busy_at_deadline(const Client& far, Millis each_way, std::size_t count) {
    const Lease lease = hold();
    const Deadline deadline = deadline_in(1'200ms);
    Waiters waiters(count);
    for (auto& waiter : waiters) waiter = start_waiter(far, wait_options(30s, 1'200ms));
    for (auto& waiter : waiters) {
      const WaitResult end = waiter.get();
      EXPECT_EQ(end.outcome, AcquireOutcome::busy);
      EXPECT_LE(end.at, deadline + 2 * each_way + 2ms);
      EXPECT_GE(end.at, deadline) << "it gave up too early";
    }
    EXPECT_EQ(queued(), 0);
  }

  FaultProxy proxy{server.url()};
};

TEST_F(SlowLink, WaitReturnsBusyOneRoundTripAfterDeadline) {
  for (const Millis each_way : {12ms, 30ms}) expect_busy_at_deadline(Client(url_over(each_way)), each_way, 1);
}

TEST_F(SlowLink, ManyWaitersOnOneConnectionReturnBusyAtDeadline) {
  expect_busy_at_deadline(Client(url_over(15ms)), 15ms, 40);
}

TEST_F(SlowLink, StoppedWaitReturnsCancelled) {
  const Lease lease = hold();
  Client far(url_over(14ms));
  std::stop_source source;
  auto waiter = enqueue(far, long_wait, source.get_token());
  std::this_thread::sleep_for(100ms);  // By now the waiter has got its reply, and is listening for a grant.
  source.request_stop();
  EXPECT_EQ(waiter.wait_for(60ms), std::future_status::ready);
  EXPECT_TRUE(waiter.get().cancelled);
  EXPECT_EQ(queued(), 0);
}

TEST_F(SlowLink, ManyWaitersOnOneConnectionDoNotHoldUpTheHoldersRelease) {
  Client far(url_over(20ms));
  WorkerThreads workers(60, [&](int) {
    EXPECT_EQ(lease_of(far.try_acquire<Lease>(key, wait_options(3s, 20s))).release(), ReleaseOutcome::released);
  });
  std::this_thread::sleep_for(3s);
  workers.end();
  expect_nothing_left();
}

}  // namespace
}  // namespace redlease
