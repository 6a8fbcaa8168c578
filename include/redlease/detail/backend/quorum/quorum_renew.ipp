// How QuorumBackend renews a lease. A renewal succeeds if a majority of the servers extends the key. It also repairs
// the lease, which means that it restores the key at servers that lack it. Without repairs, a lease that is held for
// long would lose a server with each restart, and finally its majority.
//
// A renewal does not restore the key at a server whose latest reply has confirmed the lease. If the key is missing
// there, the server says so, and a second request restores it. So a renewal that arrives after the lease has ended
// cannot bring it back at a majority. The revoked token alone would not prevent that, since a server remembers only one
// of them.
#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/backend/quorum/quorum_backend.hpp"
#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {
namespace {

// Changes the outcome `lost` to `unavailable` if it comes from a server that is in quarantine, the period after a
// restart in which it grants nothing. Such a server may have lost its data or loaded old data, so its reply does not
// show that the lease was lost.
Renewal unless_forgotten(Renewal renewal, std::optional<Error> quarantined) {
  if (renewal.outcome != RenewOutcome::lost || !quarantined) return renewal;
  return {.outcome = RenewOutcome::unavailable, .error = *std::move(quarantined)};
}

// Returns the outcome of a renewal that got no majority. `taken` tells whether a server reported another holder.
Renewal not_renewed_by(const Ballot& ballot, bool taken, Error error) {
  if (ballot.refused()) return {RenewOutcome::lost, taken ? LossCause::taken : LossCause::gone};
  return {.outcome = ballot.may_be_done() ? RenewOutcome::unknown : RenewOutcome::unavailable,
          .error = undecided(ballot, std::move(error))};
}

// Turns the replies of src/lua/quorum/renew.lua into votes.
struct RenewalJudge {
  Ballot::Vote vote(FanOut::Result& result, Error& why) {
    const Ballot::Vote vote = read_reply(result, why);
    if (!Ballot::is_failure(vote)) grants.on_reply(token, result.index, vote == Ballot::Vote::yes);
    return vote;
  }

  Ballot::Vote read_reply(FanOut::Result& result, Error& why) {
    const Reply& reply = result.reply;
    std::optional<Error> quarantined = servers.nodes.quarantined(result.index, servers.loop.cached_now());
    // "restored" means that the key was missing and this renewal has recreated it. That counts as a no. Another client
    // may have held the lease there in the meantime, and a yes would hide that we had lost it. The exception is a
    // server in quarantine, which has just restarted and has been barred from granting since.
    if (matches(reply, "restored")) return quarantined ? Ballot::Vote::yes : Ballot::Vote::no;

    Renewal renewal{RenewOutcome::lost};
    std::int64_t now_us = 0;
    std::int64_t other_fence = 0;
    if (matches(reply, "late", now_us) || matches(reply, "granted_since", now_us, other_fence)) {
      // The key is missing, and the server has not recreated it. One reason can be that the request's deadline has
      // passed by the server's clock. So we update our estimate of that clock, in case it was set forward and would
      // make every further renewal look late.
      result.node->on_server_time(result, to_server_time(now_us));
      repair_with[result.index] = std::max(fence, to_fence(other_fence));
    } else {
      renewal = decode_renew(result);
    }
    renewal = unless_forgotten(std::move(renewal), std::move(quarantined));
    taken = taken || renewal.cause == LossCause::taken;
    why = std::move(renewal.error);
    return vote_of(renewal.outcome);
  }

  QuorumServers& servers;
  QuorumGrants& grants;
  const std::string_view token;
  const FencingToken fence;
  bool taken{false};  // At least one server has reported another holder.
  // For each server that lacks the key, the fence with which it would recreate it, and 0 for the others. That is our
  // own fence, unless the server has granted the lease to another client in the meantime.
  std::array<FencingToken, max_nodes> repair_with{};
};

}  // namespace

// When a renewal ends, this records in QuorumGrants which servers have not replied to a request that may recreate the
// key. Such a request could bring the key back after the lease is released, and the release needs the list of servers
// to guard against that. The recording is done in a destructor, because the renewing coroutine can be cancelled.
class QuorumBackend::RenewalInFlight {
 public:
  RenewalInFlight(QuorumBackend& backend, std::string_view token, const FanOut& requests,
                  const ServerSet& restoring) noexcept
      : backend_(backend), token_(token), requests_(requests), restoring_(restoring) {}
  RenewalInFlight(const RenewalInFlight&) = delete;
  RenewalInFlight& operator=(const RenewalInFlight&) = delete;
  ~RenewalInFlight() { record(); }

