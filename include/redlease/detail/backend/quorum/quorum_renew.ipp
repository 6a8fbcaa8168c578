#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease::inline v0::detail {
namespace {

// If a server in quarantine says that it does not have the lease, or that another has it, it may have lost its data.
// That does not show that the lease was lost, so it becomes `unavailable`.
Renewal unless_forgotten(Renewal renewal, std::optional<Error> quarantined) {
  if (renewal.outcome != RenewOutcome::lost || !quarantined) return renewal;
  return {.outcome = RenewOutcome::unavailable, .error = *std::move(quarantined)};
}

// Of votes that are no majority for the lease.
Renewal not_renewed_by(const Ballot& ballot, bool taken, Error error) {
  if (ballot.refused()) return {RenewOutcome::lost, taken ? LossCause::taken : LossCause::gone};
  return {.outcome = ballot.may_be_done() ? RenewOutcome::unknown : RenewOutcome::unavailable,
          .error = undecided(ballot, std::move(error))};
}

// Reads the replies of src/lua/quorum/renew.lua.
struct RenewalJudge {
  Ballot::Vote vote(FanOut::Result& result, Error& why) {
    const Reply& reply = result.reply;
    std::optional<Error> quarantined = servers.nodes.quarantined(result.index, servers.loop.cached_now());
    // A repaired lease counts from the next renewal on: until now another client may have had it there. In quarantine
    // it counts at once, since the server has granted nothing since it started.
    if (matches(reply, "restored")) return quarantined ? Ballot::Vote::yes : Ballot::Vote::no;

    Renewal renewal{RenewOutcome::lost};
    std::int64_t now_us = 0;
    std::int64_t other_fence = 0;
    if (matches(reply, "late", now_us) || matches(reply, "granted_since", now_us, other_fence)) {
      // It was not repaired. If that is because the server's clock was set forward, the next renewal will be in time.
      result.node->on_server_time(result, to_server_time(now_us));
      granted_since[result.index] = to_fence(other_fence);
    } else {
      renewal = decode_renew(result);
    }
    renewal = unless_forgotten(std::move(renewal), std::move(quarantined));
    taken = taken || renewal.cause == LossCause::taken;
    why = std::move(renewal.error);
    return vote_of(renewal.outcome);
  }

  QuorumServers& servers;
  bool taken{false};
  std::array<FencingToken, max_nodes> granted_since{};  // to another client, by a server that lacks the lease
};

}  // namespace

// When a renewal ends, also by the release of its lease, this records which of its requests may still be on their way.
class QuorumBackend::RenewalInFlight {
 public:
  RenewalInFlight(QuorumBackend& backend, std::string_view token, const FanOut& requests) noexcept
      : backend_(backend), token_(token), requests_(requests) {}
  RenewalInFlight(const RenewalInFlight&) = delete;
  RenewalInFlight& operator=(const RenewalInFlight&) = delete;
  ~RenewalInFlight() { record(); }

  void record() const noexcept { on_unanswered(requests_.unanswered(), requests_.refused_after()); }
  void on_unanswered(ServerSet servers, Deadline refused_after) const noexcept {
    if (servers != 0) backend_.grants_.on_unanswered(token_, servers, refused_after, backend_.loop().cached_now());
  }

 private:
  QuorumBackend& backend_;
  const std::string_view token_;
  const FanOut& requests_;
};

