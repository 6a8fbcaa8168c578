// Tests basic properties of a Client of a quorum: growing fences, the key prefix, fork(), and reloading scripts.
#include <gtest/gtest.h>

#include <string>

#include "framework/failure_text.hpp"
#include "framework/process/children.hpp"
#include "framework/process/in_child.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0 {
namespace {

class QuorumClient : public ::testing::Test {
 protected:
  QuorumServers servers;
  Client client{servers.url(), without_quarantine()};
};

TEST_F(QuorumClient, FencesGrowWhicheverServersReply) {
  FencingToken last{0};
  for (std::size_t i = 0; i < 3 * servers.size(); ++i) {
    RedisServer &one = servers[i % servers.size()], &other = servers[(i + 2) % servers.size()];
    one.pause();
    other.pause();
    auto lease = client.try_acquire<Lease>("job", {.ttl = Millis(3'000), .wait = Millis(10'000)}).lease();
    one.resume();
    other.resume();
    ASSERT_TRUE(lease);
    ASSERT_GT(*lease->fencing_token(), last);
    last = *lease->fencing_token();
    ASSERT_EQ(lease->release(), ReleaseOutcome::released);
  }
}

TEST_F(QuorumClient, ThePrefixIsPartOfTheKeys) {
  ClientOptions options = without_quarantine();
  options.key_prefix = "app:";
  Client prefixed(servers.url(), options);
  auto lease = prefixed.try_acquire<Lease>("job").lease();
  ASSERT_TRUE(lease);
  EXPECT_TRUE(servers.renew_until_all_hold(*lease, "app:"));
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job")), "");
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("app:job")), "busy");
}

TEST_F(QuorumClient, AForkedChildHasConnectionsOfItsOwnAndNoLease) {
  auto lease = client.try_acquire<Lease>("job", long_lease).lease();
  ASSERT_TRUE(lease);
  const auto statuses = run_children(4, [&](int i) {
    require(!lease->held(), "the child holds the lease");
    require(failure_of(client.try_acquire<Lease>("job", long_lease)) == "busy", "not busy");
    for (int round = 0; round < 20; ++round) {
      const std::string failure = failure_of(client.try_acquire<Lease>("child-" + std::to_string(i), long_lease));
      require(failure.empty(), failure);
    }
  });
  EXPECT_EQ(statuses, std::vector<int>(4, 0));
  EXPECT_EQ(lease->renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease->release(), ReleaseOutcome::released);
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("job", long_lease)), "");
}

// If the servers grant different fences, an acquire sends a second script, which raises the lower ones. After a SCRIPT
// FLUSH, the servers reply NOSCRIPT to that script too, and the Client must send its text.
TEST_F(QuorumClient, ServersThatForgetTheScriptsAreSentThemAgain) {
  const std::string meta = detail::helper_name("job", detail::meta_suffix);
  std::uint64_t fence = std::uint64_t{1} << 51;
  for (int i = 0; i < 10; ++i) {
    for (std::size_t j = 0; j < servers.size(); ++j) {
      RawClient raw(servers[j].unix_url());
      raw.command({"SCRIPT", "FLUSH"});
      // Each server gets a different last fence, so the Client has to raise the fences to the highest one.
      raw.set(meta, "v1 " + std::to_string(fence += 1'000) + " another 0 ");
    }
    auto lease = client.try_acquire<Lease>("job", long_lease).lease();
    ASSERT_TRUE(lease) << "in round " << i;
    EXPECT_EQ(lease->release(), ReleaseOutcome::released);
  }
}

}  // namespace
}  // namespace redlease::inline v0
