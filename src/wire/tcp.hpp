#pragma once
// TCP and unix sockets.
#include <sys/socket.h>

#include <chrono>
#include <string>
#include <system_error>
#include <utility>

#include "../os/fork.hpp"
#include "../os/socket.hpp"
#include "transport.hpp"

namespace redlease::inline v0::detail {

// Returns ok while the limits are not reached, else timed_out or cancelled.
IoStatus over(const Limits&) noexcept;

struct Dialled {
  OwnedFd fd;  // in blocking mode
  IoStatus status{IoStatus::ok};
  std::error_code error{};
};
Dialled dial(const SocketAddress&, const Limits&) noexcept;

class SocketTransport final : public Transport {
 public:
  explicit SocketTransport(OwnedFd fd) noexcept : fd_(std::move(fd)) {}
  Io write(std::string_view bytes, const Limits&) noexcept override;
  Io read(std::span<char> into, const Limits&) noexcept override;
  bool quiet() noexcept override;
  int descriptor() const noexcept override { return fd_.get(); }

  // Reads what has already arrived, without waiting; timed_out if there is nothing.
  Io read_now(std::span<char> into) noexcept;

 private:
  bool bound_recv(LeaseClock::duration left) noexcept;

  OwnedFd fd_;
  LeaseClock::duration recv_limit_{};  // the current SO_RCVTIMEO; 0: not set yet
};

}  // namespace redlease::inline v0::detail
