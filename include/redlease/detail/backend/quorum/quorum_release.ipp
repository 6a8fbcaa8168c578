// How QuorumBackend releases a lease or withdraws a token. The call returns as soon as the servers' votes decide its
// outcome. The remaining replies are collected in the background, and the release is retried at each server that has
// not confirmed it.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/quorum/quorum_backend.hpp"
#include "redlease/detail/base/assertion.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis background_timeout{1'000};
// How long we assume that a request can be delayed on its way to a server. We use it when a request carries no deadline
// for the server to enforce, or when another Client sent the request and we do not know its deadline.
constexpr Millis assumed_max_delay{10'000};
// How long a release is retried if this Client does not know when the lease expires.
constexpr std::chrono::minutes assumed_max_ttl{10};

// Derives the outcome of a release from the votes, and leaves the error for the caller to fill in. If a majority says
// that the owner token did not hold the lease, the release has failed. Otherwise it has succeeded if the token's key is
// now gone at a majority, and at least one server really had that key.
//
// `taken` tells whether a server reported another holder. `forgotten` is the number of yes votes from servers that did
// not have the lease, but have restarted recently.
Released released_by(const Ballot& ballot, bool taken, std::size_t forgotten) noexcept {
  const std::size_t yes = ballot.count(Ballot::Vote::yes);
  REDLEASE_ASSERT(forgotten <= yes && forgotten < ballot.majority());
  const bool is_released = yes > forgotten && yes + ballot.count(Ballot::Vote::no) >= ballot.majority();
  if (ballot.refused()) {
    return {ReleaseOutcome::not_held, taken ? LossCause::taken : LossCause::gone, {}};
  }
  if (is_released) return {ReleaseOutcome::released, {}, {}};
  return {ballot.may_be_done() ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, {}};
}

}  // namespace

// The requests of one release. After the call has returned, finish_release() owns them until the slower servers reply.
struct QuorumBackend::Release {
  Release(QuorumServers& servers, QuorumRelease what, ServerSet holders, const Cancellation& cancellation,
          Deadline late_until)
      : release(std::move(what)),
        retention(servers[0].config().retention),
        unconfirmed(holders),
        requests(servers, {.late_until = late_until}, cancellation) {}

  void operator()(Encoder& out, std::size_t) const { encode_quorum_release(out, retention, release); }

  Released on_result(FanOut::Result& result, ReleaseKind kind) {
    Released released = decode_release(result, kind);
    if (!nothing_left(released.outcome)) return released;
    unconfirmed &= ~only(result.index);
    // An earlier acquire or renewal that arrives after this release could create the key again. If that is possible,
    // the release must be repeated. The release also revokes the token, but that alone is too weak: a server remembers
    // only the token that was revoked last, and revokes none while another client has the key.
    if (may_have_overtaken(result)) unconfirmed |= only(result.index);
    return released;
  }
  bool may_have_overtaken(const FanOut::Result& result) const noexcept {
    const Unanswered& earlier = release.unanswered;
    if ((earlier.servers & only(result.index)) == 0 || result.sent_at >= earlier.refused_after) return false;
    Connection* const connection = result.node->commands.find(result.connection);
    return connection == nullptr || connection->state().opened_at > earlier.ordered_since;
  }

  const QuorumRelease release;
  const Millis retention;
  // The servers at which the key may still exist or be created again, and for which no retry is queued yet.
  ServerSet unconfirmed;
  FanOut requests;
};

Task<Released> QuorumBackend::release(const ReleaseRequest& request, const Cancellation& cancellation) {
  const bool withdrawal = request.kind == ReleaseKind::withdraw;
  const std::string_view verb = withdrawal ? "withdraw" : "release";
  if (auto error = reason_not_to_send(cancellation))
    co_return Released{.error = named(verb, request.key, *std::move(error))};
  co_await servers_.connect(cancellation);

  QuorumGrants::Grant grant = grants_.take(request.token);
  const bool known = grant.until != Deadline();
  // If the release uses a connection that was opened after `ordered_since`, it could overtake an earlier request of
  // this Client. A token that is not in `grants_` needs a guess. In an ordinary release, another Client has acquired
  // that token, so this Client has no earlier request. In a withdrawal, the token may be this Client's own, whose entry
  // has been removed, so we assume that there is an earlier request.
  const Deadline ordered_since = known || withdrawal ? grant.ordered_since : Deadline::max();
  const Deadline expires_by = known ? grant.until : loop().cached_now() + assumed_max_ttl;
  auto release = std::make_unique<Release>(servers_,
                                           QuorumRelease{.key = std::string(request.key),
                                                         .token = std::string(request.token),
                                                         .ordered_since = ordered_since,
                                                         .min_hold = request.min_hold,
                                                         .unanswered = grant.unanswered,
                                                         .is_in_background = request.is_in_background()},
                                           grant.servers, cancellation, request.late_until);
  if (!withdrawal) queues_.on_releasing(request.key);
  release->requests.send_all(*release);

  bool taken = false;
  bool has_waiters = false;
  std::size_t forgotten = 0;
  const auto judge = [&](FanOut::Result& result, Error& why) {
    has_waiters = has_waiters || matches(result.reply, "released_to_waiters");
    Released released = release->on_result(result, request.kind);
    why = std::move(released.error);
    // A server that has just restarted may have forgotten the lease. It is barred from granting for a while, so nobody
    // else can have got the lease there, and its "not held" counts as a yes. Such servers must not form a majority on
    // their own, or the release of any token would succeed.
    const bool minority = forgotten + 1 < majority_of(nodes_.size());
    if (released.outcome == ReleaseOutcome::not_held && minority &&
        nodes_.quarantined(result.index, loop().cached_now())) {
      ++forgotten;
      return Ballot::Vote::yes;
    }
    taken = taken || released.cause == LossCause::taken;
    return vote_of(released.outcome);
  };
  VoteCount votes(servers_);
  // A withdrawal keeps waiting for replies after its timeout, because sending it again is useless while all servers
  // stall. But once one server has a result, the others get only one more timeout, so that a single hung server cannot
  // block the withdrawal.
  co_await votes.count(release->requests, judge, VoteCount::Until::majority_or_timeout);
  Released released = released_by(votes.ballot(), taken, forgotten);

  if (nothing_left(released.outcome)) {
    releases_.spawn(finish_release(std::move(release), expires_by));
    if (has_waiters) queues_.on_released_to_waiters(request.key);
    // The caller would normally repeat the release later, in case an unanswered request creates the key again. Here
    // finish_release() does that for each server, so the caller can forget those requests.
    if (request.in_doubt_requests != nullptr) request.in_doubt_requests->clear();
    co_return std::move(released);
  }

  // The caller will repeat the failed release at all servers, and the token's entry is needed again for that.
  if (known) grants_.put(request.token, std::move(grant), loop().now());
  released.error = named(verb, request.key, undecided(votes.ballot(), votes.error("released it")));
  co_return std::move(released);
}

