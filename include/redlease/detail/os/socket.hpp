#pragma once
// Thin wrappers around the system calls for non-blocking TCP and unix sockets. io/system.ipp builds its Stream on them.
// They are called on whichever thread runs a Loop, so none of them blocks, raises SIGPIPE or fails with EINTR.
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

// Returns the address of a unix socket. A path that is too long would be cut off, so pass only one that
// parse_endpoint() has accepted.
SocketAddress unix_address(const std::string& path);

// Returns the IP address as text and without the port, such as "127.0.0.1" or "::1".
REDLEASE_EXPORT std::string numeric_host(const SocketAddress&);

// Opens an unconnected socket of the address's family, which neither forked children nor executed programs inherit. A
// TCP socket gets TCP_NODELAY and keepalive. `error` is set on failure, and cleared on success.
OwnedFd open_socket(const SocketAddress&, std::error_code& error) noexcept;

// Starts to connect. If that succeeds, poll for POLLOUT and then call connect_error(). The error
// std::errc::resource_unavailable_try_again means that the listen backlog of a unix socket is full. poll(2) cannot wait
// for that to change, so try again after a backoff.
[[nodiscard]] std::error_code start_connect(int fd, const SocketAddress&) noexcept;

// Returns the outcome of start_connect(). Call it once poll(2) has reported any event for the socket. A TCP socket that
// has connected to itself, which can happen if nobody listens on a local port, is reported as refused.
[[nodiscard]] std::error_code connect_error(int fd) noexcept;

// The result of sending or receiving. If the status is `ok`, `bytes` says how many bytes were transferred, which is at
// least one. If it is `failed`, `error` says why.
struct Transfer {
  enum class Status : std::uint8_t { ok, would_block, closed, failed };
  Status status{Status::ok};
  std::size_t bytes{0};
  std::error_code error{};
};

// These functions transfer as many bytes as they can without blocking. The buffer must not be empty. Only
// receive_some() returns `closed`, when the peer has ended the stream.
[[nodiscard]] Transfer send_some(int fd, std::string_view bytes) noexcept;
[[nodiscard]] Transfer receive_some(int fd, std::span<char> buffer) noexcept;

}  // namespace redlease::inline v0::detail
