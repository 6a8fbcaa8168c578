// A waiter's steps at a server's queue.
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

// Some services refuse PUBLISH in scripts, and a waiter must know that before its turn comes. A cluster without
// shard channels sends each message to all nodes, so a probe that succeeds counts for all waiters for this long.
constexpr Millis probe_interval{1'000};

// What follows the ID in the name of a shard channel: see src/lua/lib/notify.lua.
std::string shard_suffix(std::string_view key) { return ':' + helper_name(key, meta_suffix); }

// Its ID is that of the process, as in its tokens, and a number that is unique in the process.
Channel new_channel(const AcquireRequest& request, bool is_sharded) {
  static constinit std::atomic<std::uint64_t> last{0};
  return {fmt::format("{}{}{}", request.token.substr(0, request.token.find('.') + 1), ++last,
                      is_sharded ? shard_suffix(request.key) : ""),
          is_sharded};
}

class ChannelMailbox final : public Mailbox {
 public:
  // `needs_acks`: a published grant is only a hint, since the waiter's next request waits for the replicas.
  ChannelMailbox(Waiter& waiter, Channel channel, bool needs_acks)
      : subscription(std::move(channel), waiter.wakeup), waiter_(waiter), needs_acks_(needs_acks) {}

  // If a late request may still put this waiter into the queue, the channel is never used again. The server then finds
  // no subscriber and passes the waiter over.
  ~ChannelMailbox() override {
    subscription.close(subscribed && !waiter_.in_queue &&
                       waiter_.wakeup.loop().cached_now() >= waiter_.in_doubt_requests.refused_after);
  }

  std::optional<Notification> take() override {
    const std::optional<std::string> message = subscription.take_message();
    if (!subscribed) return std::nullopt;
    // A message may be for the channel's former user.
    if (!message || !GrantMessage::is_for(*message, waiter_.request.token)) {
      if ((subscribed = subscription.is_active())) return std::nullopt;
      return Notification{Notification::Kind::subscription_lost};
    }
    const GrantMessage grant = GrantMessage::read(*message, waiter_.request.key);
    waiter_.has_turn = true;
    if (grant.fence == FencingToken{}) return Notification{Notification::Kind::hint};
    waiter_.in_queue = false;  // the script that granted it also removed the entry
    return Notification{.kind = needs_acks_ ? Notification::Kind::hint : Notification::Kind::grant,
                        .fence = grant.fence,
                        .server_time = grant.server_time,
                        .slot = grant.slot};
  }

  // For the scripts.
  std::string_view channel_id() const noexcept {
    const Channel& channel = subscription.channel();
    return std::string_view(channel.name)
        .substr(0, channel.is_sharded ? channel.name.find(':') + 1 : std::string_view::npos);
  }

  void on_unannounced_grant() override { subscription.check_health(waiter_.request.op_timeout); }

  Subscription subscription;
  bool subscribed{false};  // as far as the waiter knows

 private:
  Waiter& waiter_;
  const bool needs_acks_;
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
  waiter.mailbox = std::make_unique<ChannelMailbox>(waiter, *std::move(idle), static_cast<bool>(config_.acks));
  channel_of(waiter)->subscription.resume(node->subscriber);
  return channel_of(waiter)->subscribed = true;
}

// At the node that has the lease, since a node counts only its own subscribers.
Task<Subscribed> RedisBackend::subscribe(Waiter& waiter, const Cancellation& cancellation) {
  Node* const node = router_->node_for(waiter.request.key);
  if (node == nullptr) co_return Subscribed::no;
  if (!waiter.mailbox || channel_of(waiter)->subscription.channel().is_sharded != shard_channels_)
    waiter.mailbox = std::make_unique<ChannelMailbox>(waiter, new_channel(waiter.request, shard_channels_),
                                                      static_cast<bool>(config_.acks));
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
    QueueEntry::write(in_doubt_requests.queue_entry, waiter.request.token, waiter.request, lifetime, channel_id);
    const bool needs_probe = how == QueueMode::queue && waiter.mailbox && loop().cached_now() >= next_probe_;
    attempt.queue = {.action = needs_probe ? Action::join_and_probe : Action::join,
                     .entry = in_doubt_requests.queue_entry,
                     .arrival = waiter.arrival,
                     .lifetime = lifetime,
                     .channel_id = how == QueueMode::queue ? channel_id : "-"};
  } else if (how == QueueMode::last) {
    attempt.queue = {.action = Action::leave, .entry = in_doubt_requests.queue_entry, .arrival = waiter.arrival};
  }

  // After an unanswered request the token may hold the lease already, and the uncontended scripts repeat no grant.
  const bool is_simple = how == QueueMode::once && !waiter.in_doubt;
  if (is_share_token(waiter.request.token)) {
    attempt.script = is_simple ? ScriptKind::uncontended_share : ScriptKind::shares;
  } else if (waiter.among_shares) {
    attempt.script = ScriptKind::shares;
  } else {
    attempt.script = is_simple ? ScriptKind::uncontended : ScriptKind::queue;
  }

  // SET NX is only for a waiter's first request. Whatever error that request got, it may have stored the token. A
  // second SET NX would not extend that key, yet the waiter would find its token there and count a whole ttl from now.
  // The scripts do extend the key, so their grant may count from its own request.
  attempt.is_plain = !waiter.request.fenced && !waiter.has_requested;

  // A reply behind the unanswered request settles it. But a connection that was silent twice may be dead.
  attempt.behind = in_doubt_requests.connection != waiter.followed ? in_doubt_requests.connection : 0;
  waiter.followed = in_doubt_requests.connection;
  // A lease that was handed over is idle until this request has fetched it.
  attempt.priority = std::exchange(waiter.has_turn, false) ? Link::Priority::release : Link::Priority::acquire;
  return attempt;
}

Task<WaitReply> RedisBackend::acquire(Waiter& waiter, QueueMode how, Millis lifetime,
                                      const Cancellation& cancellation) {
  if (waiter.queue_refused) how = QueueMode::once;
  Attempt attempt = prepare_attempt(waiter, how, lifetime);
  co_await send_acquire(attempt, waiter.request, waiter.in_doubt_requests, cancellation);
  waiter.among_shares = attempt.script == ScriptKind::shares;
  Acquisition& outcome = attempt.reply.outcome;
  if (attempt.was_sent) waiter.has_requested = true;
  Error* const error = error_in(outcome);
  if (attempt.node != nullptr) waiter.round_trip = attempt.node->commands.round_trip();

  if (attempt.reply.queue_refused && !std::exchange(waiter.queue_refused, true)) {
    report_polling(*attempt.node, *error);
    waiter.in_queue = false;
    waiter.in_doubt_requests.queue_entry.clear();
    co_return co_await acquire(waiter, how, lifetime, cancellation);
  }
  if (attempt.unacknowledged) {
    // The next request waits for the replicas again.
    // A code such as connection_closed would tell the caller that the server has executed nothing.
    if (!error->is_final() && !cancellation.stop.stop_requested()) error->code = Errc::too_few_acks;
  } else if (error != nullptr) {
    // Whatever happened to this request, an earlier one may have been executed.
    waiter.in_doubt = waiter.in_doubt || std::holds_alternative<InDoubt>(outcome);
    if (waiter.in_doubt) co_return WaitReply{InDoubt{{Errc::unknown_outcome, std::move(error->detail)}}};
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
      mailbox->subscription.close(false);  // the slot has moved
    } else if (!position.subscribed && mailbox->subscription.is_active()) {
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