bool QuorumBackend::has_replied_since(std::string_view, Deadline time) {
  std::size_t replied = 0;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (servers_[i].node.commands.has_replied_since(time)) ++replied;
  }
  return replied >= majority_of(servers_.size());
}

void QuorumBackend::post_release(QuorumRelease what, ServerSet holders, Deadline expires_by) {
  if (holders == 0) return;
  const Cancellation cancellation{loop().now() + background_timeout, {}};
  auto release = std::make_unique<Release>(servers_, std::move(what), holders, cancellation, expires_by);
  release->requests.send_all(*release, holders);
  releases_.spawn(finish_release(std::move(release), expires_by));
}

// Waits for the remaining replies to a release, and has it retried at each server that does not confirm it. The retries
// are queued before each wait, so that a hung server does not delay them at the other servers.
Task<void> QuorumBackend::finish_release(std::unique_ptr<Release> release, Deadline expires_by) {
  for (;;) {
    queue_retries(*release, expires_by);
    FanOut::Result* const result = co_await release->requests.next();
    if (result == nullptr) break;
    (void)release->on_result(*result, ReleaseKind::withdraw);
  }
  // A request that has timed out yields no result, so its server may not have a retry yet.
  queue_retries(*release, expires_by);
}

// Queues a retry for each server whose request has ended without confirming the release.
//
// The retry is due at once, because the key may be at that server now, where it takes a vote from the next holder. If
// an earlier acquire or renewal got no reply from the server, it could still arrive after the retry and create the key.
// The queue then sends the release once more at `refused_after`, when the server no longer accepts that request.
void QuorumBackend::queue_retries(Release& release, Deadline expires_by) {
  const QuorumRelease& what = release.release;
  const Deadline refused_after =
      std::min<Deadline>(what.unanswered.refused_after, loop().cached_now() + assumed_max_delay);
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if ((release.unconfirmed & only(i)) == 0 || release.requests.is_pending(i)) continue;
    release.unconfirmed &= ~only(i);
    PendingWithdrawal withdrawal{.key = what.key,
                                 .token = what.token,
                                 .op_timeout = background_timeout,
                                 .expires_by = deadline_after(expires_by, assumed_max_delay),
                                 .min_hold = what.min_hold};
    const bool may_overtake = (what.unanswered.servers & only(i)) != 0;
    if (may_overtake) withdrawal.in_doubt_requests.add_unordered(refused_after);
    deferred_[i].queue.add(std::move(withdrawal));
  }
}

Task<Released> QuorumBackend::DeferredReleases::withdraw(PendingWithdrawal& withdrawal,
                                                         const Cancellation& cancellation) {
  QuorumRelease release{.key = withdrawal.key, .token = withdrawal.token, .min_hold = withdrawal.min_hold};
  // Once the server refuses the token's earlier requests, revoking the token would only make it forget the revocation
  // of a later holder, whose requests may still be on their way.
  const InDoubtRequests& earlier = withdrawal.in_doubt_requests;
  if (!earlier.empty() && router_.loop().now() >= earlier.refused_after()) release.ordered_since = Deadline::max();
  const auto encode = [&](Encoder& out) { encode_quorum_release(out, router_.config().retention, release); };
  const Command command{.encode = encode, .late_until = withdrawal.expires_by};
  Execution execution;
  co_await execute(router_, command, cancellation, execution);
  co_return decode_release(execution, ReleaseKind::withdraw);
}

}  // namespace redlease::inline v0::detail
