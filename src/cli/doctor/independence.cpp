#include "cli/doctor/independence.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/base/flags.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/backend/blocking.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/tls_loader.hpp"

namespace redlease::cli::doctor {

std::optional<Identity> identity(const std::string& server, const std::map<std::string, std::string>& info) {
  const auto run_id = info.find("run_id"), replication_id = info.find("master_replid"), role = info.find("role");
  if (run_id == info.end() || replication_id == info.end() || role == info.end()) return std::nullopt;
  return Identity{server, run_id->second, replication_id->second, role->second != "master"};
}

Verdict independent(const std::vector<Identity>& nodes, const std::string& error) {
  constexpr std::string_view one_vote =
      "servers that are not independent fail together: a majority may really be a single server";
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i].replica) {
      return fail(nodes[i].server + " is a replica", std::string(one_vote), "list only primaries");
    }
    for (std::size_t k = 0; k < i; ++k) {
      if (nodes[i].run_id == nodes[k].run_id) {
        return fail(fmt::format("{} and {} are one server", nodes[k].server, nodes[i].server), std::string(one_vote),
                    "list each server once");
      }
      if (nodes[i].replication_id == nodes[k].replication_id) {
        return fail(fmt::format("{} and {} replicate each other", nodes[k].server, nodes[i].server),
                    std::string(one_vote), "use primaries that do not replicate each other");
      }
    }
  }
  if (!error.empty()) return unknown(error);
  return ok(
      fmt::format("{} servers that do not replicate each other; whether they share a machine, a disk or a power supply "
                  "was not checked",
                  nodes.size()));
}

namespace {

std::string host_of(const ServerConfig& server) {
  constexpr std::string_view here = "this host";
  if (server.kind == ServerConfig::Kind::unix_socket) return std::string(here);
  const auto found = resolve_endpoint(server, {deadline_in(Millis(1'000)), {}});
  if (!found.has_value()) return server.host;
  const std::string first = std::ranges::min_element(found.value(), {}, &ServerConfig::host)->host;
  return first.starts_with("127.") || first == "::1" ? std::string(here) : first;
}

}  // namespace

HostGroup largest_host_group(const std::vector<ServerConfig>& servers) {
  std::map<std::string, std::vector<std::string>> by_host;
  for (const ServerConfig& server : servers) by_host[host_of(server)].push_back(server.display);
  const auto& [host, colocated] =
      *std::ranges::max_element(by_host, {}, [](const auto& one) { return one.second.size(); });
  return {host, colocated};
}

namespace {

std::optional<Identity> ask_identity(const Probe& probe, const std::string& url, std::string& error) {
  ServerConfig endpoint = parse_server(url);
  endpoint.client_name = probe.endpoint().client_name;
  detail::set_up_tls({&endpoint, 1}, probe.endpoint().tls);
  if (endpoint.user.empty() && !endpoint.password) {
    endpoint.user = probe.endpoint().user;
    endpoint.password = probe.endpoint().password;
    endpoint.credential_cache = probe.endpoint().credential_cache;
  }
  const Cancellation cancellation{deadline_in(std::min(probe.left(), probe.call_timeout())), probe.stop()};
  const auto encode = [](Encoder& out) { out.command({"INFO"}); };
  const auto replies = BlockingConnection(endpoint).call(encode, cancellation);
  if (!replies.has_value()) {
    error = user_message(replies.error());
    return std::nullopt;
  }
  const Reply& reply = replies.value().front();
  auto found = identity(endpoint.display, reply.kind == Reply::Kind::text ? info_fields(reply.text)
                                                                          : std::map<std::string, std::string>{});
  if (!found) error = endpoint.display + " does not report its run id";
  return found;
}

Verdict independence(Probe& probe) {
  std::vector<Identity> nodes;
  std::string error;
  if (auto first = identity(probe.endpoint().display, probe.info())) {
    nodes.push_back(*std::move(first));
  } else {
    error = "the first server does not report its run id";
  }
  for (const std::string& url : probe.options().nodes) {
    if (auto node = ask_identity(probe, url, error)) nodes.push_back(*std::move(node));
  }
  return independent(nodes, error);
}

}  // namespace

std::span<const Check> node_checks() {
  static constexpr std::array<Check, 1> checks{
      {{"quorum.independence", independence, "servers that are not independent fail together"}}};
  return checks;
}

}  // namespace redlease::cli::doctor
