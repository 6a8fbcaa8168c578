#include "connection.hpp"

#include <sys/socket.h>

#include <array>
#include <span>
#include <utility>

#include <fmt/format.h>
#include "../base/out_of_memory.hpp"
#include "../os/fork.hpp"
#include "decimal.hpp"
#include "handshake.hpp"
#include "server_errors.hpp"
#include "tls.hpp"

namespace redlease::inline v0::detail {

namespace {

constexpr std::size_t frame_room = 2'048;  // fits a renewal with the longest key and token

// Returns " on EVALSHA" for a frame that holds this one command, and nothing for an empty frame.
std::string on_command(std::string_view frame) {
  const auto begin = frame.find("\r\n", frame.find("\r\n") + 2);  // after the word count and the first word's size
  if (begin == frame.npos) return {};
  return fmt::format(" on {}", frame.substr(begin + 2, frame.find("\r\n", begin + 2) - begin - 2));
}

}  // namespace

Error no_answer(std::string_view server, bool stopped) {
  if (stopped) return {Errc::cancelled, fmt::format("a stop was requested while waiting for {}", server)};
  return {Errc::timed_out, fmt::format("{} did not answer within the limit", server)};
}

// Another thread may shut the socket down until the callback is gone, so ~Connection removes it first.
struct Connection::End {
  struct Shut {
    int descriptor;
    void operator()() const noexcept { ::shutdown(descriptor, SHUT_RDWR); }
  };
  End(std::stop_source of, int descriptor) : primary(std::move(of)), shut(primary.get_token(), Shut{descriptor}) {}
  std::stop_source primary;
  const std::stop_callback<Shut> shut;
  const std::uint64_t process{fork_generation()};
};

Connection::Connection(const Endpoint& endpoint, std::unique_ptr<Transport> transport)
    : transport_(std::move(transport)), server_(endpoint.display) {
  frame_.reserve(frame_room);
}

Result<std::unique_ptr<Connection>> Connection::open(const Endpoint& endpoint, std::unique_ptr<Transport> transport,
                                                     Handshake& handshake, const Limits& limits) {
  std::unique_ptr<Connection> connection(new Connection(endpoint, std::move(transport)));
  if (auto error = connection->introduce(handshake, limits)) return *std::move(error);
  return connection;
}

std::optional<Error> Connection::introduce(Handshake& handshake, const Limits& limits) {
  for (;;) {
    std::string& out = frame();
    const std::size_t replies = handshake.append_next(out);
    if (replies == 0) return handshake.refusal();
    called_at_ = LeaseClock::now();
    const Io written = transport_->write(out, limits);
    Limits hearing = limits;
    Error broke;
    if (written.status != IoStatus::ok) {
      Exchange exchange(out.size(), 0);
      exchange.wrote(written.bytes);
      fail(written, exchange);
      if (error_.code != Errc::connection_closed) return handshake.saw_end(error_);
      // The server may have sent an error and closed the connection before it read our commands.
      broke = error_;
      hearing = {Deadline::min(), {}};
    }
    for (std::size_t i = 0; i < replies; ++i) {
      Exchange answer(0, 0);
      if (!await(answer, hearing)) {
        return handshake.saw_end(broke.code && error_.code == Errc::timed_out ? broke : error_);
      }
      if (handshake.saw_reply(reply())) saw_time_reply();
    }
  }
}

Connection::~Connection() {
  // The lock inside may have been held by a thread of the parent, which does not exist here.
  if (end_ && end_->process != fork_generation()) (void)end_.release();
  end_.reset();
}

void Connection::end_with(std::stop_source end) { end_ = std::make_unique<End>(std::move(end), descriptor()); }

bool Connection::saw_replica() noexcept {
  dead_ = true;
  if (!end_) return false;
  end_->primary.request_stop();
  return true;
}

bool Connection::send(std::string_view frame, const Limits& limits, std::size_t commands) {
  if (dead_) return false;
  called_at_ = LeaseClock::now();
  dead_ = true;  // in case of an exception: the connection must not look usable then
  Exchange exchange(frame.size(), owed_);
  const Io written = transport_->write(frame, limits);
  exchange.wrote(written.bytes);
  if (exchange.delivery() == Delivery::not_executed) {
    fail(written, exchange);
    return false;
  }
  dead_ = false;
  owed_ += commands;
  return true;
}

Delivery Connection::call(std::string_view frame, const Limits& limits, std::size_t commands) {
  Exchange exchange(frame.size(), owed_ + commands - 1);
  if (limits.stop.stop_requested()) {
    error_ = Error{Errc::cancelled, fmt::format("a stop was requested before anything was sent to {}", server_)};
    return exchange.delivery();
  }
  called_at_ = LeaseClock::now();
  if (called_at_ >= limits.deadline) {
    error_ = Error{Errc::timed_out, fmt::format("the limit had passed before anything was sent to {}", server_)};
    return exchange.delivery();
  }
  dead_ = true;  // in case of an exception, as in send()
  if (owed_ == 0 && !reader_.empty()) {
    error_ = Error{Errc::bad_reply,
                   fmt::format("{} had sent something that nobody asked for; nothing was sent to it", server_)};
    return exchange.delivery();
  }
  const Io written = transport_->write(frame, limits);
  exchange.wrote(written.bytes);
  if (written.status != IoStatus::ok) {
    fail(written, exchange);
  } else {
    await(exchange, limits, commands == 1 ? frame : std::string_view());
  }
  return exchange.delivery();
}

bool Connection::await(Exchange& exchange, const Limits& limits, std::string_view frame) {
  bool heard = false;
  for (;;) {
    switch (reader_.next()) {
      case ReplyReader::State::ready:
        if (!exchange.saw_reply()) continue;
        owed_ = 0;
        dead_ = false;
        check_login();
        return true;
      case ReplyReader::State::broken: no_reply(); return false;
      case ReplyReader::State::needs_more: break;
    }
    // A server that keeps sending a few bytes must not extend a call past its limits.
    if (heard && limits.stop.stop_requested()) return fail({0, IoStatus::cancelled, {}}, exchange), false;
    if (heard && LeaseClock::now() >= limits.deadline) return fail({0, IoStatus::timed_out, {}}, exchange), false;
    std::array<char, 4'096> bytes;
    const Io got = transport_->read(bytes, limits);
    heard = heard || got.bytes > 0;
    if (got.bytes > 0) reader_.feed({bytes.data(), got.bytes});
    if (got.status != IoStatus::ok) {
      fail(got, exchange, frame);
      return false;
    }
  }
}

void Connection::check_login() {
  if (!login_.last_refused || !reply().is_error() || !is_logged_out(reply().text)) return;
  login_.refuse();
  dead_ = logged_out_ = true;
  error_ = {Errc::connection_closed,
            fmt::format("the login of a connection to {} has expired ({})", server_, quotable(reply().text))};
}

void Connection::no_reply() {
  dead_ = true;
  error_ =
      Error{Errc::bad_reply, fmt::format("{} answered something that is no reply ({}). Is it a Redis or Valkey server?",
                                         server_, reader_.trouble())};
}

void Connection::fail(const Io& io, const Exchange& exchange, std::string_view frame) {
  // After part of a frame the stream cannot be used again. After the whole frame the reply may still come.
  const bool whole = exchange.delivery() == Delivery::in_doubt;
  dead_ = !whole || (io.status != IoStatus::timed_out && io.status != IoStatus::cancelled);
  if (!dead_) owed_ = exchange.due();
  switch (io.status) {
    case IoStatus::timed_out:
    case IoStatus::cancelled: error_ = no_answer(server_, io.status == IoStatus::cancelled); break;
    case IoStatus::closed:
      error_ = Error{Errc::connection_closed, fmt::format("{} closed the connection{}", server_, on_command(frame))};
      break;
    case IoStatus::failed:
    case IoStatus::ok:
      error_ = Error{is_tls_error(io.error) ? Errc::tls_failed : Errc::connection_closed,
                     fmt::format("the connection to {} broke{} ({})", server_, on_command(frame), io.error.message())};
  }
}

const Reply* Connection::hear(const Limits& limits) noexcept {
  try {
    bool waits = false;  // false: take only what has already arrived
    while (!dead_) {
      const ReplyReader::State state = reader_.next();
      if (state == ReplyReader::State::ready) {
        check_login();
        return &reader_.reply();
      }
      if (state == ReplyReader::State::broken) {
        no_reply();
        break;
      }
      const bool in_time = LeaseClock::now() < limits.deadline;
      if (waits && !in_time) break;  // the server keeps sending a few bytes
      waits = in_time;
      std::array<char, 4'096> bytes;
      const Io got = transport_->read(bytes, limits);
      if (got.bytes > 0) reader_.feed({bytes.data(), got.bytes});
      if (got.status == IoStatus::timed_out || got.status == IoStatus::cancelled) break;
      if (got.status != IoStatus::ok) fail(got, Exchange(0, owed_));
    }
  } catch (...) {
    dead_ = true;
    error_ = {Errc::connection_closed, out_of_memory};
  }
  return nullptr;
}

const Reply* Connection::next_owed(const Limits& limits) noexcept {
  if (owed_ == 0) return nullptr;
  const Reply* const reply = hear(limits);
  if (reply != nullptr) --owed_;
  return reply;
}

bool Connection::drain_owed() noexcept {
  while (next_owed() != nullptr) {
  }
  return dead_ || owed_ == 0;
}

std::optional<std::int64_t> Connection::server_time_at_most(Deadline now) const noexcept {
  if (!server_time_) return std::nullopt;
  return server_time_->micros +
         std::chrono::duration_cast<std::chrono::microseconds>(now - server_time_->before).count();
}

void Connection::saw_time_reply() noexcept {
  if (reply().kind != Reply::Kind::array || reply().elements != 2) return;
  const auto& parts = reply().items;
  const Decimal seconds(parts[0].integer), micros(parts[1].integer);
  const bool numbers = parts[0].kind == Reply::Kind::integer;  // Dragonfly
  saw_server_time(called_at_, LeaseClock::now(),
                  numbers ? to_micros(seconds, micros) : to_micros(parts[0].text, parts[1].text));
}

LeaseClock::duration Connection::server_time_error(Deadline now) const noexcept {
  if (!server_time_) return LeaseClock::duration::max();
  return server_time_->error + (now - server_time_->before) / 100;
}

void Connection::saw_server_time(Deadline before, Deadline after, std::int64_t micros) noexcept {
  server_time_ = ServerTime{before, micros, after - before};
}

}  // namespace redlease::inline v0::detail
