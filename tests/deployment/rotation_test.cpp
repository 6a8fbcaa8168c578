// ClientOptions::credentials in every topology.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <vector>

#include "deployment/secret_store.hpp"
#include "deployment/topology.hpp"
#include "support/sleepless.hpp"

namespace redlease::login_tests::rotation {

class Rotation : public testing_support::TopologyTest {
 protected:
  Rotation() {
    // Nothing works without the provider's login.
    for (const RedisServer* server : servers_) {
      RawClient(server->unix_url()).command({"ACL", "SETUSER", "default", "resetkeys"});
    }
    rotate_all(0);
  }
  void rotate_all(int version) {
    for (const RedisServer* server : servers_) rotate(*server, version);
  }

  SecretStore secrets_;
};

TEST_P(Rotation, ThousandGuardsAndHundredWaitersSurviveTenRotations) {
  constexpr Millis rotation_timeout{120'000};
  const LeaseOptions options{.ttl = Millis(9'000), .wait = rotation_timeout, .op_timeout = Millis(3'000)};
  Client client(url_, secrets_.options());
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < 1'000; ++i) guards.emplace_back(client, fmt::format("job:{}", i), options);
  std::atomic<int> finished{0};
  std::deque<std::jthread> waiters;
  for (int i = 0; i < 100; ++i) {
    waiters.emplace_back([&, i](const std::stop_token& stop) {
      const auto result = client.acquire(fmt::format("job:{}", i), options, stop);
      EXPECT_EQ(result.outcome(), AcquireOutcome::acquired)
          << (result.unavailable() != nullptr ? result.unavailable()->error.detail : "");
      ++finished;
    });
  }

  for (int version = 1; version <= 10; ++version) {
    if (version % 2 == 0) secrets_->version = version;
    rotate_all(version);
    std::this_thread::sleep_for(Millis(350));  // every other time, the provider lags behind the servers
    secrets_->version = version;
    ASSERT_TRUE(eventually([&] { return client.inspect("job:0").has_value(); }, rotation_timeout));
  }

  const Deadline renewed = deadline_in(options.ttl);  // only a later renewal gets past this
  const auto settled = [&](const LeaseGuard& guard) { return !guard.held() || guard.deadline() > renewed; };
  for (const LeaseGuard& guard : guards) ASSERT_TRUE(eventually([&] { return settled(guard); }, rotation_timeout));
  EXPECT_EQ(std::ranges::count_if(guards, &LeaseGuard::held), 1'000);
  EXPECT_EQ(finished, 0);
  guards.clear();
  for (std::jthread& waiter : waiters) waiter.join();
}

TEST_P(Rotation, ErrorsNameTheProviderAndNeverThePassword) {
  const auto expect_error = [&](const std::string& text) {
    Client client(url_, secrets_.options());
    Error error;
    // On a busy machine the limit may pass before the provider has been called.
    const auto reported = [&] {
      const auto result = client.try_acquire("job");
      if (result.unavailable() != nullptr) error = result.unavailable()->error;
      return error.detail.find(text) != std::string::npos;
    };
    EXPECT_TRUE(eventually(reported, Millis(30'000))) << error.detail;
    EXPECT_EQ(error.detail.find("s3cret"), std::string::npos) << error.detail;
  };
  secrets_->version = 7;
  expect_error("refused the login from ClientOptions::credentials");
  secrets_->throws = true;
  expect_error("the vault is sealed");
  secrets_->hangs = true;
  expect_error("ClientOptions::credentials gave no login");
}

INSTANTIATE_TEST_SUITE_P(Topology, Rotation, testing_support::all_topologies(),
                         [](const auto& test) { return test.param; });

TEST(SentinelLogin, ProviderIsAskedForSentinelsIfTheUrlHasOnlyTheirUser) {
  const RedisServer primary;
  const RedisServer sentinel(RedisServerOptions{
      .config = {fmt::format("sentinel monitor main 127.0.0.1 {} 1", primary.port())}, .arguments = {"--sentinel"}});
  if (RawClient(sentinel.unix_url()).command({"ACL", "WHOAMI"}).text != "default") {
    GTEST_SKIP() << "sentinels have users since Redis 6.2";
  }
  rotate(primary, 1);
  rotate(sentinel, 2);
  const auto provider = [port = sentinel.port()](const Endpoint& server) {
    return Credentials{.password = password_of(server.port == port ? 2 : 1)};
  };
  Client client(fmt::format("redis+sentinel://app@127.0.0.1:{}/main?sentinel_user=app", sentinel.port()),
                {.credentials = provider});
  EXPECT_EQ(client.acquire("job", {.wait = Millis(30'000)}).outcome(), AcquireOutcome::acquired);
}

}  // namespace redlease::login_tests::rotation
