#pragma once
// Counts what the servers of a quorum have replied.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/quorum/fan_out.hpp"

namespace redlease::inline v0::detail {

// Why the servers of a quorum did not do what they were asked.
class NodeErrors {
 public:
  explicit NodeErrors(const QuorumNodes& nodes) noexcept : nodes_(nodes) {}
  void set(std::size_t node, Error error) { errors_[node] = std::move(error); }

  // One error for the whole quorum, with the reason of each server. Its code is final if the servers with final
  // errors leave no majority. Otherwise it is no_quorum, unless all were not ready, overloaded or cancelled.
  Error all(const Ballot&, std::string_view what_yes_means) const;

 private:
  const QuorumNodes& nodes_;
  std::array<Error, max_nodes> errors_{};
};

// The votes on one request, with their errors.
class VoteCount {
 public:
  // Turns a result into a vote. Unless that is `yes` or `no`, it sets the error.
  using Judge = FunctionRef<Ballot::Vote(FanOut::Result&, Error& why)>;
  enum class Until : std::uint8_t {
    majority,             // of votes that agree
    majority_or_timeout,  // the same, but after the first result, the others have only their timeout
    all_but_stragglers,   // have replied, and those that have not are much slower than a majority
    all,                  // have replied
  };

  explicit VoteCount(QuorumServers& servers) noexcept
      : loop_(servers.loop), ballot_(servers.size()), errors_(servers.nodes) {}

  Task<void> count(FanOut&, Judge, Until = Until::majority);
  const Ballot& ballot() const noexcept { return ballot_; }
  // See NodeErrors::all.
  Error error(std::string_view what_yes_means) const { return errors_.all(ballot_, what_yes_means); }

 private:
  Loop& loop_;
  Ballot ballot_;
  NodeErrors errors_;
};

Ballot::Vote vote_of(ReleaseOutcome) noexcept;
Ballot::Vote vote_of(RenewOutcome) noexcept;

// Gives the error the code unknown_outcome if a majority may have done it.
Error undecided(const Ballot&, Error);

}  // namespace redlease::inline v0::detail
