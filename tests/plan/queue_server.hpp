#pragma once
#include <cstdint>
#include <optional>
#include <vector>

#include "meta_expiry.hpp"
#include "plan/wait_plan.hpp"

namespace redlease::testing_support {
using namespace detail;

// One lease and its queue on a server: what the scripts do, without the strings. Times are the server's, in
// microseconds. queue_against_server_test.cpp compares it with a real one. It leaves out what no simulation
// needs: the expiry of the queue, floors for fences, and keys of other types.
class QueueServer {
 public:
  using Token = std::uint64_t;                             // 0: none
  using SubscriptionId = std::uint32_t;                    // 0: none
  static constexpr Token foreign{std::uint64_t{1} << 40};  // tokens from there on are none of ours

  struct Request {
    Token token{};
    QueueMode how{};
    Millis ttl{}, lifetime{};
    SubscriptionId subscription{};
    std::int64_t arrival{}, not_after{};  // arrival: 0 the first time
  };
  enum class Status : std::uint8_t { too_late, acquired, busy, queued };
  struct Reply {
    Status status{};
    std::uint64_t fence{};
    std::int64_t arrival{}, time{};
    QueuePosition position{};
  };
  // To a waiter. Fence 0: a hint.
  struct Wake {
    SubscriptionId subscription{};
    Token token{};
    std::uint64_t fence{};
    std::int64_t time{};
  };
  // What became of a waiter, or of one that had not waited yet (arrival: now).
  enum class Fate : std::uint8_t { placed, granted, passed_by_as_stale, passed_by_as_deaf };
  struct Turn {
    Fate fate{};
    Token token{};
    std::int64_t arrival{};
    bool reserved{false}, announced{false};  // how it was granted; neither: by its own request
  };

  Reply acquire(const Request&, std::int64_t now);
  // Also leaves the queue. Whether it was held. With a min_hold it stays until then, but cannot be had back.
  bool release(Token, std::int64_t now, std::optional<Millis> min_hold = {});
  bool renew(Token, Millis ttl, std::int64_t now);
  // SET NX PX.
  bool set(Token, Millis ttl, std::int64_t now);

  void subscribe(SubscriptionId subscription) { subscribers_.push_back(subscription); }
  void unsubscribe(SubscriptionId subscription) noexcept { std::erase(subscribers_, subscription); }
  bool has_subscriber(SubscriptionId subscription) const noexcept;
  void lose_queue() noexcept;
  void restart(bool empty) noexcept;

  Token holder(std::int64_t now) const noexcept { return now / 1'000 <= last_ ? value_ : 0; }
  std::int64_t since() const noexcept { return since_; }  // of the latest grant
  std::uint64_t fence() const noexcept { return fence_; }
  Millis remaining(std::int64_t now) const noexcept { return Millis(last_ - now / 1'000); }  // while it is held
  std::vector<Token> waiting() const;
  // It is busy only for the min_hold of one that has given it back.
  bool given_back(std::int64_t now) const noexcept { return given_back_ && holder(now) != 0; }
  // Whether a turn could still come to it.
  bool may_serve(Token, std::int64_t now) const noexcept;

  Millis retention{600'000};
  bool no_publish{false}, no_subscribe{false}, no_count{false};
  bool uncounted_is_subscribed{true};  // what a waiter is told where nobody can count
  std::vector<Wake> wakes;             // for the simulation to take and deliver
  std::vector<Turn> turns;             // and to check

 private:
  struct Entry {
    Token token{};
    Millis ttl{}, lifetime{};
    SubscriptionId subscription{};
    std::int64_t arrival{};
  };
  struct Stamp {
    Token token{};
    std::int64_t alive_until{};  // in milliseconds
  };
  // Whose turn it is now: `stop_at`, whom it was granted to, or nobody; none: too many dead ones.
  std::optional<Token> hand_over(Token stop_at, Token leaving, std::int64_t now);
  void forget_expired(std::int64_t now) noexcept;
  bool stale(const Entry&, std::int64_t now) const noexcept;
  void grant(Token, Millis ttl, std::int64_t now, std::int64_t arrival);
  void drop(Token) noexcept;
  std::size_t position(const Request&, std::int64_t now);

  Token value_{0};
  std::int64_t last_{0};  // the millisecond in which the lease expires: it exists until the end of it
  std::int64_t since_{0};
  bool given_back_{false};
  std::uint64_t fence_{0};
  Token granted_to_{0};  // the token in meta
  std::int64_t meta_expiry_{meta_stays};
  std::vector<Entry> queue_;  // by arrival, then by token
  std::vector<Stamp> seen_;
  std::vector<SubscriptionId> subscribers_;
};

}  // namespace redlease::testing_support
