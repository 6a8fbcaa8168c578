#pragma once
// In maintenance, a provider may give the host name of a cluster's node to a new node, while the former node keeps its
// connections. That node then answers MOVED with its own address, or CLUSTERDOWN once it has left the cluster. Asking
// it again never helps, because only a new connection can reach its successor. This holds alike for the connections for
// commands, for WAIT and for subscriptions.
#include <cstdint>

#include "redlease/detail/resp/link.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// Replaces the connection with this ID if the redirection that it has received may come from such a former node. It
// does nothing unless the Client's URL is that of a cluster. Call it under the lock of the Link's loop.
void look_for_successor(Link&, std::uint64_t connection_id, const Redirection&) noexcept;

}  // namespace redlease::inline v0::detail
