#include "redis_wait_session.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include "../../base/nap.hpp"
#include "../../wire/decimal.hpp"
#include "../../wire/server_errors.hpp"
#include "../answers.hpp"
#include "queue_entry.hpp"
#include "redis_doubt.hpp"
#include "shared_questions.hpp"

namespace redlease::inline v0::detail {

RedisWaitSession::RedisWaitSession(RedisNode& node, const AcquireRequest& request)
    : node_(node),
      pool_(node.pool()),
      inboxes_(node.inboxes()),
      request_(request),
      inbox_(inboxes_.at_hand(token_.str())) {
  request_.token = token_.str();
}

RedisWaitSession::RedisWaitSession(RedisNode& node, const RedisWaitSession& former)
    : node_(node),
      pool_(node.pool()),
      inboxes_(node.inboxes()),
      request_(former.request_),
      token_(former.token_),
      queue_entry_(former.queue_entry_),
      arrival_(former.arrival_),
      inbox_(inboxes_.at_hand(token_.str())),
      lost_refused_after_(former.refused_after()),
      in_queue_(former.in_queue_),
      no_queue_(former.no_queue_),
      in_doubt_(former.in_doubt_) {
  request_.token = token_.str();
}

RedisWaitSession::~RedisWaitSession() {
  // If a late request may still put this waiter into the queue, its inbox is closed and never used again. The server
  // then finds nobody there and passes the waiter over.
  const bool clean = !in_queue_ && LeaseClock::now() >= refused_after();
  if (inbox_) inboxes_.give_back(std::move(inbox_), clean);
  if (owing_) pool_.park(std::move(owing_));
}

Deadline RedisWaitSession::refused_after() const noexcept { return std::max(refused_after_, lost_refused_after_); }

// Reads first, to find out whether the server closed the connection: a write would then be lost without an error.
bool RedisWaitSession::owes() noexcept {
  if (owing_ && (owing_->drain_owed(), owing_->dead())) saw_unanswered(nullptr, refused_after_);
  return owing_ != nullptr;
}

void RedisWaitSession::saw_unanswered(std::unique_ptr<Connection> connection, Deadline refused_after) noexcept {
  in_doubt_ = true;
  if (connection && !connection->dead()) {
    owing_ = std::move(connection);
    refused_after_ = std::max(refused_after_, refused_after);
    return;
  }
  lost_refused_after_ = std::max({lost_refused_after_, refused_after_, refused_after});
  refused_after_ = Deadline::min();
  owing_.reset();
}

AcquireAnswer RedisWaitSession::question(Ask how, Millis lifetime, const Limits& limits) {
  const std::string_view inbox = inbox_ ? std::string_view(inbox_->name()) : "-";
  if (how == Ask::queue || how == Ask::reserve) {
    in_queue_ = true;
    QueueEntry::write(queue_entry_, token_.str(), request_, lifetime, inbox);
  }
  const Decimal lives(lifetime.count());
  const Decimal arrival(arrival_);
  probing_ = how == Ask::queue && inbox_ && inboxes_.needs_publish_probe();
  const WaiterWords waiter{.how = how == Ask::last ? "l"
                                  : probing_       ? "p"
                                                   : "q",
                           .queue_entry = queue_entry_,
                           .arrival = arrival,
                           .lifetime = lives,
                           .inbox = how == Ask::queue ? inbox : "-"};
  const WaiterWords* const as = how == Ask::once ? nullptr : &waiter;
  if (!owes()) {
    RedisNode::Asked asked = node_.questions().ask(request_, limits, as);
    if (std::holds_alternative<Doubtful>(asked.answer.outcome)) {
      saw_unanswered(std::move(asked.owing), asked.answer.refused_after);
    }
    return std::move(asked.answer);
  }
  AcquireAnswer answer = node_.ask(*owing_, request_, limits, as);
  if (std::holds_alternative<Doubtful>(answer.outcome)) {
    // Silent twice: the network may have lost this connection without a sign, and a new one may work.
    pool_.park(std::move(owing_));
    saw_unanswered(nullptr, answer.refused_after);
  } else if (!owing_->broken()) {  // all requests on it are answered
    refused_after_ = Deadline::min();
    owing_.reset();
  }
  return answer;
}

WaitSession::Answer RedisWaitSession::ask(Ask how, Millis lifetime, const Limits& limits) {
  AcquireAnswer came = question(no_queue_ ? Ask::once : how, lifetime, limits);
  if (!came.no_queue) return answer(std::move(came), limits);
  // Without the queue, the waiter asks again and again.
  inboxes_.refused(named("acquire", request_.key, std::get<Error>(std::move(came.outcome))));
  no_queue_ = true;
  in_queue_ = false;
  queue_entry_.clear();
  return answer(question(Ask::once, lifetime, limits), limits);
}

WaitSession::Answer RedisWaitSession::answer(AcquireAnswer came, const Limits& limits) {
  refused_ = false;
  if (const auto* granted = std::get_if<Granted>(&came.outcome)) {
    in_queue_ = in_doubt_ = false;
    if (!node_.acks()) return *granted;
    auto too_few = node_.await_acks({request_.key, request_.token, request_.ttl, granted->counted_from}, limits);
    if (!too_few) return *granted;
    // The lease stays on the server, and the next request asks the replicas again. If it were given back here and the
    // answer to that were lost, the release could arrive after the next grant and end it. leave() gives it back.
    lost_refused_after_ = std::max(lost_refused_after_, LeaseClock::now());
    return named("acquire", request_.key, *std::move(too_few));
  }
  if (auto* busy = std::get_if<Busy>(&came.outcome)) {
    in_doubt_ = false;
    if (!came.place) {
      in_queue_ = false;
      return std::move(*busy);
    }
    arrival_ = came.arrival;
    if (inbox_ && !came.place->heard) inbox_->saw_unheard();
    if (probing_ && came.place->heard && !came.place->must_poll) inboxes_.on_publish_allowed();
    if (came.place->must_poll) {
      inboxes_.refused(named("acquire", request_.key,
                             {Errc::denied, fmt::format("{} refuses PUBLISH in scripts, so waiters poll for their turn",
                                                        node_.server())}));
    } else if (came.hearing_unknown) {
      inboxes_.refused(
          named("acquire", request_.key,
                {Errc::denied,
                 fmt::format("{} does not tell whether a waiter can be reached (PUBSUB NUMSUB)", node_.server())}));
    }
    return Queued{std::move(*busy), *came.place};
  }
  Error error = named("acquire", request_.key, error_in(std::move(came.outcome)));
  refused_ = is_refusal(error.code);
  if (!in_doubt_) return error;
  // Whatever happened to this request, an earlier one may have been executed.
  error.code = Errc::unknown_outcome;
  return InDoubt{std::move(error)};
}

WaitSession::Subscribed RedisWaitSession::subscribe(const Limits& limits) {
  if (!inbox_) inbox_ = inboxes_.fresh(token_.str());
  const Subscribed result = inbox_->connect(limits);
  hears_ = result == Subscribed::yes;
  if (result == Subscribed::refused) inboxes_.refused(inbox_->error());
  return result;
}

WaitSession::Heard RedisWaitSession::listen(const Limits& limits) {
  if (!hears_) {
    nap(limits);
    return limits.stop.stop_requested() ? Silence::stopped : Silence::time_is_up;
  }
  Inbox::Heard heard = inbox_->listen(token_.str(), limits);
  if (!heard.message) {
    hears_ = heard.silence != Silence::inbox_lost;
    return heard.silence;
  }
  const GrantMessage grant = GrantMessage::read(*heard.message, request_.key);
  if (grant.fence != FencingToken{}) in_queue_ = false;  // the script that granted it also removed it from the queue
  // The replicas are asked when the waiter asks.
  return Grant{node_.acks() ? FencingToken{} : grant.fence, grant.server_time};
}

Released RedisWaitSession::leave(const Limits& limits) {
  std::unique_ptr<Connection> behind = owes() ? std::move(owing_) : nullptr;
  RedisDoubt all(node_, std::move(behind), request_, Deadline::min(), queue_entry_);
  Released left = all.withdraw(limits);
  if (nothing_left(left.outcome)) {
    in_queue_ = in_doubt_ = false;
  } else {
    all.abandon();  // no second attempt in the destructor; doubt() returns what is left
  }
  return left;
}

std::unique_ptr<Doubt> RedisWaitSession::doubt() {
  (void)owes();  // drops a dead connection, and remembers its request
  return std::make_unique<RedisDoubt>(node_, std::move(owing_), request_, refused_after(), queue_entry_,
                                      lost_refused_after_ != Deadline::min());
}

}  // namespace redlease::inline v0::detail
