// Tests the wrappers around the operating system's poll, wake-up descriptor and non-blocking sockets.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>

#include <array>
#include <chrono>
#include <string>

#include "redlease/detail/os/clock.hpp"
#include "redlease/detail/os/poll.hpp"
#include "redlease/detail/os/socket.hpp"
#include "redlease/detail/os/waker.hpp"

namespace redlease::inline v0::detail {
namespace {

using namespace std::chrono_literals;

bool is_ready(int fd, short events, std::chrono::nanoseconds timeout = 30s) {
  pollfd polled{fd, events, 0};
  return poll_for({&polled, 1}, timeout) == 1;
}

TEST(Poll, PollNeverTimesOutEarly) {
  for (const auto timeout : {-5'000us, 900us, 1'900us}) {
    const auto start = time_since_boot();
    EXPECT_EQ(poll_for({}, timeout), 0);
    EXPECT_GE(time_since_boot() - start, timeout);
  }
}

TEST(Waker, OneClearUndoesMoreSetsThanAPipeHolds) {
  const Waker waker;
  EXPECT_EQ(::fcntl(waker.descriptor(), F_GETFD), FD_CLOEXEC);
  waker.clear();
  for (int i = 0; i < 70'000; ++i) waker.set();
  EXPECT_TRUE(is_ready(waker.descriptor(), POLLIN, 0s));
  waker.clear();
  EXPECT_FALSE(is_ready(waker.descriptor(), POLLIN, 0s));
}

struct NonBlockingSocket : ::testing::Test {
  void SetUp() override {
    auto* const ipv4 = reinterpret_cast<sockaddr_in*>(&address.storage);
    ipv4->sin_family = AF_INET;
    ipv4->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.size = sizeof *ipv4;
    std::error_code error;
    server = open_socket(address, error);
    client = open_socket(address, error);
    ASSERT_FALSE(error);
    ASSERT_EQ(::bind(server.get(), reinterpret_cast<sockaddr*>(ipv4), address.size), 0);
    ASSERT_EQ(::getsockname(server.get(), reinterpret_cast<sockaddr*>(ipv4), &address.size), 0);
  }
  std::error_code connect(const OwnedFd& fd) const {
    if (const auto error = start_connect(fd.get(), address)) return error;
    EXPECT_TRUE(is_ready(fd.get(), POLLOUT));
    return connect_error(fd.get());
  }
  SocketAddress address;
  OwnedFd server, client;
};

TEST_F(NonBlockingSocket, ConnectToClosedPortIsRefused) { EXPECT_EQ(connect(client), std::errc::connection_refused); }

TEST_F(NonBlockingSocket, ConnectToItselfIsRefused) { EXPECT_EQ(connect(server), std::errc::connection_refused); }

TEST_F(NonBlockingSocket, SocketTransfersWithoutBlockingOrSigpipe) {
  EXPECT_EQ(::fcntl(client.get(), F_GETFD), FD_CLOEXEC);
  ASSERT_EQ(::listen(server.get(), 1), 0);
  ASSERT_FALSE(connect(client));
  ASSERT_TRUE(is_ready(server.get(), POLLIN));
  const OwnedFd peer(::accept(server.get(), nullptr, nullptr));

  std::array<char, 8> buffer{};
  EXPECT_EQ(receive_some(client.get(), buffer).status, Transfer::Status::would_block);
  EXPECT_EQ(send_some(peer.get(), "abc").bytes, 3U);
  ASSERT_TRUE(is_ready(client.get(), POLLIN));
  EXPECT_EQ(receive_some(client.get(), buffer).bytes, 3U);
  ::shutdown(peer.get(), SHUT_WR);
  ASSERT_TRUE(is_ready(client.get(), POLLIN));
  EXPECT_EQ(receive_some(client.get(), buffer).status, Transfer::Status::closed);

  const std::string chunk(1 << 20, 'x');
  Transfer sent;
  while (sent.status == Transfer::Status::ok) sent = send_some(client.get(), chunk);
  EXPECT_EQ(sent.status, Transfer::Status::would_block);
  ::shutdown(client.get(), SHUT_WR);
  EXPECT_EQ(send_some(client.get(), chunk).error, std::errc::broken_pipe);
}

}  // namespace
}  // namespace redlease::inline v0::detail
