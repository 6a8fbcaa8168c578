// Tests that events and errors carry all that a log line needs, such as the key, the server, the fence and the reason
// for a loss.
#include <unistd.h>

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Keeps a copy of the latest event of each kind.
class LatestEvents final : public Observer {
 public:
  struct Copy {
    std::string key, server, holder, label, error;
    std::optional<FencingToken> fence;
    std::chrono::nanoseconds elapsed;
  };

  void on_event(const Event& e) noexcept override {
    const std::scoped_lock lock(mutex_);
    latest_[e.kind] = {std::string(e.key),
                       std::string(e.server),
                       std::string(e.holder),
                       std::string(e.label),
                       e.error != nullptr ? e.error->detail : "",
                       e.fence,
                       e.elapsed};
  }
  // Waits until there is an event of this kind, and then removes and returns it.
  Copy take(Event::Kind kind) {
    std::map<Event::Kind, Copy>::node_type found;
    const auto has_come = [&] {
      const std::scoped_lock lock(mutex_);
      found = latest_.extract(kind);
      return !found.empty();
    };
    if (!eventually(has_come, 20s)) throw std::runtime_error("no event " + std::string(to_string(kind)));
    return found.mapped();
  }

 private:
  std::mutex mutex_;
  std::map<Event::Kind, Copy> latest_;
};

class EventContents : public ::testing::Test {
 protected:
  void expect_event(Event::Kind kind, std::optional<FencingToken> fence, const std::string& label) {
    SCOPED_TRACE(to_string(kind));
    const LatestEvents::Copy event = events->take(kind);
    EXPECT_EQ(event.key, "job");
    EXPECT_EQ(event.server, client.server());
    EXPECT_EQ(event.fence, fence);
    EXPECT_TRUE(event.holder.ends_with(":" + std::to_string(::getpid()))) << event.holder;
    EXPECT_EQ(event.label, label);
  }

  void refuse_renewals() { raw.config_set("min-replicas-to-write", "1"); }
  void expect_reason(const std::string& text) {
    for (const std::string& part : std::vector<std::string>{"\"job\"", client.server(), "deadline passed",
                                                            "ttl 3000 ms", "last renewal failed", "NOREPLICAS"}) {
      EXPECT_TRUE(contains(text, part)) << part << " is not in: " << text;
    }
    EXPECT_FALSE(contains(text, "paused")) << text;
  }

  RedisServer server;
  RawClient raw{server.url()};
  const std::shared_ptr<LatestEvents> events{std::make_shared<LatestEvents>()};
  const Client client{server.url(), {.key_prefix = "app:", .observer = events}};
};

TEST_F(EventContents, EventsOfALeaseCarryFenceHolderAndLabel) {
  Lease lease = acquire_lease(client, "job", {.label = "first run"});
  expect_event(Event::Kind::acquired, lease.fencing_token(), "first run");
  (void)lease.renew();
  expect_event(Event::Kind::renewed, lease.fencing_token(), "first run");
  busy_of(client.try_acquire<Lease>("job", {.label = "rival"}));
  expect_event(Event::Kind::busy, std::nullopt, "first run");
  lease.release();
  expect_event(Event::Kind::released, lease.fencing_token(), "first run");
  lease = acquire_lease(client, "job");
  lease.abandon();
  expect_event(Event::Kind::abandoned, lease.fencing_token(), "");
}

TEST_F(EventContents, BackgroundEventsOfAGuardCarryFenceHolderAndLabel) {
  const LeaseGuard guard(client, "job", {.ttl = 3s, .label = "first run"});
  expect_event(Event::Kind::acquired, guard.fencing_token(), "first run");
  expect_event(Event::Kind::renewed, guard.fencing_token(), "first run");
  refuse_renewals();
  expect_event(Event::Kind::renew_failed, guard.fencing_token(), "first run");
  expect_event(Event::Kind::lost, guard.fencing_token(), "first run");
}

