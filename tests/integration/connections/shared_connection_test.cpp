// Tests many calls that are in flight on one connection. Each caller must get its own reply, and an outcome that agrees
// with the server's state.
#include <future>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "framework/fixtures/scripted_backend.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class SharedConnection : public ::testing::Test {
 protected:
  static constexpr std::size_t callers = 20;

  SharedConnection() {
    Lease lease = acquire_lease(client, "scripts", with_op_timeout(10s));
    EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  }

  static std::string key(std::size_t caller) { return "key" + std::to_string(100 + caller); }

  // Runs `call` on another thread, and returns its future once the call's request has reached the proxy.
  template <class Call>
  std::future<std::invoke_result_t<Call>> start(Call call) {
    const std::uint64_t before = proxy.newest().up_received;
    auto result = std::async(std::launch::async, call);
    EXPECT_TRUE(eventually([&] { return proxy.newest().up_received > before; }));
    return result;
  }
  // Starts one acquire for each caller, so that the requests are sent in the order of the callers. Only the callers
  // with an odd index get the stop token.
  std::vector<std::future<Acquisition>> start_acquires(const std::stop_token& stop = {}) {
    std::vector<std::future<Acquisition>> results(callers);
    for (std::size_t i = 0; i < callers; ++i) {
      const Cancellation cancellation{deadline_in(30s), i % 2 == 1 ? stop : std::stop_token()};
      results[i] = start([=, this] { return backend.acquire(request_for(key(i)), cancellation); });
    }
    return results;
  }
  void expect_own_grant(std::size_t caller, const Acquisition& outcome) {
    const auto fence = static_cast<std::uint64_t>(std::get<Granted>(outcome).fence);
    EXPECT_TRUE(raw.get(meta_key_of(key(caller))).value().starts_with("v1 " + std::to_string(fence))) << caller;
  }

  RedisServer server;
  RawClient raw{server.url()};
  FaultProxy proxy{server.url()};
  const std::shared_ptr<Metrics> metrics{std::make_shared<Metrics>()};
  Client client{proxy.url(), {.observer = metrics}};
  const BlockingBackend backend{client};
};

TEST_F(SharedConnection, CallersGetOwnRepliesAfterOthersGaveUp) {
  proxy.withhold_replies();
  std::stop_source stop;
  auto results = start_acquires(stop.get_token());
  stop.request_stop();
  for (std::size_t i = 1; i < callers; i += 2) EXPECT_TRUE(std::holds_alternative<InDoubt>(results[i].get()));
  proxy.heal();
  for (std::size_t i = 0; i < callers; i += 2) expect_own_grant(i, results[i].get());
  EXPECT_TRUE(backend.ping(within(20s)).has_value());
  EXPECT_EQ(proxy.connections(), 1U);
}

// A stopped acquire gets the reply NOSCRIPT after its withdrawal has been sent, so it must not be sent again. The other
// acquires make the Client go on reading the connection, and load the script into the server.
TEST_F(SharedConnection, ResendAfterNoscriptNeverLandsBehindItsWithdrawal) {
  raw.command({"SCRIPT", "FLUSH"});
  proxy.withhold_replies();
  // The call is ended by a stop, because after a timeout the server would refuse a resent acquire anyway.
  std::stop_source stop;
  auto stopped = start([&] {
    return client.try_acquire<Lease>("stopped", {.ttl = 100s, .wait = 30s, .op_timeout = 30s}, stop.get_token());
  });
  auto results = start_acquires();
  start([&] {
    stop.request_stop();
    unknown_of(stopped.get());
  }).get();  // start() has waited until the withdrawal reached the proxy
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return metrics->snapshot().withdrawn == 1; }));
  for (std::size_t i = 0; i < callers; ++i) expect_own_grant(i, results[i].get());
  EXPECT_FALSE(client.inspect("stopped").value().held);
  EXPECT_FALSE(raw.exists(meta_key_of("stopped"))) << "it was granted";
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_F(SharedConnection, BrokenSocketLeavesOnlyPendingAcquiresInDoubt) {
  Lease renewed = acquire_lease(client, "renewed", with_op_timeout(30s, 100s)),
        released = acquire_lease(client, "released", with_op_timeout(30s, 100s));
  const FaultProxy::Stats before = proxy.newest();
  proxy.withhold_requests();
  auto results = start_acquires();
  const std::uint64_t request_size = (proxy.newest().up_received - before.up) / callers;
  auto renewal = start([&] { return renewed.renew(); });
  auto release = start([&] { return released.release(); });

  // Cut the connection in the middle of the 13th request, and in the middle of the 6th reply.
  constexpr std::uint64_t executed = 12, answered = 5, reply_size = 69;
  proxy.on_newest({.up = {.cut_after = before.up + executed * request_size + 9},
                   .down = {.cut_after = before.down + answered * reply_size + 9}});
  EXPECT_EQ(renewal.get(), RenewOutcome::renewed);
  EXPECT_EQ(release.get(), ReleaseOutcome::released);
  ASSERT_TRUE(proxy.settled());
  for (std::size_t i = 0; i < answered; ++i) expect_own_grant(i, results[i].get());
  for (std::size_t i = answered; i < callers; ++i) {
    EXPECT_TRUE(std::holds_alternative<InDoubt>(results[i].get())) << i;
    EXPECT_EQ(raw.exists(key(i)), i < executed) << i;
  }
  EXPECT_EQ(proxy.connections(), 2U);
}

// A stalled connection may be dead, so it is replaced when the ping times out, although the earlier acquires have much
// more time left. Those acquires must still get their replies on the old connection.
TEST_F(SharedConnection, StalledConnectionIsReplacedAndStillDeliversReplies) {
  proxy.withhold_requests();
  auto results = start_acquires();
  EXPECT_FALSE(backend.ping(within(1s)).has_value());
  EXPECT_TRUE(backend.ping(within(10s)).has_value());
  proxy.heal();
  for (std::size_t i = 0; i < callers; ++i) expect_own_grant(i, results[i].get());
}

}  // namespace
}  // namespace redlease
