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

namespace redlease::inline v0::detail {
namespace {

// While several clients contend for a free lease and none gets a majority, the attempt is repeated. A client that is
// found as the main holder this many times in a row has the lease: we cannot reach its other servers.
constexpr int holds_after = 6;
// The tolerance of src/lua/quorum/acquire.lua.
constexpr std::int64_t max_ahead_micros = 10'000;

// One attempt at all servers: src/lua/quorum/acquire.lua. It does not use Command::expires: the majority would decide
// while a distant server's time is being read, so that server would never get a lease.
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
      if (!on_result(result)) round.requests.send(result.index, encode);
    };
    co_await round.run(encode, count, true);
  }

  // Who holds it at most servers, and when a majority may be free.
  Busy busy() const {
    const Ballot& ballot = round.votes.ballot();
    std::vector<const Busy*> holders;
    for (std::size_t i = 0; i < ballot.nodes(); ++i) {
      if (ballot.vote(i) == Ballot::Vote::no) holders.push_back(&busy_[i]);
    }
    if (holders.empty()) return {};
    // So many of them must become free.
    const std::size_t granted = std::min(ballot.count(Ballot::Vote::yes), ballot.majority() - 1);
    const std::size_t needed = std::min(ballot.majority() - granted, holders.size());
    return main_holder(std::move(holders), needed,
                       [](const Busy& one, const Busy& other) { return one.holder == other.holder; });
  }

  Error error() const {
    Error error = named("acquire", request_.key, round.errors.all(round.votes.ballot(), "granted it"));
    if (quarantined_) {
      error.detail +=
          ". Wait, or run the servers with appendonly yes and appendfsync always, so that they forget nothing: set "
          "both with CONFIG SET before the next restart (ClientOptions::quarantine)";
    }
    return error;
  }

  // When a server's clock has reached the proposed time. The lease is not handed out before: if the servers lost their
  // data, the next fence could be lower. Usually past, and at most 10 ms away.
  Deadline fence_reached_at() const noexcept { return fence_reached_at_.value_or(Deadline::min()); }

  Unanswered unanswered(Deadline connected) const noexcept {
    ServerSet servers = round.maybe_granted();
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      if (round.votes.ballot().vote(i) == Ballot::Vote::yes) servers &= ~only(i);
    }
    return {servers, connected, round.requests.refused_after()};
  }

  FencedRound round;

 private:
  // False: it came too late by the server's clock, and was not executed.
  bool on_result(FanOut::Result& result) {
    const Reply& reply = result.reply;
    std::int64_t fence = 0;
    std::int64_t now_us = 0;
    std::int64_t fence_time_us = 0;
    if (matches(reply, "late", now_us)) {
      result.node->on_server_time(result, to_server_time(now_us));
      return false;
    }
    if (matches(reply, "granted", fence, now_us, fence_time_us) && to_fence(fence) != FencingToken{}) {
      on_granted(result, to_fence(fence), to_server_time(now_us), to_server_time(fence_time_us));
    } else if (std::optional<BusyState> state = busy_state_in(reply)) {
      busy_[result.index] = std::move(state->busy);
      round.votes.on_busy(result.index, std::hash<std::string_view>{}(state->value), result.received_at);
    } else if (matches(reply, "no_fence_left")) {
      round.on_failure(result.index, no_higher_fence(result.server), false);
    } else {
      reject_reply(result);
      round.on_failure(result.index, failure_of(result), result.delivery == Delivery::in_doubt);
    }
    return true;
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
      // A slow round trip would spoil a good estimate, and the next acquire would wait for the difference.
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
  bool quarantined_{false};  // a server grants nothing because it has started lately
};

}  // namespace

Task<WaitReply> QuorumBackend::acquire(Waiter& waiter, QueueMode, Millis, const Cancellation& cancellation) {
  if (waiter.in_doubt) {
    const ReleaseRequest withdrawal{.key = waiter.request.key,
                                    .token = waiter.request.token,
                                    .kind = ReleaseKind::withdraw,
                                    .in_doubt_requests = &waiter.in_doubt_requests};
    Released withdrawn = co_await release(withdrawal, cancellation);
    if (!nothing_left(withdrawn.outcome)) co_return WaitReply{InDoubt{std::move(withdrawn.error)}};
    waiter.in_doubt_requests = {};
  }
  // A release of the former token may still be on its way, and would end the next grant.
  if (std::exchange(waiter.has_requested, true)) waiter.token = OwnerToken::generate();
  waiter.request.token = waiter.token.str();

  const Deadline begun = loop().now();
  Acquisition outcome = co_await win_majority(waiter.request, waiter.in_doubt_requests, cancellation);
  if (std::holds_alternative<Busy>(outcome)) waiter.round_trip.record(loop().now() - begun);
  waiter.in_doubt = std::holds_alternative<InDoubt>(outcome);
  co_return WaitReply{std::move(outcome)};
}

