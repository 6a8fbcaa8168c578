#include "redlease/detail/resp/connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/resp/request_id.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/resp/tls.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::size_t max_in_flight = 512;
constexpr std::size_t max_output = std::size_t{256} * 1024;
// How often one socket may be read before the event loop attends to its timers again. That many reads must be enough to
// fetch the replies to max_in_flight requests. Otherwise, after this process was paused, requests would time out
// although their replies have arrived.
constexpr int max_reads_per_turn = 32;
// A connection must be silent for at least this long to count as stalled. If a request times out sooner, its timeout
// was probably just too short.
constexpr Millis min_stall{50};
constexpr Millis long_idle{1'000};  // after being idle for this long, a connection forgets how loaded its server was
// catch_up() does not read if the last read was this recent. The purpose of the read is to notice a closed connection
// before a request is sent. But the server can also close the connection while the request is on its way, so another
// read this soon would hardly lower the risk.
constexpr std::chrono::microseconds catch_up_after{15};
constexpr std::chrono::microseconds idempotent_catch_up_after{1'000};
// Callers that leave the writing to the polling thread share one system call, but they also fall into step: the server
// gets their requests together, and each caller waits for all of them. If the server is at least this far away, and
// only this many requests are in flight, that wait costs more than a system call. Each caller then writes at once.
constexpr std::chrono::microseconds min_distance_to_write_at_once{100};
constexpr std::size_t max_in_flight_to_write_at_once = 32;

std::uint64_t next_connection_id() noexcept {
  static constinit std::atomic<std::uint64_t> last{0};
  return ++last;
}

std::string why_broken(const ReplyReader& reader, std::string_view server) {
  if (reader.is_over_raised_limit())
    return fmt::format("{} sent {}, which is the limit for one reply", server, reader.last_error());
  return fmt::format("{} sent an invalid reply ({}). Is it a Redis or Valkey server?", server, reader.last_error());
}

}  // namespace

// Commands are numbered from a random start. The numbers serve as request IDs, so a reply that a proxy delivers to the
// wrong connection has the wrong ID and is noticed.
Connection::Connection(Loop& loop, std::unique_ptr<Stream> stream, std::string server)
    : Pollable(loop),
      server_(std::move(server)),
      stream_(std::move(stream)),
      state_{.id = next_connection_id(), .next_command = 10'000'000 + loop.random() % 80'000'000},
      next_reply_(state_.next_command) {
  watch(stream_->descriptor(), POLLIN);
}

Connection::~Connection() {
  if (is_idle()) return;
  close({Errc::connection_closed, fmt::format("the connection to {} was replaced before it answered", server_)});
}

bool Connection::is_awaited() const noexcept {
  return std::ranges::any_of(in_flight_.all(), [this](const InFlight& entry) {
    return entry.request != nullptr && entry.deadline > loop().cached_now();
  });
}

bool Connection::is_full() const noexcept {
  return in_flight_.size() >= max_in_flight || output_.size() - output_sent_ >= max_output;
}

LeaseClock::duration Connection::silence() const noexcept {
  return is_idle() ? LeaseClock::duration::zero() : time_left(loop().cached_now(), progress_at_);
}

bool Connection::admits(const RequestTime& request, bool may_probe) const noexcept {
  if (may_probe && is_idle()) return true;
  return !is_full() && latency_.admits(request, loop().cached_now(), in_flight_.size(), silence());
}

Error Connection::overload() const {
  const auto latency = std::chrono::ceil<Millis>(latency_.latency(in_flight_.size(), silence()));
  const auto distance = std::chrono::floor<Millis>(latency_.distance());
  // If most of the latency is network time, do not blame the server: the operator would search its logs in vain.
  if (latency < 2 * distance) {
    return {
        Errc::overloaded,
        fmt::format("a round trip to {} takes at least {} ms, and a Client sends at most {} requests in each, so no "
                    "reply could have come in time; nothing was sent. Make fewer calls at once, or raise "
                    "op_timeout and the ttl",
                    server_, distance.count(), max_in_flight)};
  }
  return {Errc::overloaded,
          fmt::format("{} is overloaded: with {} requests in flight, a reply takes {} ms or more, so none could have "
                      "come in time; nothing was sent. Make fewer calls, or look for slow commands (SLOWLOG GET)",
                      server_, in_flight_.size(), latency.count())};
}

void Connection::on_overdue(Deadline deadline) noexcept {
  if (!is_idle()) overdue_at_ = std::min(overdue_at_, deadline);
}

bool Connection::is_stalled() const noexcept {
  const Deadline now = loop().cached_now();
  return now >= overdue_at_ && now - progress_at_ >= min_stall + 2 * round_trip_.known();
}

void Connection::close_on(const std::stop_token& token) {
  if (is_open() && token.stop_possible()) shutdowns_.emplace_back(token, Shutdown{stream_.get()});
}

void Connection::set_primary(std::stop_source primary) {
  primary_ = std::move(primary);
  close_on(primary_.get_token());
}

void Connection::on_demoted() noexcept {
  if (!retired_) note_failed_address(address_);
  retired_ = true;
  primary_.request_stop();
}

void Connection::send(Request& request) noexcept {
  loop().assert_locked();
  REDLEASE_ASSERT(&request.done_.loop() == &loop());
  REDLEASE_ASSERT(!request.in_flight());
  request.leave_backlog();
  if (!is_open()) {
    request.fail(Delivery::not_executed, error_);
    return;
  }
  const bool was_idle = is_idle();
  Encoder encoder{output_, state_};
  request.encode_(encoder);
  if (encoder.replies == 0) {
    request.fail(Delivery::not_executed, encoder.refusal.value_or(Error{}));
    return;
  }
  const std::size_t first_command_end = std::min(encoder.first_command_end, output_.size());
  in_flight_.push_back({.request = &request,
                        .in_doubt_from = bytes_sent_ + first_command_end - output_sent_,
                        .sent_at = loop().cached_now(),
                        .deadline = request.time_.deadline,
                        .depth = static_cast<std::uint32_t>(in_flight_.size() + 1),
                        .replies = encoder.replies,
                        .scripts = encoder.scripts,
                        .texts = encoder.texts,
                        .confirmation = encoder.confirmation});
  state_.next_command += encoder.replies;
  texts_in_flight_ |= encoder.texts;
  request.connection_ = this;
  request.sequence_ = completed_ + in_flight_.size() - 1;
  request.response_.connection = state_.id;
  request.response_.sent_at = loop().cached_now();
  request.response_.script_source = encoder.script_source;
  request.response_.refused_after = encoder.refused_after;
  if (was_idle && loop().cached_now() - progress_at_ >= long_idle) latency_.forget_load();
  if (was_idle) progress_at_ = loop().cached_now();
  overdue_at_ = std::min(overdue_at_, request.time_.deadline);
  const bool is_far = latency_.distance() >= min_distance_to_write_at_once;
  const bool has_few_in_flight = in_flight_.size() <= max_in_flight_to_write_at_once;
  schedule_flush(/*at_once=*/was_idle || (is_far && has_few_in_flight));
}

bool Connection::post(Request::Encode encode, Deadline deadline) {
  Response ignored;
  Request request(loop(), encode, deadline, ignored);
  send(request);
  return request.in_flight();
}

void Connection::give_up(Request& request, bool stopped) {
  loop().assert_locked();
  entry_of(request).request = nullptr;
  request.on_overdue();
  request.fail(Delivery::in_doubt, no_reply(server_, stopped));
}

Task<Result<std::vector<Reply>>> Connection::call(Request::Encode encode, const Cancellation& cancellation) {
  std::vector<Reply> replies;
  const auto collect = [&](const Reply& reply) { replies.push_back(reply); };
  Response response;
  Request request(loop(), encode, cancellation.deadline, response);
  request.on_reply = collect;
  send(request);
  const bool done = co_await request.wait(cancellation);
  if (!done) give_up(request, cancellation.stop.stop_requested());
  if (response.error.code) co_return std::move(response.error);
  co_return std::move(replies);
}

void Connection::catch_up(bool is_idempotent) noexcept {
  loop().assert_locked();
  if (!is_idle() && loop().is_driven()) return;  // another thread is polling, and reads the replies anyway
  const auto min_pause = is_idempotent ? idempotent_catch_up_after : catch_up_after;
  if (loop().cached_now() - read_at_ > min_pause) read();
}

void Connection::on_ready(short events) noexcept {
  if (events != POLLOUT) read();
  if ((events & POLLOUT) != 0 && is_open()) write();
  if (handler_ != nullptr) handler_->on_progress();
}

void Connection::write() noexcept {
  while (output_sent_ < output_.size()) {
    const Transfer sent = stream_->send(std::string_view(output_).substr(output_sent_));
    if (sent.status == Transfer::Status::would_block) break;
    if (sent.status != Transfer::Status::ok) {
      read();  // the server may have said why it closed the connection
      on_broken(sent);
      return;
    }
    const bool is_progress = has_large_values_ && !is_idle() && bytes_sent_ < in_flight_.front().in_doubt_from;
    output_sent_ += sent.bytes;
    bytes_sent_ += sent.bytes;
    if (is_progress) progress_at_ = sent_bytes_due();
  }
  if (output_sent_ >= output_.size() / 2) {
    output_.erase(0, output_sent_);
    output_sent_ = 0;
  }
  if (output_.empty() && output_.capacity() > 4 * max_output) std::string().swap(output_);
  watch(stream_->descriptor(), output_.empty() ? POLLIN : POLLIN | POLLOUT);
}

// Megabytes can wait unseen in the buffers of the kernel and of proxies. So the bytes of the oldest request in flight
// count as progress for as long as they take at 1 MB/s. A slower network has smaller buffers, and gets a few seconds.
// Later requests do not count, since the kernel takes them from a dead connection too.
Deadline Connection::sent_bytes_due() const noexcept {
  const std::uint64_t bytes = std::min(bytes_sent_, in_flight_.front().in_doubt_from) - bytes_answered_;
  const std::chrono::microseconds at_1_mb_per_second(static_cast<std::int64_t>(bytes));
  const auto for_slower_network = std::min<LeaseClock::duration>(30 * at_1_mb_per_second, std::chrono::seconds(5));
  return loop().cached_now() + at_1_mb_per_second + for_slower_network;
}

void Connection::read() noexcept {
  std::array<char, 16'384> buffer;
  for (int reads = 1; is_open(); ++reads) {
    // The server may have answered requests whose callers have given up, and then closed the connection. One read would
    // return only those replies. If no thread is polling the socket, the close would then go unnoticed until the next
    // request is sent. So in that case, the socket is read once more.
    const bool abandoned = !is_idle() && in_flight_.all().back().request == nullptr && !loop().is_driven();
    // If TLS has buffered input, receive() returns that input without looking at the socket. A further read is then
    // needed to check the socket.
    const bool buffered = stream_->has_buffered_input();
    const Transfer received = stream_->receive(buffer);
    read_at_ = loop().now();
    if (received.status == Transfer::Status::would_block) {
      if (buffered && reads < max_reads_per_turn) continue;
      return;
    }
    if (received.status != Transfer::Status::ok) {
      on_broken(received);
      return;
    }
    // A socket that was shut down still returns what it had received, but a failover may undo what those replies say.
    if (primary_.stop_requested()) {
      close({Errc::connection_closed, fmt::format("{} is being replaced as the primary", server_)});
      return;
    }
    received_at_ = read_at_;
    if (has_large_values_) progress_at_ = std::max(progress_at_, read_at_);
    parse({buffer.data(), received.bytes});
    const bool may_have_more = abandoned || buffered || received.bytes == buffer.size();
    if (may_have_more && reads < max_reads_per_turn) continue;
    if (is_open() && !stream_->has_buffered_input()) return;
  }
}

void Connection::parse(std::string_view bytes) {
  reader_.feed(bytes);
  while (is_open() && !reader_.empty()) {
    if (is_idle() && !subscriber_) {
      on_unexpected_reply();
      return;
    }
    switch (reader_.next()) {
      case ReplyReader::State::needs_more: return;
      case ReplyReader::State::ready: on_reply(reader_.reply()); break;
      case ReplyReader::State::broken: close({Errc::bad_reply, why_broken(reader_, server_)}); return;
    }
  }
}

void Connection::on_unexpected_reply() {
  close({Errc::bad_reply, fmt::format("{} sent an unexpected reply", server_)});
}

// Returns the confirmation that is due if the next reply answers a command such as SUBSCRIBE, and otherwise null.
const Confirmation* Connection::due_confirmation() const noexcept {
  if (is_idle() || !in_flight_.front().confirmation) return nullptr;
  return &*in_flight_.front().confirmation;
}

// Returns false if the reply belongs to another request. A script's reply shows that by its request ID, which this
// function removes, and a confirmation by its command and channel. The replies to other commands always pass.
bool Connection::verify(Reply& reply) noexcept {
  const std::uint64_t command = next_reply_++;
  if (const Confirmation* const due = due_confirmation()) return reply.is_error() || due->matches(reply);
  if (state_.script_ids.empty() || state_.script_ids.front() != command) return true;
  state_.script_ids.pop_front();
  if (!reply.is_error()) state_.cached_scripts |= in_flight_.front().scripts;
  return strip_request_id(reply, command);
}

void Connection::on_error_reply(const InFlight& entry, std::string_view text) {
  if (login_ && is_logged_out(text)) {
    login_.refuse();
    // The connection is logged out, so the server will refuse the other requests in flight too. Counting them as unsent
    // makes close() report them as not executed rather than in doubt.
    bytes_sent_ = 0;
    close({Errc::connection_closed,
           fmt::format("the login of a connection to {} has expired ({})", server_, quotable(text))});
    return;
  }
  if (classify(text).proof != Proof::needs_eval) return;
  // Many pipelined requests may get NOSCRIPT for the same script. If its text is already on its way to the server, the
  // script is not marked as missing again, so that the text is sent only once.
  const std::uint32_t missing = entry.scripts & ~texts_in_flight_;
  state_.missing_scripts |= missing;
  state_.cached_scripts &= ~missing;
}

// If the reply is a published message or the end of a shard subscription, passes it to the handler. Returns true if the
// reply needs no further handling, and false if the caller must treat it as the reply to a request.
bool Connection::deliver_push(const Reply& reply) {
  if (reply.kind != Reply::Kind::array || reply.elements != 3) return false;
  const std::string& type = reply.items[0].text;
  if (type != "message" && type != "smessage" && type != "sunsubscribe") return false;
  handler_->on_message(*this, reply.items[1].text, reply.items[2].text);
  // The server sends "sunsubscribe" both as the reply to SUNSUBSCRIBE and on its own, when a slot moves. It is taken as
  // the reply if that channel's SUNSUBSCRIBE is the next command to be answered. If this guess is wrong, the real reply
  // is left over. It is harmless if it is another "sunsubscribe", and otherwise leads to a new connection.
  const Confirmation* const due = due_confirmation();
  return due == nullptr || !due->matches(reply);
}

void Connection::on_reply(Reply& reply) {
  if (subscriber_) {
    const bool was_message = deliver_push(reply);
    if (was_message) return;
  }
  if (is_idle()) {
    on_unexpected_reply();
    return;
  }
  if (!verify(reply)) {
    close({Errc::bad_reply,
           fmt::format("{} sent a reply that does not answer the request that was due, so the connection was "
                       "closed. Does a proxy mix up replies, or does other code write to the socket?",
                       server_)});
    return;
  }
  InFlight& entry = in_flight_.all().front();
  Request* const request = entry.request;
  if (reply.is_error()) on_error_reply(entry, reply.text);
  if (!is_open()) return;
  progress_at_ = replied_at_ = read_at_;
  if (request != nullptr && request->on_reply) request->on_reply(reply);
  REDLEASE_ASSERT(entry.replies > 0);
  --entry.replies;
  if (entry.replies > 0) return;

  latency_.on_reply(read_at_ - entry.sent_at, entry.depth, read_at_);
  texts_in_flight_ &= ~entry.texts;
  bytes_answered_ = std::min(entry.in_doubt_from, bytes_sent_);
  in_flight_.pop_front();
  ++completed_;
  if (has_large_values_ && !is_idle()) progress_at_ = sent_bytes_due();
  overdue_at_ = is_idle() ? Deadline::max() : in_flight_.front().deadline;
  if (request == nullptr) return;
  Response& response = request->response_;
  round_trip_.record(read_at_ - response.sent_at);
  response.delivery = Delivery::replied;
  response.received_at = read_at_;
  response.reply = std::move(reply);
  request->connection_ = nullptr;
  request->done_.set();
}

void Connection::on_broken(const Transfer& transfer) noexcept {
  const Errc code = is_tls_error(transfer.error) ? Errc::tls_failed : Errc::connection_closed;
  if (transfer.status == Transfer::Status::closed) {
    close({code, fmt::format("{} closed the connection", server_)});
  } else {
    close({code, fmt::format("the connection to {} broke ({})", server_, transfer.error.message())});
  }
}

void Connection::close(Error error) noexcept {
  loop().assert_locked();
  if (!is_open()) return;
  error_ = std::move(error);
  unwatch();
  shutdowns_.clear();
  stream_.reset();
  // A server never runs part of a command, but it does run the first commands of a request whose rest is missing. An
  // acquire without a fence, for example, is SET followed by GETRANGE. So a request is in doubt as soon as its first
  // command has been sent completely.
  for (const InFlight& entry : in_flight_.all()) {
    if (entry.request != nullptr)
      entry.request->fail(entry.in_doubt_from <= bytes_sent_ ? Delivery::in_doubt : Delivery::not_executed, error_);
  }
  in_flight_.clear();
}

}  // namespace redlease::inline v0::detail
