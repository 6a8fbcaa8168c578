#pragma once
// What a QuorumStore, its doubts and its sessions share.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "counted_call.hpp"
#include "lanes_pool.hpp"
#include "quorum_commands.hpp"
#include "quorum_grants.hpp"
#include "quorum_nodes.hpp"
#include "redlease/clock.hpp"
#include "redlease/observer.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0::detail {

struct QuorumState {
  QuorumState(const std::vector<Endpoint>&, Millis quarantine, Millis retention, std::size_t max_connections,
              std::size_t max_inboxes, std::shared_ptr<Observer>, const Clock&);

  QuorumNodes nodes;
  QuorumGrants grants;
  LanesPool lanes;
  const std::shared_ptr<Observer> observer;
  const Clock& clock;
  // How many more waiters may have a connection of their own to be woken by.
  std::atomic<std::ptrdiff_t> inboxes_left;

  // Carries out a call on these connections.
  void run(Lanes&, QuorumCall&, const Limits&);
  // Sends the releases that are owed to servers, to those that are connected here. Each is due after 1.1 s, when no
  // older request of its token can arrive any more.
  void send_owed(Lanes&, Pipeline::Listener* = nullptr);
  // Releases the token at all servers. `unsettled`: see QuorumReleaseCommand. If one of `servers`, a bit mask of those
  // that may have the lease, does not answer, that release is owed, unless there is a min_hold.
  Released release(Lanes&, std::string_view key, std::string_view token, bool unsettled, const Limits&,
                   std::uint32_t servers = ~0U, std::optional<Millis> min_hold = {});
  // The same without waiting for answers. `listener`: see send_behind().
  void withdraw(Lanes&, std::string_view key, std::string_view token, bool unsettled, std::uint32_t servers = ~0U,
                Waiters = Waiters::told, Pipeline::Listener* = nullptr);
  // Releases the token at the servers in this bit mask, behind its earlier requests on these connections, and waits for
  // all answers. True: nothing of the token is on its way any more, so it may be used again. This is the only case in
  // which it may: a late release would free the lease under its next holder.
  bool take_back(Lanes&, std::string_view key, std::string_view token, std::uint32_t servers, const Limits&);
  // Why no lease may last so long here. Empty: it may.
  std::optional<Error> too_long(Millis ttl) const;
  // Releases the token at this server later: see send_owed(). Forgotten after 10 minutes.
  void owe(std::size_t node, std::string_view key, std::string_view token) noexcept;
};

Ballot::Vote vote_of(ReleaseOutcome) noexcept;
Ballot::Vote vote_of(RenewOutcome) noexcept;

// What the votes on a release prove, without an error. `taken`: some of those that voted `no` have another's lease.
// `forgotten`: so many of those that voted `yes` did not have the lease, since they have restarted.
Released released_by(const Ballot&, bool taken, std::size_t forgotten = 0) noexcept;

}  // namespace redlease::inline v0::detail
