// A hiredis connection for the program's own data. It stands for the Redis client that you already have.
#pragma once
#include <hiredis/hiredis.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

class DataConnection {
 public:
  // A string, status or integer as text, such as "OK" or "0", and nothing for nil. An array has an empty text.
  struct Reply : std::optional<std::string> {
    std::vector<Reply> elements{};
  };
  // The server has not answered the command, which may have run or not.
  struct NoAnswer : std::runtime_error {
    using std::runtime_error::runtime_error;
  };

  explicit DataConnection(const std::string& url) : server_(redlease::parse_endpoint(url)) {
    if (server_.kind == redlease::Endpoint::Kind::tls) throw std::invalid_argument("this example's client has no TLS");
    connect();
  }

  // Sends a list of words once. Throws if the reply is an error, or if none comes. The next call then connects again.
  template <class Words = std::vector<std::string>>
  Reply send(const Words& command) {
    if (!context_) connect();
    std::vector<const char*> words;
    std::vector<std::size_t> sizes;
    for (const std::string& word : command) {
      words.push_back(word.data());
      sizes.push_back(word.size());
    }
    void* const raw = redisCommandArgv(context_.get(), static_cast<int>(words.size()), words.data(), sizes.data());
    const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply{static_cast<redisReply*>(raw), freeReplyObject};
    if (reply) return read(*reply);
    const std::string why = context_->errstr;
    context_.reset();
    throw NoAnswer("no reply from Redis: " + why);
  }

  // Sends the result of if_held until the server answers it. Its commands still run only once. The reply has no
  // elements if an earlier attempt has run them. Throws NoAnswer if the server stays away for longer than `patience`.
  Reply write(const redlease::GuardedCommand& command, std::chrono::seconds patience = std::chrono::minutes(1)) {
    const auto give_up = std::chrono::steady_clock::now() + patience;
    for (;;) {
      try {
        return send(command);
      } catch (const NoAnswer&) {
        if (std::chrono::steady_clock::now() >= give_up) throw;
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
      }
    }
  }

 private:
  void connect() try {
    // Without a timeout, a dead connection would block the program for ever, while its leases are still renewed.
    constexpr timeval limit{5, 0};
    context_.reset(server_.path.empty() ? redisConnectWithTimeout(server_.host.c_str(), server_.port, limit)
                                        : redisConnectUnixWithTimeout(server_.path.c_str(), limit));
    if (!context_ || context_->err != 0) throw NoAnswer("cannot connect to " + server_.display);
    redisSetTimeout(context_.get(), limit);
    if (server_.path.empty()) redisEnableKeepAlive(context_.get());  // so that no firewall forgets an idle connection
    const std::string password = server_.password.value_or("");
    if (!server_.user.empty() || !password.empty())
      send({"AUTH", server_.user.empty() ? "default" : server_.user, password});
    if (server_.db != 0) send({"SELECT", std::to_string(server_.db)});
  } catch (...) {
    context_.reset();
    throw;
  }

  static Reply read(const redisReply& reply) {
    if (reply.type == REDIS_REPLY_NIL) return {};
    if (reply.type == REDIS_REPLY_INTEGER) return {std::to_string(reply.integer)};
    if (reply.type == REDIS_REPLY_ARRAY) {
      Reply array{""};
      for (std::size_t i = 0; i < reply.elements; ++i) array.elements.push_back(read(*reply.element[i]));
      return array;
    }
    const std::string text(reply.str, reply.len);
    if (reply.type != REDIS_REPLY_ERROR) return {text};
    if (text.starts_with("ALREADYDONE ")) return {""};
    // if_held throws the same exception if the guard knows of the loss, so callers need only one handler.
    if (text.starts_with("LEASELOST ")) throw redlease::LeaseLost({redlease::Errc::lost, text});
    if (text.starts_with("LOADING ") || text.starts_with("BUSY ")) throw NoAnswer(text);
    throw std::runtime_error(text);
  }

  redlease::Endpoint server_;
  std::unique_ptr<redisContext, decltype(&redisFree)> context_{nullptr, redisFree};
};
