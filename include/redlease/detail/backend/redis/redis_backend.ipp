#include "redlease/detail/backend/redis/redis_backend.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "redlease/detail/backend/redis/guarded_scripts.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr int max_late_replies = 3;
// While a cluster moves a lease's slot, it may refuse the script that hands the lease to the next waiter, since that
// script uses several keys. A release retries that script for at most this long, and then falls back to a script that
// only frees the key. Most slots finish moving sooner.
constexpr Millis max_hand_over_delay{500};
// Early renewals look for a failover only if their node has been silent or refusing for this long. A cluster needs
// longer to replace a node, and a short stall should cost no new connection.
constexpr Millis min_failure_to_search{3'000};
constexpr Millis busy_after_acquire{3'000};

// Returns whether a SET that got this reply may have stored its value. Even an error may not rule that out, since a
// proxy can send one for a command that has run.
bool may_have_written(const Reply& reply) noexcept {
  if (reply.is_error()) return classify(reply.text).proof == Proof::may_have_run;
  return reply.kind == Reply::Kind::status;
}

// Returns whether the server has refused a script as a whole and for good, as it does for a forbidden key.
bool is_refused_unseen(const Response& response) noexcept {
  const std::string_view word = response.reply.is_error() ? response.reply.first_word() : "";
  return word == "NOPERM" || word == "CROSSSLOT";
}

template <class T>
Result<T> named_result(std::string_view verb, std::string_view key, Result<T> result) {
  if (result.has_value()) return result;
  return named(verb, key, result.error());
}

}  // namespace

// Sends the attempt's scripts until one of them decides the outcome. If the Client requires it, a grant then waits for
// the confirmation of replicas.
Task<void> RedisBackend::send_acquire(Attempt& attempt, AcquireRequest& request, InDoubtRequests& in_doubt_requests,
                                      const Cancellation& cancellation) {
  acquired_at_ = loop().cached_now();
  bool plain = attempt.is_plain;
  // After a redirection, execute() sends SET NX again and reads the key back. The token found there may have been
  // stored by an earlier SET, so the lease's ttl counts from the time of the first SET.
  Deadline first_set = Deadline::max();
  const auto encode = [&](Encoder& out) {
    attempt.was_sent = true;
    if (plain) {
      first_set = std::min(first_set, router_->lease_time());
      encode_plain_acquire(out, request);
    } else {
      encode_acquire(out, attempt.script, config_.retention, request, cancellation.deadline, attempt.queue);
    }
  };
  Command command{.key = request.key, .encode = encode, .priority = attempt.priority, .behind = attempt.behind};
  // An acquire without a script is SET followed by GETRANGE, and only the reply to GETRANGE is decoded. If that is an
  // error, SET may still have stored the token, so the reply to SET is checked here.
  bool may_be_set = false;
  int late_replies = 0;
  for (;;) {
    Execution execution;
    const auto on_plain_reply = [&](const Reply& reply) {
      if (may_have_written(reply)) may_be_set = true;
    };
    if (attempt.is_plain) command.on_reply = on_plain_reply;
    command.expires = !plain;
    // An op_timeout is chosen for a short reply, but that of a read may take longer over a slow network.
    command.patient_until = request.read != nullptr ? loop().cached_now() + request.ttl / 2 : Deadline::min();
    co_await execute(*router_, command, cancellation, execution);
    if (ReadWithAcquire* const read = request.read) {
      read->reply = {};
      if (is_refused_unseen(execution)) {
        // The acquire goes on alone. If the read was the cause, it gets an error that says so when it is sent later.
        request.read = nullptr;
        plain = false;
        continue;
      }
      if (plain) {
        read->reply = take_read_after_set(execution, request);
      } else if (attempt.script != ScriptKind::shares) {
        read->reply = take_read_of_acquire(execution, read->request);
      }
      // The read may have been too slow. When it is sent alone, it gets more time with each attempt.
      if (execution.delivery == Delivery::in_doubt) request.read = nullptr;
    }
    if (plain) {
      plain = false;
      execution.counted_from = first_set;
      std::optional<Acquisition> outcome = decode_plain_acquire(execution, request.token);
      if (!outcome) continue;
      attempt.reply.outcome = *std::move(outcome);
    } else if (const std::optional<ScriptKind> next = next_acquire_script(attempt.script, execution, request.token)) {
      attempt.script = *next;
      continue;
    } else {
      attempt.reply = decode_acquire(execution, request.token);
    }
    attempt.node = execution.node;
    recycle_reply(execution);
    AcquireReply& reply = attempt.reply;
    if (execution.delivery == Delivery::in_doubt) {
      in_doubt_requests.add(execution.connection, execution.refused_after);
    } else {
      in_doubt_requests.resolve_by(execution);
    }
    if (std::holds_alternative<Busy>(reply.outcome))
      attempt.holder_age = attempt.node->time_since(execution, reply.granted_by_us);
    if (reply.server_time != 0) attempt.node->on_server_time(execution, reply.server_time);
    // The request carries our deadline, converted to the server's clock. If the server refuses it as late while we
    // still have time, the server's clock was set forward. The reply has told us the new time, so another request will
    // be accepted.
    if (reply.too_late) {
      ++late_replies;
      if (late_replies < max_late_replies && !loop().expired(cancellation)) continue;
    }

    if (auto* const granted = std::get_if<Granted>(&reply.outcome); granted != nullptr && config_.acks > 0) {
      AckedLease lease{request.key, request.token, request.ttl, granted->counted_from};
      std::optional<Error> error = co_await attempt.node->acks.wait(lease, cancellation);
      granted->counted_from = lease.counted_from;
      attempt.unacknowledged = error.has_value();
      if (error) reply.outcome = *std::move(error);
    }
    if (Error* const error = error_in(reply.outcome)) {
      *error = named("acquire", request.key, std::move(*error));
      // The server may have granted the lease despite the error, so the token must be withdrawn if the waiter gives up.
      // It is not released right away, because the waiter may ask again with the same token. A delayed release could
      // then arrive after the new grant, and end the new lease.
      if (may_be_set || attempt.unacknowledged) in_doubt_requests.add_unordered(loop().now());
    }
    co_return;
  }
}

Task<Renewal> RedisBackend::renew(const RenewRequest& request, const Cancellation& cancellation) {
  if (request.is_fallback) {
    Node* const node = router_->node_for(request.key);
    if (node != nullptr && uses_tls(*node) && node->commands.open_connection() == nullptr)
      co_return Renewal{.lacks_connection = true};
  }
  Execution execution;
  bool kept_meta = false;
  const auto encode = [&](Encoder& out) {
    kept_meta = false;
    if (request.adopt) {
      encode_adopt(out, config_.retention, request);
    } else {
      encode_renew(out, config_.retention, request);
    }
  };
  const auto on_reply = [&](const Reply& reply) {
    if (matches(reply, "kept")) kept_meta = true;
  };
  const Command command{.key = request.key,
                        .encode = encode,
                        .priority = Link::Priority::renewal,
                        .idempotent = true,
                        .late_until = request.late_until,
                        .is_best_effort = request.is_early,
                        .may_wait_until = request.may_wait_until,
                        .single_key_from = Deadline::min(),
                        .on_reply = on_reply};
  const Deadline begun = loop().cached_now();
  co_await execute(*router_, command, cancellation, execution);
  Renewal renewal = request.adopt ? decode_adopt(execution) : decode_renew(execution);
  renewal.kept_meta = kept_meta;
  recycle_reply(execution);

  if (request.is_early) {
    on_early_renewal(request, execution, begun, renewal);
  } else if (config_.acks > 0 && renewal.outcome == RenewOutcome::renewed) {
    // If too few replicas confirm the renewal, its outcome is `unknown`, and the lease keeps its old deadline.
    AckedLease lease{request.key, request.token, request.ttl, renewal.counted_from, execution.asking};
    std::optional<Error> error = co_await execution.node->acks.wait(lease, cancellation);
    renewal.counted_from = lease.counted_from;
    if (error) {
      renewal = {.outcome = RenewOutcome::unknown, .error = *std::move(error)};
      // There may have been a failover, so that the replicas follow another primary now. Only a new connection can
      // reach that primary.
      execution.node->commands.replace(execution.connection);
    }
  }
  if (renewal.error.code) renewal.error = named("renew", request.key, std::move(renewal.error));
  co_return std::move(renewal);
}

// Completes the result of an early renewal, and keeps track of how long its node has been failing.
void RedisBackend::on_early_renewal(const RenewRequest& request, const Execution& execution, Deadline begun,
                                    Renewal& renewal) {
  renewal.lacks_connection = execution.lacks_connection;
  renewal.is_unconfirmed = config_.acks > 0;
  if (renewal.is_unconfirmed) renewal.kept_meta = false;  // a failover could undo that too
  if (execution.node == nullptr) return;
  Node& node = *execution.node;
  renewal.is_connecting = node.commands.is_connecting();
  if (renewal.lacks_connection && !renewal.is_connecting) {
    // A busy program will soon need this connection for its calls. If the renewals opened their own at the same time, a
    // new primary would get twice as many handshakes at once.
    renewal.is_connecting = acquired_at_ > loop().cached_now() - busy_after_acquire;
    if (renewal.is_connecting) connect_early(request);
    return;
  }
  renewal.used_regular_connection = node.commands.has_regular_connection();
  node.failing_since = renewal.error.code ? std::min(node.failing_since, begun) : Deadline::max();
  const bool keeps_failing = node.failing_since <= loop().cached_now() - min_failure_to_search;
  if (keeps_failing && may_connect_early(request, node)) router_->on_early_failure();
}

void RedisBackend::connect_early(const RenewRequest& request) {
  Node* const node = router_->node_for(request.key);
  if (node == nullptr) return;
  const bool has_failed_before = static_cast<bool>(node->commands.last_error().code);
  const bool has_started = connect_if_allowed(request, *node);
  if (has_started && has_failed_before) router_->on_early_failure();
}

Task<Released> RedisBackend::release(const ReleaseRequest& request, const Cancellation& cancellation) {
  const bool withdrawal = request.kind == ReleaseKind::withdraw;
  ScriptKind script = first_release_script(request);
  const auto encode = [&](Encoder& out) { encode_release(out, script, config_.retention, request); };
  Command command{.key = request.key, .encode = encode, .idempotent = true, .late_until = request.late_until};
  if (request.in_doubt_requests != nullptr) command.behind = request.in_doubt_requests->connection_for_withdrawal();
  // While a cluster moves the key's slot, a release may fall back to a script that only frees the key. That is allowed
  // only if there is no min_hold to keep and no queue entry to remove.
  if (!request.min_hold && request.queue_entry.empty()) {
    const Deadline now = loop().cached_now();
    command.single_key_from =
        now + std::min<LeaseClock::duration>(time_left(cancellation.deadline, now) / 2, max_hand_over_delay);
  }
  const LeaseClock::duration timeout = time_left(cancellation.deadline, loop().cached_now());
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  while (const std::optional<ScriptKind> next = next_release_script(script, execution)) {
    script = *next;
    const bool was_resent = execution.resent;
    if (request.in_doubt_requests != nullptr) request.in_doubt_requests->resolve_by(execution);
    // If the caller accepts replies after its deadline (`late_until`), the first script's reply may have come after the
    // deadline. The next script then needs a new timeout.
    const Deadline late_deadline = std::min(request.late_until, deadline_after(loop().now(), timeout));
    const Cancellation next_cancellation{std::max(cancellation.deadline, late_deadline), cancellation.stop};
    execution = {};
    co_await execute(*router_, command, next_cancellation, execution);
    if (was_resent) mark_as_resent(execution);
  }
  Released released = decode_release(execution, request.kind);
  recycle_reply(execution);

  if (request.in_doubt_requests != nullptr) {
    request.in_doubt_requests->resolve_by(execution);
    request.in_doubt_requests->on_withdrawal_sent();
  }
  if (execution.delivery == Delivery::in_doubt) released.connection = execution.connection;
  if (released.error.code)
    released.error = named(withdrawal ? "withdraw" : "release", request.key, std::move(released.error));
  if (released.notify_failed) report_unannounced_release(execution, request.key);
  co_return std::move(released);
}

void RedisBackend::report_unannounced_release(const Execution& execution, std::string_view key) {
  report_polling(
      *execution.node,
      named("release", key,
            {Errc::denied, fmt::format("{} refuses PUBLISH or PUBSUB NUMSUB (by ACL, or they are renamed), so the "
                                       "next waiter is not notified, and has to poll for its turn",
                                       execution.server)}));
}

bool RedisBackend::has_replied_since(std::string_view key, Deadline time) {
  Node* const node = router_->node_for(key);
  return node != nullptr && node->commands.has_replied_since(time);
}

Task<Result<LeaseInfo>> RedisBackend::inspect(std::string_view key, InspectScope scope,
                                              const Cancellation& cancellation) {
  bool is_large = false;
  const auto encode = [&](Encoder& out) { encode_inspect(out, key, scope, is_large); };
  Command command{.key = key, .encode = encode, .priority = Link::Priority::acquire, .idempotent = true};
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  if (has_too_many_shares(execution.reply)) {
    if (scope == InspectScope::summary) co_return LeaseInfo{.held = true};
    is_large = true;
    command.is_bulk = true;
    execution = {};
    co_await execute(*router_, command, cancellation, execution);
  }
  co_return named_result("inspect", key, decode_inspect(execution));
}

Task<Result<bool>> RedisBackend::break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode mode,
                                             const Cancellation& cancellation) {
  const auto encode = [&](Encoder& out) {
    encode_break(out, config_.retention, key, mode, only, cancellation.deadline);
  };
  const Command command{.key = key, .encode = encode};
  Execution execution;
  // If our estimate of the server's clock was too early, the reply corrects it.
  for (int late_replies = 0; late_replies < max_late_replies; ++late_replies) {
    execution = {};
    co_await execute(*router_, command, cancellation, execution);
    std::int64_t now_us = 0;
    if (!matches(execution.reply, "late", now_us)) break;
    execution.node->on_server_time(execution, to_server_time(now_us));
  }
  const bool may_still_run = execution.delivery == Delivery::in_doubt && !execution.was_received();
  if (may_still_run && !only) co_await wait_out_break(cancellation);
  co_return named_result("break", key, decode_break(execution));
}

