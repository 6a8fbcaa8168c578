// Which URLs of a quorum have a vote: not two of one server, and none of a replica.
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "quorum_calls.hpp"
#include "store/quorum/quorum_acquire.hpp"
#include "support/temp_dir.hpp"

namespace redlease::inline v0 {
namespace {

TEST(QuorumVotes, TwoUrlsOfOneServerHaveNoVoteAndAreBothNamed) {
  QuorumServers servers(4);
  const std::string twice = servers[0].url();
  Client three(quorum_of({servers[0].unix_url(), twice, servers[1].unix_url()}), without_quarantine());
  // The connections are made at the same time, so the first call may not know yet.
  std::string failure;
  EXPECT_TRUE(eventually([&] { return mentions(failure = failure_of(three.try_acquire("job")), "same server"); }));
  EXPECT_TRUE(mentions(failure, servers[0].socket_path())) << failure;
  EXPECT_TRUE(mentions(failure, std::to_string(servers[0].port()))) << failure;

  Client five(
      quorum_of({servers[0].unix_url(), twice, servers[1].unix_url(), servers[2].unix_url(), servers[3].unix_url()}),
      without_quarantine());
  EXPECT_EQ(failure_of(five.try_acquire("other")), "");
}

// The first call may count one of the two URLs, since the other is not connected yet. It must not count both.
TEST(QuorumVotes, NoLeaseIsGrantedByOneServerUnderTwoUrls) {
  QuorumServers servers(2);
  for (int i = 0; i < 20; ++i) {
    Client client(quorum_of({servers[0].unix_url(), servers[0].url(), servers[1].unix_url()}), without_quarantine());
    const auto lease = client.try_acquire("job").lease();
    if (lease) {
      ASSERT_EQ(servers.holding("job", lease->token().str()), 2U) << "in attempt " << i;
    }
  }
}

// A URL whose server can be changed, as behind a name.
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
  Client client(quorum_of({name.url(), servers[1].unix_url(), servers[2].unix_url()}), without_quarantine());
  ASSERT_TRUE(eventually([&] { return mentions(failure_of(client.try_acquire("job")), "same server"); }));
  name.lead_to(servers[0]);
  ASSERT_TRUE(eventually([&] { return failure_of(client.try_acquire("job")).empty(); }));

