#pragma once
// System and Stream are the interfaces through which a Loop and its tasks use the clock and the network. Unit tests and
// fuzzers implement them to run without real sockets. They are called on whichever thread is running the loop.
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

// A non-blocking byte stream, such as a socket or a TLS session. connect_error(), send() and receive() behave like
// connect_error(), send_some() and receive_some() in os/socket.hpp.
class Stream {
 public:
  virtual ~Stream() = default;
  // Returns the file descriptor to pass to System::poll() in order to wait for this stream.
  virtual int descriptor() const noexcept = 0;
  virtual std::error_code connect_error() noexcept { return {}; }
  // Sends as many of the bytes as possible. After a result of would_block, the next call must begin with the same
  // bytes, because TLS may already have encrypted them.
  virtual Transfer send(std::string_view bytes) noexcept = 0;
  virtual Transfer receive(std::span<char> buffer) noexcept = 0;
  // Whether the stream has input in a buffer of its own, so that receive() may return data although the descriptor is
  // not readable.
  virtual bool has_buffered_input() const noexcept { return false; }
  // Ends the stream in both directions. Any thread may call it.
  virtual void shutdown() const noexcept = 0;
};

struct Resolved {
  std::vector<SocketAddress> addresses;
  // If the name server was slow or failed, `addresses` come from an earlier lookup. This stop token is then stopped if
  // the name server's next answer lacks one of these addresses, so that a connection to the wrong server can be closed.
  std::stop_token outdated{};
};

class System {
 public:
  virtual ~System() = default;
  static System& real() noexcept;

  virtual Deadline now() noexcept = 0;
  virtual std::uint32_t random_seed() noexcept = 0;
  // Returns the addresses of a host, or fails with resolve_failed, timed_out or cancelled.
  virtual Task<Result<Resolved>> resolve(Loop&, const std::string& host, std::uint16_t port, const Cancellation&) = 0;
  // Starts to connect, without waiting for the connection. On failure it returns null and sets `error`.
  virtual std::unique_ptr<Stream> connect(const SocketAddress&, std::error_code& error) = 0;
  // Waits like poll(2), but may return before the timeout even if no descriptor is ready. It is called without the
  // loop's lock.
  virtual void poll(std::span<pollfd>, LeaseClock::duration timeout) noexcept = 0;
};

}  // namespace redlease::inline v0::detail
