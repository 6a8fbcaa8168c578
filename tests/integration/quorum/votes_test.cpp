// Tests which of a quorum's URLs count towards a majority, that is, have a vote. If two URLs lead to the same server,
// neither has a vote, and a replica has none either.
#include <gtest/gtest.h>

#include <filesystem>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "framework/clients/blocking_backend.hpp"
#include "framework/contains.hpp"
#include "framework/failure_text.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/test_kit.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/quorum/quorum_nodes.hpp"

namespace redlease::inline v0 {
namespace {

using namespace testing_support;

TEST(QuorumVotes, TwoUrlsOfOneServerHaveNoVoteAndAreBothNamed) {
  QuorumServers servers(4);
  const std::string twice = servers[0].url();
  Client three(quorum_url({servers[0].unix_url(), twice, servers[1].unix_url()}), without_quarantine());
  // The Client connects to all URLs in parallel, so its first call may not know yet that two lead to the same server.
  std::string failure;
  EXPECT_TRUE(
      eventually([&] { return contains(failure = failure_of(three.try_acquire<Lease>("job")), "same server"); }));
  EXPECT_TRUE(contains(failure, servers[0].socket_path())) << failure;
  EXPECT_TRUE(contains(failure, std::to_string(servers[0].port()))) << failure;

  Client five(
      quorum_url({servers[0].unix_url(), twice, servers[1].unix_url(), servers[2].unix_url(), servers[3].unix_url()}),
      without_quarantine());
  EXPECT_EQ(failure_of(five.try_acquire<Lease>("other")), "");
}

// The first call may count one of the two URLs, since the other is not connected yet. It must not count both.
TEST(QuorumVotes, NoLeaseIsGrantedByOneServerUnderTwoUrls) {
  QuorumServers servers(2);
  for (int i = 0; i < 20; ++i) {
    Client client(quorum_url({servers[0].unix_url(), servers[0].url(), servers[1].unix_url()}), without_quarantine());
    const auto lease = client.try_acquire<Lease>("job").lease();
    if (lease) {
      ASSERT_EQ(servers.holding("job", lease->token().str()), 2U) << "in attempt " << i;
    }
  }
}

// A URL that a test can point to another server, like a host name whose address changes. It names a symbolic link to
// the server's socket.
class ChangingUrl {
 public:
  explicit ChangingUrl(RedisServer& server) { lead_to(server); }
  void lead_to(RedisServer& server) {
    std::filesystem::remove(path_);
    std::filesystem::create_symlink(server.socket_path(), path_);
  }
  std::string url() const { return "unix://" + path_; }

 private:
  const TempDir folder_;
  const std::string path_{folder_.path() + "/changing"};
};

TEST(QuorumVotes, TwoUrlsOfOneServerHaveTheirVotesOnceOneOfThemIsCorrected) {
  QuorumServers servers(3);
  ChangingUrl name(servers[1]);
  Client client(quorum_url({name.url(), servers[1].unix_url(), servers[2].unix_url()}), without_quarantine());
  ASSERT_TRUE(eventually([&] { return contains(failure_of(client.try_acquire<Lease>("job")), "same server"); }));
  name.lead_to(servers[0]);
  ASSERT_TRUE(eventually([&] { return failure_of(client.try_acquire<Lease>("job")).empty(); }));

  name.lead_to(servers[1]);
  RawClient(servers[0].unix_url()).command({"CLIENT", "KILL", "TYPE", "normal"});
  ASSERT_TRUE(eventually([&] { return contains(failure_of(client.try_acquire<Lease>("job")), "same server"); }));
  servers[0].kill();
  name.lead_to(servers[0]);
  ASSERT_TRUE(eventually([&] { return failure_of(client.try_acquire<Lease>("job")).empty(); }))
      << "the other two suffice";
}

class QuorumUrlVotes : public ::testing::Test {
 protected:
  // Reports a new connection from the URL with this index to the server with this run_id. Returns the stop token with
  // which QuorumNodes closes that connection.
  std::stop_token connect(std::size_t url, const std::string& run_id) {
    return nodes.admit(url, {.run_id = run_id, .primary = {}, .uptime = Millis(3'600'000)}, now).value();
  }
  bool votes(std::size_t url) const { return !nodes.no_vote(url); }

  const Deadline now{LeaseClock::now()};
  detail::QuorumNodes nodes{std::vector<detail::ServerConfig>(5), Millis(1'000)};
};

TEST_F(QuorumUrlVotes, DuplicateServerRegainsNoVoteDuringRecheck) {
  for (const std::size_t url : {0U, 1U}) connect(url, "a");
  ASSERT_FALSE(votes(0) || votes(1));
  nodes.recheck_duplicates(now);
  connect(0, "a");
  EXPECT_FALSE(votes(0) || votes(1));
}

TEST_F(QuorumUrlVotes, UnreachableUrlDisqualifiesNoOther) {
  connect(1, "a");
  const std::stop_token former = connect(0, "a");
  ASSERT_FALSE(votes(1));
  nodes.on_unreachable(0);
  EXPECT_TRUE(votes(1));
  EXPECT_TRUE(former.stop_requested()) << "the server would have two votes";
}

TEST_F(QuorumUrlVotes, TwoOfThreeUrlsOfOneServerHaveNoVoteOnceTheThirdIsCorrected) {
  for (const std::size_t url : {1U, 2U, 0U}) connect(url, "a");
  connect(0, "b");
  EXPECT_TRUE(votes(0));
  EXPECT_FALSE(votes(1) || votes(2));
}

TEST_F(QuorumUrlVotes, CorrectedUrlIsNotQuarantined) {
  for (const std::size_t url : {0U, 1U}) connect(url, "a");
  connect(0, "b");
  EXPECT_FALSE(nodes.quarantined(0, now));
}

// Once a URL leads to a new server, the Client must stop using its connections to the former one. Otherwise the former
// server would have two votes if another URL led to it.
TEST(QuorumVotes, AConnectionToTheFormerServerOfAUrlHasNoVote) {
  QuorumServers servers(4);
  ChangingUrl name(servers[0]);
  BlockingBackend backend(quorum_url({name.url(), servers[2].unix_url(), servers[3].unix_url()}), without_quarantine());
  servers[3].kill();  // so that each call needs the first URL
  const Cancellation cancellation{deadline_in(Millis(10'000)), {}};
  ASSERT_TRUE(backend.ping(cancellation).has_value());

  name.lead_to(servers[1]);
  detail::Backend& renewals = backend.renewal_backend();
  ASSERT_TRUE(renewals.loop().run([&] { return renewals.ping(cancellation); }).has_value());
  EXPECT_TRUE(std::holds_alternative<Granted>(
      backend.acquire({.key = "job", .token = "mine", .ttl = Millis(60'000)}, cancellation)));
  EXPECT_FALSE(RawClient(servers[0].unix_url()).exists("job"));
}

TEST(QuorumVotes, AReplicaHasNoVoteAndIsNamedWithItsPrimary) {
  QuorumServers servers(3);
  const std::string port = std::to_string(servers[0].port());
  for (const std::size_t i : {1U, 2U}) RawClient(servers[i].unix_url()).command({"REPLICAOF", "127.0.0.1", port});
  Client client(servers.url(), without_quarantine());
  const std::string failure = failure_of(client.try_acquire<Lease>("job"));
  for (const std::size_t i : {1U, 2U}) {
    EXPECT_TRUE(contains(failure, servers[i].socket_path() + "?db=0 is a replica of 127.0.0.1:" + port)) << failure;
  }
}

}  // namespace
}  // namespace redlease::inline v0
