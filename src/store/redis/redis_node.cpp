#include "redis_node.hpp"

#include <array>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include "../../base/helper_names.hpp"
#include "../../wire/server_errors.hpp"
#include "renew_command.hpp"
#include "scripts.hpp"
#include "shared_questions.hpp"

namespace redlease::inline v0::detail {

namespace {

// The estimate of the server's time is renewed when its error may be this large, after 100 s.
constexpr Millis stale_time{1'000};

constexpr int most_tries = 3;

constexpr Millis longest_ack_wait{60'000};

Error touch_error(Connection& connection, const Reply& reply) {
  const std::string_view text = quotable(reply.text);
  if (connection.cluster() != nullptr && connection.cluster()->redirection(text)) {
    // The next request goes to the node that it names.
    return {Errc::not_ready, fmt::format("{} answered {}", connection.server(), text)};
  }
  if (is_from_replica(text) && connection.saw_replica()) return no_longer_primary(connection.server());
  return advised({classify(text).code, fmt::format("{} answered {}", connection.server(), text)}, text);
}

}  // namespace

std::optional<Error> too_late(const Limits& limits, std::string_view server) {
  if (limits.stop.stop_requested()) {
    return Error{Errc::cancelled, fmt::format("a stop was requested before anything was sent to {}", server)};
  }
  if (LeaseClock::now() < limits.deadline) return std::nullopt;
  return Error{Errc::timed_out, fmt::format("the limit passed before anything was sent to {}", server)};
}

bool Resend::saw_failure(const ScriptAnswer& answer, bool in_time) noexcept {
  doubted_ = doubted_ || answer.delivery == Delivery::in_doubt;
  const bool stale = answer.error.code == Errc::connection_closed;
  return ++tries_ < most_tries && stale && in_time && !(doubted_ && after_ == AfterDoubt::tell);
}

ScriptAnswer Resend::conclude(ScriptAnswer answer) const {
  answer.doubted = doubted_;
  if (answer.reply != nullptr || !doubted_) return answer;
  if (answer.delivery == Delivery::not_executed) {
    answer.error.detail =
        fmt::format("a first sending left and its connection broke, so it may have been executed; a second was not: {}",
                    answer.error.detail);
  }
  answer.delivery = Delivery::in_doubt;
  return answer;
}

Error named(std::string_view verb, std::string_view key, Error error) {
  error.detail = fmt::format("{} {}: {}", verb, in_quotes(key), error.detail);
  return error;
}

RedisNode::RedisNode(Endpoint endpoint, std::size_t max_connections, std::shared_ptr<Observer> observer,
                     const Clock& clock, std::size_t max_inboxes, const Acks& acks, Millis retention)
    : dialer_(std::move(endpoint)),
      observer_(std::move(observer)),
      clock_(clock),
      acks_(acks),
      retention_(retention),
      pool_([this, max_connections] { return new Pool(dialer_, max_connections, observer_); }),
      questions_([this] { return new SharedQuestions(*this); }),
      inboxes_([this, max_inboxes] { return new Inboxes(dialer_, max_inboxes, observer_); }) {}

RedisNode::~RedisNode() = default;

std::optional<Error> RedisNode::await_acks(const AckedLease& lease, const Limits& limits) {
  if (!acks_) return std::nullopt;
  auto lent = pool_.get().take(limits);
  if (!lent.has_value()) return lent.error();
  Connection& connection = *lent.value();
  std::string& frame = connection.frame();
  if (connection.asking()) append_command(frame, {"ASKING"});
  append_touch(frame, lease.key, lease.token);
  const Deadline now = LeaseClock::now();
  const auto time = std::min<LeaseClock::duration>(limits.deadline - std::min(now, limits.deadline), longest_ack_wait);
  append_wait(frame, acks_, time_for_replicas(time));
  if (auto error = too_late(limits, server())) return error;
  const std::size_t commands = connection.asking() ? 3 : 2;
  if (!connection.send(frame, limits, commands)) return connection.error();
  Reply left;
  LeaseClock::duration passed{};
  const Reply* reply = nullptr;
  for (std::size_t pending = commands; pending > 0; --pending) {
    reply = connection.next_owed(limits);
    if (reply == nullptr || connection.logged_out()) {
      Error error = connection.why_silent(limits.stop.stop_requested());
      if (connection.broken() && !connection.dead()) pool_.get().park(lent.value().keep());
      return error;
    }
    if (pending == 2) {  // the reply to the touch; that of WAIT may take long
      left = *reply;
      passed = clock_.now() - lease.counted_from;
    }
  }
  if (left.is_error()) return touch_error(connection, left);
  // The connection may lead to another server than the one that granted the lease, after a failover or a restart.
  if (!has_its_ttl(left.integer, lease.ttl, passed)) {
    return Error{Errc::too_few_acks,
                 fmt::format("{} no longer has it as it was granted, perhaps after a failover", server())};
  }
  return too_few_acks(*reply, acks_, server());
}

SharedQuestions& RedisNode::questions() { return questions_.get(); }

Renewal RedisNode::confirmed(Renewal renewal, std::string_view verb, AckedLease lease, const Limits& limits) {
  if (!acks_ || renewal.outcome != RenewOutcome::renewed) return renewal;
  lease.counted_from = renewal.counted_from;
  auto error = await_acks(lease, limits);
  if (!error) return renewal;
  return {.outcome = RenewOutcome::unknown, .error = named(verb, lease.key, *std::move(error))};
}

Renewal RedisNode::renew(const AckedLease& lease, MetaRefresh refresh, const Limits& limits) {
  const RenewCommand command(retention_, lease.key, lease.token, lease.ttl, refresh);
  return confirmed(run(command, limits), RenewCommand::verb, lease, limits);
}

Result<Unit> RedisNode::ping(const Limits& limits) {
  auto lent = pool().take(limits);
  if (!lent.has_value()) return lent.error();
  Connection& connection = *lent.value();
  std::string& frame = connection.frame();
  append_command(frame, {"PING"});
  if (connection.call(frame, limits) != Delivery::answered || connection.logged_out()) {
    saw_end(connection);
    if (!connection.logged_out() || !lent.value().used()) return connection.error();
    lent.value().keep().reset();  // frees its place in the pool
    return ping(limits);
  }
  if (connection.reply().is_error()) {
    const std::string& text = connection.reply().text;
    return advised({classify(text).code, fmt::format("{} answered PING with {}", server(), text)}, text);
  }
  return Unit{};
}

ScriptAnswer RedisNode::call(const ScriptCall& call, const Limits& limits, AfterDoubt after,
                             std::optional<Pool::Lent>& lent) {
  Resend resend(after);
  for (;;) {
    lent.reset();
    auto taken = pool().take(limits);
    if (!taken.has_value()) return resend.conclude({.error = taken.error(), .server = server()});
    Connection& connection = *lent.emplace(std::move(taken).value());
    ScriptAnswer answer = detail::run(connection, call, limits, clock_);
    answer.server = server();  // the connection may end before the answer is read
    if (answer.reply != nullptr) return resend.conclude(std::move(answer));
    saw_end(connection);
    if (connection.broken() && !connection.dead()) {
      if (call.text == Text::behind_doubt) send_text(connection, call);
      pool().park(lent->keep());
    }
    if (!resend.saw_failure(answer, LeaseClock::now() < limits.deadline)) return resend.conclude(std::move(answer));
  }
}

// Uses a script, since some proxies refuse TIME or close the connection on it. If the server refuses the script, that
// is no error here: the acquire will say what is missing.
std::optional<Error> RedisNode::ask_time(Connection& connection, std::string_view key, const Limits& limits) {
  const std::array<std::string_view, 1> words{key};
  ScriptAnswer answer = detail::run(connection, {Scripts::time, 1, words}, limits, clock_);
  if (connection.broken()) return std::move(answer.error);
  if (answer.reply != nullptr) connection.saw_time_reply();
  return std::nullopt;
}

AcquireAnswer RedisNode::ask(Connection& connection, const AcquireRequest& request, const Limits& limits,
                             const WaiterWords* waiter) {
  // The connection does not know the server's time yet, or its estimate is old, because it has only renewed for a long
  // time.
  Deadline now = LeaseClock::now();
  // Not behind a request without an answer: this connection may be dead.
  if (!connection.broken() && connection.server_time_error(now) > stale_time) {
    if (auto error = ask_time(connection, request.key, limits)) return {*std::move(error), {}};
    now = LeaseClock::now();
  }
  for (int tries = 1;; ++tries) {
    const NotAfter not_after(connection, limits.deadline, now);
    const AcquireCommand command(retention_, not_after, request, waiter);
    const bool owes = connection.broken();
    ScriptAnswer came = detail::run(connection, command, limits, clock_);
    now = LeaseClock::now();
    if (!owes && came.reply != nullptr) pool().saw_round_trip(now - connection.called_at());
    AcquireAnswer answer = AcquireCommand::decode(std::move(came), not_after.refused_after);
    if (answer.server_time != 0) connection.saw_server_time(connection.called_at(), now, answer.server_time);
    if (!answer.again || tries == most_tries || now >= limits.deadline || limits.stop.stop_requested()) return answer;
  }
}

void RedisNode::saw_end(const Connection& connection) {
  const bool silent = connection.broken() && LeaseClock::now() - connection.called_at() > Millis(200);
  if (silent || connection.dead()) pool().drop_idle();
}

RedisNode::Asked RedisNode::ask(const AcquireRequest& request, const Limits& limits, Pool::Turn turn,
                                const WaiterWords* waiter) {
  for (int tries = 1;; ++tries) {
    auto lent = pool().take(limits, turn);
    if (!lent.has_value()) return {{lent.error(), {}}};
    Pool::Lent& connection = lent.value();
    AcquireAnswer answer = ask(*connection, request, limits, waiter);
    saw_end(*connection);
    if (std::holds_alternative<Doubtful>(answer.outcome)) return {std::move(answer), connection.keep()};
    const auto* error = std::get_if<Error>(&answer.outcome);
    const bool stale = error != nullptr && error->code == Errc::connection_closed && connection->dead();
    if (!stale || !connection.used() || tries == most_tries || LeaseClock::now() >= limits.deadline) {
      return {std::move(answer)};
    }
  }
}

}  // namespace redlease::inline v0::detail
