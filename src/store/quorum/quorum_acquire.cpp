#include "quorum_acquire.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "../../base/nap.hpp"
#include "../../base/random.hpp"
#include "../redis/queue_entry.hpp"
#include "fenced_call.hpp"

namespace redlease::inline v0::detail {

namespace {

// While several clients contend for a free lease and none gets a majority, the attempt is repeated. A client that is
// found as the main holder this many times in a row has the lease: we cannot reach its other servers.
constexpr int holds_after = 6;
constexpr LeaseClock::duration least_pause = std::chrono::microseconds(500), longest_pause = Millis(32);

// Most of these waits take a few microseconds, far less than the shortest sleep.
void wait_briefly(const Limits& limits) noexcept {
  if (limits.deadline > deadline_in(std::chrono::microseconds(50))) return nap(limits);
  while (LeaseClock::now() < limits.deadline) continue;
}

}  // namespace

Acquisition acquire_by_majority(QuorumState& state, Lanes& lanes, const AcquireRequest& request, const Limits& limits,
                                Deadline& refused_after) {
  QuorumGrants::Grant grant{.who = who_asks(request),
                            .until = deadline_in(request.ttl + Millis(60'000)),
                            .connections = lanes.serial(),
                            .unsettled = true};
  state.grants.put(request.token, grant);
  LeaseClock::duration pause = least_pause;
  std::uint64_t holder = 0;
  for (int times_found = 0;;) {
    const Deadline counted_from = state.clock.now(), begun = LeaseClock::now();
    AcquireCall call(state.nodes, request, limits.deadline, lanes.server_time());
    state.run(lanes, call, limits);
    refused_after = std::max(refused_after, call.refused_after());
    const AcquireRound::Outcome outcome = call.round().outcome();
    std::uint32_t granted = 0;
    for (std::size_t i = 0; i < state.nodes.size(); ++i) granted |= call.round().may_have_granted(i) ? 1U << i : 0;
    if (outcome == AcquireRound::Outcome::acquired) {
      grant.fence = call.round().fence();
      grant.granted_at = LeaseClock::now();
      grant.until = deadline_in(request.ttl);
      grant.unsettled = grant.connections != lanes.serial();
      grant.servers = granted;
      state.grants.put(request.token, std::move(grant));
      call.raise_others(lanes);
      wait_briefly({std::min(limits.deadline, call.fence_reached_at()), limits.stop});
      return Granted{.fence = call.round().fence(),
                     .counted_from = counted_from,
                     .partial = call.round().ballot().count(Ballot::Vote::yes) < state.nodes.size()};
    }
    const Deadline now = LeaseClock::now();
    const bool contended = call.round().ballot().count(Ballot::Vote::no) > 0;
    const std::uint64_t found = call.round().main_holder();
    times_found = contended && found == holder ? times_found + 1 : 1;
    holder = found;
    const bool over = now >= limits.deadline || limits.stop.stop_requested() || times_found == holds_after;
    if (outcome == AcquireRound::Outcome::unknown && (over || !contended)) {
      Error error = call.error();
      error.code = Errc::unknown_outcome;
      error.detail += ". A majority may have granted the lease: retry or withdraw";
      return Doubtful{nullptr, std::move(error)};
    }
    const bool again = outcome == AcquireRound::Outcome::contested || outcome == AcquireRound::Outcome::unknown;
    const bool moved = grant.connections != lanes.serial();
    // A server that is much slower than the others is not waited for: the caller asks again with another token.
    const auto patience = std::max<LeaseClock::duration>(now - begun, Millis(10));
    const Limits soon{std::min(limits.deadline, now + patience), limits.stop};
    if (again && !over && !moved && state.take_back(lanes, request.key, request.token, granted, soon)) {
      nap({std::min(limits.deadline, now + random_below(pause)), limits.stop});
      pause = std::min(pause * 2, longest_pause);
      continue;
    }
    // Waiters are not told: they would get the same minority, give it back, and wake each other without end.
    state.withdraw(lanes, request.key, request.token, moved || grant.connections != lanes.serial(), granted,
                   Waiters::not_told);
    (void)state.grants.take(request.token);
    if (outcome == AcquireRound::Outcome::unavailable) return call.error();
    return call.busy();
  }
}

}  // namespace redlease::inline v0::detail