  name.lead_to(servers[1]);
  RawClient(servers[0].unix_url()).command({"CLIENT", "KILL", "TYPE", "normal"});
  ASSERT_TRUE(eventually([&] { return mentions(failure_of(client.try_acquire("job")), "same server"); }));
  servers[0].kill();
  name.lead_to(servers[0]);
  ASSERT_TRUE(eventually([&] { return failure_of(client.try_acquire("job")).empty(); })) << "the other two suffice";
}

class QuorumVotesOfUrls : public ::testing::Test {
 protected:
  bool connects(std::size_t url) { return nodes.open(url, {deadline_in(Millis(10'000)), {}}).has_value(); }
  bool votes(std::size_t url) const { return !nodes.no_vote(url); }

  QuorumServers servers{4};
  ChangingUrl name{servers[0]};
  // The first three lead to one server.
  detail::QuorumNodes nodes{
      {parse_endpoint(name.url()), parse_endpoint(servers[0].unix_url()), parse_endpoint(servers[0].url()),
       parse_endpoint(servers[1].unix_url()), parse_endpoint(servers[2].unix_url())},
      Millis(0),
      Millis(600'000)};
};

TEST_F(QuorumVotesOfUrls, OneServerGetsNoVoteBackWhileItsUrlsAreLookedAtAgain) {
  ASSERT_TRUE(connects(0) && connects(1));
  ASSERT_FALSE(votes(0) || votes(1));
  nodes.look_again();
  ASSERT_TRUE(connects(0));
  EXPECT_FALSE(votes(0) || votes(1));
}

TEST_F(QuorumVotesOfUrls, AnAttemptWithoutTimeGivesNoVoteBack) {
  ASSERT_TRUE(connects(0) && connects(1));
  nodes.look_again();
  ASSERT_FALSE(nodes.open(0, {deadline_in(Millis(0)), {}}).has_value());
  EXPECT_FALSE(votes(1));
}

TEST_F(QuorumVotesOfUrls, AUrlThatLeadsNowhereBarsNoOther) {
  ASSERT_TRUE(connects(1));
  const auto former = nodes.open(0, {deadline_in(Millis(10'000)), {}});
  ASSERT_TRUE(former.has_value());
  ASSERT_FALSE(votes(1));
  servers[3].kill();
  name.lead_to(servers[3]);
  ASSERT_FALSE(connects(0));
  EXPECT_TRUE(votes(1));
  EXPECT_FALSE(former.value()->quiet()) << "the server would have two votes";
}

TEST_F(QuorumVotesOfUrls, TwoOfThreeUrlsOfOneServerHaveNoVoteOnceTheThirdIsCorrected) {
  ASSERT_TRUE(connects(1) && connects(2) && connects(0));
  name.lead_to(servers[3]);
  ASSERT_TRUE(connects(0));
  EXPECT_TRUE(votes(0));
  EXPECT_FALSE(votes(1) || votes(2));
}

TEST(QuorumVotes, ACorrectedUrlIsInNoQuarantine) {
  QuorumServers servers(2);
  ChangingUrl name(servers[0]);
  detail::QuorumNodes nodes{
      {parse_endpoint(name.url()), parse_endpoint(servers[0].unix_url())}, Millis(1'000), Millis(600'000)};
  std::this_thread::sleep_for(Millis(3'100));  // servers tell their age in whole seconds, and one is taken off
  const Limits limits{deadline_in(Millis(10'000)), {}};
  ASSERT_TRUE(nodes.open(0, limits).has_value() && nodes.open(1, limits).has_value());
  ASSERT_TRUE(nodes.no_vote(0));
  name.lead_to(servers[1]);
  ASSERT_TRUE(nodes.open(0, limits).has_value());
  EXPECT_FALSE(nodes.quarantined(0));
}

// While it still has a connection to the former server, that server would have two votes.
TEST(QuorumVotes, AConnectionToTheFormerServerOfAUrlHasNoVote) {
  QuorumServers servers(3);
  ChangingUrl name(servers[1]);
  detail::QuorumState state(
      {parse_endpoint(name.url()), parse_endpoint(servers[1].unix_url()), parse_endpoint(servers[2].unix_url())},
      Millis(0), Millis(600'000), 2, 0, nullptr, Clock::real());
  const Limits limits{deadline_in(Millis(10'000)), {}};
  const auto early = state.lanes.take(limits).value(), late = state.lanes.take(limits).value();
  const auto votes_after_connecting = [&](detail::Lanes& lanes) {
    detail::introduce(lanes, limits, nullptr);
    return !state.nodes.no_vote(0);
  };
  ASSERT_TRUE(eventually([&] { return !votes_after_connecting(*early); }));
  name.lead_to(servers[0]);
  ASSERT_TRUE(eventually([&] { return votes_after_connecting(*late); }));
  servers[2].kill();
  const std::string token = OwnerToken::generate().str();
  Deadline refused_after{};
  const Acquisition outcome = detail::acquire_by_majority(
      state, *early, {.key = "job", .token = token, .ttl = Millis(60'000)}, limits, refused_after);
  const bool both_hold_it = std::ranges::all_of(
      std::array{0U, 1U}, [&](std::size_t i) { return RawClient(servers[i].unix_url()).get("job") == token; });
  EXPECT_EQ(std::holds_alternative<Granted>(outcome), both_hold_it);
}

TEST(QuorumVotes, AReplicaHasNoVoteAndIsNamedWithItsPrimary) {
  QuorumServers servers(3);
  const std::string port = std::to_string(servers[0].port());
  for (const std::size_t i : {1U, 2U}) RawClient(servers[i].unix_url()).command({"REPLICAOF", "127.0.0.1", port});
  Client client(servers.url(), without_quarantine());
  const std::string failure = failure_of(client.try_acquire("job"));
  for (const std::size_t i : {1U, 2U}) {
    EXPECT_TRUE(mentions(failure, servers[i].socket_path() + "?db=0 is a replica of 127.0.0.1:" + port)) << failure;
  }
}

}  // namespace
}  // namespace redlease::inline v0
