// Tests when a WaitPlan trusts a message that hands the lease over, and from which time it counts the ttl. Also tests
// extreme times and replies that no working server would send.
#include <gtest/gtest.h>

#include <limits>

#include "wait_helpers.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;
using std::chrono::microseconds;

// Delivers a grant that the server made at `start + made_after`, and whose message arrives at `start + received_after`.
// Returns the time from which the ttl counts, or nothing if the plan does not trust the message.
std::optional<Deadline> granted(WaitPlan& plan, LeaseClock::duration received_after, LeaseClock::duration made_after) {
  return plan.on_grant(start + received_after, server_start + made_after / microseconds(1));
}

TEST(WaitPlan, GrantCountsFromEarliestPossibleTime) {
  WaitPlan plan = queued_plan(long_wait());
  EXPECT_EQ(granted(plan, 1'001ms, 1s), start + 990ms);
  WaitPlan::Config config = long_wait();
  config.drift = 0;
  WaitPlan exact = queued_plan(config);
  EXPECT_EQ(granted(exact, 1'001ms, 1s), start + 1s);
}

TEST(WaitPlan, GrantTimeCountsFromLatestRequestNotItsReply) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_round_trip(500ms);
  // The request is sent at 1 s and the server answers it at once, but the reply arrives half a second later.
  plan.on_queued(start + 1'500ms, position_at(1s));
  EXPECT_EQ(granted(plan, 2s, 1s), start + 1s);
  EXPECT_EQ(granted(plan, 2s, 1'100ms), start + 1'099ms);
}

TEST(WaitPlan, AGrantCountsFromNoLaterThanTheArrivalOfItsMessage) {
  WaitPlan::Config config = long_wait();
  config.drift = 0;
  WaitPlan plan = queued_plan(config);
  const auto from = granted(plan, 1s, 1s);
  ASSERT_TRUE(from);
  EXPECT_LE(*from, start + 1s);
}

TEST(WaitPlan, GrantMessageOfEarlierTurnIsDistrustedAndWaiterPolls) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_queued(start + 1s, position_at(1s));
  EXPECT_EQ(next_step_of(plan, start + 1s), "to listen");
  EXPECT_EQ(granted(plan, 1'001ms, 1s - 1us), std::nullopt);
  EXPECT_EQ(next_step_of(plan, start + 1'001ms), "to ask for a place");
}

TEST(WaitPlan, GrantMessageIsDistrustedAfterServerClockJumpsForward) {
  WaitPlan plan = queued_plan(long_wait());
  EXPECT_TRUE(granted(plan, 1s, 1'009ms)) << "so far the clocks may differ";
  WaitPlan other = queued_plan(long_wait());
  EXPECT_EQ(granted(other, 1s, 1'011ms), std::nullopt);
  EXPECT_EQ(next_step_of(other, start + 1s), "to ask for a place");
}

TEST(WaitPlan, GrantMessageIsDistrustedBelowTwoThirdsOfTtl) {
  // The ttl of 12 s counts from 990 ms. So two thirds of it are left until 4 s later, less the drift margin of 122 ms.
  WaitPlan plan = queued_plan(long_wait());
  // With such a long round trip, the message is not rejected for being late.
  plan.on_round_trip(2s);
  EXPECT_EQ(granted(plan, 990ms + 4s - 122ms, 1s), start + 990ms);
  WaitPlan late = queued_plan(long_wait());
  late.on_round_trip(2s);
  EXPECT_EQ(granted(late, 990ms + 4s - 122ms + 1ns, 1s), std::nullopt);
  EXPECT_EQ(next_step_of(late, start + 5s), "to ask for a place");
}

// A late message could hide a forward jump of the server's clock. If the jump is as large as the delay, the message
// looks as if it had arrived on time.
TEST(WaitPlan, LateGrantMessageIsDistrusted) {
  for (const LeaseClock::duration trip : {0ms, 60ms}) {
    const LeaseClock::duration room = 20ms + 2 * trip;
    WaitPlan plan = queued_plan(long_wait());
    plan.on_round_trip(trip);
    EXPECT_EQ(granted(plan, 1s + room, 1s), start + 990ms);
    WaitPlan late = queued_plan(long_wait());
    late.on_round_trip(trip);
    EXPECT_EQ(granted(late, 1s + room + 1ns, 1s), std::nullopt);
    EXPECT_EQ(next_step_of(late, start + 1s + room + 1ns), "to ask for a place");
  }
}

TEST(WaitPlan, GrantMessageIsDistrustedBeforeWaiterIsQueued) {
  WaitPlan plan(long_wait());
  EXPECT_EQ(granted(plan, 1s, 1s), std::nullopt);
  plan.on_busy(start, 1h);
  EXPECT_EQ(granted(plan, 1s, 1s), std::nullopt);
  plan.on_subscribed(start);
  EXPECT_EQ(granted(plan, 1s, 1s), std::nullopt);
  EXPECT_EQ(next_step_of(plan, start + 1s), "to ask for a place");
}

TEST(WaitPlan, GrantMessageIsDistrustedAfterFailedRequest) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_failure(start + 500ms, {});
  EXPECT_EQ(granted(plan, 501ms, 501ms), std::nullopt);
  EXPECT_EQ(next_step_of(plan, start + 501ms), "to ask for a place");
  plan.on_queued(start + 502ms, position_at(502ms));
  EXPECT_TRUE(granted(plan, 600ms, 590ms)) << "the server has told again";
}

TEST(WaitPlan, GrantMessageIsDistrustedAfterSubscriptionIsLostOrReplaced) {
  const auto lose = [](WaitPlan& plan) { plan.on_unsubscribed(start); };
  const auto not_had = [&](WaitPlan& plan) {
    lose(plan);
    plan.on_queued(start, position_at({}));
    plan.on_unsubscribed(start);
  };
  const auto had_again = [&](WaitPlan& plan) {
    lose(plan);
    // This reply may come from a different server than the one that the new subscription reaches.
    plan.on_queued(start, position_at({}));
    plan.on_subscribed(start);
  };
  const auto refused = [](WaitPlan& plan) { plan.on_subscription_refused(start); };
  const auto unsubscribed = [](WaitPlan& plan) {
    QueuePosition position = position_at({});
    position.subscribed = false;
    plan.on_queued(start, position);
  };
  const auto check = [](auto how) {
    WaitPlan plan = queued_plan(long_wait());
    how(plan);
    EXPECT_EQ(granted(plan, 1s, 990ms), std::nullopt);
    EXPECT_EQ(plan.next(start + 1s).step == WaitPlan::Step::listen, false);
  };
  check(lose);
  check(not_had);
  check(had_again);
  check(refused);
  check(unsubscribed);
}

TEST(WaitPlan, ExtremeTimesSaturate) {
  for (const bool queue : {false, true}) {
    WaitPlan::Config config = long_wait(std::numeric_limits<std::uint64_t>::max());
    config.queue = queue;
    config.start = Deadline::max();
    WaitPlan late(config);
    late.on_busy(Deadline::max(), Millis::max());
    EXPECT_EQ(next_step_of(late, Deadline::max()), "to give up");
    config.start = Deadline::min();
    WaitPlan early(config);
    early.on_busy(Deadline::min(), Millis::max());
    early.on_unsubscribed(Deadline::min());
    early.on_queued(Deadline::min(), position_at({}));
    EXPECT_EQ(next_step_of(early, Deadline::min()), "to listen");
    early.on_unsubscribed(Deadline::max());
    EXPECT_EQ(next_step_of(early, Deadline::max()), "to ask for the last time");
    config.give_up = Deadline::min();
    WaitPlan never(config);
    never.on_failure(Deadline::min(), {});
    EXPECT_EQ(next_step_of(never, Deadline::min()), "to give up");
  }
}

TEST(WaitPlan, WaiterSleepsAfterAnyReplyForAtMostAHeartbeat) {
  constexpr std::size_t maximum = std::numeric_limits<std::size_t>::max();
  for (const Millis ttl : {Millis(10ms), Millis(12s), Millis(24h)}) {
    for (const std::optional<Millis> remaining :
         {std::optional<Millis>(forever), std::optional(Millis::max() - 1ms), std::optional(Millis::min()),
          std::optional(-1ms), std::optional<Millis>()}) {
      for (const std::size_t ahead : {std::size_t{0}, std::size_t{10'000}, maximum}) {
        for (const bool foreign : {false, true}) {
          WaitPlan::Config config = long_wait();
          config.ttl = ttl;
          QueuePosition position = position_at({}, remaining, ahead);
          position.foreign = foreign;
          const WaitPlan plan = queued_plan(config, position);
          const Millis heartbeat = plan.lifetime() / 3;
          EXPECT_LE(listen_time(plan, start), heartbeat);
          const bool only_shows_life = remaining > 1h && !foreign;
          EXPECT_GE(listen_time(plan, start), only_shows_life ? heartbeat * 9 / 10 : Millis(2));
        }
      }
    }
  }
}

TEST(WaitPlan, AGrantMessageWithAnExtremeTimeNeverCountsFromTheFuture) {
  constexpr std::int64_t minimum = std::numeric_limits<std::int64_t>::min();
  constexpr std::int64_t maximum = std::numeric_limits<std::int64_t>::max();
  for (const std::int64_t reported : {minimum, std::int64_t{0}, maximum}) {
    for (const std::int64_t made : {minimum, std::int64_t{0}, maximum}) {
      for (const Deadline sent : {Deadline::min(), Deadline{}, Deadline::max()}) {
        for (const Deadline subscribed : {Deadline::min(), Deadline{}, Deadline::max()}) {
          QueuePosition position = position_at({});
          position.sent = sent;
          position.server_time = reported;
          WaitPlan plan = queued_plan(long_wait(), position);
          const auto from = plan.on_grant(subscribed, made);
          EXPECT_LE(from.value_or(subscribed), subscribed);
          // The message is trusted only if the grant has the same server time as the "queued" reply, and arrives at the
          // very time at which that request was sent. If the arithmetic saturates, either result is acceptable.
          const bool saturates = sent != Deadline{} || subscribed == Deadline::max();
          EXPECT_TRUE(saturates || from.has_value() == (reported == made && sent == subscribed))
              << reported << ' ' << made;
        }
      }
    }
  }
}

TEST(WaitPlan, TimelyGrantMessageWithShortTtlIsTrusted) {
  WaitPlan::Config config = long_wait();
  config.ttl = 10ms;
  config.margin = 2'100us;
  WaitPlan plan = queued_plan(config);
  EXPECT_EQ(granted(plan, 10ms, 10ms), start + 9'900us);
  WaitPlan stale = queued_plan(config);
  EXPECT_EQ(granted(stale, 12ms, 10ms), std::nullopt);
}

TEST(WaitPlan, ReservationIsClaimedAtOnce) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_reservation(start + 1ms);
  EXPECT_EQ(next_step_of(plan, start + 1ms), "to ask for a place");
}

TEST(WaitPlan, WaiterThatHasMissedOneReservationIsStillWoken) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_reservation(start);
  for (Deadline now = start + 2s; now < start + 10min;) {
    plan.on_queued(now, position_at(now - start));
    ASSERT_GT(listen_time(plan, now), WaitPlan::max_interval);
    now += listen_time(plan, now);
    ASSERT_EQ(next_step_of(plan, now), "to ask for a place");
  }
}

TEST(WaitPlan, WaiterThatHasMissedTwoReservationsPollsForTheRestOfItsWait) {
  WaitPlan plan = queued_plan(long_wait());
  plan.on_reservation(start);
  plan.on_queued(start + 2s, position_at(2s));
  plan.on_reservation(start + 3s);
  for (Deadline now = start + 5s; now < start + 10min;) {
    plan.on_queued(now, position_at(now - start));
    ASSERT_LE(listen_time(plan, now), WaitPlan::max_interval);
    now += listen_time(plan, now);
    ASSERT_EQ(next_step_of(plan, now), "to ask for its turn to be kept");
  }
}

}  // namespace
}  // namespace redlease
