#pragma once
#include <memory>
#include <string_view>
#include <vector>

#include "kernel.hpp"

// The simulated network. A connect is refused if a host has the address but nobody listens, and gets no answer if no
// host has it.
namespace redlease::sim {

/// One end of a connection, or a listener. It lives until it is closed, even if nobody else holds it.
class Socket {
 public:
  virtual ~Socket() = default;

  virtual Host& host() const = 0;
  virtual std::string address() const = 0;  ///< ip:port, or a path
  virtual std::string peer_address() const = 0;
  virtual std::shared_ptr<Socket> peer() const = 0;  ///< null if that end is gone

  // For servers without threads. The callbacks run as those of Host::after(), and never after close().
  virtual void send(std::string_view) = 0;  ///< takes all of it
  virtual void close() = 0;
  std::function<void(std::string_view)> on_bytes;
  std::function<void()> on_close;  ///< the connection has ended, and the socket is closed
  /// If set, it is called when there is something to read, and the two above are called only by dispatch().
  std::function<void()> on_readable;
  /// Passes at most so many bytes to on_bytes, and the end of the connection to on_close. True: there is more to read.
  virtual bool dispatch(std::size_t max_bytes) = 0;

  // Faults.
  enum class Cut : std::uint8_t {
    close,    ///< both ends read the end of the stream
    reset,    ///< both ends get ECONNRESET
    silence,  ///< nothing passes any more, and keepalive tells both ends after a minute
  };
  /// Cuts the connection when this many more bytes from this end have arrived; 0: now.
  virtual void cut(Cut, std::size_t after_bytes = 0) = 0;
  /// Nothing from this end arrives for so long. Then it does, even if this end was closed meanwhile.
  virtual void stall(Duration) = 0;
};

using OnAccept = std::function<void(const std::shared_ptr<Socket>&)>;
/// Both throw std::runtime_error if the address is in use. Closing a listener leaves accepted connections open.
std::shared_ptr<Socket> listen(Host&, std::uint16_t port, OnAccept);
std::shared_ptr<Socket> listen(Host&, const std::string& unix_path, OnAccept);

/// The host's ends of its connections, the oldest first.
std::vector<std::shared_ptr<Socket>> connections(const Host&);

/// Is told of each attempt to connect, with the caller's host and the ip:port that it asks for.
using ConnectObserver = std::function<void(const Host&, const std::string& address)>;
void observe_connects(ConnectObserver);

/// A partition, in one direction. Calls nest. Lost packets are sent again every 200 ms, for 15 minutes.
void block(const Host& from, const Host& to);
void unblock(const Host& from, const Host& to);
bool is_blocked(const Host& from, const Host& to);

struct DnsRecord {
  std::string ip{};  ///< empty: no such name
  Duration delay{0};
  bool fails{false};                    ///< EAI_AGAIN
  std::vector<std::string> more_ips{};  ///< each lookup gets all addresses, in a random rotation
};
/// What lookups of that name get if they begin from now on. Only localhost is known at first.
DnsRecord& dns(const std::string& name);

}  // namespace redlease::sim
