#pragma once
// A Connection pipelines requests over one socket and matches the server's replies to them. A Request is the object
// through which a caller sends commands and waits for their replies. Most connections belong to a Link, which opens and
// replaces them.
//
// Both classes belong to one event loop. Any thread may use them, but only while it holds the lock of that loop.
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/fifo.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/resp/address_order.hpp"
#include "redlease/detail/resp/admission.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/detail/resp/login_ticket.hpp"
#include "redlease/detail/resp/response.hpp"
#include "redlease/detail/resp/round_trip.hpp"

namespace redlease::inline v0::detail {

class Connection;

// Returns the error for a caller that has given up waiting for a reply: `cancelled` if a stop was requested, and
// otherwise `timed_out`.
Error no_reply(std::string_view server, bool stopped = false);

// One or more commands that are sent together. The outcome is written to the caller's Response. Destroying a Request
// abandons it: if no connection has taken it yet, it is never sent, and otherwise its replies are discarded.
class Request : public ListHook<Request> {
 public:
  using Encode = FunctionRef<void(Encoder&)>;

  // `encode` writes the commands. It is called only when a connection takes the request, because the bytes depend on
  // the state of that connection.
  Request(Loop& loop, Encode encode, RequestTime time, Response& response)
      : encode_(encode), time_(time), response_(response), done_(loop) {}
  Request(Loop& loop, Encode encode, Deadline deadline, Response& response)
      : Request(loop, encode, {loop.cached_now(), deadline}, response) {}
  ~Request();

  // Awaiting the result gives true once the Response has been filled in, and false if the wait ended before that. After
  // false, either wait again or call give_up() on the Link or Connection.
  [[nodiscard]] Signal::Awaiter wait(const Cancellation& cancellation) noexcept { return done_.wait(cancellation); }
  [[nodiscard]] Signal::Awaiter wait(Deadline until) noexcept { return done_.wait(until); }
  bool in_flight() const noexcept { return connection_ != nullptr; }
  bool in_backlog() const noexcept { return backlog_size_ != nullptr; }
  // Whether the request has been submitted, and has not ended yet.
  bool is_pending() const noexcept { return in_flight() || in_backlog(); }
  // Tells the connection that has this request in flight that the request has passed its deadline.
  void on_overdue() const noexcept;
  // Returns when the connection that has this request in flight has last made progress, or received a part of a reply.
  // That may lie in the future.
  Deadline progress_at() const noexcept;

  // If this function is set, it gets the reply to each command. The Response keeps only the reply to the last one.
  FunctionRef<void(const Reply&)> on_reply;
  bool is_idempotent{false};  // whether the caller may safely send the request again if the connection breaks

 private:
  friend class Connection;
  friend class Link;
  void fail(Delivery, const Error&) noexcept;
  void leave_backlog() noexcept;

  const Encode encode_;
  const RequestTime time_;
  Response& response_;
  Signal done_;
  std::size_t* backlog_size_{nullptr};  // points to the size of the Link's backlog while the request is in it
  Connection* connection_{nullptr};     // set while the request is in flight
  std::uint64_t sequence_{0};           // how many requests the connection had taken before this one
};

// One non-blocking connection that many requests share. Replies come in the order of the requests.
//
// A Connection never sends a request a second time on its own. The caller may have given up and withdrawn its owner
// token meanwhile, and an acquire that arrived after that withdrawal would take a lease that nobody releases.
class Connection final : public Pollable {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // Called after the connection has read, written or closed. The handler may destroy the connection.
    virtual void on_progress() noexcept = 0;
    // Called for each published message. An empty message means that the subscription to a shard channel has ended.
    virtual void on_message(const Connection&, std::string_view channel, std::string_view message) = 0;
  };

  // `server` is the name of the server in error messages.
  Connection(Loop&, std::unique_ptr<Stream>, std::string server);
  ~Connection() override;

  const std::string& server() const noexcept { return server_; }
  ConnectionState& state() noexcept { return state_; }
  ReplyReader& reader() noexcept { return reader_; }
  RoundTrip round_trip() const noexcept { return round_trip_; }
  // Lets replies exceed the usual size limits, and counts bytes as progress, not only whole replies.
  void allow_large_values() noexcept {
    reader_.raise_size_limits();
    has_large_values_ = true;
  }
  // Sets the handler. Pass true for `subscriber` if the connection will subscribe to channels, so that it expects
  // messages which answer no request.
  void set_handler(Handler& handler, bool subscriber) noexcept {
    handler_ = &handler;
    subscriber_ = subscriber;
  }

  // Encodes the request into the output buffer. The buffer is written before the event loop polls again, so requests
  // that are made together can share one system call.
  void send(Request&) noexcept;
  // Sends a request whose reply nobody needs. Returns false if it cannot be sent, as on a closed connection.
  [[nodiscard]] bool post(Request::Encode, Deadline);
  // Ends a request in flight whose deadline has passed, or whose caller was `stopped`. The server may still execute it,
  // so it is in doubt. Its reply will be discarded, and other requests are not affected.
  void give_up(Request&, bool stopped);
  // Sends commands and waits for all their replies.
  Task<Result<std::vector<Reply>>> call(Request::Encode, const Cancellation&);

  // Reads what has arrived while no thread was polling the socket. Call this before sending: if the server has closed
  // the connection meanwhile, a request sent on it would needlessly end in doubt. An idempotent request could simply be
  // sent again, so with `is_idempotent` the read is skipped more often, to save a system call.
  void catch_up(bool is_idempotent = false) noexcept;