  void record() const noexcept { on_unanswered(requests_.unanswered() & restoring_, requests_.refused_after()); }
  void on_unanswered(ServerSet servers, Deadline refused_after) const noexcept {
    if (servers != 0) backend_.grants_.on_unanswered(token_, servers, refused_after, backend_.loop().cached_now());
  }

 private:
  QuorumBackend& backend_;
  const std::string_view token_;
  const FanOut& requests_;
  const ServerSet& restoring_;  // the servers whose request may recreate the key
};

void QuorumBackend::connect_early(const RenewRequest& request) {
  for (std::size_t i = 0; i < servers_.size(); ++i) (void)connect_if_allowed(request, servers_[i].node);
}

Task<Renewal> QuorumBackend::renew(const RenewRequest& request, const Cancellation& cancellation) {
  if (auto error = reason_not_to_send(cancellation, request.ttl))
    co_return Renewal{.error = named("renew", request.key, *std::move(error))};
  if (!request.is_early) {
    co_await servers_.connect(cancellation);
  } else if (servers_.count_links(&Link::is_usable) < majority_of(servers_.size())) {
    // A minority could neither renew the lease nor show its loss.
    co_return Renewal{.error = no_reply(server()), .lacks_connection = true};
  }
  const QuorumGrants::Grant grant = grants_.renewing(request.token, request.ttl, loop().cached_now());
  // A renewal recreates the key at servers that lack it, and needs the lease's fence for that. If another Client
  // acquired the lease, adopt() has to read the fence first.
  if (grant.fence == FencingToken{0}) co_return co_await adopt(request, cancellation);

  const Deadline begun = loop().cached_now();
  const Deadline counted_from = servers_[0].lease_time();
  ServerSet restoring = 0;
  const auto encode = [&](Encoder& out, std::size_t server) {
    const Deadline now = loop().cached_now();
    Repair repair{grant.fence, std::nullopt};
    // A server in quarantine has restarted, perhaps since it confirmed the lease.
    if ((grant.confirmed & only(server)) == 0 || nodes_.quarantined(server, now)) {
      repair.until = cancellation.deadline;
      restoring |= only(server);
    }
    encode_quorum_renew(out, retention_, request, grant, repair, now);
  };
  const Command command{.priority = Link::Priority::renewal,
                        .late_until = request.late_until,
                        .is_best_effort = request.is_early,
                        .may_wait_until = request.may_wait_until};
  FanOut requests(servers_, command, cancellation);
  const RenewalInFlight in_flight(*this, request.token, requests, restoring);
  requests.send_all(encode);
  grants_.on_sent(request.token, requests.running());
  RenewalJudge replies{servers_, grants_, request.token, grant.fence};
  const auto judge = [&](FanOut::Result& result, Error& why) { return replies.vote(result, why); };
  VoteCount votes(servers_);
  co_await votes.count(requests, judge);

  if (!votes.ballot().has_majority()) {
    // If a majority has refused, the lease is lost. We then release the remaining keys, which would only hinder the
    // next holder. But if the replies came after their timeout, a later renewal may have succeeded in the meantime, and
    // the release would destroy a lease that is still held.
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
    Renewal failed =
        not_renewed_by(votes.ballot(), replies.taken, named("renew", request.key, votes.error("renewed it")));
    if (request.is_early && !votes.ballot().refused())
      failed.lacks_connection = servers_.count_links(&Link::is_usable) < servers_.size();
    co_return std::move(failed);
  }

  REDLEASE_ASSERT(2 * votes.ballot().count(Ballot::Vote::yes) > servers_.size());
  grants_.renewed(request.token, servers_that_voted(votes.ballot(), Ballot::Vote::yes), counted_from);
  Renewal renewal{.outcome = RenewOutcome::renewed,
                  .counted_from = counted_from,
                  .partial = votes.ballot().count(Ballot::Vote::no) > 0};
  if (request.adopt) renewal.fence = grant.fence;
  // Only a regular renewal connects to a server that has come back, and so restores the lease there.
  if (request.is_early)
    renewal.used_regular_connection = servers_.count_links(&Link::has_regular_connection) == servers_.size();
  // We send the renewal again to the servers that lack the key, and let them recreate it. Some may have granted the
  // lease to another client since. A majority has just confirmed our lease, so that client's attempt must have failed.
  // Those servers get the fence of that client's grant, because a server recreates the key only for a fence that is at
  // least as high as its own. This is safe only while our lease is certain to last, so the servers accept these
  // requests only until `repair_until`.
  const Deadline repair_until = std::min(cancellation.deadline, begun + request.ttl / 2);
  const auto repair = [&] {
    if (cancellation.stop.stop_requested()) return;  // The lease may have been released, and must not be restored then.
    for (std::size_t i = 0; i < servers_.size() && loop().cached_now() < repair_until; ++i) {
      const Repair with{std::exchange(replies.repair_with[i], FencingToken{0}), repair_until};
      if (with.fence == FencingToken{0}) continue;
      Connection* const connection = servers_[i].node.commands.connection();
      if (connection == nullptr) continue;
      const auto encode_repair = [&](Encoder& out) {
        encode_quorum_renew(out, retention_, request, grant, with, loop().cached_now());
        // Nobody reads the reply to this request, so it stays in doubt.
        in_flight.on_unanswered(only(i), out.refused_after);
      };
      (void)connection->post(encode_repair, cancellation.deadline);
    }
  };
  // A Lease may be renewed seldom, and nobody reads the slower servers' replies to it. So they get that request anyway.
  if (!request.on_majority && !request.is_early) {
    const ServerSet unheard = servers_that_voted(votes.ballot(), Ballot::Vote::open) & ~restoring;
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      if ((unheard & only(i)) != 0) replies.repair_with[i] = grant.fence;
    }
  }
  repair();
  if (!request.on_majority) co_return std::move(renewal);

  // The caller gets the result now, and we go on reading the slower servers' replies. If one of those servers lacked
  // the lease, the caller is told once more, so that it can schedule an early renewal, which recreates missing keys.
  request.on_majority(renewal);
  for (;;) {
    FanOut::Result* const result = co_await requests.next(cancellation.deadline);
    if (result == nullptr) break;
    Error ignored;
    const Ballot::Vote late_vote = replies.vote(*result, ignored);
    if (late_vote == Ballot::Vote::no && !renewal.partial) {
      renewal.partial = true;
      request.on_majority(renewal);
    }
    repair();
  }
  // on_majority has already told the caller if servers lack the lease, so the final result does not repeat that.
  renewal.partial = false;
  co_return std::move(renewal);
}