TEST_F(EventContents, GuardGivesItsLabelToALeaseWhoseRenewalHasFailed) {
  Lease lease = acquire_lease(client, "job");
  refuse_renewals();
  ASSERT_NE(lease.renew(), RenewOutcome::renewed);
  raw.config_set("min-replicas-to-write", "0");
  LeaseGuard guard(client, std::move(lease), {.label = "taken over"});
  const FencingToken fence = guard.fencing_token();
  guard.release();
  expect_event(Event::Kind::released, fence, "taken over");
}

TEST_F(EventContents, LossOfAGuardNamesServerTtlAndLastRenewalError) {
  LeaseGuard guard(client, "job", {.ttl = 3s});
  refuse_renewals();
  expect_reason(events->take(Event::Kind::lost).error);
  try {
    guard.ensure_held();
    ADD_FAILURE() << "it is lost";
  } catch (const LeaseLost& lost) {
    expect_reason(lost.what());
  }
  EXPECT_EQ(guard.release(), ReleaseOutcome::not_held);
  expect_reason(guard.last_error().detail);
}

TEST_F(EventContents, FailedRenewalReportsTheTimeThatItTook) {
  FaultProxy proxy(server.url());
  proxy.delay(20ms);
  const LeaseGuard guard(Client(proxy.url(), {.observer = events}), "job", {.ttl = 3s, .op_timeout = 1s});
  refuse_renewals();
  const auto elapsed = events->take(Event::Kind::renew_failed).elapsed;
  EXPECT_GE(elapsed, 40ms);
  EXPECT_LT(elapsed, 500ms);
}

// With this stop_before, the guard asks its work to stop while a renewal is in flight. From then on, the lease's own
// timer has to time that renewal out, and the observer must still get `renew_failed`.
TEST_F(EventContents, RenewalThatIsInFlightAtTheStopSignalIsReportedWhenItTimesOut) {
  LeaseOptions options{.ttl = 3s, .op_timeout = 1s};
  options.stop_before = 1500ms;
  const LeaseGuard guard(client, "job", options);
  events->take(Event::Kind::renewed);
  server.pause();
  const LatestEvents::Copy failure = events->take(Event::Kind::renew_failed);
  EXPECT_TRUE(contains(failure.error, "did not reply in time")) << failure.error;
  EXPECT_GE(failure.elapsed, 1s);
  EXPECT_TRUE(guard.held()) << "this is the failure of a later renewal";
}

TEST_F(EventContents, LossOfALeaseNamesServerTtlAndLastRenewalError) {
  Lease lease = acquire_lease(client, "job", {.ttl = 3s});
  refuse_renewals();
  EXPECT_EQ(lease.renew(), RenewOutcome::unavailable);
  std::this_thread::sleep_for(3s);
  EXPECT_EQ(lease.renew(), RenewOutcome::lost);
  expect_reason(lease.last_error().detail);
  EXPECT_EQ(lease.release(), ReleaseOutcome::not_held);
  expect_reason(lease.last_error().detail);
  expect_reason(events->take(Event::Kind::lost).error);
}

TEST_F(EventContents, LossNamesNoErrorThatALaterRenewalHasOvercome) {
  const LeaseGuard guard(client, "job", {.ttl = 3s});
  refuse_renewals();
  events->take(Event::Kind::renew_failed);
  raw.config_set("min-replicas-to-write", "0");
  events->take(Event::Kind::renewed);
  raw.del("app:job");
  const std::string text = events->take(Event::Kind::lost).error;
  EXPECT_TRUE(contains(text, "no longer has it") && !contains(text, "NOREPLICAS")) << text;
}

TEST_F(EventContents, EachOfSeveralObserversGetsTheEvents) {
  std::string log;
  const auto logger = std::make_shared<Logger>([&](Logger::Level, std::string_view line) { log += line; });
  const Lease lease = acquire_lease(Client("memory:", {.observer = {events, nullptr, logger}}), "job");
  EXPECT_EQ(events->take(Event::Kind::acquired).fence, lease.fencing_token());
  EXPECT_TRUE(log.starts_with("acquired key=\"job\" server=memory: fence=" + std::to_string(fence_of(lease)))) << log;
}

}  // namespace
}  // namespace redlease