Task<Renewal> QuorumBackend::renew(const RenewRequest& request, const Cancellation& cancellation) {
  if (auto error = refusal(cancellation, request.ttl))
    co_return Renewal{.error = named("renew", request.key, *std::move(error))};
  co_await servers_.connect(cancellation);
  // To repair a lease that another Client has acquired, its fence is needed.
  const QuorumGrants::Grant grant = grants_.renewing(request.token, request.ttl, loop().cached_now());
  if (grant.fence == FencingToken{0}) co_return co_await adopt(request, cancellation);

  const Deadline begun = loop().cached_now(), counted_from = servers_[0].lease_time();
  const auto encode = [&](Encoder& out, std::size_t) {
    encode_quorum_renew(out, retention_, request, grant, {grant.fence, cancellation.deadline}, loop().cached_now());
  };
  FanOut requests(servers_, {.priority = Link::Priority::renewal, .late_until = request.late_until}, cancellation);
  const RenewalInFlight in_flight(*this, request.token, requests);
  requests.send_all(encode);
  grants_.on_sent(request.token, requests.running());
  RenewalJudge replies{servers_};
  const auto judge = [&](FanOut::Result& result, Error& why) { return replies.vote(result, why); };
  VoteCount votes(servers_);
  co_await votes.count(requests, judge);

  if (!votes.ballot().has_majority()) {
    // What a minority still has is of no use to anybody. But after late replies, a later renewal may have kept the
    // lease.
    const bool superseded =
        loop().now() >= cancellation.deadline && grants_.may_be_renewed_after(request.token, counted_from);
    if (votes.ballot().refused() && !superseded) {
      requests.cancel();
      in_flight.record();
      const QuorumGrants::Grant lost = grants_.take(request.token);
      post_release(
          {.key = std::string(request.key), .token = std::string(request.token), .unanswered = lost.unanswered},
          all_servers, std::max<Deadline>(lost.until, loop().cached_now() + request.ttl));
    }
    co_return not_renewed_by(votes.ballot(), replies.taken, named("renew", request.key, votes.error("renewed it")));
  }

  grants_.renewed(request.token, counted_from);
  Renewal renewal{.outcome = RenewOutcome::renewed,
                  .counted_from = counted_from,
                  .partial = votes.ballot().count(Ballot::Vote::no) > 0};
  if (request.adopt) renewal.fence = grant.fence;
  // A majority has the lease until then, so whoever was granted it elsewhere since got no majority.
  const Deadline repair_until = std::min(cancellation.deadline, begun + request.ttl / 2);
  const auto repair = [&] {
    if (cancellation.stop.stop_requested()) return;  // the lease may have been released
    for (std::size_t i = 0; i < servers_.size() && loop().cached_now() < repair_until; ++i) {
      const Repair with{std::exchange(replies.granted_since[i], FencingToken{0}), repair_until};
      Connection* const connection = with.fence != FencingToken{0} ? servers_[i].node.commands.connection() : nullptr;
      const auto encode_repair = [&](Encoder& out) {
        encode_quorum_renew(out, retention_, request, grant, with, loop().cached_now());
        in_flight.on_unanswered(only(i), out.refused_after);  // nobody reads the reply
      };
      if (connection != nullptr) (void)connection->post(encode_repair, cancellation.deadline);
    }
  };
  repair();
  if (!request.on_majority) co_return std::move(renewal);

  request.on_majority(renewal);
  for (;;) {
    FanOut::Result* const result = co_await requests.next(cancellation.deadline);
    if (result == nullptr) break;
    Error ignored;
    if (replies.vote(*result, ignored) == Ballot::Vote::no && !std::exchange(renewal.partial, true))
      request.on_majority(renewal);
    repair();
  }
  renewal.partial = false;  // it was reported
  co_return std::move(renewal);
}

// Renews a lease of another Client and learns its fence: src/lua/exclusive/adopt.lua at each server.
Task<Renewal> QuorumBackend::adopt(const RenewRequest& request, const Cancellation& cancellation) {
  const Deadline counted_from = servers_[0].lease_time();
  FencedRound round(servers_, {.key = request.key, .priority = Link::Priority::renewal}, request.token, cancellation);
  bool taken = false;
  const auto encode = [&](Encoder& out, std::size_t) { encode_adopt(out, retention_, request); };
  const auto count = [&](FanOut::Result& result) {
    const Deadline now = loop().cached_now();
    Renewal renewal = unless_forgotten(decode_adopt(result), nodes_.quarantined(result.index, now));
    taken = taken || renewal.cause == LossCause::taken;
    if (renewal.outcome == RenewOutcome::renewed) return round.votes.on_granted(result.index, *renewal.fence, now);
    if (renewal.outcome == RenewOutcome::lost) return round.votes.on_busy(result.index, 0, now);
    round.on_failure(result.index, std::move(renewal.error), renewal.outcome == RenewOutcome::unknown);
  };
  co_await round.run(encode, count, false);

  if (round.votes.outcome() != AcquireRound::Outcome::acquired) {
    const Ballot& ballot = round.votes.ballot();
    co_return not_renewed_by(ballot, taken, named("adopt", request.key, round.errors.all(ballot, "renewed it")));
  }
  const Deadline now = loop().now();
  grants_.put(request.token, {.fence = round.votes.fence(), .until = now + request.ttl, .granted_at = now}, now);
  co_return Renewal{.outcome = RenewOutcome::renewed, .fence = round.votes.fence(), .counted_from = counted_from};
}

}  // namespace redlease::inline v0::detail
