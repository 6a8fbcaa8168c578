#pragma once
#include <memory>
#include <string_view>
#include <vector>

#include "kernel.hpp"

// The simulated network. An attempt to connect is refused if a host has the address but nobody listens on the port. If
// no host has the address, the attempt gets no answer.
namespace redlease::sim {

/// One end of a connection, or a listener. The network keeps a socket alive until it is closed, even if no other
/// pointer to it remains.
class Socket {
 public:
  virtual ~Socket() = default;

  virtual Host& host() const = 0;
  virtual std::string address() const = 0;  ///< ip:port, or a path
  virtual std::string peer_address() const = 0;
  virtual std::shared_ptr<Socket> peer() const = 0;  ///< the other end, or null if it no longer exists

  // The following members let a simulated server work without threads. The callbacks run like those of Host::after(),
  // and are never called after close().
  virtual void send(std::string_view) = 0;  ///< never blocks, and always accepts all the bytes
  virtual void close() = 0;
  std::function<void(std::string_view)> on_bytes;
  std::function<void()> on_close;  ///< called when the connection has ended and this socket is closed
  /// If this callback is set, it is called when there is something to read. on_bytes and on_close are then called only
  /// from dispatch(), so the server decides when it reads.
  std::function<void()> on_readable;
  /// Passes at most `max_bytes` of the received bytes to on_bytes, and calls on_close if the connection has ended.
  /// Returns whether there is more to read.
  virtual bool dispatch(std::size_t max_bytes) = 0;

  // The remaining members inject faults.
  enum class Cut : std::uint8_t {
    close,    ///< both ends read the end of the stream
    reset,    ///< both ends get ECONNRESET
    silence,  ///< all packets are lost, and TCP keepalive fails both ends after a minute
  };
  /// Cuts the connection once `after_bytes` more bytes from this end have reached the peer. With 0, it cuts at once.
  virtual void cut(Cut, std::size_t after_bytes = 0) = 0;
  /// Holds back everything that this end sends for the given time. The bytes arrive afterwards, even if this end has
  /// been closed in the meantime.
  virtual void stall(Duration) = 0;
};

using OnAccept = std::function<void(const std::shared_ptr<Socket>&)>;
/// These start to listen on a TCP port or a unix socket, and throw std::runtime_error if the address is in use. Closing
/// a listener leaves the connections that it has accepted open.
std::shared_ptr<Socket> listen(Host&, std::uint16_t port, OnAccept);
std::shared_ptr<Socket> listen(Host&, const std::string& unix_path, OnAccept);

/// Returns the host's connected sockets, the oldest first.
std::vector<std::shared_ptr<Socket>> connections(const Host&);

/// Called for each attempt to connect, with the connecting host and the ip:port that it wants to reach.
using ConnectObserver = std::function<void(const Host&, const std::string& address)>;
void observe_connects(ConnectObserver);

/// Blocks all packets from one host to another, in that direction only. Each call needs its own call of unblock(). The
/// sender retransmits the blocked packets every 200 ms, and gives up after 15 minutes.
void block(const Host& from, const Host& to);
void unblock(const Host& from, const Host& to);
bool is_blocked(const Host& from, const Host& to);

struct DnsRecord {
  std::string ip{};  ///< if this is empty, the name does not exist
  Duration delay{0};
  bool fails{false};                    ///< makes lookups fail with EAI_AGAIN
  std::vector<std::string> more_ips{};  ///< a lookup returns these, and then `ip`
  bool rotates{true};                   ///< makes each lookup start at a random one of those addresses
};
/// Returns the DNS record of a name, for the test to change. A change affects only lookups that begin afterwards.
/// Initially, only localhost has an address.
DnsRecord& dns(const std::string& name);

}  // namespace redlease::sim
