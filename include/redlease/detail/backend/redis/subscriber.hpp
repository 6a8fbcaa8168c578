#pragma once
// A server tells a waiter about its turn by publishing on that waiter's own channel. A Subscription is one waiter's use
// of a channel, and the Subscriber is the connection that all of them share. Each Node has a Subscriber, which
// RedisBackend uses under the lock of the call loop.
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

// Says whether another waiter may take over a channel, which saves that waiter a SUBSCRIBE. This is allowed only if no
// queue entry can name the channel any more. The server considers a waiter alive as long as its channel has a
// subscriber. So if an old entry named a reused channel, the server could grant the lease to a waiter that has left.
enum class ChannelReuse : std::uint8_t { allowed, forbidden };

struct Channel {
  // Returns the part of the name that ties a shard channel to one lease, which is everything from the first colon on.
  // It is empty for an ordinary channel, which can serve any lease.
  std::string_view shard_suffix() const noexcept {
    return is_sharded ? std::string_view(name).substr(name.find(':')) : std::string_view();
  }

  std::string name;        // the channel's name without the common prefix "redlease:notify:"
  bool is_sharded{false};  // whether this is a shard channel (SSUBSCRIBE), which belongs to a cluster's slot
};

// One waiter's subscription to its channel. The server skips a waiter whose channel has no subscriber.
class Subscription {
 public:
  // `wakeup` is set when a message arrives, and when the subscription is lost.
  Subscription(Channel channel, Signal& wakeup) : channel_(std::move(channel)), wakeup_(wakeup) {}
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  ~Subscription() { close(ChannelReuse::forbidden); }

  const Channel& channel() const noexcept { return channel_; }
  bool is_active() const noexcept { return active_; }
  bool is_at(const Subscriber& subscriber) const noexcept { return subscriber_ == &subscriber; }
  // Why the last open() did not succeed.
  const Error& error() const noexcept { return error_; }

  // Subscribes to the channel. It may be called again after the subscription was lost, also with another server's
  // Subscriber.
  Task<Subscribed> open(Subscriber&, const Cancellation&);
  // Takes over a channel from Subscriber::take_idle_channel().
  void resume(Subscriber&);
  // Ends this waiter's use of the channel. If reuse is allowed, the channel stays subscribed for a while.
  void close(ChannelReuse) noexcept;
  // Tests the connection in the background, and closes it unless the server replies within the timeout. It is called
  // when an expected message has not come.
  void check_health(Millis timeout);
  // Returns the latest message and forgets it. Earlier messages are not kept.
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
  bool closed_on_subscribe_{false};  // the server closed the connection in response to the last SUBSCRIBE
};

// The one connection on which a server notifies all waiters. It is closed soon after the last waiter has left.
class Subscriber {
 public:
  explicit Subscriber(Dialer&);

  // Returns a channel that a former waiter has left subscribed, and that has exactly this Channel::shard_suffix().
  std::optional<Channel> take_idle_channel(std::string_view shard_suffix);
  // Closes the connection. All its waiters are woken, and have to subscribe again.
  void disconnect() noexcept { link_.disconnect(); }

 private:
  friend class Subscription;
  struct Idle {
    Channel channel;
    Deadline until;
  };

  void on_message(std::string_view channel, std::string_view message);
  void on_disconnect() noexcept;
  void release(const Subscription&, ChannelReuse) noexcept;
  Task<void> unsubscribe(Channel, ChannelReuse);
  Task<void> expire_idle();
  Task<void> check_health(Millis timeout);

  std::map<std::string_view, Subscription*> subscriptions_;
  std::deque<Idle> idle_;            // the subscribed channels that no waiter uses, oldest first
  std::uint64_t connection_{0};      // the ID of the connection that has the subscriptions
  bool unsubscribe_refused_{false};  // UNSUBSCRIBE has failed, so idle channels stay until the connection is closed
  Deadline next_check_{Deadline::min()};
  Link link_;
  TaskGroup unsubscribes_, expiry_, health_check_;
};

}  // namespace redlease::inline v0::detail
