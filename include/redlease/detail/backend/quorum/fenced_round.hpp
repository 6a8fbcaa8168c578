#pragma once
// Makes a majority of a quorum's servers store the same fence for a lease. The quorum backend uses this, under its
// loop's lock, to acquire a lease and to adopt one that another Client has acquired.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "redlease/detail/backend/quorum/vote_count.hpp"

namespace redlease::inline v0::detail {

// Sends one request to all servers, and then src/lua/quorum/raise.lua to those whose fence is too low. This class only
// does the I/O. AcquireRound (plan/quorum_round.hpp) makes the decisions, and explains why a common fence is needed.
struct FencedRound {
  // How the round treats servers that are much slower than the majority.
  enum class Stragglers : std::uint8_t {
    // Wait for the slow servers as long as their votes can decide the round.
    wait,
    // Stop waiting for the slow servers if another client competes for the lease. While we wait, that client cannot get
    // the servers that have granted the lease to us.
    skip_if_contended,
  };

  FencedRound(QuorumServers& servers, const Command& command, std::string_view token, const Cancellation& cancellation)
      : votes(servers.size(), servers.loop.cached_now()),
        errors(servers.nodes),
        requests(servers, command, cancellation),
        servers_(servers),
        key_(command.key),
        token_(token) {}

  // Sends the requests and counts the replies, leaving the outcome in `votes`. `encode` writes the first request to
  // each server. `on_result` receives the results of those requests, and must record them in `votes` or through
  // on_failure().
  Task<void> run(FanOut::Encode encode, FunctionRef<void(FanOut::Result&)> on_result, Stragglers);
  void on_failure(std::size_t server, Error, bool maybe_executed);
  // Returns why the round has not got the lease. NodeErrors::all explains the parameter.
  Error error(std::string_view what_yes_means) const;
  // Returns the servers that have granted the lease or may still do so.
  ServerSet maybe_granted() const noexcept;

  AcquireRound votes;
  NodeErrors errors;
  FanOut requests;

 private:
  void on_raised(FanOut::Result&);

  QuorumServers& servers_;
  const std::string_view key_, token_;
};

}  // namespace redlease::inline v0::detail