// While several clients contend for a free lease and nobody gets a majority, each releases what it has got, and tries
// again after a random backoff.
Task<Acquisition> QuorumBackend::win_majority(const AcquireRequest& request, InDoubtRequests& in_doubt_requests,
                                              const Cancellation& cancellation) {
  using Outcome = AcquireRound::Outcome;
  if (auto error = refusal(cancellation, request.ttl)) co_return named("acquire", request.key, *std::move(error));
  std::optional<Error> overload = co_await servers_.admit(cancellation);
  if (overload) co_return named("acquire", request.key, *std::move(overload));

  const Deadline connected = loop().now();
  Backoff backoff(std::chrono::microseconds(500), Millis(32));
  std::uint64_t holder = 0;
  for (int times_found = 0;;) {
    const Deadline begun = loop().cached_now(), counted_from = servers_[0].lease_time();
    AcquireAttempt attempt(servers_, request, cancellation);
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
                   .granted_at = now,
                   .unanswered = unanswered},
                  now);
      if (now < attempt.fence_reached_at()) co_await loop().sleep_until(attempt.fence_reached_at(), cancellation);
      co_return Granted{votes.fence(), counted_from, votes.ballot().count(Ballot::Vote::yes) < servers_.size()};
    }

    const bool contended = votes.ballot().count(Ballot::Vote::no) > 0;
    times_found = std::exchange(holder, votes.main_holder()) == votes.main_holder() && contended ? times_found + 1 : 1;
    const bool over = loop().expired(cancellation) || times_found == holds_after;
    if (outcome == Outcome::unknown && (over || !contended)) {
      in_doubt_requests.refused_after = attempt.round.requests.refused_after();
      grants_.put(request.token,
                  {.until = now + request.ttl + Millis(60'000),
                   .ordered_since = connected,
                   .servers = attempt.round.maybe_granted(),
                   .unanswered = unanswered},
                  now);
      co_return InDoubt{{Errc::unknown_outcome, attempt.error().detail + ". A majority may have granted the lease"}};
    }

    if (!over && (outcome == Outcome::contested || outcome == Outcome::unknown)) {
      // A server that is much slower than the others is not waited for: the caller tries again with another token.
      const Cancellation soon{
          std::min(cancellation.deadline, now + std::max<LeaseClock::duration>(now - begun, Millis(10))),
          cancellation.stop};
      const bool reusable = co_await take_back(request, attempt.round, soon);
      if (reusable) {
        co_await loop().sleep_until(now + loop().random_below(backoff.next()), cancellation);
        if (!loop().expired(cancellation)) continue;
      }
    }

    // Waiters are not told: they would get the same minority, give it back, and wake each other without end.
    post_release({std::string(request.key), std::string(request.token), connected, false, {}, unanswered},
                 attempt.round.maybe_granted(), now + request.ttl);
    if (outcome == Outcome::unavailable) co_return attempt.error();
    co_return attempt.busy();
  }
}

// Releases what the round may have got. True: every release has followed its acquire and has a reply, so nothing of the
// token is on its way. Only then may it be used again: a late release would free the lease under its next holder.
Task<bool> QuorumBackend::take_back(const AcquireRequest& request, const FencedRound& round,
                                    const Cancellation& cancellation) {
  const QuorumRelease release{std::string(request.key), std::string(request.token), Deadline::max(), false};
  const auto encode = [&](Encoder& out, std::size_t) { encode_quorum_release(out, retention_, release); };
  ServerSet open = round.maybe_granted();
  FanOut requests(servers_, {}, cancellation);
  requests.send_all(encode, open);
  while (open != 0) {
    FanOut::Result* const result = co_await requests.next();
    if (result == nullptr || result->connection != round.requests.connection(result->index)) co_return false;
    if (decode_release(*result, ReleaseKind::release).error.code) co_return false;
    open &= ~only(result->index);
  }
  co_return true;
}

}  // namespace redlease::inline v0::detail
