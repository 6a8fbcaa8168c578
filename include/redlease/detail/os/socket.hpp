#pragma once
// Non-blocking TCP and unix sockets. No call waits, raises SIGPIPE or fails with EINTR.
#include <sys/socket.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <system_error>

#include "redlease/detail/os/fork.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size{0};
};

// The address of a unix socket. Requires a path that parse_endpoint has accepted.
SocketAddress unix_address(const std::string& path);

// "127.0.0.1", "::1".
REDLEASE_EXPORT std::string numeric_host(const SocketAddress&);

// A socket for that address, closed by exec and in a forked child. TCP gets NODELAY and keepalive. Sets or clears
// `error`.
OwnedFd open_socket(const SocketAddress&, std::error_code& error) noexcept;

// On success, poll for POLLOUT and then call connect_error(). std::errc::resource_unavailable_try_again means that the
// backlog of a unix socket is full. poll cannot wait for room, so call again after a backoff.
[[nodiscard]] std::error_code start_connect(int fd, const SocketAddress&) noexcept;

// The outcome of start_connect(), once poll has reported any event. A socket that reached itself counts as refused.
[[nodiscard]] std::error_code connect_error(int fd) noexcept;

struct Transfer {
  enum class Status : std::uint8_t { ok, would_block, closed, failed };
  Status status{Status::ok};
  std::size_t bytes{0};     // if ok: at least 1
  std::error_code error{};  // if failed
};

// Both require a buffer that is not empty. Only receive_some() returns `closed`, at the end of the stream.
[[nodiscard]] Transfer send_some(int fd, std::string_view bytes) noexcept;
[[nodiscard]] Transfer receive_some(int fd, std::span<char> buffer) noexcept;

}  // namespace redlease::inline v0::detail
