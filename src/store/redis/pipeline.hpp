#pragma once
// Many script calls on their way to one server at the same time, without ever waiting for it.
#include <poll.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "../../base/fifo.hpp"
#include "../../base/mutex.hpp"
#include "../../os/waker.hpp"
#include "../../wire/connection.hpp"
#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "script_call.hpp"

namespace redlease::inline v0::detail {

// Sends requests to one server over a connection of its own, and reports what becomes of each. A thread connects in the
// background, and again when the connection is lost. If a request is not answered in time, later requests go out on a
// new connection, and the old one may still answer. Only flush() may block, and only for room in the socket's buffer.
//
// Used by one thread, which polls: see descriptors(), until() and read().
class Pipeline {
 public:
  // Connects. Called on the background thread.
  using Open = std::function<Result<std::unique_ptr<Connection>>(const Limits&)>;

  struct Request {
    std::uint64_t ticket;  // the caller's, as are `number` and `kind`
    LeaseClock::duration op_timeout;
    Deadline at{};                    // when it was sent, by the caller's clock
    Deadline limit{Deadline::max()};  // when its op_timeout ends; max: not sent yet
    std::uint32_t number;
    std::uint32_t size{};
    std::uint8_t kind;
    std::uint8_t script{};  // its place in `scripts_`, or no_script
    bool late{false};       // reported as late
    bool blocks{false};     // the server executes nothing behind it until it is answered
  };

  static constexpr std::uint8_t no_script = 0xff;

  // Receives what became of the requests, each time in the order in which they were sent.
  class Listener {
   public:
    virtual ~Listener() = default;
    // The connection's reply answers the request.
    virtual void answered(const Request&, Connection&) = 0;
    // The server does not know the script yet. The request was not executed and may be added again at once.
    virtual void again(const Request&) = 0;
    // There was no answer within op_timeout. One may still come.
    virtual void late(const Request&, const std::shared_ptr<const Error>&) = 0;
    // The request left, and no answer will come.
    virtual void lost(const Request&, const std::shared_ptr<const Error>&) = 0;
  };

  // An attempt to connect that has ended.
  struct Attempt {
    LeaseClock::duration took;
    std::optional<Error> error;
  };

  // How a new connection gets to know whether the server has a script.
  enum class First : std::uint8_t {
    digest,  // it calls the script by its digest, which costs another round trip if the server does not know it
    text,    // its first call sends the script's text
  };

  // `woken` is set when an attempt to connect has ended. It and `server`, the server's name, must outlive this object.
  Pipeline(std::string_view server, Open open, const Waker& woken, First first = First::digest);

  // Whether a request may be added now. Without a connection it starts an attempt to connect, and ends one that has
  // taken longer than `limit`.
  bool ready(LeaseClock::duration limit, Listener&);
  // Adds a request to the next batch. Requires ready(). Throws std::bad_alloc and leaves everything as it was.
  void add(const ScriptCall&, const Request&);
  // The same for any other command. `frame`: its bytes.
  void add(std::string_view frame, const Request&);
  // Sends the batch. `at`: the time by the caller's clock.
  void flush(Deadline at, const Limits&, Listener&);

  // What to poll for input; -1 for none.
  std::array<pollfd, 2> descriptors() const noexcept;
  // When to call read() at the latest, although there is no input.
  Deadline until() noexcept;
  // Reads what has arrived, and reports what is late. `polled`: the descriptors, as poll(2) has left them; `now`: the
  // time since then.
  void read(std::span<const pollfd> polled, Deadline now, Listener&);
  // The attempt to connect that has ended since the last call, if one has.
  std::optional<Attempt> attempt();

  // Requests without an answer.
  std::size_t in_flight() const noexcept { return (line_ ? line_->sent.size() : 0) + (slow_ ? slow_->sent.size() : 0); }
  // Increases when a connection is lost or given up. Requests overtake each other only if it has changed in between.
  std::uint64_t breaks() const noexcept { return breaks_; }
  std::string_view server() const noexcept { return server_; }
  // The current connection, or null.
  Connection* connection() const noexcept { return line_ ? line_->connection.get() : nullptr; }
  // The server has owed an answer for a while. If it is hung, it may drop the requests behind that one, in case the
  // connection is closed before it goes on.
  bool overdue() const noexcept;
  // There is no room for another request now, but the server answers.
  bool busy() const noexcept;
  // Whether an attempt to connect is going on.
  bool connecting() const noexcept { return connecting_; }
  // Why there is no connection, if the last attempt failed or the server stopped answering.
  const std::optional<Error>& trouble() const noexcept { return trouble_; }

 private:
  // A connection and its unanswered requests, in order.
  struct Line {
    explicit Line(std::unique_ptr<Connection> of) noexcept : connection(std::move(of)) {}

    std::unique_ptr<Connection> connection;
    Fifo<Request> sent;
    std::size_t size = 0;  // bytes of all requests in `sent`
    bool late = false;     // a request was not answered in time, and the first one without an answer does not block
    bool unread = false;   // memory ran out before all answers that had arrived were read
    bool may_ask = false;  // ASKING was answered, and the request behind it was not
  };
  // Whether the server knows a script by its digest. `asked`: its text was sent and is not answered yet.
  enum class Known : std::uint8_t { yes, asked, no };
  struct ScriptState {
    const Script* script{nullptr};
    Known known{};
    bool text_sent{false};  // in this batch
  };

  void connect(LeaseClock::duration limit);
  void dial(LeaseClock::duration limit, const std::stop_token&) noexcept;
  void opened(Result<std::unique_ptr<Connection>>);
  bool read(Line&, Listener&);  // false: the connection is of no further use
  void lose(Line&, Listener&);
  void hear(const Request&, Connection&, Listener&);
  void tell_late(Listener&);
  void take_back() noexcept;
  void unlearn() noexcept;
  std::uint8_t place_of(const Script&) noexcept;
  template <class Append>
  void add(Request, std::uint8_t script, Append);

  const std::string_view server_;
  const Open open_;
  const Waker& woken_;
  const First first_;
  std::optional<Line> line_;
  std::optional<Line> slow_;  // did not answer in time; it still may
  std::size_t added_{0};      // the last requests in line_->sent, which flush() will send
  std::string frame_;         // their bytes
  std::array<ScriptState, 16> scripts_{};
  std::uint64_t breaks_{0};
  std::optional<Error> trouble_;
  LeaseClock::duration patience_{};  // after which an answer is overdue
  LeaseClock::duration pause_{};     // before the next attempt to connect; grows with each failure
  Deadline connect_at_{Deadline::min()};
  Deadline next_limit_{Deadline::max()};  // at or before the first limit of the requests that are not late
  Deadline now_{LeaseClock::now()};       // of the last read(): reading the clock for each request would cost too much
  Deadline dialled_at_{}, enough_at_{};
  bool wanted_{false}, connecting_{false}, cut_short_{false};

  Mutex mutex_;
  std::optional<Result<std::unique_ptr<Connection>>> opened_ REDLEASE_GUARDED_BY(mutex_);
  LeaseClock::duration connect_time_ REDLEASE_GUARDED_BY(mutex_){};
  std::jthread connector_;  // the last member: it uses the others
};

// Waits until a descriptor is ready or the time has come, and for at most a second.
void poll_until(std::span<pollfd>, Deadline until) noexcept;

}  // namespace redlease::inline v0::detail
