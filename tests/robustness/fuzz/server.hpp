#pragma once
// Provides fake servers that take their replies from the fuzzer's input.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "fuzz.hpp"
#include "redlease/detail/io/loop.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::fuzz {

using detail::Cancellation;

// Removes the first reply from `lines`, and returns it in RESP.
//
// The corpus stores replies in a line format, which is easier to write and to mutate than RESP. ":1" is an integer,
// "+OK" a status and "-ERR no" an error. "$text" is a bulk string, whose further lines begin with ">". An array
// consists of its items between the lines "[" and "]". Any other line is nil.
inline std::string take_reply(std::string_view& lines) {
  const std::string_view line = take_line(lines);
  std::string reply(line.substr(0, 1));
  if (reply == "[") {
    std::size_t count = 0;
    for (reply.clear(); !lines.empty() && lines.front() != ']'; ++count) reply += take_reply(lines);
    take_line(lines);
    return "*" + std::to_string(count) + "\r\n" + reply;
  }
  if (reply == "$") {
    std::string text(line.substr(1));
    while (lines.starts_with('>')) text.append("\r\n").append(take_line(lines).substr(1));
    return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  }
  const bool short_one = reply == ":" || reply == "+" || reply == "-";
  return std::string(short_one ? line : "$-1") + "\r\n";
}

inline std::string replies_in(std::string_view lines) {
  std::string replies;
  while (!lines.empty()) replies += take_reply(lines);
  return replies;
}

inline std::optional<detail::Reply> first_reply(std::string_view lines) {
  detail::ReplyReader reader;
  reader.feed(take_reply(lines));
  if (reader.next() != detail::ReplyReader::State::ready) return std::nullopt;
  return std::move(reader.reply());
}

// Appends a request ID to an array, as a script does. The IDs are random, so no input could guess them, and the library
// would reject each reply before it has decoded it.
inline std::string with_request_id(const std::string& array, const std::string& id) {
  return "*" + std::to_string(std::stoul(array.substr(1)) + 1) + array.substr(array.find('\r')) + "$" +
         std::to_string(id.size()) + "\r\n" + id + "\r\n";
}

// Provides an event loop that uses no sockets, threads or real time. Each connection, to whatever address, is served by
// its own copy of the given Server function.
class FakeSystem final : public detail::System {
 public:
  // Returns the reply to the command with this name. An empty reply makes the server close the connection.
  using Server = std::function<std::string(std::string_view command)>;

  // The loop is stopped so that it starts no background thread. That makes each run of an input deterministic.
  explicit FakeSystem(Server server) : server_(std::move(server)) { loop_.stop(); }
  detail::Loop& loop() noexcept { return loop_; }
  Cancellation cancellation() const noexcept { return {now_ + 20 * poll_time, {}}; }

  Deadline now() noexcept override { return now_; }
  std::uint32_t random_seed() noexcept override { return 1; }
  detail::Task<Result<detail::Resolved>> resolve(detail::Loop&, const std::string&, std::uint16_t,
                                                 const Cancellation&) override {
    detail::Resolved host;
    host.addresses.emplace_back();
    co_return host;
  }
  std::unique_ptr<detail::Stream> connect(const detail::SocketAddress&, std::error_code&) override {
    return std::make_unique<FakeStream>(server_);
  }
  void poll(std::span<pollfd> descriptors, LeaseClock::duration) noexcept override {
    now_ += poll_time;
    for (pollfd& each : descriptors) each.revents = each.fd == fake_descriptor ? each.events : short{0};
  }

 private:
  static constexpr Millis poll_time{1};
  static constexpr int fake_descriptor = 1'000'000;

  class FakeStream final : public detail::Stream {
   public:
    explicit FakeStream(Server server) : server_(std::move(server)) {}
    int descriptor() const noexcept override { return fake_descriptor; }
    void shutdown() const noexcept override { closed_ = true; }

    detail::Transfer send(std::string_view bytes) noexcept override {
      commands_.feed(bytes);
      while (!closed_ && commands_.next() == detail::ReplyReader::State::ready) {
        const detail::Reply& command = commands_.reply();
        std::string reply = server_(command.items[0].text);
        if (command.items[0].text.starts_with("EVAL") && reply.starts_with('*'))
          reply = with_request_id(reply, command.items[command.elements - 1].text);
        closed_ = reply.empty();
        replies_ += reply;
      }
      return {.bytes = bytes.size()};
    }
    detail::Transfer receive(std::span<char> buffer) noexcept override {
      using Status = detail::Transfer::Status;
      if (replies_.empty()) return {closed_ ? Status::closed : Status::would_block};
      const std::size_t size = replies_.copy(buffer.data(), buffer.size());
      replies_.erase(0, size);
      return {.bytes = size};
    }

   private:
    Server server_;
    detail::ReplyReader commands_;
    std::string replies_;
    mutable bool closed_{false};
  };

  const Server server_;
  Deadline now_{Millis(1'000'000)};
  detail::Loop loop_{"fuzz", nullptr, *this};
};

}  // namespace redlease::fuzz
