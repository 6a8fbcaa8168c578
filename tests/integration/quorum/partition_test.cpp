// Tests a quorum in a network partition, where Clients reach different servers, and requests may arrive late.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// One side of a partition: a Client that reaches each server through its own proxy, so that a test can cut it off from
// some servers.
class Side {
 public:
  explicit Side(QuorumServers& servers) {
    std::vector<std::string> urls;
    for (std::size_t i = 0; i < servers.size(); ++i) urls.push_back(proxies_.emplace_back(servers[i].url()).url());
    client_ = std::make_unique<Client>(quorum_url(urls), without_quarantine());
  }
  Client& client() { return *client_; }
  void reach_only(const std::set<std::size_t>& servers) {
    for (std::size_t i = 0; i < proxies_.size(); ++i) proxies_[i].stall(!servers.contains(i));
  }

 private:
  std::deque<FaultProxy> proxies_;
  std::unique_ptr<Client> client_;
};

class QuorumSplit : public ::testing::Test {
 protected:
  QuorumServers servers{3};
  Side here{servers}, there{servers};
};

TEST_F(QuorumSplit, ClientsThatReachDifferentMajoritiesExcludeEachOther) {
  here.reach_only({0, 1});
  there.reach_only({1, 2});
  const LeaseOptions options{.ttl = 30s, .op_timeout = 1s};
  FencingToken last{};
  Side *holder = &here, *other = &there;
  for (int turn = 0; turn < 4; ++turn) {
    Lease lease = lease_of(holder->client().try_acquire<Lease>("job", options));
    EXPECT_GT(*lease.fencing_token(), last);
    last = *lease.fencing_token();
    EXPECT_EQ(outcome_of(other->client().try_acquire<Lease>("job", options)), AcquireOutcome::busy);
    EXPECT_TRUE(lease.held());
    lease.release();
    std::swap(holder, other);
  }
}

TEST_F(QuorumSplit, HolderInMinorityIsNotifiedBeforeAnotherAcquires) {
  LeaseGuard guard(here.client(), "job", {.ttl = 1'500ms, .wait = 10s});
  std::atomic<Deadline> stopped_at{Deadline::max()};
  const std::stop_callback on_stop(guard.stop_token(), [&] { stopped_at = LeaseClock::now(); });
  here.reach_only({0});
  there.reach_only({1, 2});
  const Lease next = lease_of(there.client().try_acquire<Lease>("job", {.ttl = 30s, .wait = 20s}));
  const Deadline acquired_at = LeaseClock::now();
  EXPECT_FALSE(guard.held());
  ASSERT_TRUE(eventually([&] { return stopped_at.load() != Deadline::max(); }));
  EXPECT_LT(stopped_at.load(), acquired_at);
  EXPECT_GT(next.fencing_token(), guard.fencing_token());
  EXPECT_NE(outcome_of(here.client().try_acquire<Lease>("job", {.op_timeout = 300ms})), AcquireOutcome::acquired);
}

TEST_F(QuorumSplit, AcquireThatArrivesAfterItsReleaseIsReleasedAgain) {
  FaultProxy proxy(servers[0].url());
  Client client(quorum_url({proxy.url(), servers[1].url(), servers[2].url()}), without_quarantine());
  ASSERT_TRUE(client.ping().has_value());
  proxy.withhold_requests();
  // The first server does not answer this request in time, so the Client will replace its connection to that server.
  (void)client.try_acquire<Lease>("overdue", {.op_timeout = 100ms});
  Lease lease = lease_of(client.try_acquire<Lease>("job", {.ttl = 1h, .op_timeout = 3s}));
  std::this_thread::sleep_for(200ms);
  ASSERT_TRUE(eventually([&] { return client.ping().has_value() && proxy.connections() > 1; }));
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  // The Client retries the release at the first server immediately, so a short sleep is enough.
  std::this_thread::sleep_for(20ms);
  // A new grant makes the server forget that the first token was revoked, so it will accept the delayed acquire.
  (void)lease_of(client.try_acquire<Lease>("job"));
  std::this_thread::sleep_for(2s);
  proxy.heal();
  ASSERT_TRUE(eventually([&] { return servers.holding("job", lease.token().str()) == 1; }));
  EXPECT_TRUE(eventually([&] { return servers.holding("job", lease.token().str()) == 0; }));
}

// Two rivals have one server each, so the first attempt fails. Its request to the remaining server is delayed on a
// connection that breaks. The release that ends the attempt is answered on a new connection, which proves nothing about
// that request. So the Client must remember the request, and remove the key that it creates after the lease has ended.
TEST_F(QuorumSplit, DelayedRequestOfAFailedAttemptLeavesNoKey) {
  RawClient first(servers[0].url()), second(servers[1].url()), third(servers[2].url());
  std::optional<ScriptedServer::Command> delayed;
  const ScriptedServer relay([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "SUBSCRIBE") return "-ERR this relay passes on no messages\r\n";
    if (!delayed && std::ranges::count(command, "job") > 0) {
      delayed = command;
      return std::string(hang_up);
    }
    return relayed(command, first.command(command));
  });
  Client client(quorum_url({relay.url(), servers[1].url(), servers[2].url()}), without_quarantine());
  (void)lease_of(client.try_acquire<Lease>("loads the scripts"));
  std::this_thread::sleep_for(1s);  // The Client may now replace a connection without a backoff.
  second.command({"SET", "job", "a rival that soon leaves", "PX", "2"});
  third.set("job", "a rival that stays");

  (void)lease_of(client.try_acquire<Lease>("job", {.ttl = 1h, .wait = 10s, .op_timeout = 3s}));
  std::this_thread::sleep_for(500ms);
  // A new grant makes the server forget which token was released before, so it will accept the delayed request.
  (void)lease_of(client.try_acquire<Lease>("job"));
  std::this_thread::sleep_for(500ms);
  RawClient raw(servers[0].url());
  raw.command(delayed.value());
  ASSERT_TRUE(raw.exists("job"));
  EXPECT_TRUE(eventually([&] { return !raw.exists("job"); }));
}

}  // namespace
}  // namespace redlease
