#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/resp/dialer.hpp"
#include "redlease/detail/resp/reconnect_backoff.hpp"

namespace redlease::inline v0::detail {

// The way to one server for one kind of traffic: a connection that is opened on demand and replaced when it fails, and
// the backlog of requests that wait for it. A replaced connection stays open until its replies have come, because some
// servers drop the commands of a closed one.
class Link final : private Connection::Handler {
 public:
  static constexpr std::size_t max_backlog = 16'384;  // for each priority

  enum class Priority : std::uint8_t {
    renewal,
    release,  // and other requests that finish work which has begun
    acquire,  // and other new work. Only these are held back if their reply would come too late: see admission.hpp
  };

  struct Options {
    std::size_t max_draining{8};   // replaced connections that stay open for their replies
    bool large_replies{false};     // see ReplyReader::raise_cancellation
    bool repeats_requests{false};  // its users send a request again whose connection was closed
    // For a subscriber: a message, and the end of the connection that had the subscriptions.
    std::function<void(std::string_view channel, std::string_view message)> on_message{};
    std::function<void()> on_disconnect{};
    // What admits() returns may have changed.
    std::function<void()> on_progress{};
  };

  // The dialer must outlive it, and it must outlive its requests.
  Link(Dialer&, Options);

  Loop& loop() const noexcept { return dialer_.loop(); }
  const std::string& server() const noexcept { return dialer_.server(); }

  // Sends the request as soon as there is a connection with room. `behind`: use this connection if it is still open.
  void submit(Request&, Priority, std::uint64_t behind = 0);
  // Ends a request whose limits were reached.
  void give_up(Request&, bool stopped);
  // Submits a request and waits for it.
  Task<Response> call(Request::Encode, Priority, const Cancellation&, FunctionRef<void(const Reply&)> on_reply = {});

  // Whether it has a connection for new requests.
  bool is_usable() const noexcept { return current_ && !current_->is_retired() && !current_->is_stalled(); }
  // Whether new requests would use another connection than the one with this id.
  bool is_replaced(std::uint64_t id) const noexcept { return is_usable() && current_->state().id != id; }
  // See Connection::admits and Connection::overload. Both require is_usable().
  bool admits(const RequestTime& time, bool may_probe) const noexcept { return current_->admits(time, may_probe); }
  Error overload() const { return current_->overload(); }
  // A request has waited in vain for admission. If that was because the connection is silent, it is replaced.
  void on_not_admitted(Deadline deadline) noexcept {
    if (current_) current_->on_overdue(deadline);
  }

  // The connection that a request would use now, or null. Reads the replies that have arrived.
  Connection* connection(bool for_idempotent_request = false) noexcept;
  // The open connection with this id, or null.
  Connection* find(std::uint64_t id) const noexcept;
  // Connects for a request with this deadline, unless an attempt is running that may still succeed in that time.
  void reconnect(Deadline) noexcept;
  // Opens another connection in place of this one, which is used until then. Behind a load balancer or a host name, a
  // new connection may reach a server that works.
  void replace(std::uint64_t id) noexcept;
  void disconnect() noexcept;
  // Whether it works, and has got a reply since then.
  bool has_replied_since(Deadline time) noexcept { return connection() != nullptr && current_->replied_at() > time; }
  // Why the latest attempt failed, or the connection has stalled. No code: nothing is known to be wrong.
  const Error& last_error() const noexcept { return last_error_; }
  // When the latest attempt to connect starts. That is in the future during a backoff.
  Deadline attempt_starts_at() const noexcept { return attempt_starts_at_; }
  RoundTrip round_trip() const noexcept { return current_ ? current_->round_trip() : RoundTrip(); }

 private:
  struct Backlog {
    IntrusiveList<Request, Request> requests;
    std::size_t size{0};
  };

  // Requests: link.ipp.
  void on_progress() noexcept override;
  void on_message(const Connection&, std::string_view channel, std::string_view message) override;
  [[gnu::noinline]] void update() noexcept;
  bool has_backlog() const noexcept;
  Request* next_request() const noexcept;
  Deadline latest_deadline() const noexcept;
  void send_backlog() noexcept;
  void fail_backlog(Deadline up_to, const Error&) noexcept;
  Error why_not_sent(bool stopped) const;

  // Connections: link_connect.ipp.
  bool needs_connection() const noexcept { return !is_usable() || is_outdated_; }
  bool is_connecting() const noexcept { return !attempts_[0].empty() || !attempts_[1].empty(); }
  bool at_connection_limit() const noexcept;
  void start_attempt(Deadline) noexcept;
  Task<void> connect(TaskGroup& rival, Deadline);
  Task<void> attempt(TaskGroup& rival, Deadline);
  void install(std::unique_ptr<Connection>);
  void retire() noexcept;
  Task<void> replace_before_expiry(LoginTicket);

  Dialer& dialer_;
  const Options options_;
  std::unique_ptr<Connection> current_;
  bool is_outdated_{false};  // see replace()
  std::vector<std::unique_ptr<Connection>> draining_;
  std::array<Backlog, 3> backlogs_;  // by priority
  Error last_error_;
  ReconnectBackoff backoff_;
  LeaseClock::duration connect_time_{};  // how long the latest attempt took that succeeded or timed out
  Deadline attempt_starts_at_{};
  std::array<TaskGroup, 2> attempts_;
  TaskGroup login_watch_;
};

}  // namespace redlease::inline v0::detail
