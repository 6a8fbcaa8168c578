#pragma once
// FaultProxy, with which a test puts network faults between a Client and its server.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "redlease/clock.hpp"

namespace redlease::inline v0 {

/// What happens to the bytes that go in one direction.
struct DirectionFaults {
  bool withhold{};        ///< nothing is passed on until this is lifted, not even the end of the connection
  Millis delay{0};        ///< bytes, and the end of the connection, are passed on this much later; at most a day
  std::size_t dribble{};  ///< if not 0, only this many bytes are passed on at a time
  Millis every{1};        ///< the pause between two portions of `dribble` bytes
  /// If set, only this many bytes are delivered, counted from the start of the connection. See Faults for the cut.
  std::optional<std::uint64_t> cut_after{};
};

/// What happens on one connection through a FaultProxy.
///
/// A connection is cut when every `cut_after` that is set has been reached: exactly these bytes are delivered, then it
/// is closed towards both sides. The server reads all that was delivered, and acts on it, before it sees the end.
struct Faults {
  DirectionFaults up{};    ///< the faults of requests, from the client to the server
  DirectionFaults down{};  ///< the faults of replies, from the server to the client
  bool reset{};            ///< if it is cut, the client gets a reset (RST) instead of an orderly end; TCP only
  /// The connection is cut when the client sends a command with one of these names, spelled as the client writes it.
  /// The server sees neither that command nor the bytes that reached the proxy together with it.
  std::vector<std::string> cut_at{};
};

/// For tests: a proxy in front of a server, in this process, that breaks and delays connections when it is told to.
/// Link `redlease::testing`.
///
///     redlease::FaultProxy proxy{server.url()};
///     redlease::Client client{proxy.url()};
///     proxy.cut_all();
///
/// Thread-safe. Each call returns when it has taken effect. The proxy has one thread, which blocks all signals except
/// those of a crash, such as SIGSEGV. The destructor closes all connections and joins that thread. After fork(), only
/// the parent has the proxy. The child keeps copies of its sockets open until it calls exec or ends: connections that
/// were cut may then look open.
class FaultProxy {
 public:
  /// `server` is a URL with redis://, rediss:// or unix://. Its host is looked up once, here. The server may be down.
  /// Throws std::invalid_argument for another URL, and std::runtime_error if the host has no address.
  explicit FaultProxy(const std::string& server);
  ~FaultProxy();
  FaultProxy(const FaultProxy&) = delete;
  FaultProxy& operator=(const FaultProxy&) = delete;

  /// The server's URL with the proxy's address in it: a port of 127.0.0.1, or a unix socket for unix://. User, password
  /// and database stay. With rediss://, set `ClientOptions::tls.server_name` if the certificate does not name
  /// 127.0.0.1.
  const std::string& url() const noexcept;
  std::uint16_t port() const noexcept;  ///< the port on which the proxy listens; 0 for a Unix socket

  // The next three faults apply to all connections, open ones and new ones, until heal().
  /// Delays requests and replies by this time each, like a slow network.
  void delay(Millis each_way);
  /// Passes on only `bytes` bytes at a time in both directions, with a pause of `every` in between.
  void dribble(std::size_t bytes, Millis every = Millis{1});
  /// Lets nothing pass in either direction, like a network that is down. stall(false) delivers what was held back.
  void stall(bool = true);

  /// Nobody listens at the proxy's address, until refuse(false). Open connections stay.
  void refuse(bool = true);

  // The next three faults apply only to the connections that are open now. New ones work.
  void cut_all();                       ///< closes all open connections
  void withhold_requests(bool = true);  ///< the server receives nothing more
  void withhold_replies(bool = true);   ///< the server acts on requests, and the client never learns of it

  /// Ends all faults but refuse(), on open connections and new ones. Delivers what was withheld.
  void heal();

  // The next three calls set faults in full detail, and replace those that a connection has.
  /// Gives these faults to every connection that is opened from now on.
  void on_new(const Faults&);
  /// Gives these faults to the next connection only. Several calls are for several connections, in that order.
  void on_next(const Faults&);
  /// Gives these faults to the connection that was opened last. Throws std::logic_error if there was none.
  void on_newest(const Faults&);

  /// Cuts the connection that was opened last after this many more bytes. Throws std::logic_error if there was none.
  void cut_after(std::uint64_t more_up, std::uint64_t more_down, bool reset = false);

  /// Connections from now on go to this server. Throws as the constructor does.
  void retarget(const std::string& server);

  /// What one connection has carried.
  struct Stats {
    std::uint64_t up;             ///< bytes delivered to the server
    std::uint64_t down;           ///< bytes delivered to the client
    std::uint64_t up_received;    ///< bytes that the client has sent, delivered or not
    std::uint64_t down_received;  ///< bytes that the server has sent, delivered or not
    bool open;                    ///< not cut, and neither side has closed it
    bool server_done;             ///< the server has closed its side: it has acted on all that was delivered
  };
  /// How many connections the proxy has accepted so far.
  std::size_t connections() const;
  /// What a connection has carried. They are numbered from 0. Throws std::out_of_range if there was no such connection.
  Stats stats(std::size_t connection) const;
  /// What the connection that was opened last has carried. Throws std::logic_error if there was none.
  Stats newest() const;

  /// Waits until the server has finished with every connection that is no longer open. Then its data shows what it did
  /// with the last bytes before a cut. Returns false if that takes longer than `limit`.
  bool settled(Millis limit = Millis{5000}) const;

 private:
  class Links;
  std::unique_ptr<Links> links_;
};

}  // namespace redlease::inline v0
