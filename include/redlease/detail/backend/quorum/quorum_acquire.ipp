// How QuorumBackend acquires a lease. An AcquireAttempt asks all servers once. win_majority() repeats such attempts
// while competing clients split the votes, and cleans up after those that fail.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/quorum/main_holder.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"
#include "redlease/detail/backend/redis/holders.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// An attempt is repeated if competing clients have split the servers so that nobody has a majority. But a lease that is
// really held looks the same if some of its holder's servers are unreachable. So we stop once the same client has had
// the most servers in this many attempts in a row.
constexpr int max_attempts_against_one_holder = 6;
// Fences are derived from the time, and we propose one time to all servers so that they choose the same fence. This is
// how far that time may be ahead of a server's clock. It must equal TOLERANCE_US in src/lua/quorum/acquire.lua.
constexpr std::int64_t max_ahead_micros = 10'000;

// One attempt to acquire the lease, which sends src/lua/quorum/acquire.lua to all servers.
//
// Unlike an acquire at a single server, an attempt leaves Command::expires unset. With that flag, execute() would first
// read the time of each server whose clock is still unknown, which costs an extra round trip. The nearer servers would
// form a majority in the meantime and so end the attempt, and a distant server would never get the lease.
class AcquireAttempt {
 public:
  AcquireAttempt(QuorumServers& servers, const AcquireRequest& request, const Cancellation& cancellation)
      : round(servers, {.key = request.key, .priority = Link::Priority::acquire}, request.token, cancellation),
        servers_(servers),
        request_(request),
        deadline_(cancellation.deadline),
        proposed_time_(servers.server_time()) {}

  Task<void> run() {
    const auto encode = [this](Encoder& out, std::size_t server) {
      out.refusal = servers_.nodes.quarantined(server, servers_.loop.cached_now());
      quarantined_ = quarantined_ || out.refusal;
      if (!out.refusal)
        encode_quorum_acquire(out, servers_[server].config().retention, request_, deadline_, proposed_time_);
    };
    const auto count = [&](FanOut::Result& result) {
      std::int64_t now_us = 0;
      if (matches(result.reply, "late", now_us)) {
        // The request carries a deadline, which had passed by the server's clock, so the server did nothing. We correct
        // our estimate of that clock, and send the request again.
        result.node->on_server_time(result, to_server_time(now_us));
        round.requests.send(result.index, encode);
      } else {
        record_vote(result);
      }
    };
    co_await round.run(encode, count, FencedRound::Stragglers::skip_if_contended);
  }

  // Returns who holds the lease at the largest number of servers, and how long it is until a majority may be free.
  Busy busy() const {
    const Ballot& ballot = round.votes.ballot();
    std::vector<const Busy*> holders;
    for (std::size_t i = 0; i < ballot.nodes(); ++i) {
      if (ballot.vote(i) == Ballot::Vote::no) holders.push_back(&busy_[i]);
    }
    if (holders.empty()) return {};
    // The servers that granted our request are free already. `needed` is how many more it takes for a majority.
    const std::size_t granted = std::min(ballot.count(Ballot::Vote::yes), ballot.majority() - 1);
    const std::size_t needed = std::min(ballot.majority() - granted, holders.size());
    return main_holder(std::move(holders), needed,
                       [](const Busy& one, const Busy& other) { return one.holder == other.holder; });
  }

  Error error() const {
    Error error = named("acquire", request_.key, round.error("granted it"));
    if (quarantined_)
      error.detail = with_sentence(error.detail, "Try again when the quarantine (ClientOptions::quarantine) is over");
    return error;
  }

  // A fence is derived from a time, which may be slightly ahead of the servers' clocks. This function returns the
  // moment at which the first server's clock reaches the fence's time. That moment is usually in the past, and at most
  // 10 ms away. The caller must not get the lease earlier: if the servers then lost their data, they would derive the
  // next fence from their clocks, and it could be lower than this lease's fence.
  Deadline fence_reached_at() const noexcept { return fence_reached_at_.value_or(Deadline::min()); }

