#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "quorum_backend.hpp"

namespace redlease::inline v0::detail {
namespace {

constexpr Millis background_timeout{1'000};
// By then no older request of the token can arrive any more, with a usual op_timeout and clocks that differ a little.
constexpr Millis deferred_for{1'100};
constexpr Millis max_deferred_for{10'000};  // after a longer op_timeout, since it delays the releases behind it
constexpr std::chrono::minutes max_deferred_age{10};  // leases are rarely longer
constexpr std::size_t max_deferred = 4'096;           // for each server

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
  Release(QuorumServers& servers, QuorumRelease what, ServerSet holders, const Limits& limits)
      : release(std::move(what)),
        retention(servers[0].config().retention),
        unconfirmed(release.min_hold ? 0 : holders),  // a deferred release would not heed it
        requests(servers, {}, limits) {}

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
    const UnansweredAcquire& acquire = release.unanswered;
    if ((acquire.servers & only(result.index)) == 0 || result.sent_at >= acquire.refused_after) return false;
    Connection* const connection = result.node->commands.find(result.connection);
    return connection == nullptr || connection->state().opened_at > acquire.ordered_since;
  }

  const QuorumRelease release;
  const Millis retention;
  ServerSet unconfirmed;
  FanOut requests;
};

Task<Released> QuorumBackend::release(const ReleaseRequest& request, const Limits& limits) {
  const bool withdrawal = request.kind == ReleaseKind::withdraw;
  const std::string_view verb = withdrawal ? "withdraw" : "release";
  if (auto error = refusal(limits)) co_return Released{.error = named(verb, request.key, *std::move(error))};
  co_await servers_.connect(limits);

  QuorumGrants::Grant grant = grants_.take(request.token);
  const bool known = grant.until != Deadline();
  // The Renewer withdraws over other connections than those of the acquire.
  const Deadline ordered_since = !known && request.doubt == nullptr ? Deadline::max()
                                 : withdrawal                       ? Deadline::min()
                                                                    : grant.ordered_since;
  if (withdrawal) grant.unanswered.ordered_since = Deadline::min();
  auto release = std::make_unique<Release>(servers_,
                                           QuorumRelease{std::string(request.key), std::string(request.token),
                                                         ordered_since, true, request.min_hold, grant.unanswered},
                                           grant.servers, limits);
  if (!withdrawal) queues_.on_releasing(request.key);
  release->requests.send_all(*release);

  bool taken = false, has_waiters = false;
  std::size_t forgotten = 0;
  const auto judge = [&](FanOut::Result& result, Error& why) {
    constexpr long long announced = 2;
    has_waiters = has_waiters || result.reply.integer == announced;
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
  co_await votes.count(release->requests, judge);
  releases_.spawn(finish_release(std::move(release)));

  Released released = released_by(votes.ballot(), taken, forgotten);
  if (nothing_left(released.outcome)) {
    if (has_waiters) queues_.on_released_to_waiters(request.key);
    if (request.doubt != nullptr) request.doubt->refused_after = Deadline::min();  // the servers refuse the token now
    co_return std::move(released);
  }
  grant.ordered_since = Deadline::min();
  if (known) grants_.put(request.token, std::move(grant), loop().now());  // it will be released again
  released.error = named(verb, request.key, undecided(votes.ballot(), votes.error("released it")));
  co_return std::move(released);
}

void QuorumBackend::post_withdrawal(const AcquireRequest& request, const Doubt&) {
  post_release({std::string(request.key), std::string(request.token)}, all_servers);
}

void QuorumBackend::post_release(QuorumRelease what, ServerSet holders) {
  if (holders == 0) return;
  auto release =
      std::make_unique<Release>(servers_, std::move(what), holders, Limits{loop().now() + background_timeout, {}});
  release->requests.send_all(*release, holders);
  releases_.spawn(finish_release(std::move(release)));
}

Task<void> QuorumBackend::finish_release(std::unique_ptr<Release> release) {
  const Deadline begun = loop().cached_now();
  const auto due =
      std::clamp<Deadline>(release->release.unanswered.refused_after, begun + deferred_for, begun + max_deferred_for);
  for (;;) {
    FanOut::Result* const result = co_await release->requests.next();
    if (result == nullptr) break;
    (void)release->on_result(*result, ReleaseKind::withdraw);
  }
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if ((release->unconfirmed & only(i)) == 0) continue;
    Deferred& deferred = deferred_[i];
    if (deferred.entries.size() >= max_deferred) deferred.entries.pop_front();
    deferred.entries.push_back({{release->release.key, release->release.token}, due});
    if (deferred.task.empty()) deferred.task.spawn(send_deferred(i));
  }
}

Task<void> QuorumBackend::send_deferred(std::size_t server) {
  std::deque<Deferred::Entry>& entries = deferred_[server].entries;
  while (!entries.empty()) {
    const Deferred::Entry entry = std::move(entries.front());
    entries.pop_front();
    co_await loop().sleep_until(entry.due);

    const auto encode = [&](Encoder& out) { encode_quorum_release(out, retention_, entry.release); };
    const Command command{.encode = encode};
    for (Backoff backoff(Millis(50), Millis(500)); loop().now() < entry.due + max_deferred_age;) {
      const Limits limits{loop().now() + background_timeout, {}};
      const Execution execution = co_await execute(servers_[server], command, limits);
      if (execution.was_received() && execution.error.code != Errc::not_ready) break;
      co_await loop().sleep_until(loop().now() + backoff.next());
    }
  }
}

}  // namespace redlease::inline v0::detail
