#pragma once
// Waiters at a backend, and the server's own view of their queue.
#include <algorithm>
#include <memory>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "lease/lease_support.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "support/blocking_waiter.hpp"
#include "support/monitor.hpp"

namespace redlease::testing_support {
using namespace detail;

inline constexpr Millis lifetime{60s};  // longer than any test

// Far more than anything here takes.
inline Cancellation ample() { return {deadline_in(10s), {}}; }

inline std::string describe(const WaitReply& reply) {
  if (std::holds_alternative<Granted>(reply.outcome)) return "granted";
  if (std::holds_alternative<Busy>(reply.outcome)) return reply.position ? "queued" : "busy";
  if (const auto* in_doubt_requests = std::get_if<InDoubt>(&reply.outcome))
    return "in doubt: " + in_doubt_requests->error.detail;
  return "error: " + std::get<Error>(reply.outcome).detail;
}

struct Queued {
  Busy busy;
  QueuePosition position;
};

// The one reply that must have come; anything else is std::runtime_error.
template <class Wanted>
Wanted only(const WaitReply& reply) {
  if constexpr (std::is_same_v<Wanted, Queued>) {
    if (reply.position) return {std::get<Busy>(reply.outcome), *reply.position};
  } else if (std::holds_alternative<Wanted>(reply.outcome) && !reply.position) {
    return std::get<Wanted>(reply.outcome);
  }
  throw std::runtime_error("the reply was " + describe(reply));
}

// A BlockingWaiter and what its request points to.
class TestWaiter {
 public:
  TestWaiter(const BlockingBackend& backend, std::string key, std::string label, Millis ttl = 30s,
             std::uint64_t floor = 0)
      : key_(std::move(key)), label_(std::move(label)) {
    const AcquireRequest request{
        .key = key_, .token = {}, .ttl = ttl, .floor = FencingToken{floor}, .holder = "host:1", .label = label_};
    subscribed_ = steps_.emplace(backend, request).subscribed_at_once();
  }

  const std::string& token() const { return steps_->token().str(); }
  WaitReply ask(QueueMode how = QueueMode::queue) { return steps_->request(how, lifetime, ample()); }
  void subscribe() {
    subscribed_ = steps_->subscribe(ample()) == Subscribed::yes;
    if (!subscribed_) throw std::runtime_error("no subscription");
  }
  // As a waiter does that has found the lease busy.
  Queued enqueue() {
    if (!subscribed_) subscribe();
    return only<Queued>(ask());
  }
  // A grant or a hint.
  std::optional<Notification> receive(Millis limit = 10s) {
    const auto notification = steps_->listen({deadline_in(limit), {}});
    return notification && notification->kind != Notification::Kind::subscription_lost ? notification : std::nullopt;
  }
  BlockingWaiter& steps() { return *steps_; }
  void go_away() { steps_.reset(); }

 private:
  const std::string key_, label_;
  std::optional<BlockingWaiter> steps_;
  bool subscribed_{false};
};

// The argument not_after_us of a request that is never too late.
inline const std::string no_time_limit{"9000000000000000"};

inline Reply to_reply(const RawReply& raw) {
  constexpr std::pair<RawReply::Kind, Reply::Kind> kinds[]{{RawReply::Kind::text, Reply::Kind::text},
                                                           {RawReply::Kind::integer, Reply::Kind::integer},
                                                           {RawReply::Kind::error, Reply::Kind::error},
                                                           {RawReply::Kind::array, Reply::Kind::array}};
  Reply reply{.integer = raw.integer, .text = raw.text, .items = {}, .elements = raw.elements.size()};
  for (const auto& [from, to] : kinds) {
    if (raw.kind == from) reply.kind = to;
  }
  for (const RawReply& element : raw.elements) reply.items.push_back(to_reply(element));
  return reply;
}

// What the library makes of a script's reply.
inline Response response_to(const Script& script, const RawReply& raw) {
  Response response{.delivery = Delivery::replied, .reply = to_reply(raw), .script_source = script.source()};
  interpret_error(response);
  return response;
}

// The word with which a script's result begins, or the text of its error.
inline std::string outcome_in(const RawReply& reply) {
  return reply.elements.empty() ? reply.text : reply.elements.front().text;
}

// The values of a reply "queued". Any other reply is std::runtime_error.
struct RawPlace {
  explicit RawPlace(const RawReply& reply) {
    if (outcome_in(reply) != "queued") throw std::runtime_error("the reply was " + to_string(reply));
    arrival = std::to_string(reply.elements.at(3).integer);
    ahead = reply.elements.at(4).integer;
  }
  std::string arrival;
  long long ahead;
};

// One run of queue/acquire.lua, for what a waiter leaves to the clock.
struct RawAcquire {
  std::string token;
  std::string arrival{"0"};
  std::string subscription{"-"};
  std::string not_after{no_time_limit};
  std::string life{std::to_string(lifetime.count())};
  std::string how{"join"};
  bool polls{false};  // its entry names a subscription, but it has lost that

