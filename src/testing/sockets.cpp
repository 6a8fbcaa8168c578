#include "sockets.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <random>
#include <system_error>

#include "redlease/detail/base/number.hpp"
#include "redlease/url.hpp"

namespace redlease::inline v0::detail {
namespace {

struct SockAddr {
  sockaddr_storage storage{};
  socklen_t size{};
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
};

std::string numeric_host(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    throw std::runtime_error("redlease::testing: the host " + host + " has no address: " + ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  const addrinfo* chosen = found;
  while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
  if (chosen == nullptr) chosen = found;
  char text[NI_MAXHOST];
  if (::getnameinfo(chosen->ai_addr, chosen->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) != 0) {
    throw std::runtime_error("redlease::testing: the host " + host + " has no address that can be written");
  }
  return text;
}

SockAddr sock_addr(const ServerAddress& address) {
  SockAddr result;
  if (address.path.empty()) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found) != 0) {
      throw std::runtime_error("not an address: " + address.text());
    }
    std::memcpy(&result.storage, found->ai_addr, found->ai_addrlen);
    result.size = found->ai_addrlen;
    ::freeaddrinfo(found);
  } else {
    sockaddr_un un{};
    if (address.path.size() >= sizeof un.sun_path) {
      throw std::runtime_error("too long for a unix socket: " + address.path);
    }
    un.sun_family = AF_UNIX;
    address.path.copy(un.sun_path, address.path.size());
    std::memcpy(&result.storage, &un, sizeof un);
    result.size = sizeof un;
  }
  return result;
}

TestFd make_socket(const SockAddr& address, int flags) {
  TestFd fd(::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | flags, 0));
  if (!fd) throw_errno("socket");
  return fd;
}

void set_no_delay(const TestFd& fd) {
  const int on = 1;
  // Fails on a unix socket, which never delays.
  ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

}  // namespace

void TestFd::close() {
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
}

ServerAddress::ServerAddress(const std::string& url) {
  const auto parts = Url::split(url);
  const auto scheme = parts ? parse_scheme(parts->scheme) : std::nullopt;
  if (scheme && scheme->target == Scheme::Target::unix_socket) {
    path = Url::decoded(parts->path).value_or(parts->path);
    if (!path.empty() && parts->hosts.empty()) return;
  }
  if (!scheme || scheme->target != Scheme::Target::host) {
    throw std::invalid_argument(
        "redlease::testing: this is not the URL of one server, as redis://127.0.0.1:6379 or unix:///run/redis.sock. "
        "For several servers, use several FaultProxys");
  }
  const auto [name, port_text] = split_host(parts->hosts);
  const auto number = number_in<std::uint16_t>(port_text.value_or("6379"));
  if (!number)
    throw std::invalid_argument("redlease::testing: the port in the server's URL is not a number up to 65535");
  port = *number;
  host = numeric_host(std::string(name.starts_with('[') ? name.substr(1, name.size() - 2) : name));
}

std::string ServerAddress::text() const {
  if (!path.empty()) return Url::encoded(path, "/-._~");
  const bool is_ipv6 = host.contains(':');
  return (is_ipv6 ? '[' + host + ']' : host) + ':' + std::to_string(port);
}

std::string ServerAddress::url() const { return (path.empty() ? "redis://" : "unix://") + text(); }

void throw_errno(const std::string& what) { throw std::system_error(errno, std::generic_category(), what); }

std::uint16_t free_port() {
  std::random_device random;
  std::uniform_int_distribution<int> ports(20000, 32000);
  for (int tries = 0; tries < 1000; ++tries) {
    ServerAddress address;
    address.port = static_cast<std::uint16_t>(ports(random));
    const SockAddr where = sock_addr(address);
    const TestFd fd = make_socket(where, 0);
    if (::bind(fd.get(), where.get(), where.size) == 0) return address.port;
  }
  throw std::runtime_error("no free port of 127.0.0.1 found between 20000 and 32000");
}

TestFd bind_to(const ServerAddress& address) {
  const SockAddr where = sock_addr(address);
  TestFd fd = make_socket(where, SOCK_NONBLOCK);
  const int on = 1;
  ::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (::bind(fd.get(), where.get(), where.size) != 0) throw_errno("bind " + address.url());
  return fd;
}

TestFd listen_at(const ServerAddress& address) {
  TestFd fd = bind_to(address);
  if (::listen(fd.get(), SOMAXCONN) != 0) throw_errno("listen " + address.url());
  return fd;
}

TestFd connect_to(const ServerAddress& address, Blocking blocking) {
  const SockAddr where = sock_addr(address);
  TestFd fd = make_socket(where, blocking == Blocking::no ? SOCK_NONBLOCK : 0);
  set_no_delay(fd);
  if (::connect(fd.get(), where.get(), where.size) != 0 && errno != EINPROGRESS) {
    throw_errno("connect " + address.url());
  }
  return fd;
}

TestFd accept_from(const TestFd& listener) {
  TestFd fd(::accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
  if (fd) set_no_delay(fd);
  return fd;
}

void send_all(const TestFd& fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) throw_errno("send");
    bytes.remove_prefix(static_cast<std::size_t>(n));
  }
}

}  // namespace redlease::inline v0::detail
