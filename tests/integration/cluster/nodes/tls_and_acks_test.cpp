// Tests leases on a cluster that uses TLS, with and without acknowledgements from replicas.
#include <atomic>
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/test_kit.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// All tests share one cluster, and must leave it as they found it. The exception is the last test, which kills a node.
class ClusterOverTls : public ::testing::Test {
 protected:
  struct SharedCluster {
    const TempDir dir;
    const TestCertificate certificate{dir.path() + "/node", {.name = "localhost", .san = "IP:127.0.0.1"}};
    // Automatic failover is turned off, so that a slow test machine cannot trigger one.
    TestCluster cluster{3, true, &certificate, {"cluster-replica-no-failover yes"}};
  };
  static SharedCluster& shared_cluster() {
    static SharedCluster shared;
    return shared;
  }
  static ClientOptions trusting(unsigned acks = 0) {
    ClientOptions options;
    options.tls.ca_file = shared_cluster().certificate.cert_file;
    options.acks = acks;
    options.call_timeout = 10s;
    return options;
  }
  bool replica_has(const Lease& lease, std::size_t primary) {
    RawClient replica(cluster.node(primary + 3).unix_url());
    replica.command({"READONLY"});
    // After a slot has moved, the replica answers MOVED until it has heard of the move from the other nodes.
    RawReply reply;
    const auto serves_the_slot = [&] {
      reply = replica.command({"GET", lease.key().str()});
      return reply.kind != RawReply::Kind::error;
    };
    EXPECT_TRUE(eventually(serves_the_slot, 30s)) << reply.text;
    return reply.text == lease.token().str();
  }

  TestCluster& cluster{shared_cluster().cluster};
  const std::string key{cluster.key_at(0)};
};

TEST_F(ClusterOverTls, LeasesAreWaitedForAndFollowTheirSlots) {
  // The URL names only one node, so the client has to discover the others.
  Client client(cluster.url(2), trusting());
  for (std::size_t i = 0; i < 3; ++i)
    EXPECT_EQ(acquire_lease(client, cluster.key_at(i), with_op_timeout(10s)).release(), ReleaseOutcome::released);
  LeaseGuard guard(client, key, with_op_timeout(3s, 9s));
  std::atomic<bool> had_turn{false};
  std::jthread waiter([&] {
    had_turn = outcome_of(client.try_acquire<Lease>(key, {.ttl = 15s, .wait = 60s})) == AcquireOutcome::acquired;
  });
  ASSERT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 1; }));
  cluster.move(key, 1);
  const Deadline deadline = guard.deadline();
  EXPECT_TRUE(eventually([&] { return guard.deadline() > deadline; }, 10s));
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
  waiter.join();
  EXPECT_TRUE(had_turn);
  cluster.move(key, 0);
}

TEST_F(ClusterOverTls, ANodeThatIsNotTrustedGetsNothing) {
  Client client(cluster.url());
  EXPECT_EQ(error_of(client.try_acquire<Lease>(key, {.op_timeout = 8s})).code, Errc::tls_failed);
}

TEST_F(ClusterOverTls, VerifyNameAppliesToDiscoveredNodes) {
  ClientOptions options = trusting();
  options.tls.server_name = "elsewhere.example";
  Client strict(cluster.url(2), options);
  EXPECT_EQ(error_of(strict.try_acquire<Lease>(key, {.op_timeout = 8s})).code, Errc::tls_failed);
  options.tls.verify_name = false;
  Client lenient(cluster.url(2), options);
  EXPECT_EQ(acquire_lease(lenient, key, with_op_timeout(10s)).release(), ReleaseOutcome::released);
}

TEST_F(ClusterOverTls, WithAcksTheReplicaOfTheSlotHasTheLease) {
  Client client(cluster.url(), trusting(1));
  for (std::size_t i = 0; i < 3; ++i) {
    Lease lease = acquire_lease(client, cluster.key_at(i), with_op_timeout(10s));
    EXPECT_TRUE(replica_has(lease, i));
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
    EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  }
  const Lease elsewhere = acquire_lease(client, cluster.key_at(1), with_op_timeout(10s));
  const ServerPause hung(cluster.node(3));
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(4s)));
  EXPECT_EQ(error.code, Errc::too_few_acks) << error.detail;
  expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(cluster.port(0)));
  EXPECT_FALSE(RawClient(cluster.node(0).unix_url()).exists(key));
  EXPECT_EQ(acquire_lease(client, cluster.key_at(2), with_op_timeout(10s)).release(), ReleaseOutcome::released)
      << "the other replicas are there";
}

TEST_F(ClusterOverTls, WithAcksALeaseGoesWithItsSlot) {
  Client client(cluster.url(), trusting(1)), other(cluster.url(), trusting());
  Lease lease = acquire_lease(client, key, with_op_timeout(10s, 60s));
  for (const std::size_t to : {1U, 0U}) {
    cluster.move(key, to);
    EXPECT_EQ(outcome_of(other.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
    EXPECT_TRUE(replica_has(lease, to));
  }
}

TEST_F(ClusterOverTls, WithAcksAFailoverForgetsNoLease) {
  Client client(cluster.url(), trusting(1));
  ASSERT_TRUE(eventually(
      [&] { return outcome_of(client.try_acquire<Lease>(key, with_op_timeout(4s))) == AcquireOutcome::acquired; }, 20s))
      << "the replica does not come back";
  LeaseGuard guard(client, key, with_op_timeout(10s, 60s));
  Lease lease = acquire_lease(client, "{" + key + "}:other", with_op_timeout(10s, 60s));
  RawClient(cluster.node(3).unix_url()).config_set("cluster-replica-no-failover", "no");
  cluster.node(0).kill();
  ASSERT_TRUE(eventually([&] { return cluster.owner(key, 1) == 3; }, 30s));
  Client without(cluster.url(), trusting());
  EXPECT_EQ(outcome_of(without.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_EQ(outcome_of(without.try_acquire<Lease>(lease.key(), with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_TRUE(guard.held());
}

}  // namespace
}  // namespace redlease
