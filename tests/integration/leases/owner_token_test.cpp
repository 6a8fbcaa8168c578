// Tests that each acquire has an owner token of its own. Retries within one call keep the token, and a token that was
// withdrawn is never used again.
#include <set>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class OwnerTokenUse : public EachTransport {
 protected:
  static bool is_acquire(const MonitorLine& line) {
    if (line.by_script() || !line.name().starts_with("EVAL")) return false;
    const auto runs = [&](const detail::Script& script) {
      return line.argv[1] == script.sha() || line.argv[1] == script.source();
    };
    return runs(detail::Scripts::acquire) || runs(detail::Scripts::queue_acquire);
  }
  // Returns the owner tokens of the acquires among `lines`. The token is the first argument after the script's keys.
  static std::vector<std::string> tokens_of(const std::vector<MonitorLine>& lines) {
    std::vector<std::string> tokens;
    for (const auto& line : lines) {
      if (is_acquire(line)) tokens.push_back(line.argv.at(3 + std::stoul(line.argv[2])));
    }
    return tokens;
  }

  // Waits for the lease through a proxy that withholds the replies. After the first request has been granted and has
  // timed out, `meanwhile` is called on another thread with that request's owner token.
  BasicAcquireResult<Lease> acquire_unanswered(FaultProxy& proxy,
                                               const std::function<void(const std::string&)>& meanwhile) {
    const Client proxied(proxy.url());
    EXPECT_TRUE(reachable(proxied));
    proxy.withhold_replies();
    const std::jthread other([&] {
      ASSERT_TRUE(eventually([&] { return raw.exists(key); }));
      const std::string token = raw.get(key).value();
      std::this_thread::sleep_for(1'500ms);
      meanwhile(token);
    });
    return proxied.try_acquire<Lease>(key, {.wait = 20s, .op_timeout = 1s});
  }
};
INSTANTIATE_TEST_SUITE_P(Over, OwnerTokenUse, all_transports, transport_name);

TEST_P(OwnerTokenUse, BusyReplyAlsoConsumesToken) {
  raw.command({"SET", key, "another", "PX", "60000"});
  Monitor monitor(server.url());
  for (int i = 0; i < 5; ++i) busy_of(client.try_acquire<Lease>(key));
  const auto tokens = tokens_of(monitor.lines());
  EXPECT_GE(tokens.size(), 5U);
  EXPECT_EQ(std::set<std::string>(tokens.begin(), tokens.end()).size(), tokens.size());
}

// The acquire and its retry have the same owner token. After the withdrawal has removed the first grant, the test sends
// the retry again, as if it had been delayed. The Client must withdraw that grant too.
TEST_P(OwnerTokenUse, ARetryThatArrivesAfterTheWithdrawalIsWithdrawnToo) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  ASSERT_TRUE(reachable(proxied));
  raw.command({"SCRIPT", "LOAD", std::string(detail::Scripts::queue_acquire.source())});  // for the second request
  proxy.withhold_replies();
  Monitor monitor(server.url());
  std::vector<std::string> second;
  std::stop_source stop;
  std::jthread cutter([&] {
    EXPECT_TRUE(eventually(
        [&] {
          const std::vector<MonitorLine> lines = monitor.lines();
          for (const MonitorLine& line : lines) {
            if (is_acquire(line)) second = line.argv;
          }
          return tokens_of(lines).size() == 2;
        },
        10s));
    stop.request_stop();
    proxy.cut_all();
  });
  (void)unknown_of(proxied.try_acquire<Lease>(key, {.wait = 20s, .op_timeout = 3s}, stop.get_token()));
  cutter.join();
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 1s));
  EXPECT_TRUE(eventually([&] { return raw.command(second), raw.exists(key); })) << "it is refused already";
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); }, 10s)) << "nobody holds it for " << raw.pttl(key) << " ms";
}

TEST_P(OwnerTokenUse, RetryAfterPendingRequestFindsOwnGrantWithSameFence) {
  FaultProxy proxy(url);
  std::string token, fence_on_server;
  Lease lease = lease_of(acquire_unanswered(proxy, [&](const std::string& first) {
    token = first;
    fence_on_server = raw.get(meta_key_of(key)).value();
    proxy.heal();
  }));
  EXPECT_EQ(lease.token().str(), token);
  EXPECT_TRUE(fence_on_server.starts_with("v1 " + std::to_string(fence_of(lease)) + " ")) << fence_on_server;
  EXPECT_EQ(raw.get(meta_key_of(key)), fence_on_server) << "the retry made another fence";
  EXPECT_EQ(proxy.connections(), 1U) << "it went elsewhere";
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_P(OwnerTokenUse, WaitWithdrawsNothingWhileItGoesOn) {
  FaultProxy proxy(url);
  std::string token;
  const Lease lease = lease_of(acquire_unanswered(proxy, [&](const std::string& first) {
    token = first;
    proxy.on_new({.down = {.withhold = true}});
    for (int i = 0; i < 50; ++i, std::this_thread::sleep_for(100ms)) EXPECT_EQ(raw.get(key), token);
    proxy.heal();
  }));
  EXPECT_EQ(lease.token().str(), token);
}

// The Client must not withdraw the token between the two tries. That withdrawal might arrive after the retry, and end a
// lease that the caller believes it holds.
TEST_P(OwnerTokenUse, RetryAfterDisconnectKeepsItsTokenAndWithdrawsNothing) {
  FaultProxy proxy(url);
  std::string token;
  const Lease lease = lease_of(acquire_unanswered(proxy, [&](const std::string& first) {
    token = first;
    proxy.cut_all();
  }));
  EXPECT_EQ(lease.token().str(), token);
  std::this_thread::sleep_for(5s);
  EXPECT_EQ(raw.get(key), token);
}

TEST_P(OwnerTokenUse, AWithdrawnTokenIsNeverSentAgain) {
  FaultProxy proxy(url);
  Client proxied(proxy.url());
  Monitor monitor(server.url());
  (void)acquire_without_reply(proxied, proxy, key);
  const std::string token = tokens_of(monitor.lines()).at(0);
  proxy.heal();
  std::this_thread::sleep_for(1s);
  EXPECT_FALSE(raw.exists(key));
  monitor.clear();
  const Lease lease = acquire_lease(proxied, key);
  EXPECT_NE(lease.token().str(), token);
  for (const auto& line : monitor.lines()) EXPECT_FALSE(contains(line.line, token)) << line.line;
}

}  // namespace
}  // namespace redlease
