#pragma once
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/doctor/finding.hpp"
#include "redlease/detail/base/server_config.hpp"

namespace redlease::cli::doctor {

/// What a server says of itself in INFO, by which it is told from others.
struct Identity {
  std::string server, run_id, history;
  bool replica;
};

/// Empty if INFO did not report it.
std::optional<Identity> identity(const std::string& server, const std::map<std::string, std::string>& info);

/// Whether none of these servers is a replica, and each is there once. `error`: why some of them are not known.
Verdict independent(const std::vector<Identity>&, const std::string& error);

/// The host that has the most of these servers, and their names. Unix sockets and loopback addresses are "this host".
struct Crowd {
  std::string host;
  std::vector<std::string> servers;
};
Crowd largest_host_group(const std::vector<detail::ServerConfig>&);

}  // namespace redlease::cli::doctor
