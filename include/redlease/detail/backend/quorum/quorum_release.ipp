#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis background_timeout{1'000};
// For requests of a token that this backend has not sent, or that have no time limit at the server.
constexpr Millis assumed_max_delay{10'000};
constexpr std::chrono::minutes assumed_max_ttl{10};

// What the votes on a release prove, without an error. `taken`: some of those that voted `no` have another's lease.
// `forgotten`: so many of those that voted `yes` did not have the lease, since they have restarted.
Released released_by(const Ballot& ballot, bool taken, std::size_t forgotten) noexcept {
  const std::size_t yes = ballot.count(Ballot::Vote::yes);
  const bool settled = yes > forgotten && yes + ballot.count(Ballot::Vote::no) >= ballot.majority();
  if (ballot.refused()) {
    return {ReleaseOutcome::not_held, taken ? LossCause::taken : LossCause::gone, {}};
  }
  if (settled) return {ReleaseOutcome::released, {}, {}};
  return {ballot.may_be_done() ? ReleaseOutcome::unknown : ReleaseOutcome::unavailable, {}, {}};
}

}  // namespace

// A release at several servers. It goes on in the background when a majority has replied.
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
    // A server refuses only the token that was given back last, so such a release is repeated.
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
  ServerSet unconfirmed;
  FanOut requests;
};

Task<Released> QuorumBackend::release(const ReleaseRequest& request, const Cancellation& cancellation) {
  const bool withdrawal = request.kind == ReleaseKind::withdraw;
  const std::string_view verb = withdrawal ? "withdraw" : "release";
  if (auto error = refusal(cancellation)) co_return Released{.error = named(verb, request.key, *std::move(error))};
  co_await servers_.connect(cancellation);

  QuorumGrants::Grant grant = grants_.take(request.token);
  const bool known = grant.until != Deadline();
  // Requests of an unknown token were sent by another Client, or by this one so long ago that a withdrawal is due.
  const Deadline ordered_since = known || withdrawal ? grant.ordered_since : Deadline::max();
  const Deadline expires_by = known ? grant.until : loop().cached_now() + assumed_max_ttl;
  auto release = std::make_unique<Release>(servers_,
                                           QuorumRelease{std::string(request.key), std::string(request.token),
                                                         ordered_since, true, request.min_hold, grant.unanswered},
                                           grant.servers, cancellation, request.late_until);
  if (!withdrawal) queues_.on_releasing(request.key);
  release->requests.send_all(*release);

  bool taken = false, has_waiters = false;
  std::size_t forgotten = 0;
  const auto judge = [&](FanOut::Result& result, Error& why) {
    has_waiters = has_waiters || matches(result.reply, "released_to_waiters");
    Released released = release->on_result(result, request.kind);
    why = std::move(released.error);
    // It has granted nothing since it started, so nobody else got the lease there. But one server must have had it.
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
  // A withdrawal waits for late replies while all servers stall, but not for one that hangs alone.
  co_await votes.count(release->requests, judge, VoteCount::Until::majority_or_timeout);
  Released released = released_by(votes.ballot(), taken, forgotten);
  // After a failure, the caller sends the release to all servers again.
  if (nothing_left(released.outcome)) releases_.spawn(finish_release(std::move(release), expires_by));

  if (nothing_left(released.outcome)) {
    if (has_waiters) queues_.on_released_to_waiters(request.key);
    if (request.in_doubt_requests != nullptr)
      request.in_doubt_requests->refused_after = Deadline::min();  // the servers refuse the token now
    co_return std::move(released);
  }
  if (known) grants_.put(request.token, std::move(grant), loop().now());  // it will be released again
  released.error = named(verb, request.key, undecided(votes.ballot(), votes.error("released it")));
  co_return std::move(released);
}

bool QuorumBackend::has_replied_since(std::string_view, Deadline time) {
  std::size_t replied = 0;
  for (std::size_t i = 0; i < servers_.size(); ++i)
    replied += servers_[i].node.commands.has_replied_since(time) ? 1 : 0;
  return replied >= majority_of(servers_.size());
}

void QuorumBackend::post_release(QuorumRelease what, ServerSet holders, Deadline expires_by) {
  if (holders == 0) return;
  const Cancellation cancellation{loop().now() + background_timeout, {}};
  auto release = std::make_unique<Release>(servers_, std::move(what), holders, cancellation, expires_by);
  release->requests.send_all(*release, holders);
  releases_.spawn(finish_release(std::move(release), expires_by));
}

Task<void> QuorumBackend::finish_release(std::unique_ptr<Release> release, Deadline expires_by) {
  const QuorumRelease& what = release->release;
  const Deadline refused_after =
      std::min<Deadline>(what.unanswered.refused_after, loop().cached_now() + assumed_max_delay);
  for (;;) {
    FanOut::Result* const result = co_await release->requests.next();
    if (result == nullptr) break;
    (void)release->on_result(*result, ReleaseKind::withdraw);
  }
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if ((release->unconfirmed & only(i)) == 0) continue;
    const bool may_overtake = (what.unanswered.servers & only(i)) != 0;
    PendingWithdrawal withdrawal{.key = what.key,
                                 .token = what.token,
                                 .op_timeout = background_timeout,
                                 .expires_by = deadline_after(expires_by, assumed_max_delay),
                                 .min_hold = what.min_hold};
    deferred_[i].queue.add(std::move(withdrawal), may_overtake ? refused_after : Deadline::min());
  }
}

Task<Released> QuorumBackend::DeferredReleases::withdraw(PendingWithdrawal& withdrawal,
                                                         const Cancellation& cancellation) {
  const QuorumRelease release{.key = withdrawal.key, .token = withdrawal.token, .min_hold = withdrawal.min_hold};
  const auto encode = [&](Encoder& out) { encode_quorum_release(out, router_.config().retention, release); };
  const Command command{.encode = encode, .late_until = withdrawal.expires_by};
  Execution execution;
  co_await execute(router_, command, cancellation, execution);
  co_return decode_release(execution, ReleaseKind::withdraw);
}

}  // namespace redlease::inline v0::detail
