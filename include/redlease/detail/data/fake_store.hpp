#pragma once
// With the URL `memory:`, these functions do what src/lua/if_held.lua does at a server. They call the program's code,
// so no loop may be locked.
#include <optional>

#include "redlease/detail/data/guarded_script.hpp"

namespace redlease::inline v0::detail {

// Returns the outcome `gone` or `taken` if one of the leases is no longer held.
std::optional<GuardedReply> find_loss_in_process(const HeldLeases&);

// Passes the commands to ClientOptions::store, if all leases are held.
GuardedReply run_in_store(const HeldLeases&, CommandList);

}  // namespace redlease::inline v0::detail
