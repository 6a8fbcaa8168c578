// Stops and deadlines at every point of a hand-over.
#include "queue_support.hpp"
#include "service/renewer_support.hpp"
#include "support/in_time.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueCancellation : public QueueFaults {
 protected:
  struct End {
    AcquireOutcome outcome{};
    bool cancelled{false};
    std::string token{};
    Deadline at{};
  };

  // Waits, and if it gets the lease stays for a moment.
  End wait_once(Client& client, const LeaseOptions& options, std::stop_token stop = {}) {
    End end;
    AcquireResult result = client.acquire(key, options, std::move(stop));
    end.at = LeaseClock::now();
    end.outcome = result.outcome();
    if (const auto* unavailable = result.unavailable()) end.cancelled = unavailable->error.code == Errc::cancelled;
    if (auto lease = std::move(result).lease()) {
      end.token = lease->token().str();
      EXPECT_TRUE(stay(room, *std::move(lease), 100us));
    }
    return end;
  }

  void count(const End& end, Deadline due, const Witness& witness) {
    ++seen[static_cast<std::size_t>(end.outcome)];
    if (end.at - due > at_once && witness.longest_stall() < busy) ++late;
  }
  int& seen_of(AcquireOutcome outcome) { return seen[static_cast<std::size_t>(outcome)]; }

  // The machine has other things to do now and then.
  void expect_hardly_any(int what, int of, const char* text) {
    EXPECT_LE(what, of / 20) << text << ": " << what << " of " << of;
  }

  // A waits in front and B behind it. The holder releases while A gives up, by a stop or at its deadline.
  void race(bool stopped, Client& of_a, int rounds);

  static constexpr Millis busy{10};  // a machine that stalls for so long: what comes late then proves nothing
  std::array<int, 4> seen{};
  int late{0}, slow{0};
};

