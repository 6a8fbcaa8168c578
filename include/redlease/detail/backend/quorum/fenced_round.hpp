#pragma once
#include <cstddef>
#include <string_view>

#include "redlease/detail/backend/quorum/vote_count.hpp"

namespace redlease::inline v0::detail {

// A request that ends with one fence at a majority. AcquireRound decides, and servers with lower fences are raised by
// src/lua/quorum/raise.lua.
struct FencedRound {
  FencedRound(QuorumServers& servers, const Command& command, std::string_view token, const Cancellation& cancellation)
      : votes(servers.size(), servers.loop.cached_now()),
        errors(servers.nodes),
        requests(servers, command, cancellation),
        servers_(servers),
        key_(command.key),
        token_(token) {}

  // `on_result` gets the results of `encode`, and counts them. `contended`: after a refusal, slow servers are not
  // waited for, since a rival may need the grants that this round has.
  Task<void> run(FanOut::Encode encode, FunctionRef<void(FanOut::Result&)> on_result, bool contended);
  void on_failure(std::size_t server, Error, bool maybe_executed);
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
