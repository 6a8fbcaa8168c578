// Tests connecting through a proxy that closes the connection on any command that it does not know, as twemproxy does.
// A server that closes the connection for another reason must not be mistaken for such a proxy.
#include <future>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/scripted_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Makes the FaultProxy close the connection on the commands that twemproxy 0.5 does not support.
const Faults twemproxy{.cut_at = {"CLIENT", "TIME", "SELECT", "HELLO", "SUBSCRIBE", "SCAN", "SCRIPT", "INFO", "ROLE"}};

class Proxy : public ::testing::Test {
 protected:
  Proxy() { proxy.on_new(twemproxy); }

  std::string names() { return raw.command({"CLIENT", "LIST"}).text; }
  bool has_connection_named(const std::string& name) { return proxy.settled() && contains(names(), "name=" + name); }

  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  FaultProxy proxy{server.url()};
  const std::string key{fresh_key()};
};

TEST_F(Proxy, OptionalCommandsAreSkippedIfProxyClosesOnThem) {
  Client client(proxy.url());
  Lease lease = lease_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_TRUE(client.inspect(key).value().held);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released) << lease.last_error().detail;
  EXPECT_TRUE(client.ping().has_value());
}

TEST_F(Proxy, ProxyIsDetectedOnceForAllConnections) {
  Client client(proxy.url());
  lease_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).release();
  const std::size_t learning = proxy.connections();
  EXPECT_LE(learning, 3U);
  for (std::size_t later = 1; later <= 3; ++later) {
    proxy.cut_all();
    // Before it sends, the client checks whether its connection has been closed, but not if it has only just read from
    // it. The pause ensures that the check is made.
    std::this_thread::sleep_for(10ms);
    lease_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).release();
    EXPECT_EQ(proxy.connections(), learning + later);
  }
}

// An acquire carries a cutoff, which is the server time after which the server must refuse it. This proxy does not
// allow TIME in the handshake, so the client has to get the server's time from a script.
TEST_F(Proxy, RequestsThroughProxyStillCarryCutoff) {
  Monitor monitor(server.url());
  Client client(proxy.url());
  lease_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).release();
  int acquires = 0;
  for (const auto& line : monitor.lines()) {
    if (line.by_script() || !line.name().starts_with("EVAL") || line.argv.size() != 13) continue;
    ++acquires;
    EXPECT_GT(std::stoll(line.argv.at(10)), 1'600'000'000'000'000) << line.line;
  }
  EXPECT_GE(acquires, 1);
}

TEST_F(Proxy, WaitersBehindProxyPollAndObserverIsNotified) {
  struct PollingObserver final : Observer {
    std::promise<std::string> why;
    void on_event(const Event& event) noexcept override {
      // A Client reports this event only once, so the promise is not set twice.
      if (event.kind == Event::Kind::polling) why.set_value(event.error->detail);
    }
  };
  const auto observer = std::make_shared<PollingObserver>();
  Client client(proxy.url(), {.observer = observer});
  Lease first = acquire_lease(client, key);
  std::vector<std::future<ReleaseOutcome>> waiters;
  for (int i = 0; i < 3; ++i) {
    waiters.push_back(std::async(std::launch::async, [&] {
      Lease lease = lease_of(client.try_acquire<Lease>(key, {.ttl = 9s, .wait = 60s}));
      return lease.release();
    }));
  }
  auto why = observer->why.get_future();
  ASSERT_EQ(why.wait_for(20s), std::future_status::ready);
  EXPECT_TRUE(contains(why.get(), "SUBSCRIBE"));
  EXPECT_TRUE(eventually([&] { return client.inspect(key).value().waiters == 3; }, 20s)) << "they did not queue";
  EXPECT_EQ(first.release(), ReleaseOutcome::released);
  for (auto& waiter : waiters) EXPECT_EQ(waiter.get(), ReleaseOutcome::released);
}

TEST_F(Proxy, ProxyClosingOnSelectFailsFastNamingCommand) {
  Client client(proxy.url() + "/1");
  const Error error = error_of(client.try_acquire<Lease>(key, {.wait = 20s}));
  EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
  EXPECT_TRUE(contains(error.detail, "SELECT")) << error.detail;
  expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(proxy.port()));
}

TEST_F(Proxy, ProxyClosingOnUsernameFailsFastNamingCommand) {
  proxy.on_new({.cut_at = {"AUTH"}});
  Client client("redis://someone:" + test_password + "@127.0.0.1:" + std::to_string(proxy.port()));
  const Error error = error_of(client.try_acquire<Lease>(key, {.wait = 20s}));
  EXPECT_EQ(error.code, Errc::unsupported) << error.detail;
  EXPECT_TRUE(contains(error.detail, "AUTH")) << error.detail;
  expect_helpful_error(error, key, "127.0.0.1:" + std::to_string(proxy.port()));
}

TEST_F(Proxy, SingleCloseIsNotMistakenForProxy) {
  proxy.on_new({});
  // The first connection is cut before any reply, after the five bytes of the first reply, or within the second reply.
  for (const std::uint64_t answered : {0U, 5U, 7U}) {
    const std::string name = "met-" + std::to_string(answered);
    proxy.on_next({.down = {.cut_after = answered}});
    Client client(proxy.url(), {.name = name});
    lease_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).release();
    EXPECT_TRUE(has_connection_named(name));
  }
}

TEST_F(Proxy, AlwaysClosingServerIsUnavailableNotAProxy) {
  proxy.on_new({.down = {.cut_after = 0}});
  Client client(proxy.url(), {.name = "met-later"});
  EXPECT_EQ(error_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).code, Errc::connection_closed);
  EXPECT_LE(proxy.connections(), 2U);
  proxy.on_new({});
  ASSERT_TRUE(reachable(client));
  EXPECT_TRUE(has_connection_named("met-later"));
}

TEST_F(Proxy, ProxyDetectionExpires) {
  Client client(proxy.url(), {.name = "met-again"});
  ASSERT_TRUE(reachable(client));
  proxy.on_new({});  // as if the proxy had been replaced by one that knows all commands
  EXPECT_TRUE(eventually(
      [&] {
        proxy.cut_all();
        std::this_thread::sleep_for(500ms);
        return reachable(client) && has_connection_named("met-again");
      },
      30s));
}

// A full Redis server sends this error and closes the connection, whatever the command was. Without a client name, the
// handshake consists only of TIME, so the error could be mistaken for a harmless refusal of TIME.
TEST_F(Proxy, FullServerIsReportedWithoutClientName) {
  const ScriptedServer full(
      [](const ScriptedServer::Command&) { return "-ERR max number of clients reached\r\n" + std::string(hang_up); });
  Client client(full.url(), {.name = ""});
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "max number of clients")) << error.detail;
}

}  // namespace
}  // namespace redlease
