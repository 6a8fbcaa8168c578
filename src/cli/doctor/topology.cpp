// The checks topology.*, which find out what kind of server the URL leads to, and whether it is ready for clients.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <chrono>
#include <vector>

#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"
#include "redlease/detail/base/address_text.hpp"

namespace redlease::cli::doctor {
namespace {

constexpr std::string_view two_masters =
    "two servers accept writes for the same key, so a lease can have two holders at any time";
constexpr std::string_view one_master = "use a single Redis or Valkey primary, with or without replicas";

Verdict product(Probe& probe) {
  if (probe.info("role") == "active-replica") {
    return fail("KeyDB as an active replica (multi-master)", std::string(two_masters), std::string(one_master));
  }
  if (probe.info("module:name=crdt")) {
    return fail("an active-active database (the module crdt is loaded)", std::string(two_masters),
                std::string(one_master));
  }
  if (probe.info("executable").value_or("").contains("keydb")) {
    const auto active = probe.config("active-replica");
    if (!active) return probe.unknown("KeyDB; whether it is an active replica (multi-master): ");
    if (*active == "yes") {
      return fail(
          "KeyDB with active-replica yes (multi-master)", std::string(two_masters),
          "on every node, " + probe.advise_settings({"active-replica no"}) + "; better, " + std::string(one_master));
    }
  }
  if (const auto version = probe.info("garnet_version")) {
    return fail(
        "Garnet " + *version + ", whose scripts are not atomic by default",
        "other commands may run inside a script: a release can remove the next holder's lease, and fences can repeat",
        std::string(one_master) +
            ". If you must use Garnet, start it with --lua-transaction-mode; doctor does not check that option, and "
            "will still report this failure");
  }
  constexpr std::array<std::string_view, 4> others{"dragonfly_version", "kvrocks_version", "rlec_version",
                                                   "keydb_version"};
  for (const auto field : others) {
    if (const auto version = probe.info(std::string(field))) {
      return warn(fmt::format("{} {}", field.substr(0, field.find('_')), *version),
                  "redlease is tested only on Redis and Valkey; scripts, expiry and replication may differ here",
                  "run the tests of redlease against this product, or " + std::string(one_master));
    }
  }
  if (const auto version = probe.info("valkey_version")) return ok("Valkey " + *version);
  const auto version = probe.info("redis_version");
  if (!version) return probe.unknown();
  const auto major = to_integer(version->substr(0, version->find('.')));
  if (!major) return unknown("INFO reports an invalid redis_version");
  if (*major < 6) {
    return warn("Redis " + *version, "redlease needs the users and commands of Redis 6.0: some of its calls may fail",
                "upgrade to a Redis or Valkey that is still maintained");
  }
  return ok("Redis " + *version);
}

// Returns a URL for another server, with the same use of TLS and the same database as the user's URL.
std::string url_at(const Probe& probe, const std::string& host, const std::string& port) {
  const bool tls = probe.endpoint().kind == ServerConfig::Kind::tls;
  return fmt::format("{}://{}/{}", tls ? "rediss" : "redis", host_and_port(host, port), probe.endpoint().db);
}

// Returns a URL for each primary that this sentinel monitors. Each URL lists all known sentinels of that primary.
std::vector<std::string> watched(Probe& probe) {
  const ServerConfig& here = probe.endpoint();
  const std::string first = here.kind == ServerConfig::Kind::unix_socket
                                ? host_and_port("127.0.0.1", probe.info("tcp_port").value_or("26379"))
                                : host_and_port(here.host, here.port);
  std::vector<std::string> urls;
  const auto masters = probe.ask_for(Reply::Kind::array, {"SENTINEL", "MASTERS"});
  for (std::size_t i = 0; masters && i < masters->elements; ++i) {
    const std::string name = fields_of(masters->items[i])["name"];
    std::string hosts = first;
    const auto others = probe.ask_for(Reply::Kind::array, {"SENTINEL", "SENTINELS", name});
    for (std::size_t k = 0; others && k < others->elements; ++k) {
      auto other = fields_of(others->items[k]);
      hosts += ',';
      hosts += host_and_port(other["ip"], other["port"]);
    }
    urls.push_back(
        fmt::format("{}+sentinel://{}/{}", here.kind == ServerConfig::Kind::tls ? "rediss" : "redis", hosts, name));
  }
  return urls;
}

Verdict sentinel(Probe& probe) {
  const auto urls = watched(probe);
  std::string fix = urls.empty()
                        ? "use redis+sentinel://host,host,host/name, with the name of a primary that it monitors"
                        : fmt::format("use {}", fmt::join(urls, " or "));
  if (probe.endpoint().password || probe.endpoint().credential_cache) {
    fix += ". This URL's password belongs to the sentinels: put it in REDLEASE_SENTINEL_PASSWORD";
  }
  return fail("a sentinel, which stores no data", "no lease can be acquired here", std::move(fix));
}

Verdict mode(Probe& probe) {
  auto kind = probe.info("redis_mode");
  if (!kind) kind = probe.info("server_mode");  // Valkey 8.1 has this name for the field
  if (kind == "sentinel") {
    probe.wrong_server = "topology.mode";
    return sentinel(probe);
  }
  const auto cluster = probe.info("cluster_enabled");
  if (kind == "cluster" || cluster == "1") {
    if (probe.options().cluster != nullptr) return ok("a node of the cluster");
    probe.wrong_server = "topology.mode";
    return fail("a cluster node, but the URL is not a cluster URL",
                "keys in the slots of other nodes are refused (MOVED): such leases are unavailable",
                "use a cluster URL: redis+cluster:// followed by some of its nodes");
  }
  if (!kind && !cluster) return probe.unknown();
  return ok("a standalone server");
}

Verdict role(Probe& probe) {
  auto role = probe.info("role");
  if (!role) {
    const auto reply = probe.ask_for(Reply::Kind::array, {"ROLE"});
    if (!reply || reply->elements == 0) {
      // INFO and ROLE have both failed. Make last_error() name the problem with INFO, since more checks depend on that
      // command.
      probe.info("role");
      return probe.unknown();
    }
    role = reply->items[0].text;
  }
  if (*role == "master" || *role == "active-replica") return ok("a primary");
  if (*role != "slave") return unknown(fmt::format("the role '{}'", *role));
  probe.wrong_server = "topology.role";
  const auto host = probe.info("master_host"), port = probe.info("master_port");
  std::string fix =
      host && port
          ? fmt::format("use the URL of its primary, {}; if the old primary is gone for good, `REPLICAOF NO ONE`",
                        url_at(probe, *host, *port))
          : "use the URL of its primary; if that is gone for good, `REPLICAOF NO ONE`";
  if (probe.info("master_failover_state") == "failover-in-progress") fix = abort_failover;
  return fail("a replica", "a replica refuses writes, so every lease is unavailable; a writable replica loses leases",
              probe.advise(fix, "use the primary endpoint, not that of the readers or of one node"));
}

Verdict loading(Probe& probe) {
  const auto loading = probe.number("loading");
  if (!loading) return probe.unknown();
  if (*loading == 0 && probe.number("async_loading").value_or(0) == 0) return ok("its data is loaded");
  const auto eta = probe.number("loading_eta_seconds");
  return fail(fmt::format("loading its data{}", eta ? ", for another " + show(std::chrono::seconds(*eta)) : ""),
              "until that is done nothing is granted, renewed or released; leases expire meanwhile",
              "wait, and keep leases on a server with little other data, which restarts quickly");
}

Verdict connections(Probe& probe) {
  const auto limit = to_integer(probe.fact("maxclients", "maxclients"));
  if (!limit) return probe.unknown();
  const auto used = probe.number("connected_clients");
  if (!used) return probe.unknown();
  const std::string found = fmt::format("{} of {} connections in use", *used, *limit);
  if (*used * 10 < *limit * 9) return ok(found);
  return warn(
      found, "at maxclients the server rejects new clients, and running ones cannot reconnect",
      "close idle connections, or raise the limit: " +
          probe.advise_settings({fmt::format("maxclients {}", *limit * 2)}, "choose a plan with more connections"));
}

}  // namespace

std::span<const Check> topology_checks() {
  static constexpr std::array<Check, 5> checks{
      {{"topology.product", product, "if two servers accept writes, a lease can be granted twice"},
       {"topology.mode", mode, "a cluster node refuses most leases"},
       {"topology.role", role, "a replica refuses leases, or accepts and loses them"},
       {"topology.loading", loading},
       {"topology.connections", connections}}};
  return checks;
}

}  // namespace redlease::cli::doctor