void QueueCancellation::race(bool stopped, Client& of_a, int rounds) {
  Client holder(server.unix_url()), of_b(server.unix_url());
  for (int round = 0; round < rounds; ++round) {
    auto offset = stopped ? (round % 41 - 20) * 30us : (round % 41 - 35) * 700us;
    if (!stopped && round > 40) offset = -round * 1ms;  // after slow replies, a waiter sends its last request earlier
    const Witness witness;
    Lease lease = taken(holder, key);
    std::stop_source source;
    End a, b;
    const Millis wait = stopped ? 20'000ms : 100ms;
    const Deadline a_ends = deadline_in(wait);
    std::jthread first([&] { a = wait_once(of_a, wait_options(30s, wait), source.get_token()); });
    ASSERT_TRUE(eventually([&] { return queued() >= 1 || LeaseClock::now() > a_ends; }));
    std::jthread second([&] { b = wait_once(of_b, wait_options(30s, 20s)); });
    eventually([&] { return queued() >= 2 || LeaseClock::now() > a_ends - 40ms; });
    Deadline due = a_ends, released{};
    const auto stop = [&] {
      due = LeaseClock::now();
      source.request_stop();
    };
    const Deadline at = stopped ? LeaseClock::now() : a_ends;
    if (stopped && offset < 0us) stop();
    const Deadline go = deadline_after(
        at, stopped ? LeaseClock::duration(std::abs(offset.count()) * 1'000) : LeaseClock::duration(offset));
    while (LeaseClock::now() < go) {
    }
    released = LeaseClock::now();
    lease.release();
    if (stopped && offset >= 0us) {
      while (LeaseClock::now() < go + offset) {
      }
      stop();
    }
    first.join();
    count(a, due, witness);
    second.join();
    ASSERT_EQ(b.outcome, AcquireOutcome::acquired) << "round " << round;
    if (b.at - std::max(released, a.at) > 100ms && witness.longest_stall() < busy) ++slow;
    EXPECT_IN_TIME(b.at - std::max(released, a.at), 1'500ms) << "more than a heartbeat, round " << round;
    ASSERT_TRUE(eventually([&] { return !raw.exists(key); }, 1s)) << "round " << round;
  }
  EXPECT_GT(seen_of(AcquireOutcome::acquired), 0);
  EXPECT_GT(rounds - seen_of(AcquireOutcome::acquired), 0);
  expect_hardly_any(late, rounds, "late");
  expect_hardly_any(slow, rounds, "the next one waited long");
  expect_exclusion();
  expect_no_queue();
}

TEST_F(QueueCancellation, AStopWhileTheLeaseIsHandedOverLosesNoGrant) {
  Client client(server.unix_url());
  race(true, client, 205);
}

TEST_F(QueueCancellation, ADeadlineWhileTheLeaseIsHandedOverLosesNoGrant) {
  Client client(server.unix_url());
  race(false, client, 61);
}

// Every reply takes 4 ms, and a wait has about seven until it listens.
TEST_F(QueueCancellation, StopAtAnyStepOfEnqueueLeavesNoEntry) {
  FaultProxy proxy(server.url());
  Faults slow_replies;
  slow_replies.down.delay = 4ms;
  proxy.on_new(slow_replies);
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  for (int i = 0; i < 90; ++i) {
    const Witness witness;
    Client client(proxy.url());
    std::stop_source source;
    Deadline due{};
    std::jthread stopper([&] {
      std::this_thread::sleep_for(i * 600us);
      due = LeaseClock::now();
      source.request_stop();
    });
    const End end = wait_once(client, wait_options(30s, 20s), source.get_token());
    stopper.join();
    count(end, due, witness);
    EXPECT_TRUE(end.cancelled || end.outcome == AcquireOutcome::unknown);
    EXPECT_TRUE(eventually([&] { return queued() == 0; }, 1s)) << "stopped after " << i * 600 << " us";
  }
  expect_hardly_any(late, 90, "late");
  EXPECT_GT(seen_of(AcquireOutcome::unavailable), 0);
  raw.del(key);
  expect_nothing_left(1s);
}

TEST_F(QueueCancellation, AStopWhileSubscribingIsCancelledAtOnceAndNothingIsLeft) {
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  FaultProxy proxy(server.url());
  Faults dumb;
  dumb.down.withhold = true;
  Millis best = 1h;
  for (int run = 0; run < 3 && best > at_once; ++run) {
    Client client(proxy.url());
    ASSERT_TRUE(reachable(client));
    const auto connections = proxy.connections();
    proxy.on_next(dumb);
    std::stop_source source;
    End end;
    std::jthread waiter([&] { end = wait_once(client, wait_options(30s, 20s), source.get_token()); });
    ASSERT_TRUE(eventually([&] { return proxy.connections() > connections; }));
    std::this_thread::sleep_for(20ms);
    const Deadline due = LeaseClock::now();
    source.request_stop();
    waiter.join();
    EXPECT_TRUE(end.cancelled);
    best = std::min(best, std::chrono::duration_cast<Millis>(end.at - due));
  }
  EXPECT_IN_TIME(best, at_once);
  proxy.heal();
  expect_no_queue(100ms);
}

TEST_F(QueueCancellation, StopDuringServerPauseIsUnknownAndNextWaiterAcquiresSoon) {
  Client holder(server.unix_url()), of_a(server.unix_url()), of_b(server.unix_url());
  const Millis best = best_of_three(at_once, [&] {
    Lease lease = taken(holder, key);
    std::stop_source source;
    End a, b;
    std::jthread first([&] { a = wait_once(of_a, wait_options(30s, 20s), source.get_token()); });
    EXPECT_TRUE(await_queued(1));
    std::jthread second([&] { b = wait_once(of_b, wait_options(30s, 20s)); });
    EXPECT_TRUE(await_queued(2));
    Deadline due{};
    {
      const Stopped stopped(server);
      due = LeaseClock::now();
      source.request_stop();
      first.join();
      EXPECT_EQ(a.outcome, AcquireOutcome::unknown) << "that it left is not confirmed";
    }
    lease.release();
    second.join();
    EXPECT_EQ(b.outcome, AcquireOutcome::acquired);
    EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 1s));
    return std::chrono::duration_cast<Millis>(a.at - due);
  });
  EXPECT_IN_TIME(best, at_once);
  expect_exclusion();
  expect_no_queue();
}

// The subscriber connection stays open for the other waiters.
TEST_F(QueueCancellation, WaiterThatSilentlyLeftSharedSubscriptionIsSkipped) {
  FaultProxy proxy(server.url());
  Client holder(server.unix_url()), of_b(server.unix_url());
  Client shared(proxy.url(), {.name = "shared"});
  std::stop_source others;
  raw.command({"SET", "another", "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  std::jthread other_waiter([&] { (void)shared.acquire("another", wait_options(30s, 60s), others.get_token()); });
  ASSERT_TRUE(eventually([&] { return channels() == 1 && raw.exists(queue_of("another")); }));
  Lease lease = taken(holder, key);
  std::stop_source source;
  End a, b;
  std::jthread first([&] { a = wait_once(shared, wait_options(30s, 60s), source.get_token()); });
  ASSERT_TRUE(await_queued(1));
  std::jthread second([&] { b = wait_once(of_b, wait_options(30s, 60s)); });
  ASSERT_TRUE(await_queued(2));
  proxy.refuse();
  // All that the client has for commands is gone; the subscription stays.
  EXPECT_GT(kill_named("shared", "normal"), 0);
  source.request_stop();
  first.join();
  proxy.refuse(false);
  EXPECT_EQ(a.outcome, AcquireOutcome::unknown);
  const Deadline released = LeaseClock::now();
  lease.release();
  second.join();
  EXPECT_EQ(b.outcome, AcquireOutcome::acquired);
  EXPECT_IN_TIME(b.at - released, 2s) << "the grant went to one who had left";
  EXPECT_TRUE(eventually([&] { return queued() == 0 && !raw.exists(key); }, 2s));
  others.request_stop();
}

TEST_F(QueueCancellation, AClaimThatIsRetriedWaitsNoLonger) {
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  Client client(server.unix_url());
  std::stop_source source;
  std::optional<Claim> claim;
  std::jthread waiter([&] { claim = claim_of(client.acquire(key, wait_options(30s, 20s), source.get_token())); });
  ASSERT_TRUE(await_queued(1));
  {
    const Stopped stopped(server);
    source.request_stop();
    waiter.join();
  }
  AcquireResult again = std::move(*claim).retry(deadline_in(5s));
  EXPECT_NE(again.outcome(), AcquireOutcome::acquired);
  EXPECT_EQ(queued(), 0);
}

}  // namespace
}  // namespace redlease
