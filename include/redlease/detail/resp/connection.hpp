#pragma once
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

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

// Why there is no reply on an open connection.
Error no_reply(std::string_view server, bool stopped = false);

// Commands that are written together, and the place for their response. Destroying it abandons them: if they were not
// encoded yet they never are, and otherwise their replies are discarded.
class Request : public ListHook<Request> {
 public:
  using Encode = FunctionRef<void(Encoder&)>;

  // `encode` is called when a connection takes the request.
  Request(Loop& loop, Encode encode, RequestTime time, Response& response)
      : encode_(encode), time_(time), response_(response), done_(loop) {}
  Request(Loop& loop, Encode encode, Deadline deadline, Response& response)
      : Request(loop, encode, {loop.cached_now(), deadline}, response) {}
  ~Request();

  // co_await returns true when the response is there. Otherwise wait again, or call give_up() of the Link or
  // Connection.
  [[nodiscard]] Signal::Awaiter wait(const Cancellation& cancellation) noexcept { return done_.wait(cancellation); }
  [[nodiscard]] Signal::Awaiter wait(Deadline until) noexcept { return done_.wait(until); }
  bool in_flight() const noexcept { return connection_ != nullptr; }
  // Its deadline has passed in flight.
  void on_overdue() const noexcept;

  // If set, gets each reply as it arrives. Otherwise only the last one counts.
  FunctionRef<void(const Reply&)> on_reply;
  bool is_idempotent{false};  // see Connection::catch_up

 private:
  friend class Connection;
  friend class Link;
  void fail(Delivery, const Error&) noexcept;
  void leave_backlog() noexcept;

  const Encode encode_;
  const RequestTime time_;
  Response& response_;
  Signal done_;
  std::size_t* backlog_size_{nullptr};
  Connection* connection_{nullptr};
  std::uint64_t sequence_{0};
};

// One non-blocking connection that many requests share. Replies come in the order of the requests. It never resends:
// a request could land behind its own withdrawal.
class Connection final : public Pollable {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // Replies have arrived, output was written, or the connection has closed. May destroy it.
    virtual void on_progress() noexcept = 0;
    // An empty message: the subscription to a shard channel has ended.
    virtual void on_message(const Connection&, std::string_view channel, std::string_view message) = 0;
  };

  // `server`: for messages.
  Connection(Loop&, std::unique_ptr<Stream>, std::string server);
  ~Connection() override;

  const std::string& server() const noexcept { return server_; }
  ConnectionState& state() noexcept { return state_; }
  ReplyReader& reader() noexcept { return reader_; }
  RoundTrip round_trip() const noexcept { return round_trip_; }
  // `subscriber`: the server may push messages.
  void set_handler(Handler& handler, bool subscriber) noexcept { handler_ = &handler, subscriber_ = subscriber; }

  // Encodes the request. It is written, with all others of this turn, before the loop polls again.
  void send(Request&) noexcept;
  // The same for a request whose reply nobody needs. False: it will not be sent.
  [[nodiscard]] bool post(Request::Encode, Deadline);
  // Ends a request in flight whose limits were reached. Other requests are not affected.
  void give_up(Request&, bool stopped);
  // Sends commands and waits for all their replies.
  Task<Result<std::vector<Reply>>> call(Request::Encode, const Cancellation&);

  // Reads what has arrived while nobody polled. A request to a server that has closed the connection would be in doubt.
  // `is_idempotent`: the request would be sent again then, so only a longer pause is worth a system call.
  void catch_up(bool is_idempotent = false) noexcept;

  bool is_open() const noexcept { return stream_ != nullptr; }
  bool is_idle() const noexcept { return in_flight_.empty(); }
  // Some request in flight is neither abandoned nor overdue.
  bool is_awaited() const noexcept;
  // The window is used up. It bounds how many requests one broken connection leaves in doubt.
  bool is_full() const noexcept;
  // Whether a request that is sent now is likely to be answered in time. `may_probe`: see next_admitted().
  bool admits(const RequestTime&, bool may_probe) const noexcept;
  // The error for a request that admits() has refused.
  Error overload() const;
  // A request in flight has passed this deadline, or one that waited for them.
  void on_overdue(Deadline deadline) noexcept;
  // A request is overdue and no reply has come for a while: the connection may be dead without a sign.
  bool is_stalled() const noexcept;
  // It must get no new requests. Those in flight may still get replies.
  bool is_retired() const noexcept { return retired_ || !is_open() || primary_.stop_requested(); }
  Deadline replied_at() const noexcept { return replied_at_; }
  // Why it is closed.
  const Error& error() const noexcept { return error_; }
  void close(Error) noexcept;

  // Closes the connection when the token stops, on any thread.
  void close_on(const std::stop_token&);
  // The same for the source that all connections to this primary share.
  void set_primary(std::stop_source);
  // The server has become a replica. Retires this connection, and closes all that share its source. New connections
  // prefer the other addresses of its host name.
  void on_demoted() noexcept;
  const ChosenAddress& address() const noexcept { return address_; }
  void set_address(const ChosenAddress& address) noexcept { address_ = address; }

  // Of a login from ClientOptions::credentials.
  const LoginTicket& login() const noexcept { return login_; }
  void set_login(const LoginTicket& ticket) noexcept { login_ = ticket; }

 private:
  friend class Request;
  struct InFlight {
    Request* request;   // null: abandoned
    std::uint64_t end;  // the stream's offset after its last byte
    Deadline sent_at, deadline;
    std::uint32_t depth;                    // see LatencyModel
    std::uint32_t replies, scripts, texts;  // see Encoder
    bool ends_shard_channel;                // the same
  };
  struct Shutdown {
    const Stream* stream;
    void operator()() const noexcept { stream->shutdown(); }
  };

  void on_ready(short events) noexcept override;
  void flush() noexcept override { on_ready(POLLOUT); }
  void write() noexcept;
  void read() noexcept;
  void parse(std::string_view bytes);
  void on_reply(Reply&);
  bool is_pushed(const Reply&);
  bool verify(Reply&) noexcept;
  void on_error_reply(const InFlight&, std::string_view text);
  LeaseClock::duration silence() const noexcept;
  void on_broken(const Transfer&) noexcept;
  InFlight& entry_of(const Request& request) noexcept { return in_flight_.all()[request.sequence_ - completed_]; }

  const std::string server_;
  std::unique_ptr<Stream> stream_;
  std::list<std::stop_callback<Shutdown>> shutdowns_;
  std::stop_source primary_{std::nostopstate};
  Handler* handler_{nullptr};
  ConnectionState state_;
  LoginTicket login_;
  ChosenAddress address_;
  ReplyReader reader_;
  RoundTrip round_trip_;  // unlike the model's, it grows under load, so a slow server does not count as stalled
  LatencyModel latency_;
  Error error_;

  std::string output_;
  std::size_t output_sent_{0};  // of the bytes in output_
  std::uint64_t bytes_sent_{0};
  Fifo<InFlight> in_flight_;
  std::uint64_t completed_{0};        // requests that have left in_flight_
  std::uint64_t next_reply_;          // the number of the command that it answers
  std::uint32_t texts_in_flight_{0};  // see Encoder::texts
  Deadline read_at_{}, replied_at_{};
  Deadline progress_at_{};                // the latest reply, or the first request after being idle
  Deadline overdue_at_{Deadline::max()};  // the deadline of a request in flight
  bool subscriber_{false}, retired_{false};
};

}  // namespace redlease::inline v0::detail