  // Describes the requests of this attempt that are still in doubt. `connected` is a time before the first was sent.
  Unanswered unanswered(Deadline connected) const noexcept {
    const ServerSet servers = round.maybe_granted() & ~servers_that_voted(round.votes.ballot(), Ballot::Vote::yes);
    return {servers, connected, round.requests.refused_after()};
  }

  FencedRound round;
  LeaseClock::duration holder_age{LeaseClock::duration::max()};  // the lowest Waiter::holder_age at any server

 private:
  void record_vote(FanOut::Result& result) {
    const Reply& reply = result.reply;
    std::int64_t fence = 0;
    std::int64_t now_us = 0;
    std::int64_t fence_time_us = 0;
    if (matches(reply, "granted", fence, now_us, fence_time_us) && to_fence(fence) != FencingToken{}) {
      on_granted(result, to_fence(fence), to_server_time(now_us), to_server_time(fence_time_us));
    } else if (std::optional<BusyState> state = busy_state_in(reply)) {
      holder_age = std::min(holder_age, result.node->time_since(result, state->granted_by_us));
      busy_[result.index] = std::move(state->busy);
      round.votes.on_busy(result.index, std::hash<std::string_view>{}(state->value), result.received_at);
    } else if (matches(reply, "no_fence_left")) {
      round.on_failure(result.index, no_higher_fence(result.server), /*maybe_executed=*/false);
    } else {
      reject_reply(result);
      round.on_failure(result.index, failure_of(result), /*maybe_executed=*/result.delivery == Delivery::in_doubt);
    }
  }

  std::optional<BusyState> busy_state_in(const Reply& reply) const {
    const Reply* state = nullptr;
    if (!matches(reply, "busy", state)) return std::nullopt;
    return read_busy_state(*state, request_.token);
  }

  void on_granted(const FanOut::Result& result, FencingToken fence, std::int64_t server_time, std::int64_t fence_time) {
    const Deadline now = result.received_at;
    const bool accepted = fence_time > 0 && fence_time == proposed_time_;
    if (Connection* const connection = result.node->commands.find(result.connection)) {
      // The request proposed a time for the fence, based on our estimate of the servers' clocks. If this server
      // accepted that time, the estimate is good, so we update it only from a reply that was fast enough to be more
      // precise. A slow reply would move the estimate ahead of the server's clock. The next acquire would then propose
      // a time in the future, and would have to wait until the server's clock reached it.
      ServerClock& clock = connection->state().clock;
      if (!accepted || now - result.sent_at <= clock.error(now)) clock.on_sample(result.sent_at, now, server_time);
    }
    if (accepted) {
      const Deadline reached =
          now + std::chrono::microseconds(std::clamp<std::int64_t>(fence_time - server_time, 0, max_ahead_micros));
      fence_reached_at_ = std::min(fence_reached_at_.value_or(reached), reached);
    }
    round.votes.on_granted(result.index, fence, now, fence_time);
  }

  QuorumServers& servers_;
  const AcquireRequest& request_;
  const Deadline deadline_;
  const std::int64_t proposed_time_;
  std::optional<Deadline> fence_reached_at_;
  std::array<Busy, max_nodes> busy_{};
  bool quarantined_{false};  // At least one server was not asked, because it has started too recently.
};

// Returns how long the most distant of the connected servers usually takes to reply.
LeaseClock::duration longest_round_trip(QuorumServers& servers) noexcept {
  LeaseClock::duration longest{};
  for (std::size_t i = 0; i < servers.size(); ++i)
    longest = std::max(longest, servers[i].node.commands.round_trip().known());
  return longest;
}

// Returns how much of the time that an attempt or its release took is due to the distance of the servers. The rest was
// spent on connecting, or on a server that stalled, and says little about the next attempt.
LeaseClock::duration round_trip_of(LeaseClock::duration took, QuorumServers& servers) noexcept {
  return std::min(took, longest_round_trip(servers));
}

}  // namespace

