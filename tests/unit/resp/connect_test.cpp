// Tests opening real TCP and Unix socket connections, including errors, timeouts and cancellation.
#include <fcntl.h>
#include <netinet/tcp.h>

#include <filesystem>
#include <iterator>
#include <stop_token>
#include <thread>

#include "framework/clients/blocking_connect.hpp"
#include "framework/contains.hpp"
#include "framework/servers/listener.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

using namespace std::chrono_literals;

Error connect_error(const std::string& url, const Cancellation& cancellation = within(5s)) {
  Loop loop("test-loop");
  auto result = connect_blocking(loop, parse_server(url), cancellation);
  if (!result.has_value()) return result.error();
  ADD_FAILURE() << "connected: " << url;
  return {};
}

// Connects to `url`, and checks that bytes travel in both directions between the connection and `listener`.
void expect_talks(const std::string& url, const Listener& listener) {
  Loop loop("test-loop");
  const auto opened = connect_blocking(loop, parse_server(url), within(5s));
  ASSERT_TRUE(opened.has_value()) << opened.error().detail;
  const OwnedFd peer = listener.accept();
  EXPECT_EQ(::send(peer.get(), "+OK\r\n", 5, MSG_NOSIGNAL), 5);
  EXPECT_EQ(echoed(*opened.value(), "ping"), "OK");
  char bytes[8];
  EXPECT_EQ(::recv(peer.get(), bytes, sizeof bytes, 0), 7);
}

TEST(Connect, ConnectReachesIPv4) {
  const Listener listener;
  expect_talks(listener.url(), listener);
}

// Some containers have no IPv6 at all.
bool has_ipv6() {
  const OwnedFd socket(::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const SocketAddress loopback = ip_address("::1", 0);
  return socket.get() >= 0 &&
         ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&loopback.storage), loopback.size) == 0;
}

TEST(Connect, ConnectReachesIPv6) {
  if (!has_ipv6()) GTEST_SKIP() << "this machine has no ::1";
  const Listener listener(ip_address("::1", 0));
  expect_talks("redis://[::1]:" + std::to_string(listener.port()), listener);
}

TEST(Connect, ConnectReachesHostIfOneAddressAccepts) {
  const Listener listener;
  expect_talks("redis://localhost:" + std::to_string(listener.port()), listener);
}

TEST(Connect, ConnectReachesUnixSocket) {
  const TempDir dir;
  const Listener listener(unix_address(dir.path() + "/s.sock"));
  expect_talks("unix://" + dir.path() + "/s.sock", listener);
}

TEST(Connect, ClosedPortIsReportedWithNothingSent) {
  const ClosedPort closed;
  const Error error = connect_error(closed.url());
  EXPECT_EQ(error.code, Errc::connect_failed);
  EXPECT_EQ(error.detail, "cannot connect to " + closed.url() +
                              "/0: Connection refused; nothing was sent. Is the server running there?");
}

TEST(Connect, MissingUnixSocketIsReported) {
  const TempDir dir;
  const Error error = connect_error("unix://u:secret@" + dir.path() + "/none.sock");
  EXPECT_EQ(error.code, Errc::connect_failed);
  EXPECT_TRUE(contains(error.detail, "No such file or directory; nothing was sent")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "secret")) << error.detail;
}

TEST(Connect, ABlackHoleTimesOutAtTheDeadline) {
  const BlackHole hole;
  expect_times_out(2s, [&] {
    const Error error = connect_error(hole.listener().url(), within(2s));
    EXPECT_EQ(error.code, Errc::timed_out);
    EXPECT_TRUE(contains(error.detail, "no answer to the connection attempt in time; nothing was sent"))
        << error.detail;
  });
}

TEST(Connect, FullUnixBacklogTimesOutOrConnectsOnceCleared) {
  const TempDir dir;
  const BlackHole hole(unix_address(dir.path() + "/s.sock"));
  const std::string url = "unix://" + dir.path() + "/s.sock";
  expect_times_out(100ms, [&] { EXPECT_EQ(connect_error(url, within(100ms)).code, Errc::timed_out); });

  Loop loop("test-loop");
  Result<std::unique_ptr<Connection>> late = Error{};
  std::jthread waiting([&] { late = connect_blocking(loop, parse_server(url), within(10s)); });
  for (int i = 0; i < 2; ++i) (void)hole.listener().accept();
  waiting.join();
  EXPECT_TRUE(late.has_value());
}

TEST(Connect, StopCancelsConnectBeforeOrDuringAttempt) {
  const BlackHole hole;
  std::stop_source already;
  already.request_stop();
  EXPECT_EQ(connect_error(hole.listener().url(), within(5s, already.get_token())).code, Errc::cancelled);

  std::stop_source source;
  const std::jthread stopper([&] {
    std::this_thread::sleep_for(30ms);
    source.request_stop();
  });
  const Stopwatch watch;
  const Error error = connect_error(hole.listener().url(), within(60s, source.get_token()));
  EXPECT_LT(watch.elapsed(), 10s);
  EXPECT_EQ(error.code, Errc::cancelled);
  EXPECT_TRUE(contains(error.detail, "nothing was sent")) << error.detail;
}

TEST(Connect, FrequentSignalsDoNotAlterConnectTimeout) {
  const BlackHole hole;
  const SignalStorm storm;
  expect_times_out(100ms,
                   [&] { EXPECT_EQ(connect_error(hole.listener().url(), within(100ms)).code, Errc::timed_out); });
}

TEST(Dial, SocketIsNonBlockingCloseOnExecAndNoDelay) {
  const Listener listener;
  std::error_code error;
  const auto stream = System::real().connect(listener.address(), error);
  ASSERT_NE(stream, nullptr) << error.message();
  const int fd = stream->descriptor();
  EXPECT_EQ(::fcntl(fd, F_GETFD) & FD_CLOEXEC, FD_CLOEXEC);
  EXPECT_EQ(::fcntl(fd, F_GETFL) & O_NONBLOCK, O_NONBLOCK);
  const auto option = [fd](int level, int name) {
    int value = 0;
    socklen_t size = sizeof value;
    EXPECT_EQ(::getsockopt(fd, level, name, &value, &size), 0);
    return value;
  };
  EXPECT_NE(option(IPPROTO_TCP, TCP_NODELAY), 0);
  EXPECT_NE(option(SOL_SOCKET, SO_KEEPALIVE), 0);
  EXPECT_EQ(option(IPPROTO_TCP, TCP_KEEPIDLE), 30);
}

TEST(Connect, FailedAttemptsLeakNoDescriptors) {
  const ClosedPort closed;
  const BlackHole hole;
  const auto open_fds = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), std::filesystem::directory_iterator{});
  };
  (void)connect_error(closed.url());
  const auto before = open_fds();
  for (int i = 0; i < 100; ++i) {
    (void)connect_error(closed.url());
    (void)connect_error(hole.listener().url(), within(1ms));
  }
  EXPECT_EQ(open_fds(), before);
}

}  // namespace
}  // namespace redlease::inline v0
