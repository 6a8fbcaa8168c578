// Tests the behaviour of FaultProxy that users of the test kit rely on, beyond what the project's own tests need.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <optional>
#include <stdexcept>
#include <thread>

#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::milliseconds;

std::string refusal_of(const std::string& url) {
  try {
    const FaultProxy proxy(url);
  } catch (const std::exception& error) {
    return error.what();
  }
  return "none";
}

TEST(FaultProxy, ProxyUrlKeepsLoginAndDatabase) {
  const RedisServer server;
  const std::string port = std::to_string(server.port());
  for (const std::string scheme : {"redis", "rediss"}) {
    const FaultProxy proxy(scheme + "://me:a%40b@localhost:" + port + "/3");
    EXPECT_EQ(proxy.url(), scheme + "://me:a%40b@127.0.0.1:" + std::to_string(proxy.port()) + "/3");
    EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
  }
  const FaultProxy proxy("unix://me:x@" + server.socket_path() + "?db=2");
  EXPECT_TRUE(proxy.url().starts_with("unix://me:x@/") && proxy.url().ends_with("/proxy.sock?db=2")) << proxy.url();
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

TEST(FaultProxy, ProxyRequiresSingleServerUrlAndHidesPassword) {
  for (const std::string url :
       {"127.0.0.1:6379", "quorum:redis://:secret@a,redis://b", "redis+cluster://:secret@a",
        "memory:", "redis://:secret@127.0.0.1:port", "redis://:secret@127.0.0.1:99999", "redis://:secret@no host"}) {
    const std::string why = refusal_of(url);
    EXPECT_NE(why.find("redlease::testing"), std::string::npos) << url << ": " << why;
    EXPECT_EQ(why.find("secret"), std::string::npos) << why;
  }
}

TEST(FaultProxy, FaultsApplyToOpenAndNewConnections) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  RawClient open(proxy.url());
  open.command({"PING"});
  const auto pings = [&] {
    const Stopwatch both;
    EXPECT_EQ(open.command({"PING"}).text, "PONG");
    EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
    return both.elapsed_ms();
  };
  proxy.delay(milliseconds(20));
  EXPECT_GE(pings(), milliseconds(80));
  proxy.heal();
  proxy.dribble(1, milliseconds(2));
  // Each of the two PINGs has 14 bytes, with a pause of 2 ms between one byte and the next.
  EXPECT_GE(pings(), milliseconds(2 * 2 * 13));
  proxy.heal();
  proxy.stall();
  RawClient fresh(proxy.url());
  for (RawClient* client : {&open, &fresh}) {
    client->send({"PING"});
    EXPECT_THROW(client->receive(milliseconds(30)), std::runtime_error);
  }
  proxy.stall(false);
  EXPECT_EQ(open.receive().text, "PONG");
  EXPECT_EQ(fresh.receive().text, "PONG");
}

TEST(FaultProxy, StallAppliesToAConnectionWithFaultsOfItsOwn) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  proxy.on_next({.cut_at = {"SET"}});
  proxy.stall();
  RawClient client(proxy.url());
  client.send({"PING"});
  ASSERT_THROW(client.receive(milliseconds(200)), std::runtime_error);
  proxy.stall(false);
  EXPECT_EQ(client.receive().text, "PONG");
  EXPECT_THROW(client.command({"SET", "key", "value"}), std::runtime_error);
}

TEST(FaultProxy, ProxyDelaysConnectionClose) {
  RedisServer server;
  FaultProxy proxy(server.url());
  RawClient stays(proxy.url());
  stays.command({"PING"});
  std::optional<RawClient> leaves(proxy.url());
  leaves->command({"PING"});
  proxy.delay(milliseconds(200));
  const Stopwatch up;
  leaves.reset();
  EXPECT_TRUE(proxy.settled());
  EXPECT_GE(up.elapsed_ms(), milliseconds(200)) << "the server learned too early that a client has left";
  const Stopwatch down;
  server.kill();
  EXPECT_THROW(stays.receive(), std::runtime_error);
  EXPECT_GE(down.elapsed_ms(), milliseconds(200)) << "the client learned too early that the server has gone";
  EXPECT_EQ(proxy.connections(), 2U);
  EXPECT_EQ(proxy.stats(1).down, std::string("+PONG\r\n").size()) << "known after the end of the connection";
}

TEST(FaultProxy, StalledProxyWithholdsConnectionClose) {
  RedisServer server;
  FaultProxy proxy(server.url());
  RawClient left(proxy.url());
  left.command({"PING"});
  {
    RawClient leaves(proxy.url());
    leaves.command({"PING"});
    proxy.stall();
  }
  EXPECT_FALSE(proxy.settled(milliseconds(30))) << "the server learned that a client has left";
  server.kill();
  try {
    left.receive(milliseconds(30));
    FAIL() << "there was an answer";
  } catch (const std::runtime_error& error) {
    EXPECT_EQ(std::string(error.what()).find("closed"), std::string::npos) << error.what();
  }
  proxy.stall(false);
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; }));
  EXPECT_TRUE(proxy.settled());
}

TEST(FaultProxy, ProxyCutsAtFragmentedCommand) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  proxy.on_new({.cut_at = {"INCR"}});
  RawClient client(proxy.url());
  client.set("k", "INCR");
  const TestFd raw = connect_to(proxy.url());
  const std::string command = raw_command({"INCR", "n"});
  for (const char byte : command) {
    send_all(raw, {&byte, 1});
    std::this_thread::sleep_for(milliseconds(1));
  }
  char rest = 0;
  EXPECT_EQ(::recv(raw.get(), &rest, 1, 0), 0);
  EXPECT_EQ(client.get("k"), "INCR") << "only the name counts";
  EXPECT_FALSE(RawClient(server.url()).exists("n"));
}

}  // namespace
}  // namespace redlease::inline v0
