#pragma once
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "redlease/clock.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

/// The largest quorum.
inline constexpr std::size_t max_nodes = 15;

constexpr std::size_t majority_of(std::size_t nodes) noexcept { return nodes / 2 + 1; }

/// The fence that stands for this time, in microseconds since the epoch. See src/lua/lib/meta.lua.
constexpr std::uint64_t fence_of_time(std::int64_t micros) noexcept {
  const auto time = static_cast<std::uint64_t>(micros);
  return (time / 1'000'000 << 20) + time % 1'000'000;
}

/// Until when to wait for the other servers, if a majority has answered by `now`.
Deadline straggler_deadline(Deadline begun, Deadline now) noexcept;

/// Counts the replies of a quorum's servers to one request. No I/O, no clock.
class Ballot {
 public:
  enum class Vote : std::uint8_t {
    open,         ///< no reply yet
    yes,          ///< the server did it
    no,           ///< the server refused, since another holds the lease or nobody does
    unavailable,  ///< nothing was executed
    unknown,      ///< it may have been executed, and no reply will come
  };

  explicit Ballot(std::size_t nodes) noexcept : nodes_(nodes) {}

  void record(std::size_t node, Vote vote) noexcept { votes_[node] = vote; }
  Vote vote(std::size_t node) const noexcept { return votes_[node]; }
  std::size_t nodes() const noexcept { return nodes_; }
  std::size_t majority() const noexcept { return majority_of(nodes_); }
  std::size_t count(Vote) const noexcept;

  /// A majority said yes.
  bool has_majority() const noexcept { return count(Vote::yes) >= majority(); }
  /// So many said no that the others are no majority.
  bool refused() const noexcept { return count(Vote::no) > nodes_ - majority(); }
  /// No open reply can change whether it has a majority.
  bool decided() const noexcept { return has_majority() || count(Vote::yes) + count(Vote::open) < majority(); }
  /// A majority may have done it, answered or not.
  bool may_be_done() const noexcept {
    return count(Vote::yes) + count(Vote::open) + count(Vote::unknown) >= majority();
  }

 private:
  std::size_t nodes_;
  std::array<Vote, max_nodes> votes_{};
};

/// Decides about one attempt to acquire a lease at the servers of a quorum. No I/O, no clock.
///
/// Each server grants the lease with a fence of its own choice. The lease is acquired once a majority that granted it
/// also stores one fence: then any later majority has a server that grants a higher one. The servers mostly choose the
/// same fence, and one round is enough. If they do not, those with lower ones are raised to the highest.
///
/// Servers may forget their fences, so the fence must also keep up with their clocks. Each grant names a time, and the
/// fence is raised to the earliest of them. A minority of fast clocks therefore cannot push it ahead.
class AcquireRound {
 public:
  enum class Outcome : std::uint8_t {
    acquired,
    busy,         ///< another holds it, at a majority
    contested,    ///< others have grants too, and nobody a majority: withdraw, and try again after a random backoff
    unknown,      ///< a majority may have granted it
    unavailable,  ///< so few servers can be reached that there is no majority
  };

  /// `begun`: the time before the first request left.
  AcquireRound(std::size_t nodes, Deadline begun) noexcept : ballot_(nodes), begun_(begun) {}

  /// What a server answered. `holder` identifies the one who holds the lease there. `fence_time`: in server
  /// microseconds; 0: none.
  void on_granted(std::size_t node, FencingToken fence, Deadline now, std::int64_t fence_time = 0) noexcept;
  void on_busy(std::size_t node, std::uint64_t holder, Deadline now) noexcept;
  /// It will not answer. `executed`: the request may have been executed.
  void on_failure(std::size_t node, bool executed, Deadline now) noexcept;
  /// The server still holds the lease for us, and now stores this fence, as raise() asked.
  void on_raised(std::size_t node, FencingToken stored) noexcept;

  /// The fence that this server is to be raised to, if one is to be sent to it now. Each is returned once.
  std::optional<FencingToken> raise(std::size_t node) noexcept;

  /// Nothing more is to be waited for.
  bool decided(Deadline now) const noexcept;
  /// When it will be decided without another answer. If another client has grants too, this one does not keep its own
  /// for long to wait for a server that is much slower than the others.
  Deadline until() const noexcept;

  /// The outcome now. Servers that have not answered may still grant the lease.
  Outcome outcome() const noexcept;
  /// Of `busy` and `contested`: the one who holds the lease at most servers.
  std::uint64_t main_holder() const noexcept { return largest_share().holder; }
  /// Of `acquired`.
  FencingToken fence() const noexcept { return *fence_; }
  const Ballot& ballot() const noexcept { return ballot_; }
  /// Whether the server may hold the lease for us. If the lease is not acquired, that is to be withdrawn.
  bool may_have_granted(std::size_t node) const noexcept {
    const Vote vote = ballot_.vote(node);
    return vote == Vote::yes || vote == Vote::unknown || vote == Vote::open;
  }

 private:
  using Vote = Ballot::Vote;
  // The fence that a server granted, what it stores now, and what it is to store.
  struct Node {
    std::uint64_t granted{0}, stored{0}, wanted{0}, holder{0};
    std::uint64_t clock{0};  // its fence_time as a fence
  };

  std::uint64_t min_fence() const noexcept;
  void record(std::size_t node, Vote, Deadline now) noexcept;
  void settle() noexcept;
  struct Share {
    std::uint64_t holder{0};
    std::size_t nodes{0};
  };
  Share largest_share() const noexcept;

  Ballot ballot_;
  const Deadline begun_;
  Deadline straggler_deadline_{Deadline::max()};
  std::optional<FencingToken> fence_{};
  std::array<Node, max_nodes> nodes_{};
};

}  // namespace redlease::inline v0::detail
