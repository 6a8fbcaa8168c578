#pragma once
// The seam between a Loop and the operating system, which unit tests and fuzzers replace.
#include <cstdint>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/io/task.hpp"
#include "redlease/detail/os/poll.hpp"
#include "redlease/detail/os/socket.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

class Loop;

// A non-blocking byte stream. See os/socket.hpp for the meaning of the calls.
class Stream {
 public:
  virtual ~Stream() = default;
  // What System::poll knows it by.
  virtual int descriptor() const noexcept = 0;
  virtual std::error_code connect_error() noexcept { return {}; }
  // After would_block, the next call must begin with the same bytes.
  virtual Transfer send(std::string_view bytes) noexcept = 0;
  virtual Transfer receive(std::span<char> buffer) noexcept = 0;
  // Whether receive() may have more although the descriptor is not readable.
  virtual bool has_buffered_input() const noexcept { return false; }
  // Ends the stream in both directions. Any thread may call it.
  virtual void shutdown() const noexcept = 0;
};

struct Resolved {
  std::vector<SocketAddress> addresses;
  // If these are old addresses, because the name server is slow: stops when it answers with others.
  std::stop_token outdated{};
};

class System {
 public:
  virtual ~System() = default;
  static System& real() noexcept;

  virtual Deadline now() noexcept = 0;
  virtual std::uint32_t random_seed() noexcept = 0;
  // Errors: resolve_failed, timed_out, cancelled.
  virtual Task<Result<Resolved>> resolve(Loop&, const std::string& host, std::uint16_t port, const Cancellation&) = 0;
  // Starts to connect. Null: see `error`.
  virtual std::unique_ptr<Stream> connect(const SocketAddress&, std::error_code& error) = 0;
  // As poll(2). It may return early.
  virtual void poll(std::span<pollfd>, LeaseClock::duration timeout) noexcept = 0;
};

}  // namespace redlease::inline v0::detail
