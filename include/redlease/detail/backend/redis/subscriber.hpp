#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/waiter.hpp"
#include "redlease/detail/resp/link.hpp"

namespace redlease::inline v0::detail {

class Subscriber;

// One channel. The server takes a waiter for alive as long as its channel has a subscriber.
class Subscription {
 public:
  // `name`: the channel without its prefix. `wakeup` is set by a message and by the loss of the subscription.
  Subscription(std::string name, Signal& wakeup) : name_(std::move(name)), wakeup_(wakeup) {}
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  ~Subscription() { close(false); }

  const std::string& name() const noexcept { return name_; }
  bool is_active() const noexcept { return active_; }
  bool is_at(const Subscriber& subscriber) const noexcept { return subscriber_ == &subscriber; }
  // Why the last open() did not succeed.
  const Error& error() const noexcept { return error_; }

  // Subscribes, also again or at another server.
  Task<Subscribed> open(Subscriber&, const Limits&);
  // Takes over a channel that is still subscribed, with its name. Requires has_idle_channel().
  void reuse(Subscriber&);
  // `reusable`: no queue can have the name any more, so the next waiter may take the channel.
  void close(bool reusable) noexcept;
  // A message that was due has not come. Tests the connection, and replaces it unless it replies within the timeout.
  void check_health(Millis timeout);
  // The latest message.
  std::optional<std::string> take_message() noexcept { return std::exchange(message_, std::nullopt); }

 private:
  friend class Subscriber;
  void attach(Subscriber&);

  std::string name_;
  Signal& wakeup_;
  Subscriber* subscriber_{nullptr};
  std::optional<std::string> message_;
  Error error_;
  bool active_{false};
  bool closed_on_subscribe_{false};  // the last attempt ended so, after the handshake
};

// The one connection on which a server notifies all waiters. It is closed soon after the last has left.
class Subscriber {
 public:
  explicit Subscriber(Dialer&);

  bool has_idle_channel() noexcept { return !idle_.empty() && link_.connection() != nullptr; }
  // The server counts no subscriber for an active channel, so the connection is dead or leads to another server.
  void disconnect() noexcept { link_.disconnect(); }

 private:
  friend class Subscription;
  struct Idle {
    std::string name;
    Deadline until;
  };

  void on_message(std::string_view channel, std::string_view message);
  void on_disconnect() noexcept;
  void release(const Subscription&, bool reusable) noexcept;
  Task<void> unsubscribe(std::string name, bool reusable);
  Task<void> expire_idle();
  Task<void> check_health(Millis timeout);

  std::map<std::string_view, Subscription*> subscriptions_;
  std::deque<Idle> idle_;            // the oldest first
  std::uint64_t connection_{0};      // the id of the one that has the channels
  bool unsubscribe_refused_{false};  // so idle channels stay until the connection is closed
  Deadline next_check_{Deadline::min()};
  Link link_;
  TaskGroup unsubscribes_, expiry_, health_check_;
};

}  // namespace redlease::inline v0::detail
