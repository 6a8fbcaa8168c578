#include "redlease/detail/backend/redis/subscriber.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "redlease/detail/backend/redis/replaced_node.hpp"
#include "redlease/detail/resp/server_errors.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::string_view channel_prefix = "redlease:notify:";
// A channel stays subscribed for this long after its waiter has left, so that the next waiter can reuse it.
constexpr Millis channel_linger{500};
constexpr Millis min_check_interval{1'000};
// A waiter that looks for a subscribed channel to reuse searches only this many of the newest idle ones. In a cluster,
// a shard channel can be reused only for the same lease. But if clients often wait for that lease, one of its channels
// will be among the newest.
constexpr std::ptrdiff_t max_idle_searched = 16;

}  // namespace

void Subscription::attach(Subscriber& subscriber) {
  if (subscriber_ == &subscriber) return;
  close(ChannelReuse::forbidden);
  subscriber.subscriptions_.emplace(channel_.name, this);
  subscriber_ = &subscriber;
}

void Subscription::resume(Subscriber& subscriber) {
  attach(subscriber);
  active_ = true;
}

Task<Subscribed> Subscription::open(Subscriber& subscriber, const Cancellation& cancellation) {
  attach(subscriber);
  message_.reset();
  const std::string channel = fmt::format("{}{}", channel_prefix, channel_.name);
  const auto encode = [&](Encoder& out) {
    out.change_subscription(channel_.is_sharded ? "SSUBSCRIBE" : "SUBSCRIBE", channel);
    subscriber.connection_ = out.connection.id;
    active_ = true;  // from now on the channel must be unsubscribed at the end, even if no reply comes
  };
  const Response response = co_await subscriber.link_.call(encode, Link::Priority::acquire, cancellation);

  error_ = response.error;
  const bool closed = response.delivery == Delivery::in_doubt && error_.code == Errc::connection_closed;
  // If SUBSCRIBE closes the connection once, the server may be restarting. If it happens twice in a row, we assume a
  // proxy that does not support the command.
  const bool closed_twice = closed && closed_on_subscribe_;
  closed_on_subscribe_ = closed;
  if (closed_twice) {
    error_.detail += " on SUBSCRIBE; waiters poll for their turn";
    co_return Subscribed::refused;
  }
  if (!response.reply.is_error()) {
    const bool is_subscribed = response.has_reply() && active_;
    co_return is_subscribed ? Subscribed::yes : Subscribed::no;
  }

  active_ = false;
  const std::string_view text = quotable(response.reply.text);
  const Errc code = classify(text).code;
  error_ = advised(
      {code, fmt::format("{} refused SUBSCRIBE {} ({}); waiters poll for their turn", response.server, channel, text)},
      text);
  const std::optional<Redirection> redirection = redirection_in(text);
  if (redirection) look_for_successor(subscriber.link_, response.connection, *redirection);
  if (code == Errc::not_ready || redirection) co_return Subscribed::no;
  co_return Subscribed::refused;
}

void Subscription::close(ChannelReuse reuse) noexcept {
  Subscriber* const subscriber = std::exchange(subscriber_, nullptr);
  if (subscriber != nullptr) subscriber->release(*this, reuse);
  active_ = false;
}

void Subscription::check_health(Millis timeout) {
  if (!active_) return;
  const bool is_being_checked = !subscriber_->health_check_.empty();
  if (is_being_checked || wakeup_.loop().cached_now() < subscriber_->next_check_) return;
  subscriber_->health_check_.spawn(subscriber_->check_health(timeout));
}

Subscriber::Subscriber(Dialer& dialer)
    : link_(dialer,
            {.max_draining = 0,
             .repeats_requests = true,
             .on_message = [this](std::string_view channel, std::string_view text) { on_message(channel, text); },
             .on_disconnect = [this] { on_disconnect(); }}) {}

std::optional<Channel> Subscriber::take_idle_channel(std::string_view shard_suffix) {
  if (idle_.empty() || link_.connection() == nullptr) return std::nullopt;
  const auto end = idle_.rbegin() + std::min(std::ssize(idle_), max_idle_searched);
  const auto fits = [&](const Idle& each) { return each.channel.shard_suffix() == shard_suffix; };
  const auto found = std::find_if(idle_.rbegin(), end, fits);
  if (found == end) return std::nullopt;
  Channel channel = std::move(found->channel);
  idle_.erase(std::next(found).base());
  return channel;
}