Task<Result<Unit>> RedisBackend::fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                            const Cancellation& cancellation) {
  const WriteId id = next_write_id();
  const auto encode = [&](Encoder& out) { encode_fenced_set(out, key, value, fence, id); };
  const Command command{.key = key,
                        .encode = encode,
                        .priority = Link::Priority::acquire,
                        .is_lease = false,
                        .single_key_from = Deadline::min(),
                        .is_bulk = value.size() >= min_bulk_size};
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  co_return named_result("fenced_set", key, decode_fenced_set(execution));
}

Task<Result<std::optional<std::string>>> RedisBackend::fenced_get(std::string_view key,
                                                                  std::optional<FencingToken> fence,
                                                                  const Cancellation& cancellation) {
  const auto encode = [&](Encoder& out) { encode_fenced_get(out, key, fence); };
  const Command command{.key = key,
                        .encode = encode,
                        .priority = Link::Priority::acquire,
                        .idempotent = true,
                        .is_lease = false,
                        .single_key_from = Deadline::min(),
                        .is_bulk = true};
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  co_return named_result("fenced_get", key, decode_fenced_get(execution, /*stores_fence=*/fence.has_value()));
}

Task<Result<Unit>> RedisBackend::ping(const Cancellation& cancellation) {
  std::optional<Error> unknown = co_await router_->discover(cancellation);
  if (unknown) co_return *std::move(unknown);
  const auto encode = [](Encoder& out) { out.command({"PING"}); };
  const std::vector<Node*> nodes = router_->nodes();
  for (Node* const node : nodes) {
    const Command command{.encode = encode, .is_lease = false, .node = node};
    Execution execution;
    co_await execute(*router_, command, cancellation, execution);
    const std::string& text = execution.reply.text;
    if (execution.reply.is_error())
      co_return advised({classify(text).code, fmt::format("{} answered PING with {}", execution.server, text)}, text);
    if (!execution.has_reply()) co_return execution.error;
  }
  co_return Unit{};
}

}  // namespace redlease::inline v0::detail
