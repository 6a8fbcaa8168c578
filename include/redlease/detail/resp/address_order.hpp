#pragma once
// Decides in which order connect() tries the addresses of a host name. One name may stand for a primary and its
// replicas, as a headless service in Kubernetes does. A connection goes to the first address that accepts it, so the
// addresses that have turned out to be replicas must come last.
//
// All threads of the process share this knowledge, so that renewals and subscriptions profit from what a call has found
// out.
#include <cstddef>
#include <vector>

#include "redlease/detail/os/socket.hpp"

namespace redlease::inline v0::detail {

// The address that a connection leads to.
struct ChosenAddress {
  SocketAddress address{};
  std::size_t choices{1};  // how many addresses the host name had in all
};

// Remembers that the server at this address has answered as a replica. Thread-safe.
void note_replica(const ChosenAddress&);

// Moves the addresses of known replicas to the end. Among them, the one that was noted longest ago comes first, since a
// failover may have promoted it. So if one server after another answers as a replica, all addresses are tried in turn.
// Thread-safe.
void put_replicas_last(std::vector<SocketAddress>&);

}  // namespace redlease::inline v0::detail
