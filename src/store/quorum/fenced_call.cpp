#include "fenced_call.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include "../redis/acquire_command.hpp"
#include "main_holder.hpp"
#include "renewal_call.hpp"

namespace redlease::inline v0::detail {

namespace {

// The tolerance of lua/quorum_acquire.lua.
constexpr std::int64_t max_ahead_micros = 10'000;

// Reads the fence, if the lease was granted.
bool is_grant_answer(const Reply& reply, std::int64_t& fence) noexcept {
  const long long code = reply.elements > 0 ? reply.items[0].integer : 0;
  return (code == 1 && has_shape(reply, "ittt") && (fence = to_number(reply.items[1].text)) > 0) ||
         (code == 0 && has_shape(reply, "iitt")) || (code == -1 && has_shape(reply, "it")) ||
         (code == -3 && has_shape(reply, "i"));
}

bool is_raise_answer(const Reply& reply) noexcept {
  return (has_shape(reply, "it") && reply.items[0].integer == 1) ||
         (has_shape(reply, "i") && (reply.items[0].integer == 0 || reply.items[0].integer == -1));
}

}  // namespace

FencedCall::FencedCall(const QuorumNodes& nodes, std::string_view key, std::string_view token)
    : nodes_(nodes), round_(nodes.size(), LeaseClock::now()), errors_(nodes), raise_(key, token) {}

const ScriptCall& FencedCall::call(std::size_t node, const Connection& connection) {
  raising_[node] = false;
  return first(connection);
}

const ScriptCall* FencedCall::more(std::size_t node, const Connection&) {
  const auto fence = round_.raise(node);
  if (!fence) return nullptr;
  raising_[node] = true;
  return &raise_.to(*fence);
}

void FencedCall::saw(std::size_t node, ScriptAnswer&& answer, Connection* connection) {
  if (!std::exchange(raising_[node], false)) return saw_first(node, std::move(answer), connection);
  if (!understood(answer, is_raise_answer)) {
    answer.delivery = Delivery::in_doubt;  // the server still has the lease
    return fail(node, std::move(answer));
  }
  const Reply& reply = *answer.reply;
  if (reply.items[0].integer == 1) {
    return round_.saw_raised(node, static_cast<FencingToken>(to_number(reply.items[1].text)));
  }
  errors_.set(node, {Errc::lost, fmt::format("{} lost it again at once", nodes_.server(node))});
  round_.saw_failure(node, false, LeaseClock::now());
}

void FencedCall::fail(std::size_t node, ScriptAnswer&& answer) {
  const bool executed = answer.delivery == Delivery::in_doubt;
  errors_.set(node, failure_of(std::move(answer)));
  round_.saw_failure(node, executed, LeaseClock::now());
}

void FencedCall::raise_others(Lanes& lanes) {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (const auto fence = round_.raise(i)) (void)send_behind(lanes, i, raise_.to(*fence));
  }
}

AcquireCall::AcquireCall(const QuorumNodes& nodes, const AcquireRequest& request, Deadline limit,
                         std::int64_t server_time)
    : FencedCall(nodes, request.key, request.token),
      limit_(limit),
      proposed_time_(server_time),
      acquire_(nodes.retention(), request, server_time) {}

Error AcquireCall::error() const {
  Error error = FencedCall::error("granted it");
  if (quarantine_) {
    error.detail +=
        ". Wait, or run the servers with appendonly yes and appendfsync always, so that they forget nothing: set "
        "both with CONFIG SET before the next restart (ClientOptions::quarantine)";
  }
  return error;
}

std::optional<Error> AcquireCall::barred(std::size_t node) {
  if (auto why = nodes_.no_vote(node)) return why;
  auto why = nodes_.quarantined(node);
  quarantine_ = quarantine_ || why;
  return why;
}

const ScriptCall& AcquireCall::first(const Connection& connection) {
  const NotAfter not_after(connection, limit_);
  refused_after_ = std::max(refused_after_, not_after.refused_after);
  return acquire_.at(not_after);
}

const ScriptCall* AcquireCall::more(std::size_t node, const Connection& connection) {
  if (std::exchange(too_late_[node], false)) return &call(node, connection);
  return FencedCall::more(node, connection);
}

