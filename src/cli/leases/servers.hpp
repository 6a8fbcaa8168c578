#pragma once
// The servers behind a Context, for the library's private connection. Only `doctor` and the scans use that.
#include <memory>
#include <vector>

#include "cli/input/context.hpp"
#include "redlease/detail/base/server_config.hpp"

namespace redlease::cli {

/// How to connect to the context's server, which is no quorum. Throws Failure (usage) for `memory:`, which has none.
detail::ServerConfig server_config(const Context&);

/// A context for each server, as if its URL alone had been given. It asks a cluster for its nodes. Throws as
/// server_config() does, and a Failure if no node answers.
std::vector<std::unique_ptr<const Context>> all_servers(const Context&);

}  // namespace redlease::cli
