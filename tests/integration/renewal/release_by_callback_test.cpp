// Tests a callback that releases its guard at a server that replies late, while the guard's owner uses the guard or
// ends it. These tests run in real time, so that ThreadSanitizer can check them.
#include <tuple>

#include "framework/contains.hpp"
#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "redlease/async.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ReleaseByCallback : public ::testing::Test {
 protected:
  static constexpr Millis max_hold{60'000};

  ReleaseByCallback() { proxy.delay(25ms); }

  // The callback of these tests. It goes on for a while after the release, as one that writes a log would.
  void release_after(Millis delay) {
    // The order is relaxed, since synchronizing the two threads here would hide data races from ThreadSanitizer.
    calls.fetch_add(1, std::memory_order_relaxed);
    sleep_for(delay);
    EXPECT_EQ(lent->release(), ReleaseOutcome::not_held);
    sleep_for(100ms);
    has_returned = true;
  }
  void hold(const Target<Guard>& target) {
    guard = std::make_unique<Guard>(client.acquire(target, options));
    lent = guard.get();
  }
  bool callback_begins() {
    return eventually([&] { return calls.load(std::memory_order_relaxed) > 0; });
  }
  bool release_begins() {
    return eventually([&] { return !guard->owns(); });
  }
  void expect_counted_once(std::size_t names) {
    EXPECT_TRUE(eventually([&] { return metrics->snapshot().hold_time.count >= names; }));
    sleep_for(100ms);
    EXPECT_EQ(metrics->snapshot().hold_time.count, names);
    EXPECT_EQ(metrics->snapshot().held, 0U);
    EXPECT_EQ(calls, 1);
  }

  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  FaultProxy proxy{server.url()};
  PolledClock clock;
  const std::string a{fresh_key()}, b{a + "b"};
  std::atomic<int> calls{0};
  bool has_returned{false};  // not atomic, because the owner's wait must order the accesses
  Guard* lent{nullptr};      // how the callbacks refer to the guard
  const std::shared_ptr<Metrics> metrics{std::make_shared<Metrics>()};
  const Client client{proxy.url(), {.observer = metrics, .clock = &clock}};
  LeaseOptions options{
      .ttl = 30s, .op_timeout = 10s, .max_hold = max_hold, .on_lost = [this](LossCause) { release_after(0ms); }};
  std::unique_ptr<Guard> guard;
};

// The parameters are the way in which the owner ends the guard, and the number of names.
class OwnerAndOnLost : public ReleaseByCallback,
                       public ::testing::WithParamInterface<std::tuple<std::string, std::size_t>> {
 protected:
  void hold_and_lose() {
    options.await_release = way != "queued";
    hold(names == 1 ? multi_lease(a) : multi_lease(a, b));
    clock.advance(max_hold);
  }
  void end_guard() {
    if (way == "release") {
      EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
    } else if (way == "cancel") {
      EXPECT_EQ(guard->cancel(), ReleaseOutcome::not_held);
    } else if (way == "assignment") {
      *guard = std::move(next);
      EXPECT_TRUE(guard->held()) << "the on_lost of the old lease has released the new one";
    } else if (way == "async") {
      async.release(std::move(*guard), [](ReleaseOutcome outcome) { EXPECT_NE(outcome, ReleaseOutcome::released); });
    } else {
      guard.reset();
    }
  }
  void expect_clean_end() {
    end_guard();
    EXPECT_TRUE(has_returned) << "on_lost has outlived its guard";
    EXPECT_TRUE(eventually([&] { return !raw.exists(a) && !raw.exists(b); }));
    expect_counted_once(names);
  }

  const std::string way{std::get<0>(GetParam())};
  const std::size_t names{std::get<1>(GetParam())};
  const AsyncClient async{client, [](const std::function<void()>& function) { function(); }};
  Guard next{Client("memory:").acquire("next")};
};
INSTANTIATE_TEST_SUITE_P(Ends, OwnerAndOnLost,
                         ::testing::Combine(::testing::Values("destructor", "queued", "release", "cancel", "assignment",
                                                              "async"),
                                            ::testing::Values(1U, 2U)),
                         [](const auto& of) { return std::get<0>(of.param) + std::to_string(std::get<1>(of.param)); });

TEST_P(OwnerAndOnLost, OnLostReleasesFirst) {
  hold_and_lose();
  ASSERT_TRUE(release_begins());
  expect_clean_end();
}

TEST_P(OwnerAndOnLost, OwnerEndsFirstWhileOnLostRuns) {
  options.on_lost = [this](LossCause) { release_after(100ms); };
  hold_and_lose();
  ASSERT_TRUE(callback_begins());
  expect_clean_end();
}

// The Renewer reads this clock only every few milliseconds, so it is nearly always the owner who calls on_lost.
TEST_P(OwnerAndOnLost, OwnerEndsBeforeOnLostBegins) {
  hold_and_lose();
  expect_clean_end();
}