// Renews a lease whose fence this Client does not know, usually because another Client acquired it. Each server runs
// src/lua/exclusive/adopt.lua, which returns its fence, and a majority must then agree on one, as in an acquire.
Task<Renewal> QuorumBackend::adopt(const RenewRequest& request, const Cancellation& cancellation) {
  const Deadline counted_from = servers_[0].lease_time();
  FencedRound round(servers_, {.key = request.key, .priority = Link::Priority::renewal}, request.token, cancellation);
  bool taken = false;
  const auto encode = [&](Encoder& out, std::size_t) { encode_adopt(out, retention_, request); };
  const auto count = [&](FanOut::Result& result) {
    const Deadline now = loop().cached_now();
    Renewal renewal = unless_forgotten(decode_adopt(result), nodes_.quarantined(result.index, now));
    taken = taken || renewal.cause == LossCause::taken;
    if (renewal.outcome == RenewOutcome::renewed) {
      round.votes.on_granted(result.index, *renewal.fence, now);
    } else if (renewal.outcome == RenewOutcome::lost) {
      round.votes.on_busy(result.index, /*holder=*/0, now);
    } else {
      const bool maybe_executed = renewal.outcome == RenewOutcome::unknown;
      round.on_failure(result.index, std::move(renewal.error), maybe_executed);
    }
  };
  co_await round.run(encode, count, FencedRound::Stragglers::wait);

  if (round.votes.outcome() != AcquireRound::Outcome::acquired) {
    co_return not_renewed_by(round.votes.ballot(), taken, named("renew", request.key, round.error("renewed it")));
  }
  const Deadline now = loop().now();
  grants_.put(request.token,
              {.fence = round.votes.fence(),
               .until = now + request.ttl,
               .confirmed = servers_that_voted(round.votes.ballot(), Ballot::Vote::yes),
               .granted_at = now},
              now);
  co_return Renewal{.outcome = RenewOutcome::renewed, .fence = round.votes.fence(), .counted_from = counted_from};
}

}  // namespace redlease::inline v0::detail
