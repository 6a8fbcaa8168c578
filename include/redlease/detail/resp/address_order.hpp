#pragma once
// Decides in which order connect() tries the addresses of a host name. Not all of them need lead to a server that can
// grant leases: a proxy may have no backend, and a headless service in Kubernetes names the replicas as well as the
// primary. A connection goes to the first address that accepts it, so such addresses must come last.
//
// An address counts as failed only if it has answered as a replica, or has closed the connection in the handshake
// without a reply. A timeout or a refused login does not count. It can happen at the right server too, and the next
// address may lead to one that lacks our leases. A lock should rather wait than change servers.
//
// All threads of the process share this knowledge, so that renewals and subscriptions profit from what a call has found
// out.
#include <cstddef>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/os/socket.hpp"

namespace redlease::inline v0::detail {

// The address that a connection leads to.
struct ChosenAddress {
  SocketAddress address{};
  std::size_t choices{1};  // how many addresses the host name had in all
  Deadline tried_at{};     // when the attempt to connect got to this address
  Deadline accepted_at{};  // when the address accepted the connection
};

// Remembers that this address has failed in one of those two ways. Thread-safe.
void note_failed_address(const ChosenAddress&);
// Gives the address its place back, because its server works again after an outage. Thread-safe.
void forget_failed_address(const ChosenAddress&);

// Moves the addresses that have failed to the end. Among them, the one that failed longest ago comes first, since it is
// the most likely to have recovered. So if one address after another fails, all are tried in turn. Thread-safe.
void put_failed_addresses_last(std::vector<SocketAddress>&);

}  // namespace redlease::inline v0::detail
