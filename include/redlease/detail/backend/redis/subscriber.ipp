#include "redlease/detail/backend/redis/subscriber.hpp"

#include <fmt/format.h>

#include <vector>

#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr std::string_view channel_prefix = "redlease:notify:";
constexpr Millis channel_linger{500};
constexpr Millis min_check_interval{1'000};

}  // namespace

void Subscription::attach(Subscriber& subscriber) {
  if (subscriber_ == &subscriber) return;
  close(false);
  subscriber.subscriptions_.emplace(name_, this);
  subscriber_ = &subscriber;
}

void Subscription::reuse(Subscriber& subscriber) {
  name_ = subscriber.idle_.back().name;
  attach(subscriber);
  subscriber.idle_.pop_back();
  active_ = true;
}

Task<Subscribed> Subscription::open(Subscriber& subscriber, const Limits& limits) {
  attach(subscriber);
  message_.reset();
  const std::string channel = fmt::format("{}{}", channel_prefix, name_);
  const auto encode = [&](Encoder& out) {
    out.command({"SUBSCRIBE", channel});
    subscriber.connection_ = out.connection.id;
    active_ = true;  // it must be undone from now on, even if no reply comes
  };
  const Response response = co_await subscriber.link_.call(encode, Link::Priority::acquire, limits);

  error_ = response.error;
  const bool closed = response.delivery == Delivery::in_doubt && error_.code == Errc::connection_closed;
  // Once: the server may be restarting. Twice in a row: it is a proxy that does not know SUBSCRIBE.
  if (std::exchange(closed_on_subscribe_, closed) && closed) {
    error_.detail += " on SUBSCRIBE; waiters take their turns by asking";
    co_return Subscribed::refused;
  }
  if (!response.reply.is_error()) co_return response.has_reply() && active_ ? Subscribed::yes : Subscribed::no;

  active_ = false;
  const std::string_view text = quotable(response.reply.text);
  const Errc code = classify(text).code;
  error_ = advised({code, fmt::format("{} refused SUBSCRIBE {} ({}); waiters take their turns by asking",
                                      response.server, channel, text)},
                   text);
  co_return code == Errc::not_ready ? Subscribed::no : Subscribed::refused;
}

void Subscription::close(bool reusable) noexcept {
  if (subscriber_ != nullptr) std::exchange(subscriber_, nullptr)->release(*this, reusable);
  active_ = false;
}

void Subscription::check_health(Millis timeout) {
  if (!active_ || !subscriber_->health_check_.empty() || wakeup_.loop().cached_now() < subscriber_->next_check_) return;
  subscriber_->health_check_.spawn(subscriber_->check_health(timeout));
}

Subscriber::Subscriber(Dialer& dialer)
    : link_(dialer,
            {.max_draining = 0,
             .repeats_requests = true,
             .on_message = [this](std::string_view channel, std::string_view text) { on_message(channel, text); },
             .on_disconnect = [this] { on_disconnect(); }}) {}

void Subscriber::on_message(std::string_view channel, std::string_view message) {
  if (!channel.starts_with(channel_prefix)) return;
  const auto found = subscriptions_.find(channel.substr(channel_prefix.size()));
  if (found == subscriptions_.end()) return;
  found->second->message_ = message;
  found->second->wakeup_.set();
}

void Subscriber::on_disconnect() noexcept {
  connection_ = 0;
  unsubscribe_refused_ = false;
  idle_.clear();
  for (const auto& [name, subscription] : subscriptions_) {
    if (std::exchange(subscription->active_, false)) subscription->wakeup_.set();
  }
}

void Subscriber::release(const Subscription& subscription, bool reusable) noexcept {
  subscriptions_.erase(subscription.name_);
  if (subscription.active_ && reusable) {
    idle_.push_back({subscription.name_, link_.loop().cached_now() + channel_linger});
  } else if (subscription.active_) {
    unsubscribes_.spawn(unsubscribe(subscription.name_, false));
  }
  if (expiry_.empty()) expiry_.spawn(expire_idle());
}

// It has no timeout: a stalled connection may recover, and other waiters depend on it.
Task<void> Subscriber::unsubscribe(std::string name, bool reusable) {
  const std::uint64_t id = connection_;
  Connection* const connection = link_.find(id);
  if (connection == nullptr) co_return;
  const auto encode = [&](Encoder& out) { out.command({"UNSUBSCRIBE", fmt::format("{}{}", channel_prefix, name)}); };
  const Limits unlimited{};
  const Result<std::vector<Reply>> replies = co_await connection->call(encode, unlimited);
  if (id != connection_ || (replies.has_value() && !replies.value().front().is_error())) co_return;
  if (reusable) {
    unsubscribe_refused_ = true;
    idle_.push_front({std::move(name), Deadline::min()});
  } else {
    disconnect();  // or the server would grant the lease to a waiter that is gone
  }
}

// Behind a proxy, a connection can die without a sign while the server still counts its subscriptions. Unlike PING, the
// request that tests it needs no further permission.
Task<void> Subscriber::check_health(Millis timeout) {
  const std::uint64_t id = connection_;
  Connection* const connection = link_.find(id);
  if (connection == nullptr) co_return;
  next_check_ = link_.loop().now() + min_check_interval;
  const auto encode = [](Encoder& out) { out.command({"UNSUBSCRIBE", fmt::format("{}probe", channel_prefix)}); };
  const Limits limits{link_.loop().cached_now() + timeout, {}};
  (void)co_await connection->call(encode, limits);
  if (id == connection_ && !link_.is_usable()) disconnect();
}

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
      std::string name = std::move(idle_.front().name);
      idle_.pop_front();
      unsubscribes_.spawn(unsubscribe(std::move(name), true));
    }
  }
  if (subscriptions_.empty()) disconnect();
}

}  // namespace redlease::inline v0::detail
