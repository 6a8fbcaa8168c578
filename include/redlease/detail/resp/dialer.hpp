#pragma once
// A Dialer does all that is needed to get a usable Connection: it obtains the TLS context and the credentials,
// connects, and logs in. A Link calls it whenever it needs a new connection. It belongs to one event loop, and is used
// only under the lock of that loop.
#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"
#include "redlease/detail/resp/slow_handshake.hpp"

namespace redlease::inline v0::detail {

using Opened = Result<std::unique_ptr<Connection>>;

// Opens connections to one server. For Sentinel, Cluster and quorums, subclasses override open() to find the server
// first, or to verify that it is the right one.
class Dialer {
 public:
  Dialer(Loop&, ServerConfig);
  virtual ~Dialer() = default;

  Loop& loop() const noexcept { return loop_; }
  const ServerConfig& endpoint() const noexcept { return endpoint_; }
  // The server's name for messages, without user and password.
  const std::string& server() const noexcept { return endpoint_.display; }

  // Describes what the latest attempt to connect is waiting for. The text goes into the error of a request that times
  // out before the attempt has ended.
  std::string_view step() const noexcept { return progress_.step; }
  // The server that the latest attempt has dialed. Under Sentinel, that is the primary, and not server().
  const std::string& dialed() const noexcept { return dialed_; }
  // Whether an attempt is in a handshake beside which no other one should be started: see slow_handshake.hpp.
  bool is_shaking_hands() const noexcept;
  // Lets the handshake of this attempt linger, in place of any earlier one.
  void let_linger(const Cancellation& attempt) noexcept { progress_.lingering_attempt = attempt.deadline; }
  // Whoever checks a new connection before using it makes that a step of the handshake, by calling this.
  HandshakeStep handshake_step(const Connection&, const Cancellation& attempt) noexcept;

  virtual Task<Opened> open(const Cancellation& cancellation) { return dial(endpoint_, cancellation); }
  // Whether a new connection may reach another server after this one has become a replica.
  virtual bool follows_failover() const noexcept { return false; }
  // How many addresses the server's host name had when the latest connection was made.
  std::size_t address_count() const noexcept { return address_count_; }
  // When a server has last accepted a login. open() may have failed afterwards, if the server could not be verified.
  Deadline logged_in_at() const noexcept { return logged_in_at_; }
  // Tells the observers if the TLS files can no longer be loaded. The Link calls this after open(). open() does not
  // report the warning itself, because it also runs on the event loop that watches sentinels, and that loop's events
  // might never reach an observer.
  void report_tls_warning();

 protected:
  // Resolves the host, connects, and sends the first commands (see Handshake) in one round trip. A refused AUTH or
  // SELECT is an error, while CLIENT SETNAME, TIME and INFO are optional. If a proxy closes the connection on an
  // optional command, this connects again without them.
  Task<Opened> dial(const ServerConfig&, const Cancellation&);
  // Sets what step() returns. The text is not copied, so it should be a string literal.
  void begin_step(std::string_view text) noexcept { progress_.step = text; }

 private:
  Task<Opened> dial_with_tls(const ServerConfig&, const Cancellation&);
  Task<Opened> dial_with_credentials(const ServerConfig&, const Cancellation&);
  Task<Opened> dial_with_login(const ServerConfig&, const Cancellation&);

  Loop& loop_;
  const ServerConfig endpoint_;
  ConnectProgress progress_;
  std::string dialed_;
  std::size_t address_count_{1};
  Deadline logged_in_at_{Deadline::min()};
  std::string checked_server_;               // the server that was last asked for its eviction policy
  Deadline minimal_until_{Deadline::min()};  // until this time, handshakes leave out the optional commands
};

// Extends a caller's Cancellation, so that it also stops when a failover replaces the primary. Otherwise an attempt to
// connect would go on waiting for the old primary, which may hang.
class UntilReplaced {
 public:
  UntilReplaced(const Cancellation& cancellation, const std::stop_source& primary)
      : cancellation_{cancellation.deadline, end_.get_token()},
        by_caller_(cancellation.stop, [this] { end_.request_stop(); }),
        by_failover_(primary.get_token(), [this] { end_.request_stop(); }) {}
  const Cancellation& cancellation() const noexcept { return cancellation_; }

 private:
  std::stop_source end_;
  const Cancellation cancellation_;
  const std::stop_callback<std::function<void()>> by_caller_, by_failover_;
};

}  // namespace redlease::inline v0::detail
