// Implements the transfer of bytes over a simulated connection, with its delays, retransmissions and cuts.
#include "stream_socket.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "scheduler.hpp"

namespace redlease::sim::kernel {
namespace {

constexpr std::size_t socket_buffer_bytes = 4 << 20;
constexpr std::chrono::milliseconds retransmission_interval{200};
constexpr std::chrono::minutes retransmission_timeout{15};
constexpr std::chrono::microseconds server_wakeup_time{50};

std::size_t transfer_size(const Host& host, std::size_t possible) {
  return possible > 1 && dice().chance(host.short_io_percent) ? 1 + dice().one_of(possible) : possible;
}

}  // namespace

Duration StreamSocket::latency() const {
  if (remote_.is_unix) return {};
  return host_.latency + peer_host_->latency + dice().span(host_.jitter + peer_host_->jitter);
}

std::size_t StreamSocket::send_space() const {
  const auto other = peer_.lock();
  return socket_buffer_bytes - std::min(socket_buffer_bytes, bytes_in_flight_ + (other ? other->received_.size() : 0));
}

int StreamSocket::take_error() { return std::exchange(error_, 0); }

int StreamSocket::poll_events() const {
  if (state_ == State::listening) return backlog_.empty() ? 0 : POLLIN;
  if (state_ == State::connecting) return 0;
  int events = error_ != 0 ? POLLERR : 0;
  if (!is_connected() || (read_closed_ && write_closed_)) events |= POLLIN | POLLOUT | POLLHUP;
  if (read_closed_) events |= POLLIN | POLLRDHUP;
  if (!received_.empty()) events |= POLLIN;
  if (write_closed_ || send_space() > 0) events |= POLLOUT;
  return events;
}

void StreamSocket::send(std::string_view bytes) {
  if (is_connected() && !bytes.empty()) transmit(Packet::Kind::data, bytes);
}

long StreamSocket::write(std::string_view bytes) {
  if (error_ != 0) return -take_error();
  if (state_ == State::connecting) return -EAGAIN;
  if (!is_connected() || write_closed_) return -EPIPE;
  if (const auto other = peer_.lock(); remote_.is_unix && (!other || !other->is_connected())) return -EPIPE;
  if (send_space() == 0) return -EAGAIN;
  const std::size_t size = transfer_size(host_, std::min(bytes.size(), send_space()));
  send(bytes.substr(0, size));
  return static_cast<long>(size);
}

long StreamSocket::read(std::span<char> buffer, bool peek) {
  if (received_.empty()) {
    if (read_closed_) return 0;
    return is_connected() || state_ == State::connecting ? -EAGAIN : -take_error();
  }
  const std::size_t size =
      received_.copy(buffer.data(), transfer_size(host_, std::min(buffer.size(), received_.size())));
  if (!peek) take_received(size);
  return static_cast<long>(size);
}

std::string StreamSocket::take_received(std::size_t size) {
  if (const auto other = peer_.lock(); other && other->send_space() == 0) scheduler->wake_all(other.get());
  std::string taken = received_.substr(0, size);
  received_.erase(0, size);
  return taken;
}

void StreamSocket::shutdown(int how) {
  if (!is_connected()) return;
  if (how != SHUT_WR) read_closed_ = true;
  if (how != SHUT_RD && !std::exchange(write_closed_, true)) transmit(Packet::Kind::fin);
  scheduler->wake_all(this);
}

// Sends a packet to the peer. If the latency is zero, the packet has arrived when this function returns, as on a real
// loopback interface.
void StreamSocket::transmit(Packet::Kind kind, std::string_view bytes) {
  in_flight_.push_back({kind, now() + latency(), std::string(bytes)});
  bytes_in_flight_ += bytes.size();
  if (!timer_set_) deliver_due();
}

void StreamSocket::deliver_due() {
  timer_set_ = false;
  while (!in_flight_.empty() && !silent_) {
    Duration delay = std::max(in_flight_.front().arrival, stalled_until_) - now();
    if (delay <= Duration::zero() && is_blocked(host_, *peer_host_)) {
      if (-delay > retransmission_timeout) return cut(Cut::silence, 0);
      delay = retransmission_interval;
    }
    if (delay > Duration::zero()) {
      timer_set_ = true;
      return after(delay, [self = shared_from_this()] { self->deliver_due(); });
    }
    Packet packet = std::move(in_flight_.front());
    in_flight_.pop_front();
    bytes_in_flight_ -= packet.bytes.size();
    deliver(std::move(packet));
  }
}

void StreamSocket::deliver(Packet packet) {
  if (cut_) {
    packet.bytes.resize(std::min(packet.bytes.size(), bytes_until_cut_));
    bytes_until_cut_ -= packet.bytes.size();
  }
  if (const auto other = peer_.lock(); other && (other->is_connected() || other->state_ == State::connecting)) {
    other->receive(packet);
  } else if (packet.kind == Packet::Kind::data) {
    after(latency(), [self = shared_from_this()] { self->fail(ECONNRESET); });
  }
  if (cut_ && bytes_until_cut_ == 0) cut(*cut_, 0);
}

void StreamSocket::receive(const Packet& packet) {
  if (packet.kind == Packet::Kind::rst) return fail(ECONNRESET);
  state_ = State::connected;
  received_ += packet.bytes;
  if (packet.kind == Packet::Kind::fin) read_closed_ = true;
  notify();
}

void StreamSocket::cut(Cut how, std::size_t after_bytes) {
  cut_ = how;
  bytes_until_cut_ = after_bytes;
  if (after_bytes > 0) return;
  on_cut(how);
  if (const auto other = peer_.lock()) other->on_cut(how);
}

void StreamSocket::on_cut(Cut how) {
  silent_ = true;
  if (how == Cut::silence) return after(keepalive_time, [self = shared_from_this()] { self->fail(ETIMEDOUT); });
  if (how == Cut::reset || !is_connected()) return fail(ECONNRESET);
  read_closed_ = true;
  notify();
}

void StreamSocket::fail(int error) {
  if (state_ == State::closed || state_ == State::failed) return;
  state_ = State::failed;
  error_ = read_closed_ ? EPIPE : error;
  notify();
}

void StreamSocket::notify() {
  scheduler->wake_all(this);
  if (!uses_callbacks_ || std::exchange(callbacks_due_, true)) return;
  host_.after(server_wakeup_time, [self = shared_from_this()] { self->run_callbacks(); });
}

void StreamSocket::run_callbacks() {
  callbacks_due_ = false;
  while (const auto accepted = accept()) {
    accepted->uses_callbacks_ = true;
    on_accept_(accepted);
    accepted->run_callbacks();
  }
  if (state_ == State::closed) return;
  if (on_readable) return on_readable();
  dispatch(received_.size());
}

bool StreamSocket::dispatch(std::size_t max_bytes) {
  if (state_ != State::closed && !received_.empty() && on_bytes) on_bytes(take_received(max_bytes));
  const bool more = !received_.empty() && on_bytes;
  if (state_ == State::failed || (is_connected() && read_closed_ && !more)) {
    close();
    if (on_close) on_close();
  }
  return more && state_ != State::closed;
}

}  // namespace redlease::sim::kernel
