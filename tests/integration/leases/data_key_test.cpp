// A lease's name is a Redis key, so a beginner may lock the very key that holds the data. These tests check that the
// library points this out, and that a break does not delete the data.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "framework/contains.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/redlease.hpp"

namespace redlease::data_key_test {

using namespace std::chrono_literals;

const std::string key = "user:1";
const std::string secret = R"({"name":"private"})";
const std::string own_token = "0123456789abcdef.0123456789abcdef0123456789abcdef";
const LeaseOptions one_try{.ttl = 1min, .op_timeout = 20s};

// The parameter is the number of servers: one, or a quorum of three.
class DataKey : public ::testing::TestWithParam<std::size_t> {
 protected:
  std::string url() { return servers.size() == 1 ? servers[0].unix_url() : servers.url(); }

  void run_everywhere(const std::vector<std::string>& command) {
    for (std::size_t i = 0; i < servers.size(); ++i) RawClient(servers[i].unix_url()).command(command);
  }

  bool is_everywhere(const std::string& value) { return servers.holding(key, value) == servers.size(); }

  // Expects that break_lease() refuses the key as not being a lease, and returns that error.
  Error expect_refusal(BreakMode mode) {
    const Result<bool> broken = client.break_lease(key, mode);
    EXPECT_FALSE(broken.has_value());
    if (broken.has_value()) return {};
    EXPECT_EQ(broken.error().code, Errc::not_a_lease) << broken.error().detail;
    return broken.error();
  }

  QuorumServers servers{GetParam()};
  Client client{url(), without_quarantine({.call_timeout = 20s})};
};
INSTANTIATE_TEST_SUITE_P(Servers, DataKey, ::testing::Values(1U, 3U));

TEST_P(DataKey, AcquireSaysThatAForeignValueWithoutExpiryMayBeData) {
  run_everywhere({"SET", key, secret});
  const auto result = client.try_acquire<Lease>(key, one_try);
  ASSERT_NE(result.busy(), nullptr);
  EXPECT_TRUE(result.busy()->may_be_data);
  const Error& error = result.error();
  EXPECT_TRUE(contains(error.detail, "may be data")) << error.detail;
  EXPECT_TRUE(contains(error.detail, "which program writes")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "key_prefix")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "private")) << error.detail;

  const LeaseInfo info = client.inspect(key).value();
  EXPECT_TRUE(info.held);
  EXPECT_TRUE(info.foreign);
  EXPECT_TRUE(info.may_be_data);
}

TEST_P(DataKey, ForeignValueWithExpiryIsAnOrdinaryBusyLock) {
  run_everywhere({"SET", key, "theirs", "PX", "600000"});
  const auto result = client.try_acquire<Lease>(key, one_try);
  ASSERT_NE(result.busy(), nullptr);
  EXPECT_FALSE(result.busy()->may_be_data);
  EXPECT_TRUE(contains(result.error().detail, "is held by another")) << result.error().detail;

  const LeaseInfo info = client.inspect(key).value();
  EXPECT_TRUE(info.foreign);
  EXPECT_FALSE(info.may_be_data);
}

TEST_P(DataKey, OwnTokenIsNoDataEvenWithoutExpiryOrHelperKey) {
  run_everywhere({"SET", key, own_token});
  const auto result = client.try_acquire<Lease>(key, one_try);
  ASSERT_NE(result.busy(), nullptr);
  EXPECT_FALSE(result.busy()->may_be_data);
  EXPECT_FALSE(client.inspect(key).value().foreign);
  EXPECT_TRUE(client.break_lease(key).value());
}

TEST_P(DataKey, AdoptedLockOfAnotherLibraryCountsAsOurs) {
  run_everywhere({"SET", key, "theirs", "PX", "600000"});
  Lease adopted = client.adopt(key, OwnerToken("theirs"), one_try);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  EXPECT_FALSE(client.inspect(key).value().foreign);
  EXPECT_TRUE(client.break_lease(key).value());
}

TEST_P(DataKey, BreakRefusesDataThatReplacedALease) {
  const auto earlier = client.try_acquire<Lease>(key, one_try);
  ASSERT_EQ(earlier.outcome(), AcquireOutcome::acquired);
  run_everywhere({"SET", key, secret});
  const Error error = expect_refusal(BreakMode::leases_only);
  EXPECT_TRUE(contains(error.detail, "may be data")) << error.detail;
  EXPECT_TRUE(contains(error.detail, key)) << error.detail;
  EXPECT_FALSE(contains(error.detail, "private")) << error.detail;
  EXPECT_TRUE(is_everywhere(secret));
}

TEST_P(DataKey, BreakRefusesValuesThatOnlyResembleAToken) {
  const std::string dot_too_early = own_token.substr(1) + "0";
  const std::string not_hexadecimal = own_token.substr(0, 48) + "x";
  for (const std::string& value : {own_token + "0", own_token.substr(0, 48), dot_too_early, not_hexadecimal}) {
    run_everywhere({"SET", key, value});
    expect_refusal(BreakMode::leases_only);
    EXPECT_TRUE(is_everywhere(value)) << value;
  }
}

TEST_P(DataKey, OnlyAForcedBreakRemovesAForeignLock) {
  run_everywhere({"SET", key, "theirs", "PX", "600000"});
  const Error error = expect_refusal(BreakMode::leases_only);
  EXPECT_TRUE(contains(error.detail, "BreakMode::force")) << error.detail;
  EXPECT_TRUE(is_everywhere("theirs"));
  EXPECT_TRUE(client.break_lease(key, BreakMode::force).value());
  EXPECT_FALSE(client.inspect(key).value().held);
}

TEST_P(DataKey, ForcedBreakSparesLongValuesAndOtherTypes) {
  const std::vector<std::vector<std::string>> makers{
      {"SET", key, std::string(257, 'x')}, {"SET", key, ""}, {"HSET", key, "name", "x"}, {"RPUSH", key, "x"}};
  for (const std::vector<std::string>& make : makers) {
    run_everywhere({"DEL", key});
    run_everywhere(make);
    const Error error = expect_refusal(BreakMode::force);
    EXPECT_TRUE(contains(error.detail, "may be data")) << error.detail;
    EXPECT_TRUE(RawClient(servers[0].unix_url()).exists(key)) << make[0];
  }
}

}  // namespace redlease::data_key_test
