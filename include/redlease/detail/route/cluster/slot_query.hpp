#pragma once
// These coroutines get a node's slot map from a connection, and interpret the reply. They run under the lock of the
// connection's loop.
#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// Takes the slot map that a new connection has received in its handshake. The map is empty if the user lacks the
// permission for CLUSTER SLOTS. It fails if the server is not in a cluster.
Task<Result<SlotMap>> read_slot_map(Connection&, const Cancellation&);

// Sends CLUSTER SLOTS on an open connection, and returns the reply. The connection may be destroyed meanwhile.
Task<Result<Reply>> query_slots(Connection&, const Cancellation&);

// A node may list an empty host, which stands for the host at which we have reached that node.
void fill_in_hosts(SlotMap&, const ServerConfig& from);

}  // namespace redlease::inline v0::detail
