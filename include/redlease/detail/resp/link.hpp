#pragma once
// A Link lets a backend send requests to one server without managing connections. It connects on demand, replaces a
// connection that fails, and keeps requests in a backlog until they can be sent. It belongs to one event loop, and is
// used only under the lock of that loop.
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/early_connect_pace.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"
#include "redlease/detail/resp/replacement_pace.hpp"

namespace redlease::inline v0::detail {

// New requests use the current connection. A connection that has been replaced is "draining": it stays open until its
// replies have come, because some servers drop the commands of a closed connection.
class Link final : private Connection::Handler {
 public:
  static constexpr std::size_t max_backlog = 16'384;  // the most requests of each priority that may wait to be sent

  // Requests leave the backlog in this order.
  enum class Priority : std::uint8_t {
    renewal,
    // Releases, and other requests that finish work which has begun.
    release,
    // Acquires and other new work. Only these are held back if their reply would come too late (see admission.hpp).
    acquire,
  };

  struct Options {
    // The most replaced connections that may stay open for their outstanding replies.
    std::size_t max_draining{8};
    // Whether replies may exceed the usual size limits of a ReplyReader, as when they hold a value that the program has
    // stored with a fenced write.
    bool large_replies{false};
    // Set this if callers send a request again after its connection was closed. The Link may then close a replaced
    // connection on which a caller still waits, in order to open a new one.
    bool repeats_requests{false};
    // Called for each published message. Set it only if the Link is used for subscriptions.
    std::function<void(std::string_view channel, std::string_view message)> on_message{};
    // Called when the current connection is given up, and with it any subscriptions that it had.
    std::function<void()> on_disconnect{};
    // Called whenever the result of admits() may have changed.
    std::function<void()> on_progress{};
  };

  // The Dialer must outlive the Link.
  Link(Dialer&, Options);
  ~Link() override { REDLEASE_ASSERT(!has_backlog()); }

  Loop& loop() const noexcept { return dialer_.loop(); }
  const ServerConfig& endpoint() const noexcept { return dialer_.endpoint(); }
  const std::string& server() const noexcept { return dialer_.server(); }

  // Sends the request as soon as a connection can take it. If `behind` is the id of a connection that is still open,
  // the request is sent on it at once, so that the server executes it after the earlier requests of that connection.
  void submit(Request&, Priority, std::uint64_t behind = 0);
  // Ends a request whose deadline has passed, or whose caller was `stopped`. It is in doubt if it was in flight, and
  // not executed if it was still in the backlog.
  void give_up(Request&, bool stopped);
  // Submits a request and waits for it.
  Task<Response> call(Request::Encode, Priority, const Cancellation&, FunctionRef<void(const Reply&)> on_reply = {});

  // Returns whether the Link has a working connection for new requests.
  bool is_usable() const noexcept {
    loop().assert_locked();
    return current_ && !current_->is_retired() && !current_->is_stalled();
  }
  // Whether new requests would use another connection than the one with this id.
  bool is_replaced(std::uint64_t id) const noexcept { return is_usable() && current_->state().id != id; }
  // Returns whether a request that is sent now is likely to be answered in time. Requires is_usable().
  bool admits(const RequestTime& time, bool may_probe) const noexcept { return current_->admits(time, may_probe); }
  // Returns the error for a request that admits() has refused. Requires is_usable().
  Error overload() const { return current_->overload(); }
  // Call this when a caller has given up on a request that could not be sent. If the current connection has requests in
  // flight and has got no reply for a while, the connection then counts as stalled, and is replaced.
  void on_not_admitted(Deadline deadline) noexcept {
    if (current_) current_->on_overdue(deadline);
  }

