#pragma once
// Local sockets for tests of connecting: one that listens, one that never answers, and one that refuses. They need no
// thread, because the kernel completes connections into the listen backlog.
#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <functional>
#include <string>
#include <vector>

#include "framework/clients/cancellation.hpp"
#include "framework/stopwatch.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/os/socket.hpp"
#include "redlease/endpoint.hpp"

namespace redlease::inline v0 {
using namespace detail;

inline SocketAddress ip_address(const std::string& host, std::uint16_t port) {
  SocketAddress address;
  auto& v4 = reinterpret_cast<sockaddr_in&>(address.storage);
  auto& v6 = reinterpret_cast<sockaddr_in6&>(address.storage);
  if (::inet_pton(AF_INET, host.c_str(), &v4.sin_addr) == 1) {
    v4.sin_family = AF_INET;
    v4.sin_port = htons(port);
    address.size = sizeof v4;
  } else if (::inet_pton(AF_INET6, host.c_str(), &v6.sin6_addr) == 1) {
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(port);
    address.size = sizeof v6;
  }
  return address;
}

class Listener {
 public:
  explicit Listener(const SocketAddress& at = ip_address("127.0.0.1", 0), int backlog = 64) : address_(at) {
    fd_ = OwnedFd(::socket(at.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    auto* any = reinterpret_cast<sockaddr*>(&address_.storage);
    if (::bind(fd_.get(), any, address_.size) != 0 || ::listen(fd_.get(), backlog) != 0) {
      throw std::system_error(errno, std::system_category(), "listen");
    }
    socklen_t size = sizeof address_.storage;
    ::getsockname(fd_.get(), any, &size);
  }
  const SocketAddress& address() const { return address_; }
  std::uint16_t port() const { return ntohs(reinterpret_cast<const sockaddr_in&>(address_.storage).sin_port); }
  std::string url() const { return "redis://127.0.0.1:" + std::to_string(port()); }
  OwnedFd accept() const { return OwnedFd(::accept4(fd_.get(), nullptr, nullptr, SOCK_CLOEXEC)); }
  int fd() const { return fd_.get(); }

 private:
  SocketAddress address_;
  OwnedFd fd_;
};

// A listening socket whose backlog is full, so that further attempts to connect get no answer.
class BlackHole {
 public:
  explicit BlackHole(const SocketAddress& at = ip_address("127.0.0.1", 0)) : listener_(at, 0) {
    for (int i = 0; i < 4; ++i) {
      const auto& to = listener_.address();
      OwnedFd fd(::socket(to.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      (void)::connect(fd.get(), reinterpret_cast<const sockaddr*>(&to.storage), to.size);
      fillers_.push_back(std::move(fd));
    }
  }
  const Listener& listener() const { return listener_; }

 private:
  Listener listener_;
  std::vector<OwnedFd> fillers_;
};

// A port that refuses connections. A bound socket reserves it, so that no other process can start listening there.
class ClosedPort {
 public:
  explicit ClosedPort(const std::string& host = "127.0.0.1") : address_(ip_address(host, 0)) {
    fd_ = OwnedFd(::socket(address_.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    auto* any = reinterpret_cast<sockaddr*>(&address_.storage);
    socklen_t size = sizeof address_.storage;
    if (::bind(fd_.get(), any, address_.size) != 0 || ::getsockname(fd_.get(), any, &size) != 0) {
      throw std::system_error(errno, std::system_category(), "bind");
    }
  }
  const SocketAddress& address() const { return address_; }
  std::uint16_t port() const { return ntohs(reinterpret_cast<const sockaddr_in&>(address_.storage).sin_port); }
  std::string url() const { return "redis://127.0.0.1:" + std::to_string(port()); }

 private:
  SocketAddress address_;
  OwnedFd fd_;
};

// While this object exists, the process gets SIGALRM every 2 ms. The handler is installed without SA_RESTART, so
// blocking system calls fail with EINTR.
class SignalStorm {
 public:
  SignalStorm() {
    struct sigaction action{};
    action.sa_handler = [](int) {};
    ::sigaction(SIGALRM, &action, &before_);
    const itimerval often{{0, 2'000}, {0, 2'000}};
    ::setitimer(ITIMER_REAL, &often, nullptr);
  }
  SignalStorm(const SignalStorm&) = delete;
  SignalStorm& operator=(const SignalStorm&) = delete;
  ~SignalStorm() {
    const itimerval never{};
    ::setitimer(ITIMER_REAL, &never, nullptr);
    ::sigaction(SIGALRM, &before_, nullptr);
  }

 private:
  struct sigaction before_{};
};

// Expects that `call` takes at least `timeout`. The upper bound is generous, because this runs in real time. The tests
// in virtual time check how soon after its timeout a call ends.
inline void expect_times_out(Millis timeout, const std::function<void()>& call) {
  const Stopwatch watch;
  call();
  EXPECT_GE(watch.elapsed_ms(), timeout);
  EXPECT_LT(watch.elapsed_ms(), timeout + Millis(10'000));
}

}  // namespace redlease::inline v0
