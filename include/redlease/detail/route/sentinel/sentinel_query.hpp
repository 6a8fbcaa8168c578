#pragma once
// These coroutines send the requests with which the class Sentinels finds and verifies the primary, and interpret the
// replies. Each runs under the lock of the loop that it is given, or of its connection's loop.
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"
#include "redlease/detail/route/sentinel/primary_tracker.hpp"

namespace redlease::inline v0::detail {

// A sentinel announces on these channels that it is about to promote a replica, and that there is a new primary.
inline constexpr std::string_view selection_channel = "+selected-slave";
inline constexpr std::string_view switch_channel = "+switch-master";

// Resolves the host name, and returns a ServerConfig for each of its addresses, at least one. It fails if the lookup
// does.
Task<Result<std::vector<ServerConfig>>> resolve_sentinels(Loop&, const ServerConfig&, const Cancellation&);

// Asks a sentinel for the primary of this name, and subscribes to its failovers. `is_repeat` says that this
// connection has been asked before.
Task<Result<SentinelReport>> query_sentinel(Connection&, std::string_view primary, const Cancellation&,
                                            bool is_repeat = false);

// Checks that the server is a primary, and returns its run_id, which is empty if the server refuses INFO. It fails with
// `not_ready` if the server is a replica, or with the connection's error.
Task<Result<std::string>> query_primary(Connection&, const Cancellation&);

}  // namespace redlease::inline v0::detail