void AcquireCall::saw_first(std::size_t node, ScriptAnswer&& answer, Connection* connection) {
  std::int64_t fence = 0;
  const auto fits = [&fence](const Reply& reply) { return is_grant_answer(reply, fence); };
  if (!understood(answer, fits)) return fail(node, std::move(answer));
  const Reply& reply = *answer.reply;
  const Deadline now = LeaseClock::now();
  const auto learn_time = [&](const Reply& time) {
    connection->saw_server_time(connection->called_at(), now, to_number(time.text));
  };
  switch (reply.items[0].integer) {
    case 1: {
      const std::int64_t fence_time = to_number(reply.items[3].text);
      const bool accepted = fence_time > 0 && fence_time == proposed_time_;
      // A slow round trip would spoil a good estimate, and the next acquire would wait for the difference.
      if (!accepted || now - connection->called_at() <= connection->server_time_error(now)) learn_time(reply.items[2]);
      if (accepted) {
        const std::int64_t ahead = fence_time - std::clamp<std::int64_t>(to_number(reply.items[2].text), 0, fence_time);
        const Deadline reached = deadline_after(now, std::chrono::microseconds(std::min(ahead, max_ahead_micros)));
        fence_reached_at_ = std::min(fence_reached_at_.value_or(reached), reached);
      }
      return round_.saw_granted(node, FencingToken{static_cast<std::uint64_t>(fence)}, now, fence_time);
    }
    case 0: {
      busy_[node] = busy_of(reply);
      return round_.saw_busy(node, std::hash<std::string_view>{}(reply.items[3].text), now);
    }
    case -1:
      learn_time(reply.items[1]);
      too_late_[node] = true;  // not executed: more() sends it again
      return;
    default: errors_.set(node, no_higher_fence(nodes_.server(node))); return round_.saw_failure(node, false, now);
  }
}

Busy AcquireCall::busy() const {
  std::vector<const Busy*> holders;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (round_.ballot().vote(i) == Ballot::Vote::no) holders.push_back(&busy_[i]);
  }
  if (holders.empty()) return {};
  // So many of them must become free.
  const std::size_t granted = std::min(round_.ballot().count(Ballot::Vote::yes), majority_of(nodes_.size()) - 1);
  const std::size_t needed = std::min(majority_of(nodes_.size()) - granted, holders.size());
  return main_holder(std::move(holders), needed,
                     [](const Busy& one, const Busy& other) { return one.holder == other.holder; });
}

AdoptCall::AdoptCall(const QuorumNodes& nodes, std::string_view key, std::string_view token, Millis ttl)
    : FencedCall(nodes, key, token), adopt_(nodes.retention(), key, token, ttl) {}

void AdoptCall::saw_first(std::size_t node, ScriptAnswer&& answer, Connection*) {
  const Deadline now = LeaseClock::now();
  Renewal renewal = unless_forgotten(AdoptCommand::decode(std::move(answer)), nodes_, node);
  if (renewal.outcome == RenewOutcome::renewed) return round_.saw_granted(node, *renewal.fence, now);
  if (renewal.outcome == RenewOutcome::lost) {
    taken_ = taken_ || renewal.cause == LossCause::taken;
    return round_.saw_busy(node, 0, now);
  }
  errors_.set(node, std::move(renewal.error));
  round_.saw_failure(node, renewal.outcome == RenewOutcome::unknown, now);
}

Renewal AdoptCall::renewal(Deadline counted_from) const {
  Renewal renewal;
  if (round_.outcome() == AcquireRound::Outcome::acquired) {
    renewal.outcome = RenewOutcome::renewed;
    renewal.fence = round_.fence();
    renewal.counted_from = counted_from;
  } else if (round_.ballot().refused()) {
    renewal.outcome = RenewOutcome::lost;
    renewal.cause = taken_ ? LossCause::taken : LossCause::gone;
  } else {
    renewal.outcome = round_.ballot().may_be_done() ? RenewOutcome::unknown : RenewOutcome::unavailable;
    renewal.error = error("renewed it");
    if (renewal.outcome == RenewOutcome::unknown) renewal.error.code = Errc::unknown_outcome;
  }
  return renewal;
}

}  // namespace redlease::inline v0::detail
