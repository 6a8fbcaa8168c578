#pragma once
// The requests to one sentinel and to its primary, and the meaning of their replies.
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"
#include "redlease/detail/route/sentinel/primary_tracker.hpp"

namespace redlease::inline v0::detail {

// One endpoint for each address of the host, at least one. Errors: those of resolve().
Task<Result<std::vector<ServerConfig>>> resolve_sentinels(Loop&, const ServerConfig&, const Cancellation&);

// Asks a sentinel for the primary of this name, and subscribes to its failovers.
Task<Result<SentinelReport>> query_sentinel(Connection&, std::string_view primary, const Cancellation&);

// The server's run_id; empty if it refuses INFO. Errors: not_ready if it is a replica, and those of the connection.
Task<Result<std::string>> query_primary(Connection&, const Cancellation&);

}  // namespace redlease::inline v0::detail
