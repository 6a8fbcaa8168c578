#pragma once
// The voting rules of a quorum. Ballot counts the servers' replies to any request, AcquireRound decides whether an
// acquire has succeeded and with which fence, and SplitVoteBackoff when it is tried again. The quorum backend creates
// them for each request, and uses them under its loop's lock. They do no I/O and read no clock, so tests can try every
// order of replies.
//
// A "node" is one server of the quorum, identified by its index.
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/backoff.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

// The largest number of servers that a quorum can have.
inline constexpr std::size_t max_nodes = 15;

constexpr std::size_t majority_of(std::size_t nodes) noexcept { return nodes / 2 + 1; }

// Converts a time, in microseconds since the epoch, to the fence that a server would derive from it. This must match
// the computation in src/lua/lib/meta.lua.
constexpr std::uint64_t fence_of_time(std::int64_t micros) noexcept {
  const auto time = static_cast<std::uint64_t>(micros);
  return (time / 1'000'000 << 20) + time % 1'000'000;
}

// Returns when to stop waiting for the slowest servers (the stragglers), for a request that was sent at `begun` and
// that a majority has answered by `now`.
Deadline straggler_deadline(Deadline begun, Deadline now) noexcept;

// Counts the replies of a quorum's servers to one request. Each server has one vote.
class Ballot {
 public:
  enum class Vote : std::uint8_t {
    open,         // The server has not replied yet.
    yes,          // The server did what it was asked to do.
    no,           // The server refused, for example because another client holds the lease there.
    unavailable,  // The request failed without taking effect.
    unknown,      // The request failed, but the server may have executed it.
  };

  explicit Ballot(std::size_t nodes) noexcept : nodes_(nodes) { REDLEASE_ASSERT(nodes > 0 && nodes <= max_nodes); }

  static bool is_failure(Vote vote) noexcept { return vote == Vote::unavailable || vote == Vote::unknown; }

  // A server votes only once, except that its yes turns into a failure if the request to raise its fence fails.
  void record(std::size_t node, Vote vote) noexcept {
    REDLEASE_ASSERT(node < nodes_);
    REDLEASE_ASSERT(votes_[node] == Vote::open || (votes_[node] == Vote::yes && is_failure(vote)));
    votes_[node] = vote;
  }
  Vote vote(std::size_t node) const noexcept { return votes_[node]; }
  std::size_t nodes() const noexcept { return nodes_; }
  std::size_t majority() const noexcept { return majority_of(nodes_); }
  std::size_t count(Vote) const noexcept;

  // Whether a majority of the servers has voted yes.
  bool has_majority() const noexcept { return count(Vote::yes) >= majority(); }
  // Whether so many servers have voted no that the rest cannot form a majority.
  bool refused() const noexcept { return count(Vote::no) > nodes_ - majority(); }
  // Whether the caller can stop waiting for replies: a majority agrees, or so many servers have failed that no majority
  // can reply. It is not enough that a majority of yes votes has become impossible, because the outstanding replies may
  // still show that the lease is lost.
  bool decided() const noexcept;
  // Whether a majority may have executed the request, counting the servers whose reply is outstanding or lost.
  bool may_be_done() const noexcept {
    return count(Vote::yes) + count(Vote::open) + count(Vote::unknown) >= majority();
  }

 private:
  std::size_t nodes_;
  std::array<Vote, max_nodes> votes_{};
};

// Decides the outcome of one attempt to acquire a lease at the servers of a quorum.
//
// Each server grants the lease with a fence of its own choice, above the last one that it stored. A majority of grants
// is not enough: that majority must also store the fence that the holder will use. Any later majority shares a server
// with this one, and that server then forces a higher fence. If only one server knew our fence, the next holder could
// get a lower one from the others.
//
// Usually the servers choose the same fence, and one round trip is enough. Otherwise the client sends a second request,
// called a raise, which makes the servers with lower fences store the highest one.
//
// A server that has forgotten its last fence derives the next one from its clock, so fences must also keep up with the
// clocks. Each grant therefore reports a time, and the lease's fence must be at least the fence that is derived from
// the earliest of these times. Taking the earliest keeps a minority of fast clocks from pushing the fence into the
// future.
class AcquireRound {
 public:
  enum class Outcome : std::uint8_t {
    acquired,
    busy,         // One other client holds the lease at a majority.
    contested,    // The grants are split among clients, and none is known to have a majority.
    unknown,      // Replies are missing, and a majority may have granted the lease.
    unavailable,  // Too few servers are available to form a majority.
  };

  // `begun` is the time just before the first request is sent.
  AcquireRound(std::size_t nodes, Deadline begun) noexcept : ballot_(nodes), begun_(begun) {}

  // Records a server's grant. `fence_time` is the time that the server reported, in microseconds since the epoch, or 0
  // if it reported none. Fences are derived from the time, and the earliest reported time gives a lower bound for the
  // lease's fence.
  void on_granted(std::size_t node, FencingToken fence, Deadline now, std::int64_t fence_time = 0) noexcept;
  // Records that the lease is busy at a server. `holder` is any number that identifies the holder, such as a hash of
  // its owner token.
  void on_busy(std::size_t node, std::uint64_t holder, Deadline now) noexcept;
  // Records that the request to a server has failed. `executed` is true if the server may have executed it anyway.
  void on_failure(std::size_t node, bool executed, Deadline now) noexcept;
  // Records a server's reply to the request to raise its fence: the server still has our lease, and now stores the
  // fence `stored`.
  void on_raised(std::size_t node, FencingToken stored) noexcept;

