#pragma once
// Bare hiredis, and the locks that the library is compared with. Every failure throws std::runtime_error.
#include <fmt/format.h>
#include <hiredis/hiredis.h>

#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace bench {

using Command = std::vector<std::string>;
using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

inline void require(bool condition, const char* error) {
  if (!condition) throw std::runtime_error(error);
}

// The command in RESP. Baselines encode their requests before the clock starts.
inline std::string encode(const Command& command) {
  std::string request = fmt::format("*{}\r\n", command.size());
  for (const std::string& argument : command) request += fmt::format("${}\r\n{}\r\n", argument.size(), argument);
  return request;
}

// A blocking connection.
class Connection {
 public:
  explicit Connection(const std::string& socket_path) : Connection(redisConnectUnix(socket_path.c_str())) {}
  explicit Connection(int port) : Connection(redisConnect("127.0.0.1", port)) {}

  redisContext* context() const { return context_.get(); }
  void check(int status) const { require(status == REDIS_OK, context_->errstr); }

  // Only buffers the request. receive() writes the buffer when it has run out of replies.
  void append(std::string_view request) {
    check(redisAppendFormattedCommand(context(), request.data(), request.size()));
  }
  // Writes the request now, and does not wait for its reply.
  void send(std::string_view request) {
    append(request);
    for (int done = 0; done == 0;) check(redisBufferWrite(context(), &done));
  }
  Reply receive() { return next_reply(redisGetReply); }
  Reply receive_buffered() { return next_reply(redisGetReplyFromReader); }  // null if there is none

  Reply round_trip(std::string_view request) {
    append(request);
    return receive();
  }
  Reply call(const Command& command) { return round_trip(encode(command)); }

  // The number that follows `prefix` in the reply to INFO.
  double info(std::string_view prefix) {
    const std::string text = call({"INFO", "all"})->str;
    const auto position = text.find(prefix);
    if (position == std::string::npos) throw std::runtime_error(fmt::format("INFO has no {}", prefix));
    return std::stod(text.substr(position + prefix.size()));
  }

 private:
  explicit Connection(redisContext* context) : context_(context, redisFree) {
    require(context != nullptr, "out of memory");
    check(context->err);
  }
  Reply next_reply(int (*get)(redisContext*, void**)) {
    void* raw = nullptr;
    check(get(context(), &raw));
    Reply reply(static_cast<redisReply*>(raw), freeReplyObject);
    if (reply) require(reply->type != REDIS_REPLY_ERROR, reply->str);
    return reply;
  }

  std::unique_ptr<redisContext, decltype(&redisFree)> context_;
};

inline const std::string plain_token(49, 'p');  // as long as an OwnerToken

// Loads a script that calls `command`, given as Lua arguments, if KEYS[1] holds ARGV[1]. Returns its digest.
inline std::string load_compare_and(Connection& connection, std::string_view command) {
  const auto script = fmt::format("return redis.call('get',KEYS[1])==ARGV[1] and redis.call({}) or 0", command);
  return connection.call({"SCRIPT", "LOAD", script})->str;
}

// The encoded requests from an acquire to its release.
using Cycle = std::vector<std::string>;

// A refused cycle is cheaper than a real one, and would be no baseline.
inline void require_released(const Reply& reply) {
  // The library's scripts reply with an array that begins with a word. The plain lock replies with the result of DEL.
  const bool is_array = reply->type == REDIS_REPLY_ARRAY;
  const bool released = is_array ? std::string_view(reply->element[0]->str) == "released" : reply->integer == 1;
  require(released, "a baseline's cycle was refused");
}

inline void replay(Connection& connection, const Cycle& cycle) {
  for (std::size_t i = 0; i + 1 < cycle.size(); ++i) connection.round_trip(cycle[i]);
  require_released(connection.round_trip(cycle.back()));
}

// SET NX PX and a compare-and-delete: no fence, no holder, no queue.
inline Cycle plain_lock(Connection& connection, const std::string& key) {
  return {encode({"SET", key, plain_token, "NX", "PX", "30000"}),
          encode({"EVALSHA", load_compare_and(connection, "'del',KEYS[1]"), "1", key, plain_token})};
}

// The cheapest hand-over: a token in a list. Somebody must push it once at the start.
inline const std::string pop_token = encode({"BLPOP", "token", "0"});
inline const std::string push_token = encode({"LPUSH", "token", "1"});

}  // namespace bench
