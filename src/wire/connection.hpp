#pragma once
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "cluster_member.hpp"
#include "exchange.hpp"
#include "login_ticket.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "resp.hpp"
#include "transport.hpp"

namespace redlease::inline v0::detail {

class Handshake;

/// Why a server has not answered on an open connection: the limit was reached, or a stop was requested.
REDLEASE_EXPORT Error no_answer(std::string_view server, bool stopped = false);

/// One connection to one server, ready for commands after its handshake (AUTH, SELECT, CLIENT SETNAME, TIME). Not
/// thread-safe.
///
/// A call that times out leaves its reply owed. Replies come in order and are counted, so a late reply is never taken
/// for the reply to a later request. A pool takes back only connections that owe nothing.
class REDLEASE_EXPORT Connection {
 public:
  ~Connection();

  /// Does the handshake over a connected transport. See Dialer for making the transport.
  static Result<std::unique_ptr<Connection>> open(const Endpoint&, std::unique_ptr<Transport>, Handshake&,
                                                  const Limits&);

  /// Sends one command and waits for its reply. Skips replies that are still owed to earlier commands. Returns
  /// `answered` if the reply came: see reply(), which may be an error reply. Otherwise see error(). Requires !dead().
  /// Allocates nothing if all goes well and frame and reply are small. If the frame holds several `commands`, the last
  /// reply counts.
  Delivery call(std::string_view frame, const Limits& limits, std::size_t commands = 1);

  /// Sends commands without waiting; their replies are owed from then on. Returns true if everything was sent;
  /// otherwise see error().
  bool send(std::string_view frame, const Limits& limits, std::size_t commands = 1);

  /// The next owed reply, valid until the next call of any function. By default returns only a reply that has already
  /// arrived, without waiting. Null if none came within the limits, or if the connection is dead: see error().
  const Reply* next_owed(const Limits& = {Deadline::min(), {}}) noexcept;

  /// The next message that the server pushes, as it does to subscribers; valid until the next call of any function.
  /// Null if none came within the limits, or if the connection is dead: see error(). Requires that no reply is owed.
  const Reply* hear(const Limits&) noexcept;

  const Reply& reply() const noexcept { return reader_.reply(); }
  /// See ReplyReader::raise_limits() and restore_limits().
  void raise_reply_limits() noexcept { reader_.raise_limits(); }
  void restore_reply_limits() noexcept { reader_.restore_limits(); }
  const Error& error() const noexcept { return error_; }
  /// Why next_owed() returned null although a reply is owed. `stopped`: a stop was requested.
  Error why_silent(bool stopped = false) const { return dead_ && error_.code ? error_ : no_answer(server_, stopped); }
  /// The time just before the latest request was sent.
  Deadline called_at() const noexcept { return called_at_; }
  /// The server's name for messages.
  const std::string& server() const noexcept { return server_; }

  /// A call failed on this connection: it owes replies or is dead.
  bool broken() const noexcept { return dead_ || owed_ > 0; }
  /// The connection cannot be used any more: it is closed, or its stream is out of step.
  bool dead() const noexcept { return dead_; }

  /// No unexpected bytes have arrived, and the server has not closed the connection. Never blocks.
  bool quiet() noexcept { return !broken() && reader_.empty() && transport_->quiet(); }

  /// Discards the owed replies that have arrived, without waiting. Returns true if none is owed any more or the
  /// connection is dead.
  bool drain_owed() noexcept;

  /// Closes this connection when a stop is requested: its server is no longer the one to use.
  void end_with(std::stop_source end);
  /// The server has said that it is a replica, so the connection is dead from now on. If end_with() was called,
  /// requests that stop and returns true.
  bool saw_replica() noexcept;

  /// The server is this node of a cluster, which must outlive the connection.
  void join(ClusterMember& node, Asking asking) noexcept { node_ = &node, asking_ = asking; }
  /// Null: the server is no cluster's, as far as we know.
  ClusterMember* cluster() const noexcept { return node_; }
  bool asking() const noexcept { return asking_ == Asking::yes; }

  /// The login came from a provider, so it may expire while the connection is open.
  void set_login(const LoginTicket& ticket) noexcept { login_ = ticket; }
  /// The last reply says that this login has expired. The request was not executed, and the connection is dead: see
  /// error(). A new connection logs in again.
  bool logged_out() const noexcept { return logged_out_; }

  /// The descriptor to poll for replies; -1 if there is none.
  int descriptor() const noexcept { return transport_->descriptor(); }

  /// An empty buffer for the caller's frames. Its memory is reused.
  std::string& frame() noexcept { return frame_.clear(), frame_; }

  /// An upper bound of the server's clock now, in microseconds since its epoch. Empty if the server never reported its
  /// time.
  std::optional<std::int64_t> server_time_at_most(Deadline now) const noexcept;
  /// How much too high that bound may be: the round trip of the report, plus 1 % of the time since, for clock drift.
  /// The longest duration if the server never reported its time.
  LeaseClock::duration server_time_error(Deadline now) const noexcept;
  /// The server reported the time `micros`. The request was sent after `before`, and the reply had arrived at `after`.
  void saw_server_time(Deadline before, Deadline after, std::int64_t micros) noexcept;
  /// Does the same with the current reply, if it has the form of a TIME reply.
  void saw_time_reply() noexcept;

 private:
  Connection(const Endpoint&, std::unique_ptr<Transport>);
  std::optional<Error> introduce(Handshake&, const Limits&);
  // `frame`: the frame if it holds one command. An error then names that command if the connection breaks.
  bool await(Exchange&, const Limits&, std::string_view frame = {});
  void fail(const Io&, const Exchange&, std::string_view frame = {});
  void no_reply();
  void check_login();

  std::unique_ptr<Transport> transport_;
  std::string server_;
  ReplyReader reader_;
  std::string frame_;
  Error error_;
  Deadline called_at_{};
  std::size_t owed_{0};
  bool dead_{false};
  bool logged_out_{false};
  LoginTicket login_;
  struct ServerTime {
    Deadline before;
    std::int64_t micros;
    LeaseClock::duration error;
  };
  std::optional<ServerTime> server_time_;
  struct End;
  std::unique_ptr<End> end_;
  ClusterMember* node_{nullptr};
  Asking asking_{Asking::no};
};

}  // namespace redlease::inline v0::detail
