// Tests the order of waiters at a quorum, whose servers keep no queue. The waiters of one Client queue up inside the
// process, and a Client that releases a lease lets other Clients go first.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "framework/failure_text.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/observer.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

using namespace std::chrono_literals;

// The result of a waiter that runs on another thread: the fence of its lease, or nothing if it got none. The waiter
// releases the lease at once. The tests compare these fences to learn the order of the grants.
using FutureFence = std::future<std::optional<FencingToken>>;

std::optional<Lease> wait_for_lease(Client& client, const std::string& name = "job", Millis limit = 50s,
                                    const std::stop_token& stop = {}) {
  LeaseOptions options{.ttl = 60s, .wait = limit};
  options.op_timeout = 10s;
  return client.try_acquire<Lease>(name, options, stop).lease();
}

FutureFence wait_in_thread(Client& client, Millis limit = 50s, const std::stop_token& stop = {}) {
  return std::async(std::launch::async, [&client, limit, stop] {
    const auto lease = wait_for_lease(client, "job", limit, stop);
    return lease ? lease->fencing_token() : std::nullopt;
  });
}

// Counts the waits that have started, and the threads that have sent a request and found the lease busy.
class WaitCounter final : public Observer {
 public:
  void on_event(const Event& event) noexcept override {
    if (event.kind == Event::Kind::wait_started) ++waits_;
    if (event.kind != Event::Kind::busy) return;
    const std::scoped_lock lock(mutex_);
    requesters_.insert(std::this_thread::get_id());
  }
  int waits() const { return waits_; }
  std::size_t requesters() {
    const std::scoped_lock lock(mutex_);
    return requesters_.size();
  }

 private:
  std::atomic<int> waits_{0};
  std::mutex mutex_;
  std::set<std::thread::id> requesters_;
};

class QuorumLocalQueue : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(held && servers.renew_until_all_hold(*held)); }

  FutureFence enqueue(Millis limit = 50s, const std::stop_token& stop = {}) {
    const int before = counter->waits();
    FutureFence fence = wait_in_thread(client, limit, stop);
    EXPECT_TRUE(eventually([&] { return counter->waits() > before && counter->requesters() > 0; }));
    // The waiter joins the local queue just after the event `wait_started`, so we give it time to do that.
    std::this_thread::sleep_for(250ms);
    return fence;
  }
  void expect_turn_of(FutureFence& second) {
    EXPECT_TRUE(eventually([&] { return counter->requesters() == 2; }));
    held.reset();
    EXPECT_TRUE(second.get());
  }

  QuorumServers servers{3};
  const std::shared_ptr<WaitCounter> counter{std::make_shared<WaitCounter>()};
  Client holder{servers.url(), without_quarantine()};
  Client client{servers.url(), without_quarantine({.observer = counter})};
  std::optional<Lease> held{wait_for_lease(holder)};
};

TEST_F(QuorumLocalQueue, OnlyFirstWaiterSendsRequestsAndAllAreServedInOrder) {
  FutureFence waiters[]{enqueue(), enqueue(), enqueue(), enqueue()};
  EXPECT_EQ(counter->requesters(), 1U);
  FencingToken previous = held->fencing_token().value();
  held.reset();
  for (FutureFence& waiter : waiters) {
    const FencingToken fence = waiter.get().value();
    EXPECT_GT(fence, previous);
    previous = fence;
  }
}

TEST_F(QuorumLocalQueue, WaiterDoesNotDelayOtherNames) {
  FutureFence first = enqueue(20s);
  EXPECT_TRUE(wait_for_lease(client, "other"));
  held.reset();
  EXPECT_TRUE(first.get());
}

TEST_F(QuorumLocalQueue, StoppedWaiterPassesItsTurnOn) {
  std::stop_source stop;
  FutureFence first = enqueue(50s, stop.get_token()), second = enqueue();
  stop.request_stop();
  EXPECT_FALSE(first.get());
  expect_turn_of(second);
}

TEST_F(QuorumLocalQueue, TimedOutWaiterPassesItsTurnOn) {
  FutureFence first = enqueue(1'500ms), second = enqueue();
  EXPECT_FALSE(first.get());
  expect_turn_of(second);
}

TEST_F(QuorumLocalQueue, WaiterStoppedBeforeItsTurnSendsNothing) {
  std::stop_source stop;
  FutureFence first = enqueue(), second = enqueue(50s, stop.get_token()), third = enqueue();
  stop.request_stop();
  EXPECT_FALSE(second.get());
  EXPECT_FALSE(eventually([&] { return counter->requesters() > 1; }, 200ms));
  held.reset();
  EXPECT_LT(first.get().value(), third.get().value());
}

TEST_F(QuorumLocalQueue, WaiterTimedOutBeforeItsTurnReportsBusy) {
  FutureFence first = enqueue();
  LeaseOptions options{.ttl = 60s, .wait = 300ms};
  options.op_timeout = 10s;
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", options)), "busy");
  held.reset();
  EXPECT_TRUE(first.get());
}

// A Client that releases a lease must let another Client's waiter go first. These tests hold the rival's requests back
// for a while, so the releasing Client would win if it sent its next request right after the release.
class QuorumFairness : public ::testing::Test {
 protected:
  std::string url_through(std::deque<FaultProxy>& proxies, Millis each_way) {
    std::vector<std::string> urls;
    for (std::size_t i = 0; i < servers.size(); ++i) {
      proxies.emplace_back(servers[i].unix_url()).delay(each_way);
      urls.push_back(proxies.back().url());
    }
    return quorum_url(urls);
  }
  void release_to_subscribers(long long count) {
    for (std::size_t i = 0; i < servers.size(); ++i) {
      RawClient raw(servers[i].unix_url());
      const auto subscribers = [&] {
        return raw.command({"PUBSUB", "NUMSUB", "redlease:notify:free:job"}).elements.at(1).integer;
      };
      EXPECT_TRUE(eventually([&] { return subscribers() == count; }, 20s));
    }
    EXPECT_TRUE(servers.renew_until_all_hold(held.value()));
    // This renewal takes a round trip, during which the Clients receive the confirmations of their subscriptions.
    EXPECT_EQ(held->renew(), RenewOutcome::renewed);
    for (FaultProxy& proxy : rival_proxies) proxy.withhold_requests();
    EXPECT_EQ(held->release(), ReleaseOutcome::released);
  }
  void expect_rival_first(FutureFence& rival, FutureFence& own) {
    std::this_thread::sleep_for(delay * 3 / 2);
    for (FaultProxy& proxy : rival_proxies) proxy.heal();
    EXPECT_LT(rival.get().value(), own.get().value());
  }

  static constexpr Millis delay{200};
  QuorumServers servers{3};
  std::deque<FaultProxy> own_proxies, rival_proxies;
  Client releasing{url_through(own_proxies, delay), without_quarantine()};
  Client other{url_through(rival_proxies, 0ms), without_quarantine()};
  std::optional<Lease> held{wait_for_lease(releasing)};
};

TEST_F(QuorumFairness, ReleasingClientLetsAnotherGoBeforeItsNextAcquire) {
  FutureFence rival = wait_in_thread(other);
  release_to_subscribers(1);
  FutureFence again = wait_in_thread(releasing);
  expect_rival_first(rival, again);
}

TEST_F(QuorumFairness, ReleasingClientLetsAnotherGoBeforeItsOwnWaiter) {
  FutureFence own = wait_in_thread(releasing), rival = wait_in_thread(other);
  release_to_subscribers(2);
  expect_rival_first(rival, own);
}

}  // namespace
}  // namespace redlease::inline v0
