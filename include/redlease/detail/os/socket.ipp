#include "redlease/detail/os/socket.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>

#include "redlease/detail/os/config.hpp"
#include "redlease/detail/os/descriptor.hpp"

// An OwnedFd that has no descriptor gives -1, for which these functions report EBADF like any other error.
// NOLINTBEGIN(clang-analyzer-unix.StdCLibraryFunctions)
namespace redlease::inline v0::detail {
namespace {

std::error_code socket_errno() noexcept { return {errno, std::system_category()}; }

bool set_socket_option(int fd, int level, int option, int value) noexcept {
  return ::setsockopt(fd, level, option, &value, sizeof value) == 0;
}

// Failures are ignored: the connection works without these options.
void set_tcp_options(int fd) noexcept {
  set_socket_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  // With these keepalive settings, the kernel notices within about a minute that an idle connection's peer has
  // vanished.
  set_socket_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
#if defined(TCP_KEEPIDLE)
  set_socket_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, 30);
#elif defined(TCP_KEEPALIVE)
  set_socket_option(fd, IPPROTO_TCP, TCP_KEEPALIVE, 30);
#endif
#if defined(TCP_KEEPINTVL) && defined(TCP_KEEPCNT)
  set_socket_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set_socket_option(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
#endif
}

// If nobody listens on a local port, the kernel may choose that very port as the source of a connection to it, and the
// socket connects to itself. We would then read our own requests as replies.
bool is_self_connected(int fd) noexcept {
  sockaddr_storage own{};
  sockaddr_storage peer{};
  socklen_t own_size = sizeof own;
  socklen_t peer_size = sizeof peer;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&own), &own_size) != 0 || own.ss_family == AF_UNIX) return false;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &peer_size) != 0) return false;
  return own_size == peer_size && std::memcmp(&own, &peer, own_size) == 0;
}

Transfer to_transfer(ssize_t count) noexcept {
  if (count > 0) return {Transfer::Status::ok, static_cast<std::size_t>(count)};
  if (count == 0) return {Transfer::Status::closed};
  // After EINTR the socket is still ready, so the next poll returns at once.
  if (errno == EAGAIN || errno == EINTR) return {Transfer::Status::would_block};
  return {Transfer::Status::failed, 0, socket_errno()};
}

}  // namespace

SocketAddress unix_address(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  SocketAddress result;
  std::memcpy(&result.storage, &address, sizeof address);
  result.size = sizeof address;
  return result;
}

std::string numeric_host(const SocketAddress& address) {
  char host[NI_MAXHOST];
  const auto* any = reinterpret_cast<const sockaddr*>(&address.storage);
  const int error = ::getnameinfo(any, address.size, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  if (error != 0) return "?";
  return host;
}

OwnedFd open_socket(const SocketAddress& address, std::error_code& error) noexcept {
  const int family = address.storage.ss_family;
#if REDLEASE_LINUX_CALLS
  OwnedFd fd(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  bool opened = fd.get() >= 0;
#else
  OwnedFd fd(::socket(family, SOCK_STREAM, 0));
  bool opened = fd.get() >= 0 && set_cloexec_nonblocking(fd.get());
#endif
#ifdef SO_NOSIGPIPE
  if (opened) opened = set_socket_option(fd.get(), SOL_SOCKET, SO_NOSIGPIPE, 1);
#endif
  if (!opened) {
    error = socket_errno();
    return {};
  }
  if (family != AF_UNIX) set_tcp_options(fd.get());
  error.clear();
  return fd;
}

std::error_code start_connect(int fd, const SocketAddress& address) noexcept {
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address.storage), address.size) == 0) return {};
  if (errno == EINPROGRESS || errno == EINTR) return {};
  return socket_errno();
}

std::error_code connect_error(int fd) noexcept {
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) return socket_errno();
  if (error == 0 && is_self_connected(fd)) error = ECONNREFUSED;
  return {error, std::system_category()};
}

Transfer send_some(int fd, std::string_view bytes) noexcept {
#ifdef SO_NOSIGPIPE
  constexpr int flags = 0;
#else
  constexpr int flags = MSG_NOSIGNAL;
#endif
  return to_transfer(::send(fd, bytes.data(), bytes.size(), flags));
}

Transfer receive_some(int fd, std::span<char> buffer) noexcept {
  return to_transfer(::recv(fd, buffer.data(), buffer.size(), 0));
}

}  // namespace redlease::inline v0::detail
// NOLINTEND(clang-analyzer-unix.StdCLibraryFunctions)
