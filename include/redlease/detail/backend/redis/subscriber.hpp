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

struct Channel {
  // The part of the name that ties a shard channel to one lease: all from the first colon on. It is empty for an
  // ordinary channel, which can serve any lease.
  std::string_view shard_suffix() const noexcept {
    return is_sharded ? std::string_view(name).substr(name.find(':')) : std::string_view();
  }

  std::string name;        // without the prefix that all have
  bool is_sharded{false};  // it belongs to a cluster's slot: SSUBSCRIBE
};

// One channel. The server takes a waiter for alive as long as its channel has a subscriber.
class Subscription {
 public:
  // `wakeup` is set by a message and by the loss of the subscription.
  Subscription(Channel channel, Signal& wakeup) : channel_(std::move(channel)), wakeup_(wakeup) {}
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  ~Subscription() { close(false); }

  const Channel& channel() const noexcept { return channel_; }
  bool is_active() const noexcept { return active_; }
  bool is_at(const Subscriber& subscriber) const noexcept { return subscriber_ == &subscriber; }
  // Why the last open() did not succeed.
  const Error& error() const noexcept { return error_; }

  // Subscribes, also again or at another server.
  Task<Subscribed> open(Subscriber&, const Cancellation&);
  // Takes over a channel from Subscriber::take_idle_channel().
  void resume(Subscriber&);
  // `reusable`: no queue can have the name any more, so the next waiter may take the channel.
  void close(bool reusable) noexcept;
  // A message that was due has not come. Tests the connection, and replaces it unless it replies within the timeout.
  void check_health(Millis timeout);
  // The latest message.
  std::optional<std::string> take_message() noexcept { return std::exchange(message_, std::nullopt); }

 private:
  friend class Subscriber;
  void attach(Subscriber&);

  const Channel channel_;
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

  // Returns a channel that a former waiter has left subscribed, and that has exactly this Channel::shard_suffix().
  std::optional<Channel> take_idle_channel(std::string_view shard_suffix);
  // The server counts no subscriber for an active channel, so the connection is dead or leads to another server.
  void disconnect() noexcept { link_.disconnect(); }

 private:
  friend class Subscription;
  struct Idle {
    Channel channel;
    Deadline until;
  };

  void on_message(std::string_view channel, std::string_view message);
  void on_disconnect() noexcept;
  void release(const Subscription&, bool reusable) noexcept;
  Task<void> unsubscribe(Channel, bool reusable);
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