  std::string member() const { return "v1 " + token + " 30000 " + life + " 0 " + subscription + " host:1 " + token; }
};

class QueueTest : public ::testing::Test {
 protected:
  explicit QueueTest(RedisServer& at = shared_server()) : server(at) {}
  void TearDown() override {
    for (const auto& helper : {meta, queue, seen}) EXPECT_NE(truth.pttl(helper), -1) << helper << " stays for ever";
  }

  std::uint64_t hold(const std::string& token = "holder", Millis ttl = 60s) {
    Acquisition outcome =
        backend.acquire({.key = key, .token = token, .ttl = ttl, .holder = "host:0", .label = "first"}, ample());
    const auto* granted = std::get_if<Granted>(&outcome);
    if (granted == nullptr) throw std::runtime_error("the lease is not free");
    return static_cast<std::uint64_t>(granted->fence);
  }
  Busy busy_try() {
    Acquisition outcome = backend.acquire({.key = key, .token = "passer-by", .ttl = 30s, .holder = "host:2"}, ample());
    if (auto* busy = std::get_if<Busy>(&outcome)) return std::move(*busy);
    throw std::runtime_error("a try was not busy");
  }
  bool free_try(const std::string& token = "passer-by") {
    const Acquisition outcome = backend.acquire({.key = key, .token = token, .ttl = 30s, .holder = "host:2"}, ample());
    return std::holds_alternative<Granted>(outcome);
  }
  ReleaseOutcome release(const std::string& token = "holder") { return backend.release(key, token, ample()).outcome; }

  RawReply script(const Script& of, std::vector<std::string> arguments) {
    std::vector<std::string> argv{"EVAL", std::string(of.source()), "4", key, meta, queue, seen};
    argv.insert(argv.end(), arguments.begin(), arguments.end());
    return truth.run_script(argv);
  }
  std::vector<std::string> arguments_of(const RawAcquire& ask) const {
    return {ask.token,
            "30000",
            "host:1 " + ask.token,
            "0",
            ask.not_after,
            retention,
            ask.how,
            ask.member(),
            ask.arrival,
            ask.life,
            ask.polls ? "-" : ask.subscription};
  }
  RawReply ask(const RawAcquire& ask) { return script(Scripts::queue_acquire, arguments_of(ask)); }

  std::int64_t server_now() {
    const RawReply time = truth.command({"TIME"});
    return std::stoll(time.elements.at(0).text) * 1'000'000 + std::stoll(time.elements.at(1).text);
  }
  std::string seconds_ago(int seconds) { return std::to_string(server_now() - std::int64_t{seconds} * 1'000'000); }

  // Into the queue behind the library's back.
  void plant(const std::string& member, const std::string& arrival) {
    ASSERT_EQ(truth.command({"ZADD", queue, arrival, member}).integer, 1);
    truth.command({"PEXPIRE", queue, "3600000"});
  }
  std::vector<std::string> members() {
    std::vector<std::string> all;
    for (const RawReply& each : truth.command({"ZRANGE", queue, "0", "-1"}).elements) all.push_back(each.text);
    return all;
  }
  static std::string word(const std::string& member, int number) {
    std::istringstream words(member);
    std::string text;
    while (number-- >= 0) words >> text;
    return text;
  }
  static std::string subscription_in(const std::string& member) { return word(member, 5); }
  std::vector<std::string> queued_tokens() {
    std::vector<std::string> tokens;
    for (const std::string& member : members()) tokens.push_back(word(member, 1));
    return tokens;
  }
  std::string subscription_of(const TestWaiter& waiter) {
    for (const std::string& member : members()) {
      if (word(member, 1) == waiter.token()) return subscription_in(member);
    }
    throw std::runtime_error("not in the queue");
  }
  long long listeners(const std::string& subscription) {
    return truth.command({"PUBSUB", "NUMSUB", "redlease:notify:" + subscription}).elements.at(1).integer;
  }
  // All subscriptions at the server lose their connections.
  void kill_subscriptions() { truth.command({"CLIENT", "KILL", "TYPE", "pubsub"}); }
  std::string holder() { return truth.get(key).value_or(""); }
  std::uint64_t fence() { return std::stoull(word(truth.get(meta).value_or("v1 0"), 1)); }

  const std::string retention{"600000"};
  RedisServer& server;
  RawClient truth{server.url()};
  const std::string key{fresh_key()};
  const std::string meta{helper_name(key, meta_suffix)}, queue{helper_name(key, queue_suffix)},
      seen{helper_name(key, seen_suffix)};
  BlockingBackend backend{server.url()};
};

using Tokens = std::vector<std::string>;

}  // namespace redlease::testing_support