TEST_F(ReleaseByCallback, WorkMayUseTheGuardMeanwhileAndIsToldOfTheNameThatWasLost) {
  auto both = client.acquire(multi_lease(a, b), options);
  lent = &both;
  ASSERT_TRUE(client.break_lease(b).value());
  clock.advance(15s);
  while (both.held()) EXPECT_EQ(both.grants().size(), 2U);
  for (const Stopwatch watch; both.owns() || watch.elapsed() < 100ms;) {
    ASSERT_FALSE(both.held());
    ASSERT_EQ(both.loss(), LossCause::gone);
    ASSERT_EQ(both.grants().front().fence, to_integer(both.fencing_token(a)));
    (void)both.stop_token();
    try {
      both.ensure_held();
      FAIL() << "nothing was thrown";
    } catch (const LeaseLost& loss) {
      ASSERT_TRUE(contains(loss.what(), b));
    }
  }
  both.release();
  EXPECT_TRUE(has_returned);
  expect_counted_once(2);
}

TEST_F(ReleaseByCallback, ReleaseWaitsForThatOfAStopCallback) {
  options.on_lost = nullptr;
  options.renew = false;
  options.stop_before = 10s;
  hold(multi_lease(a));
  const std::stop_callback on_stop(guard->stop_token(), [&] { EXPECT_EQ(lent->release(), ReleaseOutcome::released); });
  proxy.delay(200ms);
  clock.advance(25s);
  // When owns() turns false, the owner could still overtake the callback and make the release itself. So the test waits
  // until the callback's request has reached the server, while the proxy still delays the reply.
  ASSERT_TRUE(eventually([&] { return !raw.exists(a); }));
  EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
  EXPECT_EQ(metrics->snapshot().hold_time.count, 1U) << "the first release is still waiting for its reply";
}

TEST_F(ReleaseByCallback, OwnerStopCallbackAndOnLostMayAllRelease) {
  hold(multi_lease(a, b));
  const std::stop_token token = guard->stop_token();
  const std::stop_callback on_stop(token, [&] { lent->release(); });
  clock.advance(max_hold);
  while (!token.stop_requested()) std::this_thread::yield();
  EXPECT_EQ(guard->cancel(), ReleaseOutcome::not_held);
  EXPECT_TRUE(has_returned);
  expect_counted_once(2);
}

// A stop callback may wait for work that hangs, and on_lost may be what ends that work.
TEST_F(ReleaseByCallback, OnLostIsCalledWhileTheOwnersStopCallbackBlocks) {
  hold(multi_lease(a));
  const std::stop_callback on_stop(guard->stop_token(), [&] {
    clock.advance(max_hold);
    EXPECT_TRUE(release_begins());
  });
  EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
  EXPECT_TRUE(has_returned);
  expect_counted_once(1);
}

// guard.hpp forbids such callbacks, because they are safe only while the owner ends neither guard, as in this test.
TEST_F(ReleaseByCallback, TwoOnLostFunctionsMayReleaseEachOthersGuards) {
  std::optional<Guard> guards[2];
  std::atomic<int> returned{0};
  for (const int own : {0, 1}) {
    options.on_lost = [&, own](LossCause) {
      guards[own]->release();
      ++calls;
      EXPECT_TRUE(eventually([&] { return calls == 2; }));
      EXPECT_EQ(guards[1 - own]->release(), ReleaseOutcome::not_held);
      ++returned;
    };
    guards[own].emplace(client.acquire(own == 0 ? a : b, options));
  }
  clock.advance(max_hold);
  EXPECT_TRUE(eventually([&] { return returned == 2; }));
}

TEST_F(ReleaseByCallback, NothingIsRenewedWhileTheOwnerWaitsForOnLost) {
  options.max_hold.reset();
  options.on_lost = [this](LossCause) {
    ++calls;
    EXPECT_TRUE(release_begins());
    const Deadline before = lent->grants().front().deadline;
    clock.advance(14s);
    sleep_for(300ms);
    EXPECT_EQ(lent->grants().front().deadline, before);
  };
  hold(multi_lease(a, b));
  ASSERT_TRUE(client.break_lease(b).value());
  clock.advance(15s);
  ASSERT_TRUE(callback_begins());
  EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
}

// The library owns the guards of leaders and jobs, and lends them to the work as const.
class WorkThatIsLost : public ReleaseByCallback {
 protected:
  const std::function<void(const LeaseGuard&)> work = [this](const LeaseGuard& lease) {
    lent = &const_cast<LeaseGuard&>(lease);
    clock.advance(max_hold);
    EXPECT_TRUE(eventually([&] { return !lease.owns(); }));
    stop.request_stop();
  };
  std::stop_source stop;
};

TEST_F(WorkThatIsLost, LeaderWaitsForOnLost) {
  run_as_leader(client, a, options, stop.get_token(), work);
  EXPECT_TRUE(has_returned);
  expect_counted_once(1);
}

TEST_F(WorkThatIsLost, JobWaitsForOnLost) {
  EXPECT_EQ(run_once(client, a, {.period_id = "1"}, options, work).outcome, OnceOutcome::lost);
  EXPECT_TRUE(has_returned);
  expect_counted_once(1);
}

}  // namespace
}  // namespace redlease
