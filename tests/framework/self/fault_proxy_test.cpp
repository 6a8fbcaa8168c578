// Tests that FaultProxy forwards traffic unchanged, and injects exactly the faults that a test asks for.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <ctime>
#include <thread>

#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::milliseconds;

const std::string request = raw_command({"SET", "k", "v"});
const std::string reply = "+OK\r\n";

struct Ending {
  std::string bytes;
  int error;  // the errno of the last read, or 0 if the connection was closed normally
};

Ending read_to_the_end(const TestFd& fd) {
  Ending result{};
  std::array<char, 256> bytes;
  while (true) {
    const ssize_t n = ::recv(fd.get(), bytes.data(), bytes.size(), 0);
    if (n <= 0) {
      result.error = n < 0 ? errno : 0;
      return result;
    }
    result.bytes.append(bytes.data(), static_cast<std::size_t>(n));
  }
}

enum class Way { tcp, unix_socket };

class FaultProxyTest : public testing::TestWithParam<Way> {
 protected:
  RedisServer server;
  RawClient raw{server.unix_url()};
  FaultProxy proxy{GetParam() == Way::tcp ? server.url() : server.unix_url()};
};

INSTANTIATE_TEST_SUITE_P(Ways, FaultProxyTest, testing::Values(Way::tcp, Way::unix_socket),
                         [](const auto& way) { return way.param == Way::tcp ? "Tcp" : "Unix"; });

TEST_P(FaultProxyTest, ProxyForwardsAndCountsTraffic) {
  RawClient first(proxy.url());
  EXPECT_EQ(first.command({"SET", "k", "v"}).text, "OK");
  RawClient second(proxy.url());
  EXPECT_EQ(second.get("k"), "v");
  EXPECT_EQ(proxy.connections(), 2U);
  EXPECT_EQ(proxy.stats(0).up, request.size());
  EXPECT_EQ(proxy.stats(0).down, reply.size());
  EXPECT_EQ(proxy.newest().up, raw_command({"GET", "k"}).size());
  EXPECT_TRUE(proxy.newest().open);
}

TEST_P(FaultProxyTest, ProxyForwardsMoreThanSocketBuffer) {
  RawClient client(proxy.url());
  const std::string large(8'000'000, 'x');
  client.set("k", large);
  EXPECT_EQ(client.get("k"), large);
}

TEST_P(FaultProxyTest, EveryCutDeliversExactlyItsBytes) {
  std::size_t executed = 0;
  for (std::uint64_t up = 0; up <= request.size(); ++up) {
    const std::uint64_t last_down = up == request.size() ? reply.size() : 0;
    for (std::uint64_t down = 0; down <= last_down; ++down) {
      raw.flushall();
      Faults faults;
      faults.up.cut_after = up;
      faults.down.cut_after = down;
      proxy.on_next(faults);
      const TestFd client = connect_to(proxy.url());
      // We ignore the result of send(), because with a cut after 0 bytes the proxy may already have closed.
      ::send(client.get(), request.data(), request.size(), MSG_NOSIGNAL);
      const Ending ending = read_to_the_end(client);
      EXPECT_EQ(ending.bytes, reply.substr(0, down)) << up << " up";
      ASSERT_TRUE(proxy.settled());
      const FaultProxy::Stats stats = proxy.newest();
      EXPECT_EQ(stats.up, up);
      EXPECT_EQ(stats.down, down);
      EXPECT_FALSE(stats.open);
      EXPECT_EQ(raw.exists("k"), up == request.size()) << up << " up, " << down << " down";
      executed += raw.exists("k") ? 1U : 0U;
    }
  }
  EXPECT_EQ(executed, reply.size() + 1);
}

