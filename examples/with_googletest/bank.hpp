// Moves money between two accounts in Redis, under the leases of both. docs/protecting-data.md explains it.
#pragma once
#include <hiredis/hiredis.h>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <format>
#include <limits>
#include <memory>
#include <optional>
#include <redlease/redlease.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

using namespace std::chrono_literals;

// A connection for one thread.
class Data {
 public:
  explicit Data(const std::string& url) : server_(redlease::parse_endpoint(url)) {
    if (!url.starts_with("redis://") || server_.db != 0 || server_.password)
      throw std::invalid_argument("Data needs a redis:// URL without a login or a database");
    std::signal(SIGPIPE, SIG_IGN);  // hiredis raises it on a closed connection
  }

  // Repeats the command until the server answers, so it must be a read or the result of if_held.
  // Returns a string or an integer as text, and nothing for other replies. Throws for an error, or after a minute.
  template <class Words = std::vector<std::string>>
  std::optional<std::string> send(const Words& command) {
    const auto give_up = std::chrono::steady_clock::now() + 1min;
    for (; std::chrono::steady_clock::now() < give_up; std::this_thread::sleep_for(100ms)) {
      const Reply reply = send_once(command);
      if (!reply) continue;
      if (reply->type == REDIS_REPLY_INTEGER) return std::to_string(reply->integer);
      if (reply->type == REDIS_REPLY_STRING) return std::string(reply->str, reply->len);
      if (reply->type != REDIS_REPLY_ERROR) return std::nullopt;
      const std::string error(reply->str, reply->len);
      if (error.starts_with("ALREADYDONE ")) return std::nullopt;
      if (error.starts_with("LEASELOST ")) throw redlease::LeaseLost({redlease::Errc::lost, error});
      if (!error.starts_with("LOADING ") && !error.starts_with("BUSY ")) throw std::runtime_error(error);
    }
    throw std::runtime_error("no reply from " + server_.display);
  }

 private:
  using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

  // Returns null if there is no reply. The next call then connects again.
  Reply send_once(const auto& command) {
    if (!context_ || context_->err != 0) {
      constexpr timeval timeout{5, 0};  // Without it, a dead connection would block for ever.
      context_.reset(redisConnectWithTimeout(server_.host.c_str(), server_.port, timeout));
      if (!context_ || context_->err != 0) return {nullptr, freeReplyObject};
      redisSetTimeout(context_.get(), timeout);
    }
    std::vector<const char*> words;
    std::vector<std::size_t> sizes;
    for (const std::string& word : command) {
      words.push_back(word.data());
      sizes.push_back(word.size());
    }
    void* const reply = redisCommandArgv(context_.get(), static_cast<int>(words.size()), words.data(), sizes.data());
    return {static_cast<redisReply*>(reply), freeReplyObject};
  }

  redlease::Endpoint server_;
  std::unique_ptr<redisContext, decltype(&redisFree)> context_{nullptr, redisFree};
};

// Returns true if the money has moved, now or in an earlier call with this id, and false if `from` has too little.
inline bool transfer(const redlease::Client& redis, Data& data, const std::string& id, const std::string& from,
                     const std::string& to, long long amount) {
  if (from == to || amount < 1) throw std::invalid_argument("a transfer needs two accounts and a positive amount");
  const auto both = redis.acquire(redlease::multi_lease("lock:" + from, "lock:" + to), {.wait = 10s});

  const std::string record = std::format("{} from {:?} to {:?}", amount, from, to);
  if (const auto earlier = data.send({"GET", "transfer:" + id})) {
    if (*earlier != record) throw std::invalid_argument(std::format("the id {:?} has already moved {}", id, *earlier));
    return true;
  }
  const long long from_balance = std::stoll(data.send({"GET", "balance:" + from}).value_or("0"));
  const long long to_balance = std::stoll(data.send({"GET", "balance:" + to}).value_or("0"));
  if (from_balance < amount) return false;
  if (to_balance > std::numeric_limits<long long>::max() - amount)
    throw std::invalid_argument(std::format("the balance of {:?} would overflow", to));

  // One command writes everything, since Redis would not undo a first command if a second one failed.
  data.send(redlease::if_held(both, {{"MSET", "balance:" + from, std::to_string(from_balance - amount), "balance:" + to,
                                      std::to_string(to_balance + amount), "transfer:" + id, record}}));
  return true;
}
