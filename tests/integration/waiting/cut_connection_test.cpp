// Tests that no grant is lost when one of a waiter's connections is cut, at many different points of its traffic.
#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueCuts : public QueueFaults {
 protected:
  // A waiter opens its two connections in this order.
  enum Connection : std::size_t { command, subscription };

  // Runs one hand-over while the waiter's connection `which` has these faults, and expects the waiter to get the lease.
  // Returns the traffic statistics of that connection.
  FaultProxy::Stats hand_over(Connection which, const Faults& faults) {
    const std::size_t before = proxy.connections();
    if (which == subscription) proxy.on_next({});
    proxy.on_next(faults);
    Lease lease = hold();
    Client cut_off(proxy.url());
    auto waiter = enqueue(cut_off);
    lease.release();
    expect_served(waiter, deadline_in(500ms));
    proxy.heal();
    EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 2s));
    return proxy.stats(before + which);
  }

  void cut_everywhere(Connection which) {
    hand_over(which, {});  // This first run fills the server's script cache.
    const FaultProxy::Stats whole = hand_over(which, {});
    for (const bool up : {true, false}) {
      const std::uint64_t size = up ? whole.up : whole.down;
      ASSERT_GT(size, 50U);
      for (std::uint64_t bytes = 0; bytes <= size + 2; bytes += size > 400 ? 7U : 1U) {
        SCOPED_TRACE((up ? "up " : "down ") + std::to_string(bytes));
        Faults faults;
        (up ? faults.up : faults.down).cut_after = bytes;
        faults.reset = bytes % 2 == 1;
        hand_over(which, faults);
      }
    }
    expect_nothing_left();
  }

  // Stops a queued waiter after calling `fault` and killing the command connection, so that its request to leave the
  // queue needs a new connection. Expects the next waiter to get the lease, and returns the stopped waiter's result.
  WaitResult leave_after(const std::function<void()>& fault) {
    Client shared(proxy.url(), {.name = "shared"});
    Lease lease = hold();
    std::stop_source source;
    auto first = enqueue(shared, long_wait, source.get_token());
    auto second = enqueue(shared);  // This waiter keeps the connection for subscriptions open.
    std::this_thread::sleep_for(at_once);
    fault();
    EXPECT_GT(kill_named("shared", "normal"), 0);
    std::this_thread::sleep_for(at_once);
    source.request_stop();
    const WaitResult end = first.get();
    proxy.refuse(false);
    lease.release();
    expect_served(second, deadline_in(2s));
    proxy.heal();
    EXPECT_TRUE(eventually([&] { return queued() == 0 && !raw.exists(key); }, 2s));
    return end;
  }

  FaultProxy proxy{server.unix_url()};
};

TEST_F(QueueCuts, CutCommandConnectionLosesNoGrant) { cut_everywhere(command); }

TEST_F(QueueCuts, CutSubscriptionConnectionLosesNoGrant) { cut_everywhere(subscription); }

TEST_F(QueueCuts, CutLeaveRequestLosesNoGrant) {
  // The cut moves forward in growing steps, because the request may contain the whole text of a script. The loop ends
  // when the cut lies beyond the last byte that is sent.
  for (std::uint64_t bytes = 0, sent = 0; sent == bytes;) {
    bytes += 5 + bytes / 16;
    SCOPED_TRACE(bytes);
    std::size_t connection = 0;
    leave_after([&] {
      connection = proxy.connections();
      proxy.on_next({.up = {.cut_after = bytes}});
    });
    sent = proxy.stats(connection).up;
  }
  EXPECT_GT(proxy.connections(), 50U);
}

TEST_F(QueueCuts, WaiterThatSilentlyLeftSharedSubscriptionIsSkipped) {
  EXPECT_EQ(leave_after([&] { proxy.refuse(); }).outcome, AcquireOutcome::unknown);
}

}  // namespace
}  // namespace redlease
