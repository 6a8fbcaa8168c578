// Tests that each loss is reported once to on_lost and to the observers, even if the lease is released before anything
// has noticed the loss, or if only the reply to the release reveals it.
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "framework/fixtures/each_backend.hpp"
#include "framework/polled_clock.hpp"

namespace redlease::each_backend {
namespace {

using Causes = std::vector<LossCause>;

struct LossEvents : Observer {
  void on_event(const Event& event) noexcept override {
    if (event.kind == Event::Kind::lost) causes.push_back(event.loss.value());
  }
  Causes causes;
};

struct LossAtRelease : OneServer {
  void expect_told_once(LossCause cause, std::size_t names = 1) {
    EXPECT_EQ(called, Causes{cause}) << "when the release has returned";
    called.clear();
    expect_only_observers_told(cause, names);
  }
  void expect_only_observers_told(LossCause cause, std::size_t names = 1) {
    sleep_for(1s);
    EXPECT_EQ(called, Causes{});
    EXPECT_EQ(events->causes, Causes(names, cause));
    EXPECT_EQ(metrics->snapshot().held, 0U);
    events->causes.clear();
  }

  // Advancing this clock simulates a pause of the process, after which the test's thread runs before the Renewer does.
  PolledClock clock;
  Causes called;
  const std::shared_ptr<LossEvents> events{std::make_shared<LossEvents>()};
  const Client paused{url, {.observer = {events, metrics}, .clock = &clock}};
  LeaseOptions options{.on_lost = [this](LossCause cause) { called.push_back(cause); }};
};

TEST_F(LossAtRelease, EachEndOfAGuardCallsOnLostAfterAPause) {
  using End = std::function<void(std::optional<Guard>&)>;
  const std::vector<End> ends{
      [](auto& guard) { guard.reset(); },
      [](auto& guard) { EXPECT_EQ(guard->release(), ReleaseOutcome::not_held); },
      [&](auto& guard) { *guard = other.acquire("next"); },
  };
  for (const auto& target : {multi_lease("a"), multi_lease("a", "b")}) {
    for (const bool await_release : {true, false}) {
      for (const End& end : ends) {
        options.await_release = await_release;
        std::optional<Guard> guard = paused.acquire(target, options);
        clock.advance(1min);
        end(guard);
        expect_told_once(LossCause::deadline, target.keys().size());
      }
    }
  }
}

TEST_F(LossAtRelease, LossThatOnlyTheReplyShowsIsToldBeforeTheReleaseReturns) {
  std::optional<LeaseGuard> gone = paused.acquire("a", options);
  break_lease("a");
  EXPECT_EQ(gone->release(), ReleaseOutcome::not_held);
  EXPECT_EQ(called, Causes{LossCause::gone});
  EXPECT_EQ(gone->loss(), LossCause::gone);
  EXPECT_EQ(gone->release(), ReleaseOutcome::not_held);
  gone.reset();
  expect_told_once(LossCause::gone);

  std::optional<Guard> taken = paused.acquire(multi_lease("a", "b"), options);
  break_lease("b");
  const LeaseGuard successor{other, "b"};
  taken.reset();
  expect_told_once(LossCause::taken);
  EXPECT_EQ(metrics->snapshot().lost_gone, 1U);
  EXPECT_EQ(metrics->snapshot().lost_taken, 1U);
  EXPECT_EQ(metrics->snapshot().hold_time.count, 3U);
}

TEST_F(LossAtRelease, DestructorCallsOnLostAfterARestart) {
  std::optional<LeaseGuard> guard = paused.acquire("a", options);
  servers.primary().restart(sim::Node::Data::lost);
  sleep_for(1s);
  ASSERT_TRUE(guard->held());
  guard.reset();
  expect_told_once(LossCause::gone);
}

TEST_F(LossAtRelease, AssignmentCallsOnLostBeforeTheNewLeaseMovesIn) {
  std::optional<LeaseGuard> guard;
  options.on_lost = [&](LossCause cause) {
    EXPECT_EQ(guard->key().str(), "a");
    EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
    called.push_back(cause);
  };
  guard = paused.acquire("a", options);
  break_lease("a");
  *guard = other.acquire("b");
  EXPECT_TRUE(guard->held());
  expect_told_once(LossCause::gone);
}

TEST_F(LossAtRelease, LossThatAQueuedReleaseShowsGoesOnlyToTheObservers) {
  options.await_release = false;
  std::optional<LeaseGuard> guard = paused.acquire("a", options);
  break_lease("a");
  guard.reset();
  expect_only_observers_told(LossCause::gone);
}

TEST_F(LossAtRelease, LossThatWasNoticedEarlierIsNotToldAgain) {
  LeaseGuard guard{paused, "a", options};
  clock.advance(1min);
  sleep_for(1s);
  guard.release();
  expect_told_once(LossCause::deadline);
}

TEST_F(LossAtRelease, OnLostMayReleaseTheGuardWhoseDestructorWaitsForIt) {
  for (const auto& target : {multi_lease("a"), multi_lease("a", "b")}) {
    Guard* ending = nullptr;
    options.on_lost = [&](LossCause cause) {
      sleep_for(2s);
      EXPECT_EQ(ending->release(), ReleaseOutcome::not_held);
      called.push_back(cause);
    };
    {
      Guard guard = paused.acquire(target, options);
      ending = &guard;
      clock.advance(1min);
      sleep_for(1s);  // on_lost begins meanwhile
    }
    expect_told_once(LossCause::deadline, target.keys().size());
  }
}

TEST_F(LossAtRelease, OnLostMayDestroyTheGuardThatIsBeingReleased) {
  std::unique_ptr<LeaseGuard> guard;
  options.on_lost = [&](LossCause cause) {
    EXPECT_EQ(guard->loss(), cause);
    guard.reset();
    called.push_back(cause);
  };
  guard = std::make_unique<LeaseGuard>(paused, "a", options);
  clock.advance(1min);
  EXPECT_EQ(guard->release(), ReleaseOutcome::not_held);
  expect_told_once(LossCause::deadline);
}

TEST_F(LossAtRelease, OnLostMayDestroyTheGuardThatIsAssignedTo) {
  std::optional<LeaseGuard> guard;
  options.on_lost = [&](LossCause) { guard.reset(); };
  guard = paused.acquire("a", options);
  LeaseGuard next = other.acquire("b");
  clock.advance(1min);
  guard = std::move(next);
  EXPECT_FALSE(guard || info("b").held);
}

}  // namespace
}  // namespace redlease::each_backend
