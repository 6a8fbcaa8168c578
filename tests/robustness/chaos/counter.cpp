#include "counter.hpp"

#include <stdexcept>
#include <string_view>

namespace redlease::inline v0 {
namespace {

using testing_support::GuardedWords;

// Returns the word with which the script's reply begins, or nothing for an error.
std::string_view outcome_in(const RawReply& reply) {
  return reply.elements.empty() ? std::string_view() : reply.elements.front().text;
}

// The reply of the one command follows the word and the note. It is nil if the counter does not exist.
std::int64_t value_in(const RawReply& reply) {
  const RawReply& value = reply.elements.at(2);
  return value.kind == RawReply::Kind::nil ? 0 : std::stoll(value.text);
}

}  // namespace

std::optional<std::int64_t> Counter::read(const GuardedWords& command) {
  const RawReply reply = send(command);
  if (outcome_in(reply) == "done") return value_in(reply);
  turn_to_next_server();
  return std::nullopt;
}

// GETSET returns the value that it has replaced. If that is higher than the value that we read, we have overwritten an
// update. If it is lower, the server has lost writes, which no lease can prevent, so that is no violation.
Counter::Outcome Counter::write(const Update& update) {
  const RawReply reply = send(update.write);
  const std::string_view outcome = outcome_in(reply);
  if (outcome == "done") return value_in(reply) > update.read ? Outcome::overwrote : Outcome::accepted;
  if (outcome == "gone" || outcome == "taken") return Outcome::refused;
  turn_to_next_server();
  return Outcome::failed;
}

RawReply Counter::send(const GuardedWords& command) try {
  if (!connection_) connection_.emplace(servers_[current_]);
  connection_->send(command);
  return connection_->receive(timeout_);
} catch (const std::runtime_error& error) {
  return {.kind = RawReply::Kind::error, .text = error.what(), .elements = {}};
}

void Counter::turn_to_next_server() {
  connection_.reset();
  current_ = (current_ + 1) % servers_.size();
}

}  // namespace redlease::inline v0
