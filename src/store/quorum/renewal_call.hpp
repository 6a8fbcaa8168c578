#pragma once
#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "counted_call.hpp"
#include "quorum_commands.hpp"
#include "quorum_grants.hpp"
#include "quorum_nodes.hpp"

namespace redlease::inline v0::detail {

// If the server's clock was set forward, it takes all renewals for late ones, and does not put the lease back. It then
// tells its time, so that the next renewal is in time.
void learn_time(const ScriptAnswer&, Connection&);

// Until when a renewal may put the lease back at a server. Until then the majority that has renewed it still has it.
inline Deadline put_back_until(Deadline limit, Millis ttl) noexcept { return std::min(limit, deadline_in(ttl / 2)); }

// The fence that the server has granted another since; 0: none, or it has the lease. See lua/quorum_renew.lua.
FencingToken granted_since(const ScriptAnswer&) noexcept;

// What one server's answer to lua/quorum_renew.lua means. A server that has put the lease back counts from the next
// renewal on: until then another client may have had it there. In quarantine it counts at once, since it has granted
// nothing since it started.
Ballot::Vote vote_of_renewal(ScriptAnswer&&, const QuorumNodes&, std::size_t node, Error& why, bool& taken);

// If a server in quarantine says that it does not have the lease, or that another has it, it may have lost its data.
// That does not show that the lease was lost, so it becomes `unavailable`.
Renewal unless_forgotten(Renewal, const QuorumNodes&, std::size_t node);

// What the votes on a renewal prove.
Renewal renewed_by(const Ballot&, bool taken, Deadline counted_from, Error);

// Renews a lease at all servers: lua/quorum_renew.lua. Once a majority has renewed it, those that have granted it to
// others since are asked again to put it back. Nobody waits for that.
class RenewalCall final : public CountedCall {
 public:
  RenewalCall(const QuorumNodes&, std::string_view key, std::string_view token, Millis ttl, const QuorumGrants::Grant&,
              Deadline limit, bool min_hold = false);

  Renewal renewal(Deadline counted_from) const;
  void saw(std::size_t node, ScriptAnswer&& answer, Connection* connection) override {
    if (connection != nullptr) learn_time(answer, *connection);
    granted_since_[node] = granted_since(answer);
    CountedCall::saw(node, std::move(answer), connection);
  }
  const ScriptCall& call(std::size_t, const Connection& connection) override {
    return command_.at(NotAfter(connection, limit_));
  }
  const ScriptCall* more(std::size_t node, const Connection&) override;

 private:
  QuorumRenewCommand command_;
  const Deadline limit_;
  const Deadline put_back_until_;  // until then the majority that has renewed it still has it
  bool taken_{false};
  std::array<FencingToken, most_nodes> granted_since_{};
};

}  // namespace redlease::inline v0::detail