Task<WaitReply> QuorumBackend::acquire(Waiter& waiter, QueueMode, Millis, const Cancellation& cancellation) {
  // The waiter's previous request got no reply, and may have been granted. We withdraw that request's owner token
  // first, because its key would make the lease look busy to the new request.
  if (waiter.in_doubt) {
    const ReleaseRequest withdrawal{.key = waiter.request.key,
                                    .token = waiter.request.token,
                                    .kind = ReleaseKind::withdraw,
                                    .in_doubt_requests = &waiter.in_doubt_requests};
    Released withdrawn = co_await release(withdrawal, cancellation);
    if (!nothing_left(withdrawn.outcome)) co_return WaitReply{std::move(withdrawn.error)};
    waiter.in_doubt_requests.clear();
  }
  // Each further request of a waiter has a new owner token. A release of the previous token may still be in flight, and
  // would delete a new grant that had the same token.
  if (waiter.has_requested) waiter.token = OwnerToken::generate();
  waiter.has_requested = true;
  waiter.request.token = waiter.token.str();

  Acquisition outcome = co_await win_majority(waiter, cancellation);
  waiter.in_doubt = std::holds_alternative<InDoubt>(outcome);
  co_return WaitReply{std::move(outcome)};
}

// Makes attempts until one gets the lease, finds it busy or fails. Clients that compete for a free lease can split the
// votes, so that nobody has a majority. Each then releases the servers that it got, and retries after a random backoff.
Task<Acquisition> QuorumBackend::win_majority(Waiter& waiter, const Cancellation& cancellation) {
  using Outcome = AcquireRound::Outcome;
  const AcquireRequest& request = waiter.request;
  if (auto error = reason_not_to_send(cancellation, request.ttl))
    co_return named("acquire", request.key, *std::move(error));
  std::optional<Error> overload = co_await servers_.admit(cancellation);
  if (overload) co_return named("acquire", request.key, *std::move(overload));

  const Deadline connected = loop().now();
  SplitVoteBackoff backoff(connected, cancellation.deadline, waiter.wait_ends);
  std::uint64_t previous_holder = 0;
  int attempts_against_holder = 0;
  for (;;) {
    const Deadline begun = loop().cached_now();
    const Deadline counted_from = servers_[0].lease_time();
    AcquireAttempt attempt(servers_, request, cancellation);
    attempt.round.votes.be_patient_until(backoff.attempt_patient_until(begun, longest_round_trip(servers_)));
    co_await attempt.run();
    const AcquireRound& votes = attempt.round.votes;
    const Outcome outcome = votes.outcome();
    const Unanswered unanswered = attempt.unanswered(connected);
    const Deadline now = loop().now();

    if (outcome == Outcome::acquired) {
      grants_.put(request.token,
                  {.who = std::string(RequesterText(request)),
                   .fence = votes.fence(),
                   .until = now + request.ttl,
                   .ordered_since = connected,
                   .servers = attempt.round.maybe_granted(),
                   .confirmed = servers_that_voted(votes.ballot(), Ballot::Vote::yes),
                   .granted_at = now,
                   .unanswered = unanswered},
                  now);
      if (now < attempt.fence_reached_at()) co_await loop().sleep_until(attempt.fence_reached_at(), cancellation);
      const bool partial = votes.ballot().count(Ballot::Vote::yes) < servers_.size();
      co_return Granted{votes.fence(), counted_from, partial};
    }

    const bool contended = votes.ballot().count(Ballot::Vote::no) > 0;
    const bool same_holder = contended && votes.main_holder() == previous_holder;
    previous_holder = votes.main_holder();
    attempts_against_holder = same_holder ? attempts_against_holder + 1 : 1;
    const bool is_last_attempt =
        loop().expired(cancellation) || attempts_against_holder == max_attempts_against_one_holder;
    // A waiter's last request may end a few round trips after its wait. We record each attempt by itself, because the
    // wait would get longer if the pauses between attempts counted as part of a round trip.
    const LeaseClock::duration attempt_took = now - begun;
    if (contended) waiter.round_trip.record(attempt_took);

    if (outcome == Outcome::unknown && (is_last_attempt || !contended)) {
      // The caller will withdraw the token. We record which servers that withdrawal has to reach.
      waiter.in_doubt_requests.add_unordered(attempt.round.requests.refused_after());
      grants_.put(request.token,
                  {.until = now + request.ttl + Millis(60'000),
                   .ordered_since = connected,
                   .servers = attempt.round.maybe_granted(),
                   .unanswered = unanswered},
                  now);
      co_return InDoubt{
          {Errc::unknown_outcome, with_sentence(attempt.error().detail, "A majority may have granted the lease")}};
    }

    if (!is_last_attempt && (outcome == Outcome::contested || outcome == Outcome::unknown)) {
      // Before retrying, we release the lease at the servers that granted it. If a server does not confirm that in
      // time, we report the lease as busy, and a caller that waits will try again with a new token.
      const Cancellation soon{backoff.release_deadline(now, attempt_took, longest_round_trip(servers_)),
                              cancellation.stop};
      const bool reusable = co_await release_for_retry(request, attempt.round, soon);
      if (reusable) {
        const LeaseClock::duration round_trip = round_trip_of(attempt_took, servers_);
        const Deadline released_at = loop().now();
        const LeaseClock::duration pause = loop().random_below(backoff.next_limit(released_at, round_trip));
        backoff.on_pause(pause);
        // The attempt may have ended without a distant server's reply. Then only the release shows how long a retry
        // takes if it needs that server.
        const LeaseClock::duration retry_may_take = round_trip_of(std::max(attempt_took, released_at - now), servers_);
        const Cancellation retries{backoff.retry_deadline(retry_may_take), cancellation.stop};
        co_await loop().sleep_until(released_at + pause, retries);
        if (!loop().expired(retries)) continue;
      }
    }

    // We have no majority, so we release the lease at the servers that did grant it, without waking other waiters.
    // Woken waiters would win the same few servers and release them in turn, and so keep waking each other.
    post_release({.key = std::string(request.key),
                  .token = std::string(request.token),
                  .ordered_since = connected,
                  .notifies = false,
                  .unanswered = unanswered},
                 attempt.round.maybe_granted(), now + request.ttl);
    if (outcome == Outcome::unavailable) co_return attempt.error();
    waiter.holder_age = attempt.holder_age;
    waiter.is_busy_outdated = backoff.is_outdated(votes, loop().now());
    co_return attempt.busy();
  }
}

// Releases the lease at all servers that may have granted it in a failed round. Returns whether the next attempt may
// use the same owner token. That is safe only if each release was sent on the same connection as its acquire and was
// answered, which proves that neither request is still in flight. A release that arrived later would delete the next
// attempt's grant.
Task<bool> QuorumBackend::release_for_retry(const AcquireRequest& request, const FencedRound& round,
                                            const Cancellation& cancellation) {
  const QuorumRelease release{.key = std::string(request.key),
                              .token = std::string(request.token),
                              .ordered_since = Deadline::max(),
                              .notifies = false};
  const auto encode = [&](Encoder& out, std::size_t) { encode_quorum_release(out, retention_, release); };
  ServerSet unconfirmed = round.maybe_granted();
  FanOut requests(servers_, {}, cancellation);
  requests.send_all(encode, unconfirmed);
  while (unconfirmed != 0) {
    FanOut::Result* const result = co_await requests.next();
    if (result == nullptr || result->connection != round.requests.connection(result->index)) co_return false;
    if (decode_release(*result, ReleaseKind::release).error.code) co_return false;
    unconfirmed &= ~only(result->index);
  }
  co_return true;
}

}  // namespace redlease::inline v0::detail
