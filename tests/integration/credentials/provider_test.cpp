// Tests when the Client calls the provider in ClientOptions::credentials, and what happens if that provider throws,
// hangs or returns a wrong password.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <deque>
#include <future>
#include <vector>

#include "framework/outcome.hpp"
#include "framework/process/children.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "secret_store.hpp"

namespace redlease::login_tests::provider {
using testing_support::outcome_of;

constexpr Millis login_timeout{30'000};

BasicAcquireResult<Lease> try_once(Client& client, const std::string& key = "job") {
  return client.try_acquire<Lease>(key, {.ttl = Millis(60'000), .op_timeout = Millis(20'000)});
}
bool works(Client& client, const std::string& key = "job") {
  return outcome_of(try_once(client, key)) == AcquireOutcome::acquired;
}
std::error_code code_of(const BasicAcquireResult<Lease>& result) {
  return result.unavailable() != nullptr ? result.unavailable()->error.code : std::error_code();
}

class Provider : public ::testing::Test {
 protected:
  Provider() {
    RawClient(server_.unix_url()).command({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    rotate(server_, 0);
  }
  RedisServer server_;
  SecretStore secrets_;
};

TEST_F(Provider, ProviderIsCalledOnceForAllCallersAndPerRotation) {
  Client client(server_.url(), secrets_.options());
  for (int version = 0; version < 3; ++version) {
    rotate(server_, secrets_->version = version);
    secrets_->hangs = true;
    std::deque<std::jthread> callers;
    for (int i = 0; i < 32; ++i) callers.emplace_back([&, i] { EXPECT_TRUE(works(client, std::to_string(i))); });
    std::this_thread::sleep_for(Millis(100));
    secrets_->hangs = false;
    callers.clear();
    EXPECT_EQ(secrets_->calls, version + 1);
  }
}

TEST_F(Provider, CredentialsRefreshInBackgroundUntilClientEnds) {
  {
    Client client(server_.url(), secrets_.options(Millis(150)));
    ASSERT_TRUE(works(client));
    const int before = secrets_->calls;
    EXPECT_TRUE(eventually([&] { return secrets_->calls >= before + 3; }, login_timeout));
  }
  EXPECT_TRUE(eventually([&] { return !secrets_.provider_exists(); }, login_timeout));
}

TEST_F(Provider, FailingOrSlowProviderIsRateLimited) {
  for (const bool throws : {true, false}) {
    const SecretStore wrong;
    wrong->version = 7;
    wrong->throws = throws;
    Client client(server_.url(), wrong.options());
    const Stopwatch watch;
    for (; watch.elapsed() < Millis(700); std::this_thread::sleep_for(Millis(1))) EXPECT_FALSE(works(client));
    EXPECT_LE(wrong->calls, 6 + watch.elapsed() / Millis(1'000));
  }
}

TEST_F(Provider, RefusalEndsAWaitOnlyIfNoLoginHasEverWorked) {
  Client client(server_.url(), secrets_.options());
  secrets_->version = 1;
  EXPECT_EQ(code_of(client.try_acquire<Lease>("job", {.wait = forever})), Errc::denied);
  rotate(server_, 1);
  EXPECT_TRUE(works(client));
  rotate(server_, 2);
  EXPECT_EQ(code_of(try_once(client)), Errc::not_ready);
}

TEST_F(Provider, HungProviderDelaysNoRenewalLossSignalOrDestructor) {
  {
    Client client(server_.url(), secrets_.options(Millis(100)));
    const LeaseGuard guard(client, "job", {.ttl = Millis(3'000), .wait = login_timeout});
    secrets_->hangs = true;
    ASSERT_TRUE(eventually([&] { return secrets_->running == 1; }, login_timeout));
    // The first renewal may need a new connection. It tries the expired login, which this server still accepts.
    for (int renewal = 0; renewal < 2; ++renewal) {
      const Deadline before = guard.deadline();
      ASSERT_TRUE(eventually([&] { return guard.deadline() > before; }, login_timeout));
    }
    rotate(server_, 1);
    EXPECT_TRUE(eventually([&] { return guard.stop_token().stop_requested(); }, login_timeout));
  }
  EXPECT_GE(secrets_->running, 1);
  secrets_->hangs = false;
  EXPECT_TRUE(eventually([&] { return !secrets_.provider_exists(); }, login_timeout));
}

TEST_F(Provider, LateResultServesTheNextAttempt) {
  Client client(server_.url(), secrets_.options());
  secrets_->hangs = true;
  EXPECT_EQ(code_of(client.try_acquire<Lease>("job", {.op_timeout = Millis(100)})), Errc::timed_out);
  secrets_->hangs = false;
  EXPECT_TRUE(works(client));
  EXPECT_EQ(secrets_->calls, 1);
}

TEST_F(Provider, ForkedChildDoesNotWaitForTheParentsCall) {
  if (sanitized) GTEST_SKIP() << "ThreadSanitizer does not support new threads after a fork with threads";
  Client client(server_.url(), secrets_.options());
  secrets_->hangs = true;
  EXPECT_EQ(code_of(client.try_acquire<Lease>("job")), Errc::timed_out);
  const auto child = [&](int) {
    secrets_->hangs = false;
    if (!works(client)) throw std::runtime_error("the child could not log in");
  };
  EXPECT_EQ(run_children(1, child, login_timeout), std::vector<int>{0});
}

// A server on which a connection's login can seem to expire. Redis regards a connection that it accepted while it had a
// password as not logged in. Such a connection works without AUTH while the password is removed, and gets NOAUTH once
// there is a password again. To the Client, that looks as if its access token had expired.
struct ExpiringServer {
  ExpiringServer() {
    admin.config_set("requirepass", "token");
    proxy.stall();
  }
  RedisServer server;
  RawClient admin{server.unix_url()};
  FaultProxy proxy{server.url()};
};

void expect_new_login_after_noauth(std::size_t count, const std::function<bool(Client&)>& call) {
  std::deque<ExpiringServer> servers(count);
  std::string url = servers[0].proxy.url();
  if (count == 3) url = fmt::format("quorum:{},{},{}", url, servers[1].proxy.url(), servers[2].proxy.url());
  const auto expired = std::make_shared<std::atomic<bool>>(false);
  const auto provider = [expired](const Endpoint&) { return Credentials{.password = *expired ? "token" : ""}; };
  ClientOptions options{.quarantine = Millis(0), .credentials = provider};
  options.call_timeout = login_timeout;
  Client client(url, options);
  auto first = std::async(std::launch::async, [&] { return works(client, "first"); });
  for (ExpiringServer& each : servers) {
    EXPECT_TRUE(eventually([&] { return each.admin.info("connected_clients") != "1"; }, login_timeout));
    each.admin.command({"ACL", "SETUSER", "default", "nopass"});
    each.proxy.heal();
  }
  ASSERT_TRUE(first.get());
  *expired = true;
  for (ExpiringServer& each : servers) each.admin.command({"ACL", "SETUSER", "default", ">token"});
  EXPECT_TRUE(call(client));
}

TEST(ExpiredLogin, RequestIsSentAgainAfterANewLogin) {
  expect_new_login_after_noauth(1, [](Client& client) { return works(client); });
  expect_new_login_after_noauth(1, [](Client& client) { return client.ping().has_value(); });
  expect_new_login_after_noauth(1, [](Client& client) { return client.inspect("job").has_value(); });
  expect_new_login_after_noauth(3, [](Client& client) { return works(client); });
}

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
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>("job", {.wait = Millis(30'000)})), AcquireOutcome::acquired);
}

}  // namespace redlease::login_tests::provider
