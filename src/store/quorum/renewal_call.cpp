#include "renewal_call.hpp"

#include <algorithm>
#include <utility>

#include "../../wire/decimal.hpp"
#include "../redis/renew_command.hpp"
#include "quorum_state.hpp"

namespace redlease::inline v0::detail {

namespace {

// It came too late, or another was granted the lease since.
bool was_not_put_back(const ScriptAnswer& answer) noexcept {
  if (answer.reply == nullptr || !(has_shape(*answer.reply, "it") || has_shape(*answer.reply, "itt"))) return false;
  return answer.reply->items[0].integer == 0;
}

}  // namespace

void learn_time(const ScriptAnswer& answer, Connection& connection) {
  if (!was_not_put_back(answer)) return;
  connection.saw_server_time(connection.called_at(), LeaseClock::now(), to_number(answer.reply->items[1].text));
}

FencingToken granted_since(const ScriptAnswer& answer) noexcept {
  if (!was_not_put_back(answer) || answer.reply->elements < 3) return FencingToken{0};
  return static_cast<FencingToken>(to_number(answer.reply->items[2].text));
}

Renewal unless_forgotten(Renewal renewal, const QuorumNodes& nodes, std::size_t node) {
  if (renewal.outcome != RenewOutcome::lost) return renewal;
  auto why = nodes.quarantined(node);
  if (!why) return renewal;
  return {.outcome = RenewOutcome::unavailable, .error = *std::move(why)};
}

Ballot::Vote vote_of_renewal(ScriptAnswer&& answer, const QuorumNodes& nodes, std::size_t node, Error& why,
                             bool& taken) {
  constexpr long long put_back = 2;
  if (answer.reply != nullptr && answer.reply->kind == Reply::Kind::integer && answer.reply->integer == put_back) {
    return nodes.quarantined(node) ? Ballot::Vote::yes : Ballot::Vote::no;
  }
  Renewal renewal =
      was_not_put_back(answer) ? Renewal{.outcome = RenewOutcome::lost} : RenewCommand::decode(std::move(answer));
  renewal = unless_forgotten(std::move(renewal), nodes, node);
  taken = taken || renewal.cause == LossCause::taken;
  why = std::move(renewal.error);
  return vote_of(renewal.outcome);
}

Renewal renewed_by(const Ballot& ballot, bool taken, Deadline counted_from, Error error) {
  Renewal renewal;
  if (ballot.carried()) {
    renewal.outcome = RenewOutcome::renewed;
    renewal.counted_from = counted_from;
  } else if (ballot.refused()) {
    renewal.outcome = RenewOutcome::lost;
    renewal.cause = taken ? LossCause::taken : LossCause::gone;
  } else {
    const bool unknown = ballot.may_be_done();
    renewal.outcome = unknown ? RenewOutcome::unknown : RenewOutcome::unavailable;
    renewal.error = std::move(error);
    if (unknown) renewal.error.code = Errc::unknown_outcome;
  }
  return renewal;
}

RenewalCall::RenewalCall(const QuorumNodes& nodes, std::string_view key, std::string_view token, Millis ttl,
                         const QuorumGrants::Grant& grant, Deadline limit, bool min_hold)
    : CountedCall(nodes,
                  [this, &nodes](std::size_t node, ScriptAnswer&& answer, Error& why) {
                    return vote_of_renewal(std::move(answer), nodes, node, why, taken_);
                  }),
      command_(nodes.retention(), key, token, ttl, grant, min_hold),
      limit_(limit),
      put_back_until_(put_back_until(limit, ttl)) {}

const ScriptCall* RenewalCall::more(std::size_t node, const Connection& connection) {
  if (!ballot().carried() || LeaseClock::now() >= put_back_until_) return nullptr;
  const FencingToken since = std::exchange(granted_since_[node], FencingToken{0});
  if (since == FencingToken{0}) return nullptr;
  return &command_.at(NotAfter(connection, put_back_until_), since);
}

Renewal RenewalCall::renewal(Deadline counted_from) const {
  const bool told = ballot().carried() || ballot().refused();
  return renewed_by(ballot(), taken_, counted_from, told ? Error{} : error("renewed it"));
}

}  // namespace redlease::inline v0::detail
