#pragma once
// Finds servers that would fail together, because they are really one server, replicate each other or share a host. The
// checks for quorums, clusters, sentinels and --node use these functions, which may be called on any thread.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/doctor/finding.hpp"
#include "redlease/detail/base/server_config.hpp"

namespace redlease::cli::doctor {

/// The fields of a server's INFO that distinguish it from other servers.
struct Identity {
  std::string server, run_id, replication_id;
  bool replica;
};

/// Reads a server's identity from its INFO. Returns nothing if a field is missing.
std::optional<Identity> identity(const std::string& server, const std::map<std::string, std::string>& info);

/// Fails if one of the servers is a replica, appears twice, or replicates another. If some servers could not be
/// identified, `error` says why, and the verdict is then `unknown` at best.
Verdict independent(const std::vector<Identity>&, const std::string& error);

/// A host, and the names of the servers on it. For Unix sockets and loopback addresses, the host is "this host".
struct HostGroup {
  std::string host;
  std::vector<std::string> servers;
};
/// Returns the host that has the most of these servers. It blocks while it resolves their names.
HostGroup largest_host_group(const std::vector<detail::ServerConfig>&);

}  // namespace redlease::cli::doctor