  // Returns the fence that this server must now be asked to store, or nothing if no request is needed. The caller must
  // send that request, because the same fence is not returned twice for a server.
  std::optional<FencingToken> raise(std::size_t node) noexcept;
  // Whether this server has been asked to raise its fence, and has not replied.
  bool awaits_raise(std::size_t node) const noexcept {
    return ballot_.vote(node) == Vote::yes && nodes_[node].stored < nodes_[node].wanted;
  }

  // Makes the round wait for slow servers at least until this time, even if it has met a rival.
  void be_patient_until(Deadline time) noexcept { patient_until_ = time; }
  // Whether the caller can stop waiting for replies and read outcome().
  bool decided(Deadline now) const noexcept;
  // Returns when to stop waiting for further replies. There is such a limit only once a server has reported another
  // holder. Two clients that each have some of the grants would otherwise block each other for as long as the remaining
  // server is silent.
  Deadline until() const noexcept;
  // Returns when the round would stop waiting for slow servers if be_patient_until() had not been called.
  Deadline impatient_until() const noexcept;

  // Returns the outcome according to the replies so far. Servers that have not replied may still grant the lease.
  Outcome outcome() const noexcept;
  // Returns the holder that the largest number of servers has reported to on_busy(), or 0 if none has reported one.
  std::uint64_t main_holder() const noexcept { return leading_holder().holder; }
  FencingToken fence() const noexcept {
    REDLEASE_ASSERT(outcome() == Outcome::acquired);
    return *fence_;
  }
  const Ballot& ballot() const noexcept { return ballot_; }
  // Whether this server has granted us the lease or may still do so. If the attempt fails, the token must be withdrawn
  // there.
  bool may_have_granted(std::size_t node) const noexcept {
    const Vote vote = ballot_.vote(node);
    return vote == Vote::yes || vote == Vote::unknown || vote == Vote::open;
  }

 private:
  using Vote = Ballot::Vote;
  // What this attempt knows about one server.
  struct Node {
    std::uint64_t granted{0};  // the fence that the server chose for its grant
    std::uint64_t stored{0};   // the fence that the server is known to store now
    std::uint64_t wanted{0};   // the highest fence that the server has been asked to store
    std::uint64_t holder{0};   // who holds the lease at the server, if it voted no
    std::uint64_t clock{0};    // the time that the server's grant reported, converted to a fence
  };
  // Another client, and the number of servers at which it holds the lease.
  struct HolderVotes {
    std::uint64_t holder{0};
    std::size_t nodes{0};
  };

  std::uint64_t min_fence() const noexcept;
  std::uint64_t target_fence() const noexcept;
  void record(std::size_t node, Vote, Deadline now) noexcept;
  void choose_fence() noexcept;
  HolderVotes leading_holder() const noexcept;
  bool may_become_busy() const noexcept;

  Ballot ballot_;
  const Deadline begun_;
  Deadline patient_until_{Deadline::min()};
  Deadline straggler_deadline_{Deadline::max()};
  std::optional<FencingToken> fence_{};
  std::array<Node, max_nodes> nodes_{};
};

// Decides when a call tries again after competing clients have split the votes, and how long it then waits for distant
// servers. `round_trip` is always the time that an attempt is expected to spend on the network, judging by the one that
// has failed. `longest_round_trip` is the time that the most distant server usually takes to reply.
class SplitVoteBackoff {
 public:
  // The call's first attempt starts at `begun`, and the call must return by `deadline`. If the lease is busy, a caller
  // that has a wait makes further calls until `wait_ends`.
  SplitVoteBackoff(Deadline begun, Deadline deadline, Deadline wait_ends = Deadline::min()) noexcept
      : begun_(begun), deadline_(deadline), wait_ends_(wait_ends) {}

  // Returns the time before which an attempt that starts `now` treats no server as a straggler.
  Deadline attempt_patient_until(Deadline now, LeaseClock::duration longest_round_trip) const noexcept;
  // Returns when to stop waiting for the release of an attempt that has failed `now`.
  Deadline release_deadline(Deadline now, LeaseClock::duration attempt_took,
                            LeaseClock::duration longest_round_trip) const noexcept;
  // Returns the upper limit of a random pause that begins `now`.
  LeaseClock::duration next_limit(Deadline now, LeaseClock::duration round_trip) noexcept;
  // Records the pause that the caller has chosen before its next attempt.
  void on_pause(LeaseClock::duration pause) noexcept;
  // Returns the time from which it is too late to start another attempt.
  Deadline retry_deadline(LeaseClock::duration round_trip) const noexcept;
  // Whether the caller must ask once more, because its wait has ended between this attempt's early votes and `now`.
  bool is_outdated(const AcquireRound&, Deadline now) const noexcept;

 private:
  Deadline patient_until(Deadline sent, LeaseClock::duration longest_round_trip) const noexcept;
  LeaseClock::duration reserve(LeaseClock::duration round_trip) const noexcept;

  const Deadline begun_, deadline_, wait_ends_;
  Backoff backoff_{std::chrono::microseconds(500), Millis(32)};
  LeaseClock::duration paused_{};
  bool is_retry_{false};
};

}  // namespace redlease::inline v0::detail
