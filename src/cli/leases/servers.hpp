#pragma once
// Turns the tool's URL and options into what is needed to connect to each server directly. `doctor` and the scans for
// leases need that, since they send commands that a Client does not offer. They call it from several threads.
#include <memory>
#include <vector>

#include "cli/input/context.hpp"
#include "redlease/detail/base/server_config.hpp"

namespace redlease::cli {

/// Returns how to connect to the context's server. The context must not be that of a whole quorum. Throws a usage
/// Failure for the URL `memory:`, which has no server.
detail::ServerConfig server_config(const Context&);

/// Returns a context for each server, as if only that server's URL had been given. For a cluster, it asks the nodes for
/// the primaries, and throws Failure if none answers.
std::vector<std::unique_ptr<const Context>> all_servers(const Context&);

}  // namespace redlease::cli