TEST_P(FaultProxyTest, CutOfLiveConnectionIsRelativeToBytesForwarded) {
  RawClient client(proxy.url());
  EXPECT_EQ(client.command({"PING"}).text, "PONG");
  proxy.cut_after(request.size(), 2);
  client.send({"SET", "k", "v"});
  EXPECT_THROW(client.receive(), std::runtime_error);
  ASSERT_TRUE(proxy.settled());
  EXPECT_EQ(raw.get("k"), "v");
  EXPECT_EQ(proxy.newest().down, std::string("+PONG\r\n+O").size());
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

TEST_P(FaultProxyTest, ProxySettlesOnlyAfterServerProcessedForwardedBytes) {
  RawClient client(proxy.url());
  client.command({"PING"});
  proxy.cut_after(request.size(), 0);
  server.pause();
  client.send({"SET", "k", "v"});
  EXPECT_THROW(client.receive(), std::runtime_error);
  EXPECT_FALSE(proxy.settled(milliseconds(30)));
  server.resume();
  EXPECT_TRUE(proxy.settled());
  EXPECT_EQ(raw.get("k"), "v");
}

TEST_P(FaultProxyTest, WithheldRepliesShowThatTheServerHasActed) {
  RawClient client(proxy.url());
  client.command({"PING"});
  const std::uint64_t before = proxy.newest().down;
  proxy.withhold_replies();
  client.send({"SET", "k", "v"});
  ASSERT_TRUE(eventually([&] { return proxy.newest().down_received == before + reply.size(); }));
  EXPECT_EQ(raw.get("k"), "v");
  EXPECT_EQ(proxy.newest().down, before);
  EXPECT_THROW(client.receive(milliseconds(30)), std::runtime_error);
  proxy.withhold_replies(false);
  EXPECT_EQ(client.receive().text, "OK");
}

TEST_P(FaultProxyTest, WithheldRequestsDoNotReachTheServer) {
  RawClient client(proxy.url());
  client.command({"PING"});
  proxy.withhold_requests();
  client.send({"SET", "k", "v"});
  ASSERT_TRUE(eventually([&] { return proxy.newest().up_received > proxy.newest().up; }));
  EXPECT_FALSE(raw.exists("k"));
  proxy.heal();
  EXPECT_EQ(client.receive().text, "OK");
}

TEST_P(FaultProxyTest, ProxyRefusesThenAcceptsAtSameAddress) {
  RawClient before(proxy.url());
  before.command({"PING"});
  proxy.refuse();
  EXPECT_THROW(RawClient(proxy.url()), std::runtime_error);
  EXPECT_EQ(before.command({"PING"}).text, "PONG");
  proxy.refuse(false);
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

TEST_P(FaultProxyTest, CutAllClosesOnlyExistingConnections) {
  RawClient one(proxy.url()), two(proxy.url());
  one.command({"PING"});
  two.command({"PING"});
  proxy.cut_all();
  EXPECT_THROW(one.command({"PING"}), std::runtime_error);
  EXPECT_THROW(two.command({"PING"}), std::runtime_error);
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

TEST_P(FaultProxyTest, ProxyForwardsCloseFromEitherSide) {
  {
    RawClient(proxy.url()).command({"PING"});
  }
  EXPECT_TRUE(eventually([&] { return proxy.newest().server_done; }));
  const TestFd client = connect_to(proxy.url());
  send_all(client, raw_command({"QUIT"}));
  const Ending ending = read_to_the_end(client);
  EXPECT_EQ(ending.bytes, "+OK\r\n");
  EXPECT_EQ(ending.error, 0);
}

TEST_P(FaultProxyTest, AServerThatIsDownEndsTheConnection) {
  server.kill();
  const TestFd client = connect_to(proxy.url());
  EXPECT_EQ(read_to_the_end(client).bytes, "");
  EXPECT_FALSE(proxy.newest().open);
  const RedisServer other;
  proxy.retarget(other.unix_url());
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

TEST(FaultProxyOverTcp, ACutEndsInAnOrderlyWayOrInAReset) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  for (const bool reset : {false, true}) {
    const TestFd client = connect_to(proxy.url());
    ASSERT_TRUE(eventually([&] { return proxy.connections() == (reset ? 2U : 1U); }));
    proxy.cut_after(request.size(), 3, reset);
    send_all(client, request);
    const Ending ending = read_to_the_end(client);
    EXPECT_EQ(ending.bytes, "+OK");
    EXPECT_EQ(ending.error, reset ? ECONNRESET : 0);
  }
}

TEST(FaultProxyOverTcp, ProxyWithoutFreeDescriptorsDoesNotSpin) {
  const RedisServer server;
  const FaultProxy proxy(server.url());
  const ServerAddress front(proxy.url());
  std::string received(reply.size(), '\0');
  // Start the proxy's thread while descriptors are free: UndefinedBehaviorSanitizer needs one to inspect a new thread.
  const TestFd first = connect_to(front);
  send_all(first, request);
  ASSERT_EQ(::recv(first.get(), received.data(), received.size(), MSG_WAITALL), static_cast<ssize_t>(reply.size()));
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const int lowest = TestFd(::dup(0)).get();
  const rlimit one_more{static_cast<rlim_t>(lowest) + 1, usual.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &one_more);
  const TestFd client = connect_to(front);  // takes the last free descriptor, so the proxy cannot accept it
  const std::clock_t before = std::clock();
  std::this_thread::sleep_for(milliseconds(300));
  const std::clock_t used = std::clock() - before;
  ::setrlimit(RLIMIT_NOFILE, &usual);
  EXPECT_LT(used, CLOCKS_PER_SEC / 20);
  send_all(client, request);
  EXPECT_EQ(::recv(client.get(), received.data(), received.size(), MSG_WAITALL), static_cast<ssize_t>(reply.size()));
  EXPECT_EQ(received, reply);
}

}  // namespace
}  // namespace redlease::inline v0