  bool is_open() const noexcept { return stream_ != nullptr; }
  bool is_idle() const noexcept { return in_flight_.empty(); }
  // Returns whether a caller still waits for a request in flight whose deadline has not passed.
  bool is_awaited() const noexcept;
  // Returns whether the connection has reached its limit of requests in flight or of unsent bytes. The limit bounds how
  // many requests one broken connection can leave in doubt.
  bool is_full() const noexcept;
  // Returns whether a request that is sent now is likely to be answered in time. With `may_probe`, an idle connection
  // admits any request, so that the reply can correct an outdated prediction of the latency.
  bool admits(const RequestTime&, bool may_probe) const noexcept;
  // The error for a request that admits() has refused.
  Error overload() const;
  // Records that a request has missed this deadline, either in flight or while it waited to be sent. is_stalled() takes
  // that into account.
  void on_overdue(Deadline deadline) noexcept;
  // Returns true if a request has missed its deadline and no reply has come for a while. The connection may then be
  // dead although the socket reports no error.
  bool is_stalled() const noexcept;
  // Returns for how long the requests in flight have got no reply.
  LeaseClock::duration silence() const noexcept;
  // Returns whether the connection must get no new requests. Requests in flight may still get their replies.
  bool is_retired() const noexcept { return retired_ || !is_open() || primary_.stop_requested(); }
  void retire() noexcept { retired_ = true; }
  Deadline replied_at() const noexcept { return replied_at_; }
  // Returns why the connection was closed.
  const Error& error() const noexcept { return error_; }
  void close(Error) noexcept;

  // Arranges that a stop request on this token shuts the socket down. Any thread may request the stop.
  void close_on(const std::stop_token&);
  // Sets the stop source that all connections to the same primary share. After a failover, a stop is requested on that
  // source, which closes all those connections, and discards the replies that they have not read yet.
  void set_primary(std::stop_source);
  // Call this when the server has answered as a replica. It keeps new requests off this connection, and closes all
  // connections that share its stop source from set_primary(). New connections will prefer the other addresses of the
  // host name.
  void on_demoted() noexcept;
  const ChosenAddress& address() const noexcept { return address_; }
  void set_address(const ChosenAddress& address) noexcept { address_ = address; }

  // Says which login from ClientOptions::credentials the connection has used. Without that option, the ticket is empty.
  const LoginTicket& login() const noexcept { return login_; }
  void set_login(const LoginTicket& ticket) noexcept { login_ = ticket; }

  // The handshake leaves the reply to CLUSTER SLOTS here, if ServerConfig::asks_for_slots is set.
  Reply& slots_reply() noexcept { return slots_reply_; }

 private:
  friend class Request;
  struct InFlight {
    Request* request;  // null if the caller has abandoned the request
    // Once bytes_sent_ reaches this value, the request's first command has been sent completely.
    std::uint64_t in_doubt_from;
    Deadline sent_at, deadline;
    std::uint32_t depth;    // how many requests were in flight when this one was sent, including itself
    std::uint32_t replies;  // how many replies to the request are still to come
    std::uint32_t scripts;  // the Script::bit() of each script that the request calls
    std::uint32_t texts;    // the Script::bit() of each script whose text the request carries
    std::optional<Confirmation> confirmation;  // is set if the command begins or ends a subscription
  };
  struct Shutdown {
    const Stream* stream;
    void operator()() const noexcept { stream->shutdown(); }
  };

  void on_ready(short events) noexcept override;
  void flush() noexcept override { on_ready(POLLOUT); }
  void write() noexcept;
  Deadline sent_bytes_due() const noexcept;
  void read() noexcept;
  void parse(std::string_view bytes);
  void on_reply(Reply&);
  bool deliver_push(const Reply&);
  const Confirmation* due_confirmation() const noexcept;
  bool verify(Reply&) noexcept;
  void on_unexpected_reply();
  void on_error_reply(const InFlight&, std::string_view text);
  void on_broken(const Transfer&) noexcept;
  InFlight& entry_of(const Request& request) noexcept {
    REDLEASE_ASSERT(request.connection_ == this);
    REDLEASE_ASSERT(request.sequence_ - completed_ < in_flight_.size());
    return in_flight_.all()[request.sequence_ - completed_];
  }

  const std::string server_;
  std::unique_ptr<Stream> stream_;
  std::list<std::stop_callback<Shutdown>> shutdowns_;
  std::stop_source primary_{std::nostopstate};
  Handler* handler_{nullptr};
  ConnectionState state_;
  LoginTicket login_;
  ChosenAddress address_;
  Reply slots_reply_;
  ReplyReader reader_;
  // Unlike the estimate in LatencyModel, this one also counts slow replies while many requests are in flight. So it
  // grows under load, and is_stalled() does not mistake a slow server for a dead one.
  RoundTrip round_trip_;
  LatencyModel latency_;
  Error error_;

  std::string output_;
  std::size_t output_sent_{0};  // how many bytes at the start of output_ the socket has already taken
  std::uint64_t bytes_sent_{0};
  std::uint64_t bytes_answered_{0};  // how many of those belong to commands that have a reply
  Fifo<InFlight> in_flight_;
  std::uint64_t completed_{0};        // how many requests have got all their replies
  std::uint64_t next_reply_;          // the number of the command that the next reply answers
  std::uint32_t texts_in_flight_{0};  // the Script::bit() of each script whose text is in a request in flight
  Deadline read_at_{}, received_at_{}, replied_at_{};  // when the socket was last read, had bytes, and had a reply
  // When the latest reply came, or when a request was last sent on the idle connection, whichever is later. With
  // large values, it is also when bytes last came, or when those that were sent should have arrived.
  Deadline progress_at_{};
  // The time from which a request on this connection counts as having missed its deadline. is_stalled() uses it.
  Deadline overdue_at_{Deadline::max()};
  bool subscriber_{false}, retired_{false}, has_large_values_{false};
};

}  // namespace redlease::inline v0::detail
