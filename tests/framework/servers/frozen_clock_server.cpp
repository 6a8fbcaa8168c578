#include "frozen_clock_server.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <stdexcept>
#include <utility>

#include "all_scripts.hpp"
#include "preload.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/resp/request_id.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

constexpr std::string_view marks = "mark";

std::unique_ptr<RedisServer> start() {
  const std::string program = server_with_preload(REDLEASE_FROZEN_CLOCK_SHIM);
  try {
    return std::make_unique<RedisServer>(RedisServerOptions{
        .config = {"enable-debug-command yes", "acl-pubsub-default allchannels"}, .program = program});
  } catch (const std::runtime_error&) {
    // Redis 6 rejects both settings, but it allows DEBUG and all channels by default.
    return std::make_unique<RedisServer>(RedisServerOptions{.program = program});
  }
}

}  // namespace

FrozenClockServer::FrozenClockServer(const std::vector<std::string>& channels)
    : server_(start()), connection_{connect_to(server_->unix_url())}, listener_{connect_to(server_->unix_url())} {
  std::string time;
  append_command(time, {"TIME"});
  send_all(connection_.fd, time);
  const std::vector<Reply>& shown = connection_.receive().items;
  clock_ = std::stoll(shown.at(0).text) * 1'000'000 + std::stoll(shown.at(1).text);
  std::string subscribe;
  append_command(subscribe, {"SUBSCRIBE", marks});
  for (const std::string& channel : channels) append_command(subscribe, {"SUBSCRIBE", channel});
  send_all(listener_.fd, subscribe);
  for (std::size_t i = 0; i <= channels.size(); ++i) listener_.receive();
  for (const Script& script : all_scripts) add({"SCRIPT", "LOAD", script.source()});
  // Expired keys are then deleted only when a command accesses them, which makes the server deterministic.
  add({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
}

Reply& FrozenClockServer::Socket::receive() {
  while (reader.next() != ReplyReader::State::ready) {
    pollfd readable{fd.get(), POLLIN, 0};
    std::array<char, 16'384> bytes;
    const ssize_t size = ::poll(&readable, 1, 60'000) == 1 ? ::recv(fd.get(), bytes.data(), bytes.size(), 0) : 0;
    if (size <= 0) throw std::runtime_error("no reply from the server");
    reader.feed({bytes.data(), static_cast<std::size_t>(size)});
  }
  return reader.reply();
}

void FrozenClockServer::move_clock(std::int64_t micros) {
  // With the shim, DEBUG SLEEP moves the clock instead of sleeping. We append the digit 5 (half a microsecond), so that
  // a floating-point error cannot lose a microsecond when the server truncates the number.
  const std::int64_t by = micros - clock_;
  std::string seconds = by < 0 ? "-" : "";
  seconds += std::to_string(std::abs(by) / 1'000'000) + ".";
  seconds += std::to_string(1'000'000 + std::abs(by) % 1'000'000).substr(1) + "5";
  add({"DEBUG", "SLEEP", seconds});
  clock_ = micros;
}

void FrozenClockServer::add(std::initializer_list<std::string_view> command) {
  append_command(frame_, command);
  scripts_.push_back(false);
}

Encoder& FrozenClockServer::script() {
  encoder_.by_text = false;
  scripts_.push_back(true);
  return encoder_;
}

void FrozenClockServer::forward(std::string_view request) { script().output += request; }

void FrozenClockServer::mark() { add({"PUBLISH", marks, ""}); }

void FrozenClockServer::send() {
  send_all(connection_.fd, frame_);
  frame_.clear();
}

Reply& FrozenClockServer::reply() {
  for (; !scripts_.front(); scripts_.pop_front()) {
    if (const Reply& reply = connection_.receive(); reply.is_error()) throw std::runtime_error(reply.text);
  }
  scripts_.pop_front();
  return connection_.receive();
}

Response& FrozenClockServer::response() {
  response_.delivery = Delivery::replied;
  response_.error = {};
  std::swap(response_.reply, reply());
  if (!strip_request_id(response_.reply, state_.script_ids.front())) throw std::runtime_error("a reply has another ID");
  state_.script_ids.pop_front();
  interpret_error(response_);
  return response_;
}

std::vector<std::string> FrozenClockServer::published() {
  for (std::vector<std::string> messages;;) {
    const Reply& message = listener_.receive();
    if (message.items.at(1).text == marks) return messages;
    messages.push_back(message.items.at(2).text);
  }
}

}  // namespace redlease::inline v0
