#pragma once
// With the URL `memory:`, this function does what the scripts in src/lua/data do at a server.
#include "redlease/detail/data/checked_commands.hpp"

namespace redlease::inline v0::detail {

// Passes the request's commands to ClientOptions::store, if all its leases are held. That is the program's code, so no
// loop may be locked.
GuardedReply run_in_store(Core&, const GuardedRequest&, CommandList);

}  // namespace redlease::inline v0::detail
