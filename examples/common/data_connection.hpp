// A hiredis connection for the program's own data. It stands for the Redis client that you already have.
#pragma once
#include <hiredis/hiredis.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <vector>

class DataConnection {
 public:
  explicit DataConnection(const std::string& url) {
    const redlease::Endpoint at = redlease::parse_endpoint(url);
    if (at.kind == redlease::Endpoint::Kind::tls) throw std::invalid_argument("this example's client has no TLS");
    // Without a timeout, a dead connection would block the program for ever, while its leases are still renewed.
    constexpr timeval limit{5, 0};
    context_.reset(at.path.empty() ? redisConnectWithTimeout(at.host.c_str(), at.port, limit)
                                   : redisConnectUnixWithTimeout(at.path.c_str(), limit));
    if (!context_ || context_->err != 0) throw std::runtime_error("cannot connect to " + at.display);
    redisSetTimeout(context_.get(), limit);
    if (at.path.empty()) redisEnableKeepAlive(context_.get());  // so that no firewall forgets an idle connection
    const std::string password = at.password.value_or("");
    if (!at.user.empty() || !password.empty()) send({"AUTH", at.user.empty() ? "default" : at.user, password});
    if (at.db != 0) send({"SELECT", std::to_string(at.db)});
  }

  // Sends a list of words, or the result of if_held. Returns a string, status or integer reply as text, such as "OK" or
  // "0", and nothing for nil or an array. Throws if the reply is an error, or if none comes.
  //
  // This class does not reconnect. Once a reply has failed to come, each further call throws, so replace the object.
  template <class Words = std::vector<std::string>>
  std::optional<std::string> send(const Words& command) {
    std::vector<const char*> words;
    std::vector<std::size_t> sizes;
    for (const std::string& word : command) {
      words.push_back(word.data());
      sizes.push_back(word.size());
    }
    void* const raw = redisCommandArgv(context_.get(), static_cast<int>(words.size()), words.data(), sizes.data());
    const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply{static_cast<redisReply*>(raw), freeReplyObject};
    if (!reply) throw std::runtime_error(std::string("no reply from Redis: ") + context_->errstr);
    if (reply->type == REDIS_REPLY_STRING || reply->type == REDIS_REPLY_STATUS)
      return std::string(reply->str, reply->len);
    if (reply->type == REDIS_REPLY_INTEGER) return std::to_string(reply->integer);
    if (reply->type != REDIS_REPLY_ERROR) return std::nullopt;
    const std::string error = reply->str;
    // if_held throws the same exception if the guard knows of the loss, so callers need only one handler.
    if (error.starts_with("LEASELOST")) throw redlease::LeaseLost({redlease::Errc::lost, error});
    throw std::runtime_error(error);
  }

 private:
  std::unique_ptr<redisContext, decltype(&redisFree)> context_{nullptr, redisFree};
};
