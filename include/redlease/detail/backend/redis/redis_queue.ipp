// This file has the part of RedisBackend that serves a waiter: it subscribes to the waiter's channel, sends its
// requests to the server's queue, and turns published messages into notifications.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// Some services refuse PUBLISH in scripts. A waiter must know that before its turn comes, so it has a test message
// published when it joins the queue. Publishing is costly in a cluster without shard channels, because such a cluster
// sends each message to all nodes. So after one successful test, no waiter repeats the test for this long.
constexpr Millis probe_interval{1'000};

// A waiter may be frozen when the lease is handed over to it, and nobody can then work until that grant expires. So
// even a quick hand-over (src/lua/lib/hand_over.lua) grants no more than the default ttl. A waiter that wants more gets
// a short reservation, and claims its ttl with one more request.
constexpr Millis max_handed_over_ttl{30'000};

bool needs_reservation(const AcquireRequest& request) noexcept { return request.ttl > max_handed_over_ttl; }

// Returns the end of a shard channel's name, which puts the channel into the same cluster slot as the lease.
// src/lua/lib/notify.lua builds the same name.
std::string shard_suffix(std::string_view key) { return ':' + helper_name(key, meta_suffix); }

// Makes a channel with a unique name. The name begins with the part of the owner token before the dot, which identifies
// this process, and goes on with a counter.
Channel new_channel(const AcquireRequest& request, bool is_sharded) {
  static constinit std::atomic<std::uint64_t> last{0};
  return {fmt::format("{}{}{}", request.token.substr(0, request.token.find('.') + 1), ++last,
                      is_sharded ? shard_suffix(request.key) : ""),
          is_sharded};
}

class ChannelMailbox final : public Mailbox {
 public:
  // If replicas must confirm each grant (`acks`), the waiter may not use a lease just because a message says that it
  // was granted. The mailbox then only tells the waiter to send an acquire request, which waits for the confirmation.
  // It does the same if the grant is only a reservation.
  ChannelMailbox(Waiter& waiter, Channel channel, unsigned acks)
      : subscription(std::move(channel), waiter.wakeup),
        waiter_(waiter),
        must_claim_(acks > 0 || needs_reservation(waiter.request)) {}

  // Another waiter may reuse the channel, unless this waiter is still in the queue or a delayed request may yet put it
  // there. In those cases the channel is unsubscribed, because a missing subscriber is how the server knows to skip the
  // entry of a waiter that has left.
  ~ChannelMailbox() override {
    const bool may_still_join = waiter_.wakeup.loop().cached_now() < waiter_.in_doubt_requests.refused_after();
    const bool is_reusable = subscribed && !waiter_.in_queue && !may_still_join;
    subscription.close(is_reusable ? ChannelReuse::allowed : ChannelReuse::forbidden);
  }

  std::optional<Notification> take() override {
    const std::optional<std::string> message = subscription.take_message();
    if (!subscribed) return std::nullopt;
    if (!message) {
      subscribed = subscription.is_active();
      if (subscribed) return std::nullopt;
      return Notification{Notification::Kind::subscription_lost};
    }
    waiter_.has_turn = true;
    if (*message == "claim") return Notification{Notification::Kind::reservation};
    // A message that proves no grant is usually a script's hint. It may also be meant for the waiter that used this
    // channel before, or come from a stranger, and may have replaced a real grant. A request finds out in each case.
    const std::optional<GrantMessage> grant = GrantMessage::read(*message, waiter_.request.key, waiter_.request.token);
    if (!grant) return Notification{Notification::Kind::hint};
    waiter_.in_queue = false;  // the script that granted the lease has also removed the queue entry
    return Notification{.kind = must_claim_ ? Notification::Kind::hint : Notification::Kind::grant,
                        .fence = grant->fence,
                        .server_time = grant->server_time,
                        .slot = grant->slot};
  }

  // Returns the channel's name in the form that the scripts expect. The name of a shard channel is cut off after its
  // first colon, because the script appends the rest itself.
  std::string_view channel_id() const noexcept {
    const Channel& channel = subscription.channel();
    const std::string_view name = channel.name;
    if (!channel.is_sharded) return name;
    return name.substr(0, name.find(':') + 1);
  }

  void on_unannounced_grant() override { subscription.check_health(waiter_.request.op_timeout); }

  Subscription subscription;
  bool subscribed{false};  // stays true until take() has told the waiter that the subscription is lost

 private:
  Waiter& waiter_;
  const bool must_claim_;
};

ChannelMailbox* channel_of(const Waiter& waiter) noexcept { return static_cast<ChannelMailbox*>(waiter.mailbox.get()); }

}  // namespace

bool RedisBackend::attach(Waiter& waiter) {
  Node* const node = router_->node_for(waiter.request.key);
  if (node == nullptr) return false;
  waiter.round_trip = node->commands.round_trip();
  std::optional<Channel> idle =
      node->subscriber.take_idle_channel(shard_channels_ ? shard_suffix(waiter.request.key) : "");
  if (!idle) return false;
  waiter.mailbox = std::make_unique<ChannelMailbox>(waiter, *std::move(idle), config_.acks);
  ChannelMailbox& mailbox = *channel_of(waiter);
  mailbox.subscription.resume(node->subscriber);
  mailbox.subscribed = true;
  return true;
}

// The waiter must subscribe at the node that has the lease. A hand-over skips waiters without a subscription, and a
// node counts only its own subscribers.
Task<Subscribed> RedisBackend::subscribe(Waiter& waiter, const Cancellation& cancellation) {
  Node* const node = router_->node_for(waiter.request.key);
  if (node == nullptr) co_return Subscribed::no;
  if (!waiter.mailbox || channel_of(waiter)->subscription.channel().is_sharded != shard_channels_)
    waiter.mailbox =
        std::make_unique<ChannelMailbox>(waiter, new_channel(waiter.request, shard_channels_), config_.acks);
  ChannelMailbox& mailbox = *channel_of(waiter);
  const Subscribed result = co_await mailbox.subscription.open(node->subscriber, cancellation);
  if (result == Subscribed::refused && mailbox.subscription.channel().is_sharded) {
    shard_channels_ = false;  // the server is older than Redis 7.0, or the user lacks the permission
    co_return co_await subscribe(waiter, cancellation);
  }
  mailbox.subscribed = result == Subscribed::yes;
  if (result == Subscribed::refused) report_polling(*node, mailbox.subscription.error());
  if (result == Subscribed::no) router_->on_failure(*node);
  co_return result;
}

RedisBackend::Attempt RedisBackend::prepare_attempt(Waiter& waiter, QueueMode how, Millis lifetime) {
  using Action = QueueRequest::Action;
  Attempt attempt;
  InDoubtRequests& in_doubt_requests = waiter.in_doubt_requests;
  const std::string_view channel_id = waiter.mailbox ? channel_of(waiter)->channel_id() : "-";
  if (how == QueueMode::queue || how == QueueMode::reserve) {
    waiter.in_queue = true;
    // The reservation is as long as that of a waiter which polls (src/lua/lib/hand_over.lua).
    AcquireRequest handed_over = waiter.request;
    if (needs_reservation(handed_over)) handed_over.ttl = lifetime / 2;
    in_doubt_requests.set_queue_entry(QueueEntry::make(waiter.request.token, handed_over, lifetime, channel_id));
    const bool needs_probe = how == QueueMode::queue && waiter.mailbox && loop().cached_now() >= next_probe_;
    attempt.queue = {.action = needs_probe ? Action::join_and_probe : Action::join,
                     .entry = in_doubt_requests.queue_entry(),
                     .arrival = waiter.arrival,
                     .lifetime = lifetime,
                     .channel_id = how == QueueMode::queue ? channel_id : "-"};
  } else if (how == QueueMode::last) {
    attempt.queue = {.action = Action::leave, .entry = in_doubt_requests.queue_entry(), .arrival = waiter.arrival};
  }

  // After an unanswered request, the token may hold the lease already. The scripts for uncontended leases cannot return
  // that grant a second time, so they are not used then. Nor do they know the lock delay.
  attempt.queue.seen_fence = waiter.seen_fence;
  const bool is_simple = how == QueueMode::once && !waiter.in_doubt && waiter.seen_fence == FencingToken{};
  if (is_share_token(waiter.request.token)) {
    attempt.script = is_simple ? ScriptKind::uncontended_share : ScriptKind::shares;
  } else if (waiter.among_shares) {
    attempt.script = ScriptKind::shares;
  } else {
    attempt.script = is_simple ? ScriptKind::uncontended : ScriptKind::queue;
  }

  // Only a waiter's first request may be a plain SET NX. Even if that request has failed, it may have stored the token.
  // A second SET NX would not extend the key, yet the waiter would find its token there and wrongly count a whole ttl
  // from the second request. So later requests use the scripts, which do extend the key.
  attempt.is_plain = !waiter.request.fenced && !waiter.has_requested && waiter.seen_fence == FencingToken{};

  // After a request in doubt, the next request uses the same connection. The server executes the two in order, so the
  // reply to the second also shows whether the first has got the lease. This is tried only once, because a connection
  // that has left two requests unanswered may be dead.
  attempt.behind = in_doubt_requests.connection() != waiter.followed ? in_doubt_requests.connection() : 0;
  waiter.followed = in_doubt_requests.connection();
  // If the server has announced this waiter's turn, this request fetches the grant, and nobody can work under the lease
  // until the reply arrives. So the request is then sent ahead of other acquires.
  attempt.priority = waiter.has_turn ? Link::Priority::release : Link::Priority::acquire;
  waiter.has_turn = false;
  return attempt;
}

Task<WaitReply> RedisBackend::acquire(Waiter& waiter, QueueMode how, Millis lifetime,
                                      const Cancellation& cancellation) {
  if (waiter.queue_refused) how = QueueMode::once;
  Attempt attempt = prepare_attempt(waiter, how, lifetime);
  co_await send_acquire(attempt, waiter.request, waiter.in_doubt_requests, cancellation);
  waiter.among_shares = attempt.script == ScriptKind::shares;
  waiter.holder_age = attempt.holder_age;
  Acquisition& outcome = attempt.reply.outcome;
  waiter.seen_fence = attempt.reply.holder_fence.value_or(waiter.seen_fence);
  if (attempt.was_sent) waiter.has_requested = true;
  Error* const error = error_in(outcome);
  if (attempt.node != nullptr) waiter.round_trip = attempt.node->commands.round_trip();

  if (attempt.reply.queue_refused && !waiter.queue_refused) {
    waiter.queue_refused = true;
    report_polling(*attempt.node, *error);
    waiter.in_queue = false;
    waiter.in_doubt_requests.set_queue_entry({});
    co_return co_await acquire(waiter, how, lifetime, cancellation);
  }
  if (attempt.unacknowledged) {
    // The server has granted the lease, but its replicas have not confirmed it. A code such as `connection_closed`
    // would wrongly tell the caller that nothing was executed. The waiter's next request waits for the replicas again.
    if (!error->is_final() && !cancellation.stop.stop_requested()) error->code = Errc::too_few_acks;
  } else if (error != nullptr) {
    // An earlier request stays in doubt even if this one was certainly not executed.
    waiter.in_doubt = waiter.in_doubt || std::holds_alternative<InDoubt>(outcome);
    co_return WaitReply{std::move(outcome)};
  }
  waiter.in_doubt = false;
  waiter.in_queue = attempt.reply.position.has_value();
  if (waiter.in_queue) on_queued(waiter, attempt);
  co_return WaitReply{std::move(outcome), attempt.reply.position};
}

void RedisBackend::on_queued(Waiter& waiter, const Attempt& attempt) {
  const QueuePosition& position = *attempt.reply.position;
  Node& node = *attempt.node;
  waiter.arrival = attempt.reply.arrival;
  if (ChannelMailbox* const mailbox = channel_of(waiter); mailbox != nullptr && mailbox->subscribed) {
    if (!mailbox->subscription.is_at(node.subscriber)) {
      // The key's slot has moved to another node, so the waiter must subscribe there.
      mailbox->subscription.close(ChannelReuse::forbidden);
    } else if (!position.subscribed && mailbox->subscription.is_active()) {
      // The server sees no subscriber, so the subscriber connection is dead or leads to another server.
      node.subscriber.disconnect();
    }
  }
  const bool probed = attempt.queue.action == QueueRequest::Action::join_and_probe;
  if (probed && position.subscribed && !position.must_poll) next_probe_ = loop().cached_now() + probe_interval;
  if (position.must_poll || attempt.reply.subscribers_unknown) {
    const std::string_view why = position.must_poll ? "refuses PUBLISH in scripts, so waiters poll for their turn"
                                                    : "does not tell whether a waiter can be reached (PUBSUB NUMSUB)";
    report_polling(
        node, named("acquire", waiter.request.key, {Errc::denied, fmt::format("{} {}", node.commands.server(), why)}));
  }
}

void RedisBackend::report_polling(const Node& node, const Error& error) noexcept {
  loop().report_once({.kind = Event::Kind::polling, .server = node.commands.server(), .error = &error});
}

}  // namespace redlease::inline v0::detail
