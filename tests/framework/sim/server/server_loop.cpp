#include "server_loop.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace redlease::sim {

void ServerLoop::on_readable(const std::shared_ptr<Socket>& socket) {
  if (!in_turn_ && capacity_ == Capacity{}) {
    socket->dispatch(std::numeric_limits<std::size_t>::max());
    return;
  }
  if (std::ranges::count(next_turn_, socket) == 0) next_turn_.push_back(socket);
  if (!in_turn_) begin_turn();
}

void ServerLoop::send(const std::shared_ptr<Socket>& socket, std::string_view bytes) {
  if (!in_turn_) return socket->send(bytes);
  output_.emplace_back(socket, bytes);
}

// Sends the connection's pending replies before closing it, without waiting for the end of the turn. They may tell the
// client why it is being disconnected.
void ServerLoop::close(const std::shared_ptr<Socket>& socket) {
  for (const auto& [to, bytes] : output_) {
    if (to == socket) socket->send(bytes);
  }
  socket->close();
}

void ServerLoop::begin_turn() {
  in_turn_ = true;
  this_turn_.swap(next_turn_);
  host_.after(capacity_.slow_command_per_turn, [this] { read_next(); });
}

void ServerLoop::read_next() {
  if (this_turn_.empty()) return end_turn();
  const std::shared_ptr<Socket> socket = std::move(this_turn_.front());
  this_turn_.pop_front();
  const Usage before = usage_;
  if (socket->dispatch(max_read)) on_readable(socket);
  const Duration cost =
      capacity_.per_command * (usage_.commands - before.commands) + capacity_.per_byte * (usage_.bytes - before.bytes);
  host_.after(cost, [this] { read_next(); });
}

void ServerLoop::end_turn() {
  in_turn_ = false;
  for (const auto& [socket, bytes] : std::exchange(output_, {})) socket->send(bytes);
  if (!next_turn_.empty() || capacity_.slow_command_per_turn > Duration::zero()) begin_turn();
}

}  // namespace redlease::sim
