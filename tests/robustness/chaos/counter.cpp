#include "counter.hpp"

#include <stdexcept>

namespace redlease::inline v0 {
namespace {

// The reply of if_held() has one element for its one command, which is nil if the counter does not exist.
std::int64_t value_in(const RawReply& reply) {
  const RawReply& value = reply.elements.at(0);
  return value.kind == RawReply::Kind::nil ? 0 : std::stoll(value.text);
}

}  // namespace

std::optional<std::int64_t> Counter::read(const GuardedCommand& command) {
  const RawReply reply = send(command);
  if (reply.kind == RawReply::Kind::array) return value_in(reply);
  turn_to_next_server();
  return std::nullopt;
}

// GETSET returns the value that it has replaced. If that is higher than the value that we read, we have overwritten an
// update. If it is lower, the server has lost writes, which if_held() cannot prevent, so that is no violation.
Counter::Outcome Counter::write(const Update& update) {
  const RawReply reply = send(update.write);
  if (reply.kind == RawReply::Kind::array)
    return value_in(reply) > update.read ? Outcome::overwrote : Outcome::accepted;
  if (reply.text.starts_with("LEASELOST")) return Outcome::refused;
  turn_to_next_server();
  return Outcome::failed;
}

RawReply Counter::send(const GuardedCommand& command) try {
  if (!connection_) connection_.emplace(servers_[current_]);
  connection_->send({command.begin(), command.end()});
  return connection_->receive(timeout_);
} catch (const std::runtime_error& error) {
  return {.kind = RawReply::Kind::error, .text = error.what(), .elements = {}};
}

void Counter::turn_to_next_server() {
  connection_.reset();
  current_ = (current_ + 1) % servers_.size();
}

}  // namespace redlease::inline v0
