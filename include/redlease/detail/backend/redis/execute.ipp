#include "redlease/detail/backend/redis/execute.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <system_error>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/redis/replaced_node.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr int max_connections_tried = 3;
// How many redirections are followed without a backoff. Nodes that disagree may redirect a client back and forth.
constexpr int max_quick_redirections = 3;
// A connection that gets a `not_ready` error is replaced if it is at least this old, because a new connection may reach
// a new primary. If the server refuses a renewal, the connection is replaced whatever its age.
constexpr Millis min_age_to_replace{1'000};
// A server that loads its data does so more slowly if all its Clients keep asking.
constexpr Millis rest_while_loading{1'000};
constexpr Millis replacement_check_interval{50};

Error redirected(const Response& response, Redirection::Kind kind, std::string_view key) {
  Error error{Errc::not_ready,
              fmt::format("{} answered {}; nothing was executed", response.server, response.reply.text)};
  const std::uint16_t slot = slot_of(key);
  switch (kind) {
    case Redirection::Kind::moved:
      error.detail += fmt::format(". The cluster's nodes do not agree yet who has slot {}: try again", slot);
      break;
    case Redirection::Kind::ask:
    case Redirection::Kind::try_again:
      error.detail += fmt::format(
          ". Slot {} is moving to another node, and until all of it is there its leases can only be renewed and "
          "released: try again, and see whether the move was broken off (redis-cli --cluster check)",
          slot);
      break;
    case Redirection::Kind::down:
      error.detail += fmt::format(
          ". The cluster does not serve slot {}: CLUSTER INFO and CLUSTER NODES say which node is missing", slot);
  }
  return error;
}

// Keeps track of the attempts to get one command executed. It decides what each attempt sends, to which node, and
// whether another attempt follows.
class Attempts {
 public:
  enum class Next : std::uint8_t { done, retry, back_off };

  Attempts(Router& router, const Command& command) noexcept : router_(router), command_(command) {}

  Node* node() const {
    if (command_.node != nullptr) return command_.node;
    if (ask_ != nullptr) return ask_;
    return router_.node_for(command_.key);
  }

  Link& link_to(Node& node) const noexcept { return command_.is_bulk ? node.bulk : node.commands; }

  void encode(Encoder& out, Execution& execution) {
    execution.asking = ask_ != nullptr;
    out.asking = execution.asking;
    // After a NOSCRIPT, the connection sends the script's text only once, with whichever request next calls that
    // script. But a proxy may pass that request to another server, so that the server with this command's key still
    // lacks the script. So after a second NOSCRIPT, this command carries the text itself.
    out.by_text = noscript_replies_ > 1;
    out.single_key = single_key_;
    out.in_cluster = router_.has_slots();
    execution.counted_from = router_.lease_time();
    reading_time_ = needs_server_time(out.connection);
    if (reading_time_) {
      // A script reads the time, since some proxies refuse the command TIME.
      out.script(Scripts::time, 1, {command_.key});
    } else {
      command_.encode(out);
    }
  }

  Next on_response(Execution& execution) {
    if (!execution.has_reply()) return on_failure(execution);
    const std::string_view error = error_text_of(execution.reply);
    if (error.empty() && is_new_write()) link_to(*execution.node).replacement_pace().on_served(execution.received_at);
    if (error.empty() && command_.priority == Link::Priority::renewal)
      link_to(*execution.node).on_renewed(execution.connection, command_.is_best_effort);
    const Next next = error.empty() ? Next::done : on_error_reply(execution, error);
    if (!reading_time_) return next;

    // This attempt has only asked for the server's time, so the command itself is still to be sent.
    reading_time_ = false;
    execution.delivery = Delivery::not_executed;
    if (next != Next::done) return next;
    // If the server has refused to tell its time, the command is sent anyway, and its own error will explain why.
    if (std::int64_t now_us = 0; matches(execution.reply, "time", now_us))
      execution.node->on_server_time(execution, to_server_time(now_us));
    time_read_ = true;
    noscript_replies_ = 0;
    execution.error = {};
    return Next::retry;
  }

  bool was_in_doubt() const noexcept { return in_doubt_; }

 private:
  // Only a new write, such as an acquire, shows that the server works. A full server still executes other requests.
  bool is_new_write() const noexcept {
    return command_.priority == Link::Priority::acquire && !command_.idempotent && !reading_time_;
  }

  bool needs_server_time(const ConnectionState& connection) const {
    if (!command_.expires || time_read_) return false;
    // If the command must follow a request that is in doubt on this connection, it is sent without asking for the time
    // first. The connection may never deliver a reply again, so waiting for the time could keep the command from ever
    // being sent.
    if (connection.id == command_.behind) return false;
    return connection.clock.error(router_.loop().cached_now()) > ServerClock::max_error;
  }

  Next on_error_reply(Execution& execution, std::string_view text) {
    if (execution.reply.is_error() && classify(text).proof == Proof::needs_eval) {
      ++noscript_replies_;
      if (noscript_replies_ <= 2) {
        execution.delivery = Delivery::not_executed;
        return Next::retry;
      }
    }
    interpret_error(execution, command_.key);
    Node& node = *execution.node;
    const bool may_replace = !should_wait_out(text, link_to(node));
    if (const auto redirection = redirection_in(text)) {
      if (command_.is_best_effort && redirection->kind == Redirection::Kind::down) return Next::done;
      if (Node* const target = router_.on_redirection(node, *redirection)) {
        execution.error = redirected(execution, redirection->kind, command_.key);
        if (may_replace) look_for_successor(link_to(node), execution.connection, *redirection);
        return on_redirection(redirection->kind, *target);
      }
    }
    Connection* const connection = link_to(node).find(execution.connection);
    const bool is_kept = connection != nullptr && text.starts_with("LOADING ") && on_loading(connection->state());
    if (!is_from_replica(text)) {
      if (may_replace && !is_kept && connection != nullptr && should_replace(*connection, execution.error))
        link_to(node).replace(execution.connection);
      return Next::done;
    }
    if (connection != nullptr) connection->on_demoted();
    return on_refusal_by_replica(execution, node);
  }

  // Returns whether even a regular renewal keeps this connection to a server that is loading.
  bool on_loading(ConnectionState& connection) const noexcept {
    const Deadline now = router_.loop().cached_now();
    connection.rests_until = now + rest_while_loading;
    if (!command_.may_wait_until) return false;
    connection.kept_until = std::min(connection.kept_until, *command_.may_wait_until);
    return now < connection.kept_until;
  }

  Next on_refusal_by_replica(Execution& execution, const Node& node) {
    if (!node.dialer->follows_failover()) {
      // The server's host name may have further addresses, and one of them may be the primary's.
      if (execution.delivery != Delivery::not_executed) return Next::done;
      ++replicas_tried_;
      return replicas_tried_ < node.dialer->address_count() ? Next::retry : Next::done;
    }
    execution.error = {Errc::connection_closed,
                       fmt::format("{} is a replica now; nothing was executed", execution.server)};
    return on_failure(execution);
  }

  // Returns whether to keep the connection for now, so that the server can recover in peace. A regular renewal cannot
  // afford that, since its lease may run out meanwhile. Those renewals are few anyway.
  bool should_wait_out(std::string_view refusal, Link& link) const noexcept {
    if (command_.is_best_effort) return true;
    if (command_.priority == Link::Priority::renewal || !is_recovering(refusal)) return false;
    const bool has_lasted = link.replacement_pace().on_refused(router_.loop());
    return !has_lasted;
  }

  // Returns whether to open a new connection after this error. A former primary behind a load balancer keeps its
  // connections and may never learn that it was replaced, so only a new connection reaches the new primary.
  bool should_replace(Connection& connection, const Error& refusal) const noexcept {
    if (command_.priority == Link::Priority::renewal) return refusal.code != Errc::not_a_lease;
    return refusal.code == Errc::not_ready &&
           router_.loop().cached_now() - connection.state().opened_at >= min_age_to_replace;
  }

  Next on_redirection(Redirection::Kind kind, Node& target) noexcept {
    const bool moving = kind == Redirection::Kind::ask || kind == Redirection::Kind::try_again;
    const bool was_single_key = single_key_;
    single_key_ = moving && router_.loop().cached_now() >= command_.single_key_from;
    ask_ = nullptr;
    // An ASK for a script with several keys may concern only a helper key, while the lease's key has not moved yet. The
    // node that ASK names would then find no lease. So the command is first repeated at the same node, in a form that
    // uses only the lease's key.
    if (single_key_ && !was_single_key) return Next::retry;
    if (single_key_ && kind == Redirection::Kind::ask) ask_ = &target;
    const bool has_target = ask_ != nullptr || kind == Redirection::Kind::moved;
    if (!has_target) return Next::back_off;
    ++redirections_;
    return redirections_ <= max_quick_redirections ? Next::retry : Next::back_off;
  }

  Next on_failure(Execution& execution) {
    // If this attempt has only asked for the server's time, the command itself cannot be in doubt.
    if (reading_time_) execution.delivery = Delivery::not_executed;
    reading_time_ = false;
    const std::error_code code = execution.error.code;
    const bool in_doubt = execution.delivery == Delivery::in_doubt;
    bool may_fail_over = false;
    if (is_unreachable(code) && !command_.is_best_effort) may_fail_over = router_.on_failure(*execution.node);
    if (in_doubt && !command_.idempotent) return Next::done;

    const bool broke = code == Errc::connection_closed && execution.connection != 0;
    in_doubt_ = in_doubt_ || in_doubt;
    if (broke) {
      ++connections_tried_;
      if (connections_tried_ < max_connections_tried) return Next::retry;
    }
    ask_ = nullptr;
    const bool may_try_another_node = may_fail_over && !in_doubt && command_.node == nullptr;
    return may_try_another_node ? Next::back_off : Next::done;
  }

  Router& router_;
  const Command& command_;
  Node* ask_{nullptr};  // the target of an ASK redirection, which has the key but does not own its slot yet
  int redirections_{0};
  int connections_tried_{0};
  int noscript_replies_{0};
  std::size_t replicas_tried_{0};
  bool single_key_{false};
  bool reading_time_{false};  // the current attempt asks for the server's time instead of sending the command
  bool time_read_{false};
  bool in_doubt_{false};  // an attempt got no reply, and may have been executed
};

// Returns whether a best-effort command may be sent on the Link, and otherwise writes the reason to the Execution.
// Behind requests that have been unanswered for its whole timeout, it would only fill the connection.
bool may_send_best_effort(Link& link, LeaseClock::duration timeout, Execution& execution) {
  Connection* const connection = link.open_connection();
  const bool is_resting = connection != nullptr && connection->loop().cached_now() < connection->state().rests_until;
  if (link.is_usable() && connection->silence() < timeout && !is_resting) return true;
  execution.lacks_connection = connection == nullptr;
  execution.error = no_reply(link.server());
  return false;
}

// Waits for the reply to a withdrawal, even after the call's deadline. Giving up and sending the withdrawal again would
// not help on the same connection, where the copy would wait behind the original. So the wait goes on until the link
// has another connection that works, or until the time `until`. Returns false if the request has not ended by then.
Task<bool> await_until_replaced(Request& request, const Execution& execution, Link& link, Router& router,
                                const Cancellation& cancellation, Deadline until) {
  if (!request.is_pending()) co_return true;  // it was refused when it was submitted
  Loop& loop = router.loop();
  const auto timeout = time_left(cancellation.deadline, loop.cached_now());
  for (;;) {
    const Deadline end = request.in_flight() ? until : cancellation.deadline;
    if (loop.now() >= end) co_return false;
    const bool done = co_await request.wait(std::min<Deadline>(end, loop.cached_now() + replacement_check_interval));
    if (done) co_return true;
    if (!request.in_flight()) continue;
    if (loop.cached_now() >= cancellation.deadline) request.on_overdue();
    if (link.is_replaced(execution.connection)) co_return false;
    if (link.is_usable()) continue;
    link.reconnect(loop.cached_now() + timeout);
    router.on_failure(*execution.node);
  }
}

}  // namespace

Task<void> execute(Router& router, const Command& command, const Cancellation& cancellation, Execution& execution) {
  Loop& loop = router.loop();
  std::optional<Error> refusal = command.is_lease ? router.validate(command.key) : std::nullopt;
  Attempts attempts(router, command);
  const RequestTime time{loop.cached_now(), command.is_best_effort ? command.late_until : cancellation.deadline};
  // If the connection is full, regular renewals must not have to wait behind early ones.
  const Link::Priority priority = command.is_best_effort ? Link::Priority::release : command.priority;
  const auto encode = [&](Encoder& out) { attempts.encode(out, execution); };

  Backoff backoff(Millis(5), Millis(100));
  while (!refusal) {
    Node* const node = attempts.node();
    if (node == nullptr) {
      refusal = co_await router.discover(cancellation);
      continue;
    }
    if (command.is_bulk) node->retire_outdated_bulk();
    Link& link = attempts.link_to(*node);
    if (loop.cached_now() >= cancellation.deadline || cancellation.stop.stop_requested()) {
      if (!execution.error.code) execution.error = not_sent(link.server(), cancellation.stop.stop_requested());
      break;
    }

    if (execution.node != nullptr) execution = {};
    execution.node = node;
    execution.server = link.server();
    if (command.is_best_effort && !may_send_best_effort(link, cancellation.deadline - time.begun, execution)) break;
    Request request(loop, encode, time, execution);
    request.is_idempotent = command.idempotent;
    request.on_reply = command.on_reply;
    link.submit(request, priority, command.behind);
    const bool may_be_late = !command.is_best_effort && command.late_until > cancellation.deadline;
    bool done = false;
    if (may_be_late && command.priority != Link::Priority::renewal) {
      done = co_await await_until_replaced(request, execution, link, router, cancellation, command.late_until);
    } else {
      done = co_await request.wait(cancellation);
      while (!done && request.in_flight()) {
        const Deadline silent_for_too_long = deadline_after(request.progress_at(), cancellation.deadline - time.begun);
        const Cancellation extension{std::min(silent_for_too_long, command.patient_until), cancellation.stop};
        if (loop.expired(extension)) break;
        done = co_await request.wait(extension);
      }
      if (!done && may_be_late && request.in_flight()) {
        request.on_overdue();
        router.on_failure(*node);
        done = co_await request.wait(command.late_until);
      }
    }
    if (!done) link.give_up(request, cancellation.stop.stop_requested());

    const Attempts::Next next = attempts.on_response(execution);
    if (next == Attempts::Next::done) break;
    if (next == Attempts::Next::back_off) {
      const Deadline retry_at = loop.now() + loop.jittered(backoff.next());
      if (retry_at >= cancellation.deadline) break;
      co_await loop.sleep_until(retry_at, cancellation);
    }
  }
  if (refusal) execution.error = *std::move(refusal);
  if (attempts.was_in_doubt()) mark_as_resent(execution);
}

void recycle_reply(Execution& execution) noexcept {
  if (execution.reply.items.empty()) return;
  Connection* const connection = execution.node->commands.find(execution.connection);
  if (connection != nullptr) connection->reader().recycle(execution.reply);
}

void mark_as_resent(Execution& execution) {
  execution.resent = true;
  if (execution.delivery != Delivery::not_executed) return;
  execution.delivery = Delivery::in_doubt;
  execution.error.detail.insert(0,
                                "the connection broke after the request was sent, so it may have been executed, or may "
                                "still be; the retry was not executed: ");
}

}  // namespace redlease::inline v0::detail