void Subscriber::on_message(std::string_view channel, std::string_view message) {
  if (!channel.starts_with(channel_prefix)) return;
  const auto found = subscriptions_.find(channel.substr(channel_prefix.size()));
  if (found == subscriptions_.end()) return;
  Subscription& subscription = *found->second;
  if (message.empty() && subscription.channel_.is_sharded) {
    // An empty message means that the server has ended the subscription because the slot has moved. The waiter will
    // subscribe at the new node.
    subscription.active_ = false;
  } else {
    subscription.message_ = message;
  }
  subscription.wakeup_.set();
}

void Subscriber::on_disconnect() noexcept {
  connection_ = 0;
  unsubscribe_refused_ = false;
  idle_.clear();
  for (const auto& [name, subscription] : subscriptions_) {
    if (!subscription->active_) continue;
    subscription->active_ = false;
    subscription->wakeup_.set();
  }
}

void Subscriber::release(const Subscription& subscription, ChannelReuse reuse) noexcept {
  subscriptions_.erase(subscription.channel_.name);
  if (subscription.active_ && reuse == ChannelReuse::allowed) {
    idle_.push_back({subscription.channel_, link_.loop().cached_now() + channel_linger});
  } else if (subscription.active_) {
    unsubscribes_.spawn(unsubscribe(subscription.channel_, ChannelReuse::forbidden));
  }
  if (expiry_.empty()) expiry_.spawn(expire_idle());
}

// UNSUBSCRIBE is sent without a timeout, because a timeout would count as a failure, and a failure can make this
// function close the connection. Other waiters would then lose their subscriptions, although the connection may only
// have stalled for a while.
Task<void> Subscriber::unsubscribe(Channel channel, ChannelReuse reuse) {
  const std::uint64_t id = connection_;
  Connection* const connection = link_.find(id);
  if (connection == nullptr) co_return;
  const auto encode = [&](Encoder& out) {
    out.change_subscription(channel.is_sharded ? "SUNSUBSCRIBE" : "UNSUBSCRIBE",
                            fmt::format("{}{}", channel_prefix, channel.name));
  };
  const Cancellation unlimited{};
  const Result<std::vector<Reply>> replies = co_await connection->call(encode, unlimited);
  if (id != connection_) co_return;
  if (replies.has_value()) {
    const Reply& reply = replies.value().front();
    // MOVED counts as success, because a server that no longer has the slot has ended the subscription itself.
    if (!reply.is_error() || reply.first_word() == "MOVED") co_return;
  }
  if (reuse == ChannelReuse::allowed) {
    unsubscribe_refused_ = true;
    idle_.push_front({std::move(channel), Deadline::min()});
  } else {
    // UNSUBSCRIBE has failed, so closing the connection must end the subscription. Otherwise the server would still see
    // a subscriber, and grant the lease to a waiter that is gone.
    disconnect();
  }
}

// Behind a proxy, a connection can die unnoticed while the server still counts its subscriptions. To test whether the
// server still replies, this function unsubscribes from a channel that nobody uses. It does not use PING, which would
// need a further permission.
Task<void> Subscriber::check_health(Millis timeout) {
  const std::uint64_t id = connection_;
  Connection* const connection = link_.find(id);
  if (connection == nullptr) co_return;
  next_check_ = link_.loop().now() + min_check_interval;
  const auto encode = [](Encoder& out) {
    out.change_subscription("UNSUBSCRIBE", fmt::format("{}probe", channel_prefix));
  };
  const Cancellation cancellation{link_.loop().cached_now() + timeout, {}};
  (void)co_await connection->call(encode, cancellation);
  if (id == connection_ && !link_.is_usable()) disconnect();
}

// Unsubscribes from the channels that have been idle for too long, and closes the connection if no waiter is left.
Task<void> Subscriber::expire_idle() {
  Loop& loop = link_.loop();
  co_await loop.sleep_until(loop.now() + channel_linger);
  while (!idle_.empty() && !unsubscribe_refused_) {
    const Deadline next = idle_.front().until;
    if (next > loop.now()) {
      co_await loop.sleep_until(next);
    } else if (subscriptions_.empty() && idle_.back().until <= loop.now()) {
      break;
    } else {
      Channel channel = std::move(idle_.front().channel);
      idle_.pop_front();
      unsubscribes_.spawn(unsubscribe(std::move(channel), ChannelReuse::allowed));
    }
  }
  if (subscriptions_.empty()) disconnect();
}

}  // namespace redlease::inline v0::detail
