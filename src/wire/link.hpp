#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "dialer.hpp"

namespace redlease::inline v0::detail {

// The way to one server for one kind of traffic: a connection that is opened on demand and replaced when it fails, and
// the backlog of requests that wait for it. A replaced connection stays open until its replies have come, because some
// servers drop the commands of a closed one.
class Link final : private Connection::Handler {
 public:
  static constexpr std::size_t max_backlog = 16'384;  // for each priority

  enum class Priority : std::uint8_t {
    high,  // releases and renewals, which must not wait behind the acquires that wait for them
    normal,
  };

  struct Options {
    std::size_t max_connections{16};  // the current one and those that drain
    bool backs_off{false};            // requests wait between attempts to connect, since no blocked caller paces them
    Millis min_connect_timeout{0};    // lets an attempt outlast the request that began it
    // For a subscriber: a message, and the end of the connection that had the subscriptions.
    std::function<void(std::string_view channel, std::string_view message)> on_message{};
    std::function<void()> on_disconnect{};
  };

  // The dialer must outlive it, and it must outlive its requests.
  Link(Dialer&, Options);

  Loop& loop() const noexcept { return dialer_.loop(); }
  const std::string& server() const noexcept { return dialer_.server(); }

  // Sends the request as soon as there is a connection with room. `behind`: use this connection if it is still open.
  void submit(Request&, Priority = Priority::normal, std::uint64_t behind = 0);
  // Ends a request whose limits were reached.
  void give_up(Request&, bool stopped);
  // Submits a request and waits for it.
  Task<Response> call(Request::Encode, const Limits&, FunctionRef<void(const Reply&)> on_reply = {});

  // The connection that a request would use now, or null.
  Connection* connection() noexcept;
  // The open connection with this id, or null.
  Connection* find(std::uint64_t id) const noexcept;
  // Starts to connect, unless an attempt is running or has just failed.
  void reconnect(Deadline) noexcept;
  void disconnect() noexcept;
  // Why the latest attempt failed, or the connection has stalled. No code: nothing is known to be wrong.
  const Error& last_error() const noexcept { return last_error_; }
  Deadline attempt_began() const noexcept { return attempt_began_; }
  RoundTrip round_trip() const noexcept { return current_ ? current_->round_trip() : RoundTrip(); }

 private:
  struct Backlog {
    IntrusiveList<Request, Request> requests;
    std::size_t size{0};
  };

  void on_progress() noexcept override;
  void on_message(const Connection&, std::string_view channel, std::string_view message) override;
  bool is_usable() const noexcept { return current_ && !current_->is_retired() && !current_->is_stalled(); }
  bool is_connecting() const noexcept { return !attempts_[0].empty() || !attempts_[1].empty(); }
  bool is_exhausted() const noexcept;
  Request* next_request() const noexcept;
  Deadline latest_deadline() const noexcept;
  void send_from_backlog(Request&) noexcept;
  void fail_backlog(Deadline up_to, const Error&) noexcept;
  void start_attempt(Deadline) noexcept;
  Task<void> connect(TaskGroup& rival, Deadline);
  void install(std::unique_ptr<Connection>);
  void retire() noexcept;
  Task<void> replace_before_expiry(LoginTicket);

  Dialer& dialer_;
  const Options options_;
  std::unique_ptr<Connection> current_;
  std::vector<std::unique_ptr<Connection>> draining_;
  std::array<Backlog, 2> backlogs_;  // by priority
  Error last_error_;
  Backoff backoff_{Millis(5), Millis(250)};
  Deadline attempt_began_{}, next_attempt_{};
  std::array<TaskGroup, 2> attempts_;
  TaskGroup login_watch_;
};

}  // namespace redlease::inline v0::detail
