#pragma once
// Collects the replies of a quorum's servers as votes, and builds the error that the user sees if there is no majority.
// The quorum backend creates these objects for each operation, and uses them under its loop's lock.
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/quorum/fan_out.hpp"

namespace redlease::inline v0::detail {

// Keeps each server's error for one operation.
class NodeErrors {
 public:
  explicit NodeErrors(const QuorumNodes& nodes) noexcept : nodes_(nodes) {}
  void set(std::size_t node, Error error) { errors_[node] = std::move(error); }
  // Records that a stop request has ended the operation, so that the servers which had not replied yet are not called
  // slow.
  void on_stop() noexcept { is_stopped_ = true; }

  // Combines the servers' errors into one, such as "1 of 3 servers granted it, and 2 are needed", followed by each
  // server's reason. In this example, `what_yes_means` is "granted it".
  //
  // The error's code is normally `no_quorum`, which callers retry. If errors that no retry can cure, such as a wrong
  // password, rule out a majority, the code is that of the first such error. And if all failures have the same code,
  // and it is `not_ready`, `overloaded` or `cancelled`, that code is kept.
  Error all(const Ballot&, std::string_view what_yes_means) const;

 private:
  std::optional<Error> failure_of(const Ballot&, std::size_t node) const;
  bool is_slow(const Ballot&, std::size_t node) const noexcept;
  bool slow_servers_matter(const Ballot&) const noexcept;

  const QuorumNodes& nodes_;
  std::array<Error, max_nodes> errors_{};
  bool is_stopped_{false};
};

// Waits for the results of a request that was sent to all servers, and counts them as votes.
class VoteCount {
 public:
  // A function that turns one server's result into its vote. If the vote is neither `yes` nor `no`, it also stores the
  // reason in `why`.
  using Judge = FunctionRef<Ballot::Vote(FanOut::Result&, Error& why)>;
  // How long count() waits for results.
  enum class Until : std::uint8_t {
    // Wait until a majority has voted yes or no, or too many servers have failed for that.
    majority,
    // Wait as for `majority`, but for at most one more timeout after the first result. This is for requests that accept
    // replies after their deadline.
    majority_or_timeout,
    // Wait for all servers, except those that are much slower than the majority.
    all_but_stragglers,
    // Wait until every request has a result or has timed out.
    all,
  };

  explicit VoteCount(QuorumServers& servers) noexcept
      : loop_(servers.loop), ballot_(servers.size()), errors_(servers.nodes) {}

  Task<void> count(FanOut&, Judge, Until = Until::majority);
  const Ballot& ballot() const noexcept { return ballot_; }
  // Returns one error that says how many servers voted yes and why the others failed. NodeErrors::all has the details.
  Error error(std::string_view what_yes_means) const { return errors_.all(ballot_, what_yes_means); }

 private:
  Loop& loop_;
  Ballot ballot_;
  NodeErrors errors_;
};

ServerSet servers_that_voted(const Ballot&, Ballot::Vote) noexcept;

Ballot::Vote vote_of(ReleaseOutcome) noexcept;
Ballot::Vote vote_of(RenewOutcome) noexcept;

// Returns the error of a request that no majority has confirmed. If a majority may have executed the request anyway,
// the code becomes `unknown_outcome`, so that the caller does not assume that nothing happened.
Error undecided(const Ballot&, Error);

}  // namespace redlease::inline v0::detail
