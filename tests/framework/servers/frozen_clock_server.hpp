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

/// A server whose wall clock moves only when a request says so. Requests go out many at a time, and each is carried out
/// at exactly its time, however busy the machine is. Every failure throws std::runtime_error. Not thread-safe.
class FrozenClockServer {
 public:
  static constexpr Deadline deadline{};  ///< for encoders: the server refuses nothing as too late

  /// `channels`: somebody listens there.
  explicit FrozenClockServer(const std::vector<std::string>& channels = {});

  // What send() sends.
  void move_clock(std::int64_t micros);                       ///< to this time, forward or back
  void add(std::initializer_list<std::string_view> command);  ///< must succeed; its reply is skipped
  detail::Encoder& script();                                  ///< write one script to it
  void forward(std::string_view request);                     ///< one command in RESP, which counts as a script
  void mark();                                                ///< ends a group of published messages: see published()
  void send();

  detail::Response& response();          ///< of the next script; valid until the next call
  detail::Reply& reply();                ///< the same, as it came
  std::vector<std::string> published();  ///< what was published up to the next mark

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
  std::deque<bool> scripts_;  // of all commands without a reply, which are scripts
  detail::ConnectionState state_;
  detail::Encoder encoder_{frame_, state_};
  detail::Response response_;
};

}  // namespace redlease::inline v0