  // Reads the replies that have arrived, and returns the connection that a request would use now, or null.
  Connection* connection(bool for_idempotent_request = false) noexcept;
  // Like connection(), but it also returns a connection that has stalled.
  Connection* open_connection() noexcept;
  // The open connection with this id, or null.
  Connection* find(std::uint64_t id) const noexcept;
  // Starts to connect for a request with this deadline. If an attempt is running already, a second one starts only if
  // the first has taken longer than the request has left, and is not in a slow handshake.
  void reconnect(Deadline) noexcept;
  // Starts to connect for early renewals, unless the Link has a connection, is connecting, or has just tried: see
  // EarlyConnectPace. Returns whether it has started.
  //
  // Such a connection is provisional. It is opened at the first moment at which any server answers, and a load balancer
  // may turn to a new primary only afterwards. So the next regular renewal replaces it.
  bool connect_early(Millis min_pause) noexcept;
  // Call this when the server has executed a renewal on the connection with this id.
  void on_renewed(std::uint64_t id, bool is_best_effort) noexcept;
  // Returns whether a regular renewal would use the current connection, and would keep it.
  bool has_regular_connection() const noexcept { return is_usable() && !current_->state().is_provisional; }
  bool is_connecting() const noexcept { return !attempts_[0].empty() || !attempts_[1].empty(); }
  // Opens a new connection to replace the one with this id, which stays in use until the new one is ready. Behind a
  // load balancer or a host name, a new connection may reach a server that works.
  void replace(std::uint64_t id) noexcept;
  ReplacementPace& replacement_pace() noexcept { return replacement_pace_; }
  void disconnect() noexcept;
  // Returns whether the Link has a usable connection that has received a reply after this time.
  bool has_replied_since(Deadline time) noexcept { return connection() != nullptr && current_->replied_at() > time; }
  // Returns why the Link is not usable: connecting has failed, or the connection has stalled. The error has no code if
  // nothing is known to be wrong.
  const Error& last_error() const noexcept { return last_error_; }
  // When the latest attempt to connect starts. That is in the future during a backoff.
  Deadline attempt_starts_at() const noexcept { return attempt_starts_at_; }
  RoundTrip round_trip() const noexcept { return current_ ? current_->round_trip() : RoundTrip(); }

 private:
  struct Backlog {
    IntrusiveList<Request, Request> requests;
    std::size_t size{0};
  };

  // These functions send the requests. They are defined in link.ipp.
  void on_progress() noexcept override;
  void on_message(const Connection&, std::string_view channel, std::string_view message) override;
  [[gnu::noinline]] void update() noexcept;
  bool has_backlog() const noexcept;
  Request* next_request() const noexcept;
  Deadline latest_deadline() const noexcept;
  void send_backlog() noexcept;
  void fail_backlog(Deadline up_to, const Error&) noexcept;
  Error why_not_sent(bool stopped) const;

  // These functions open and replace connections. They are defined in link_connect.ipp.
  bool needs_connection() const noexcept { return !is_usable() || is_outdated_; }
  bool is_handshake_overdue() const noexcept;
  bool is_replacement_paused() const noexcept;
  bool at_connection_limit() const noexcept;
  void start_attempt(Deadline) noexcept;
  Task<void> connect(TaskGroup& rival, Deadline);
  Task<void> attempt(TaskGroup& rival, Deadline);
  Task<void> stop_lingering_for_backlog(Deadline attempt_deadline, std::stop_source attempt);
  void install(std::unique_ptr<Connection>);
  void on_outage_ended() noexcept;
  void retire() noexcept;
  Task<void> replace_before_expiry(LoginTicket);

  Dialer& dialer_;
  const Options options_;
  std::unique_ptr<Connection> current_;
  bool is_outdated_{false};  // whether replace() has asked for a successor to current_
  std::vector<std::unique_ptr<Connection>> draining_;
  std::array<Backlog, 3> backlogs_;  // indexed by Priority
  Error last_error_;
  ReconnectBackoff backoff_;
  ReplacementPace replacement_pace_;
  EarlyConnectPace early_pace_;
  bool is_connecting_early_{false};  // whether only connect_early() has asked for the running attempt
  // How long the last successful attempt to connect took at the address that worked. The time that it spent at silent
  // addresses says nothing about the server.
  LeaseClock::duration connect_time_{};
  // The duration of the longest attempt that has timed out since the Link last had a working connection.
  LeaseClock::duration timed_out_after_{};
  bool has_reported_failure_{false};  // whether the latest event about this Link was connect_failed
  Deadline attempt_starts_at_{};
  Deadline attempt_deadline_{Deadline::max()};  // that of the latest attempt, which a slow handshake may outlast
  // At most two attempts to connect run at once. Each gets the TaskGroup of the other as its parameter `rival`.
  std::array<TaskGroup, 2> attempts_;
  TaskGroup login_watch_;
};

}  // namespace redlease::inline v0::detail
