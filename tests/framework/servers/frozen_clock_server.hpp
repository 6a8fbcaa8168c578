#pragma once
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "framework/test_kit.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/detail/resp/response.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

/// A real server whose wall clock moves only when the test says so. Commands and clock changes are sent in batches, and
/// each command runs at exactly the intended time, however busy the machine is. Every failure throws
/// std::runtime_error. The class is not thread-safe.
class FrozenClockServer {
 public:
  /// Pass this deadline when encoding a script. The server then never refuses the request as too late.
  static constexpr Deadline deadline{};

  /// Starts the server and subscribes to `channels`, so that published() can return their messages.
  explicit FrozenClockServer(const std::vector<std::string>& channels = {});

  // These functions append to the batch that send() sends.
  void move_clock(std::int64_t micros);                       ///< sets the clock, forward or back
  void add(std::initializer_list<std::string_view> command);  ///< adds a command; it must succeed
  detail::Encoder& script();               ///< returns an encoder, to which you write one script call
  void forward(std::string_view request);  ///< adds an encoded command; reply() returns its reply
  void mark();                             ///< ends a group of messages for published()
  void send();

  detail::Response& response();          ///< returns the next script's response, which is valid until the next call
  detail::Reply& reply();                ///< like response(), but returns the reply as the server sent it
  std::vector<std::string> published();  ///< returns the messages that were published before the next mark()

 private:
  struct Socket {
    detail::Reply& receive();
    TestFd fd;
    detail::ReplyReader reader{};
  };

  const std::unique_ptr<RedisServer> server_;
  Socket connection_, listener_;
  std::int64_t clock_{0};
  std::string frame_;
  std::deque<bool> scripts_;  // for each command whose reply is still unread, whether it is a script
  detail::ConnectionState state_;
  detail::Encoder encoder_{frame_, state_};
  detail::Response response_;
};

}  // namespace redlease::inline v0
