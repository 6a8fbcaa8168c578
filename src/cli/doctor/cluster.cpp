// Finds the primaries of a cluster, and has the checks cluster.*, which judge its nodes together.
#include "cli/doctor/cluster.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>

#include "cli/base/flags.hpp"
#include "cli/base/quantity.hpp"
#include "cli/doctor/independence.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::cli::doctor {
namespace {

using namespace std::chrono_literals;
constexpr Millis node_query_timeout{5'000};
constexpr Millis election_time{3'000};
constexpr std::string_view managed_repair =
    "wait for any scaling, failover or maintenance to end, and report it to your provider if this lasts";

bool share_a_primary(const NodeView& one, const NodeView& other) {
  // Compare primaries by their node IDs if those are known. An address may have been reused, so two different clusters
  // can both list it.
  return std::ranges::any_of(one.slots, [&](const SlotRange& range) {
    return std::ranges::any_of(other.slots, [&](const SlotRange& known) {
      return range.primary_id.empty() ? range.primary == known.primary : range.primary_id == known.primary_id;
    });
  });
}

// Returns a lease name that starts with `begin` and, with the prefix, hashes to one of the slots. Returns an empty
// string if there is none, because a hash tag ("{...}") sends all such names to another slot.
std::string name_in(const std::vector<SlotRange>& slots, const std::string& prefix, const std::string& begin) {
  const auto fits = [&](const std::string& name) {
    const auto slot = slot_of(prefix + name);
    return std::ranges::any_of(slots,
                               [&](const SlotRange& range) { return range.first <= slot && slot <= range.last; });
  };
  if (fits(begin)) return begin;
  if (has_hash_tag(prefix + begin)) return "";
  for (int i = 1;; ++i) {
    if (std::string name = fmt::format("{}:{}", begin, i); fits(name)) return name;
  }
}

// Returns the verdict for a CLUSTER subcommand that no node answers. Its fix names the ACL rules that allow it.
Verdict refused(const Cluster& cluster, std::string_view command) {
  Verdict verdict = unknown(fmt::format("no node answers CLUSTER {}", command));
  verdict.fix = fmt::format("`ACL SETUSER {} +cluster|info +cluster|nodes` on each node, to allow this check",
                            cluster.context.user());
  return verdict;
}

Verdict nodes(Cluster& cluster) {
  Names errors, strangers;
  for (const NodeView& seed : cluster.seeds) {
    if (seed.error) {
      errors.push_back(user_message(*seed.error));
    } else if (seed.slots.empty()) {
      errors.push_back(seed.at.display + " reports no assigned slots");
    } else if (!share_a_primary(seed, *cluster.map)) {
      strangers.push_back(seed.at.display);
    }
  }
  const std::size_t all = cluster.seeds.size();
  if (!strangers.empty()) {
    return fail(fmt::format("{} in the URL: not in the same cluster as {}", listed(strangers), cluster.map->at.display),
                "clients that contact different nodes use different clusters, so a lease can have two holders",
                "put only nodes of one cluster in the URL; CLUSTER NODES lists them");
  }
  if (errors.empty()) return ok(fmt::format("{} of {} in the URL belong to the cluster", all, all));
  return warn(fmt::format("{} of {} in the URL are unusable: {}", errors.size(), all, fmt::join(errors, "; ")),
              errors.size() + 1 == all ? "if the last one fails, new clients cannot find the cluster"
                                       : "if the others fail as well, new clients cannot find the cluster",
              "bring them back, or put other nodes in the URL; two or three are enough");
}

Verdict state(Cluster& cluster) {
  Names bad;
  bool reported = false;
  for (const NodeView& node : cluster.primaries) {
    const auto state = node.info.find("cluster_state");
    if (state == node.info.end()) continue;
    reported = true;
    if (state->second != "ok") bad.push_back(node.at.display);
  }
  if (!reported) return refused(cluster, "INFO");
  if (bad.empty()) return ok("ok at every primary checked");
  return fail(
      "not ok at " + listed(bad),
      "these nodes refuse all requests (CLUSTERDOWN): no lease there is granted, renewed or released",
      cluster.advise("see cluster.slots and cluster.primaries; if those are ok, fix the network between the nodes",
                     managed_repair));
}

Verdict slots(Cluster& cluster) {
  std::vector<SlotRange> ranges = cluster.map->slots;
  std::ranges::sort(ranges, {}, &SlotRange::first);
  ranges.push_back({slot_count, slot_count, {}});
  Names gaps;
  int missing = 0, next = 0;
  for (const SlotRange& range : ranges) {
    if (std::cmp_greater(range.first, next)) {
      gaps.push_back(range.first - next == 1 ? fmt::format("{}", next) : fmt::format("{}-{}", next, range.first - 1));
      missing += range.first - next;
    }
    next = std::max(next, range.last + 1);
  }
  if (gaps.empty()) return ok(fmt::format("all {} are assigned", slot_count));
  // Unlike a URL, redis-cli wants an IPv6 address without brackets.
  const std::string repair =
      fmt::format("redis-cli --cluster fix {}:{}, which assigns them", cluster.map->at.host, cluster.map->at.port);
  return fail(fmt::format("{} of {} are unassigned: {}", missing, slot_count, listed(gaps)),
              "leases whose names fall into these slots are refused", cluster.advise(repair, managed_repair));
}

Verdict moves(Cluster& cluster) {
  Names open;
  bool reported = false;
  for (const NodeView& node : cluster.primaries) {
    const KnownNode* const itself = node.itself();
    if (itself == nullptr) continue;
    reported = true;
    for (const std::string& slot : itself->open_slots) {
      open.push_back(fmt::format("{} at {}", slot.substr(0, slot.find('-')), node.at.display));
    }
  }
  if (!reported) return refused(cluster, "NODES");
  if (open.empty()) return ok("no slot is migrating at the primaries checked");
  return warn("slots are migrating: " + listed(open),
              "a failover during the migration can give a lease two holders. Until it ends, leases in these slots can "
              "be renewed and released, but not acquired",
              cluster.advise("let the migration end before any failover or restart; if it was interrupted, redis-cli "
                             "--cluster fix completes it",
                             managed_repair));
}

Verdict primaries(Cluster& cluster) {
  for (const SlotRange& range : cluster.map->slots) {
    if (range.primary.usable()) continue;
    return fail(
        user_message(no_address(range.primary_id)), "no lease in its slots is granted, renewed or released",
        cluster.advise(
            "when its replica has taken over, CLUSTER FORGET it at every node, and add the server again as a replica",
            managed_repair));
  }
  Names reasons, examined;
  const std::size_t all = cluster.members.size();
  for (std::size_t i = 0; i < all; ++i) {
    const Member& member = cluster.members[i];
    const auto& error = cluster.primaries[i].error;
    if (member.probe) {
      examined.push_back(member.context->server());
    } else if (member.failure) {
      reasons.emplace_back(member.failure->what());
    } else if (error) {
      reasons.push_back(user_message(*error));
    }
  }
  if (all == 0) return unknown("no primary is known");
  if (!reasons.empty()) {
    return fail(
        fmt::format("{} of {} cannot be reached: {}", reasons.size(), all, fmt::join(reasons, "; ")),
        "no lease in their slots is granted, renewed or released",
        cluster.advise(
            "bring them back, or fix the network between them and this host. If they are running, they announce "
            "addresses that clients cannot reach: set cluster-announce-ip and cluster-announce-port",
            "let this host reach the address and port of every node, not only the endpoint in the URL"));
  }
  std::string found = fmt::format("{} can be reached", all == 1 ? "the only one" : fmt::format("all {}", all));
  if (examined.size() < all) {
    found += fmt::format("; leases with this prefix are only on {}, so the others were not checked", listed(examined));
  }
  if (all >= 3) return ok(found);
  return warn(found, "a majority of the primaries must agree on a failover: with fewer than three, none is possible",
              cluster.advise("run three primaries or more; or one with sentinels",
                             "use three shards or more; or, if the service fails over by its own means, run doctor "
                             "with --accept cluster.primaries"));
}

// Counts the replicas that a primary's INFO lists as online.
std::size_t replicas_online(const std::map<std::string, std::string>& info) {
  return static_cast<std::size_t>(std::ranges::count_if(info, [](const auto& field) {
    return field.first.starts_with("slave") && field.second.contains("state=online");
  }));
}

Verdict replicas(Cluster& cluster) {
  Names without, fewer;
  bool reported = false;
  for (std::size_t i = 0; i < cluster.members.size(); ++i) {
    const NodeView& view = cluster.primaries[i];
    const KnownNode* const primary = view.itself();
    if (primary == nullptr) continue;
    reported = true;
    Names unfit;
    std::size_t all = 0;
    for (const KnownNode& node : view.nodes) {
      if (node.primary != primary->id) continue;
      ++all;
      if (!node.can_take_over) unfit.push_back(node.address);
    }
    Probe* const probe = cluster.members[i].probe.get();
    const std::size_t online = probe != nullptr && probe->info("role") ? replicas_online(probe->info()) : all;
    const std::size_t able = std::min(all - unfit.size(), online);
    if (able == all && all > 0) continue;
    std::string what = view.at.display;
    if (all > 0) {
      what += fmt::format(" ({} of {} connected{})", able, all, unfit.empty() ? "" : "; not " + listed(unfit));
    }
    if (able == 0) {
      without.push_back(what);
    } else {
      fewer.push_back(what);
    }
  }
  if (!reported) return refused(cluster, "NODES");
  if (!without.empty()) {
    return warn("no replica can take over from " + listed(without),
                "if such a primary fails, no lease in its slots is granted or renewed until it is back",
                cluster.advise("bring its replicas back, or add one (redis-cli --cluster add-node … --cluster-slave)",
                               "give each shard a replica in your provider's console"));
  }
  if (!fewer.empty()) {
    return warn("some are missing: " + listed(fewer), "if the primary fails, fewer replicas can take its place",
                cluster.advise("bring them back, or remove them from the cluster (CLUSTER FORGET at every node)",
                               managed_repair));
  }
  return ok("every primary checked has a connected replica");
}

Verdict hosts(Cluster& cluster) {
  if (cluster.primaries.empty()) return unknown("no primary is known");
  std::vector<ServerConfig> all;
  for (const NodeView& node : cluster.primaries) all.push_back(node.at);
  const auto [host, colocated] = largest_host_group(all);
  const std::string fix =
      cluster.advise("run each primary on its own host, and each replica on a different host from its primary",
                     "one address may lead to several hosts: check that the nodes are in several zones, and then run "
                     "doctor with --accept cluster.hosts");
  if (all.size() > 1 && 2 * colocated.size() >= all.size()) {
    // Two primaries lose their majority with either host, even if each has its own.
    const bool are_apart = colocated.size() == 1;
    const std::string add_third =
        cluster.advise("add a third primary, on a third host",
                       "add a third shard; or, if the service fails over by its own means, run doctor with --accept "
                       "cluster.hosts");
    return warn(fmt::format("{} of {} primaries are on {}", colocated.size(), all.size(), host),
                "if that host fails, no majority of the primaries is left, and no failover is possible",
                are_apart ? add_third : fix);
  }
  Names together;
  bool reported = false;
  for (const NodeView& node : cluster.primaries) {
    const KnownNode* const primary = node.itself();
    if (primary == nullptr) continue;
    reported = true;
    const auto is_its_replica = [&](const KnownNode& other) { return other.primary == primary->id; };
    const auto is_remote_replica = [&](const KnownNode& other) {
      return is_its_replica(other) && other.host != primary->host;
    };
    if (std::ranges::any_of(node.nodes, is_its_replica) && std::ranges::none_of(node.nodes, is_remote_replica)) {
      together.push_back(node.at.display);
    }
  }
  if (!reported) return refused(cluster, "NODES");
  if (together.empty()) return ok("no host has a majority of the primaries, or a primary and all its replicas");
  return warn("on one host with all their replicas: " + listed(together),
              "if that host fails, no replica can take over from them", fix);
}

// Reads a setting at every primary. Returns each value that was found, with the primaries that have it.
std::map<std::string, Names> setting(Cluster& cluster, const std::string& name) {
  std::map<std::string, Names> values;
  for (const Member& member : cluster.members) {
    if (!member.probe) continue;
    if (const auto value = member.probe->config(name)) values[*value].push_back(member.context->server());
  }
  return values;
}

// Returns the Probe of the first primary that was examined, or null if none was.
Probe* first_probe(Cluster& cluster) {
  const auto found =
      std::ranges::find_if(cluster.members, [](const Member& member) { return member.probe != nullptr; });
  return found == cluster.members.end() ? nullptr : found->probe.get();
}

Verdict no_setting(Cluster& cluster) {
  const Probe* const probe = first_probe(cluster);
  if (probe == nullptr) return unknown("no primary can be reached");
  Verdict verdict = probe->unknown();
  // If Verdict::rule is set, the report omits the verdict's own fix. This fix must be printed, so clear the rule.
  verdict.rule.clear();
  return verdict;
}

Verdict coverage(Cluster& cluster) {
  auto values = setting(cluster, "cluster-require-full-coverage");
  if (values.empty()) return no_setting(cluster);
  if (!values.contains("yes"))
    return ok("a failed primary does not stop the others (cluster-require-full-coverage no)");
  return warn("cluster-require-full-coverage is yes at " + listed(values["yes"]),
              "when one primary fails, all nodes refuse all requests until its replica has taken over: short leases "
              "expire in the whole cluster",
              "on every node, " + first_probe(cluster)->advise_settings({"cluster-require-full-coverage no"}));
}

Verdict failover(Cluster& cluster) {
  Millis longest{0};
  for (const auto& [value, at] : setting(cluster, "cluster-node-timeout")) {
    longest = std::max(longest, Millis(to_integer(value).value_or(0)));
  }
  if (longest == 0ms) return no_setting(cluster);
  // Nodes suspect that a primary has failed after cluster-node-timeout, and need up to half of that time again to tell
  // each other.
  const Millis ttl = cluster.options.ttl, lasts = longest * 3 / 2 + election_time;
  // This is the rule of "Choosing a ttl" in docs/usage.md, for a guard without stop_before.
  const Millis op_timeout = std::max(cluster.options.op_timeout, LeaseOptions{}.op_timeout_or_default());
  const Millis needed = (lasts + op_timeout) * 100 / 60;
  const std::string found =
      fmt::format("can take {} (cluster-node-timeout {}); the ttl is {}", show(lasts), show(longest), show(ttl));
  if (ttl >= needed) return ok(found);
  return warn(found, "leases on a failed primary can expire before its replica takes over",
              fmt::format("use a ttl of {} or more (more still with stop_before, or for redlease run), or a shorter "
                          "cluster-node-timeout on every node",
                          show(std::chrono::ceil<std::chrono::seconds>(needed))));
}

}  // namespace

void explore(Cluster& cluster, const std::stop_token& stop) {
  const Context& context = cluster.context;
  if (has_hash_tag(cluster.options.scratch_key)) {
    throw Failure(
        Exit::usage, "usage",
        "--scratch-key: on a cluster, use a name without braces, since each primary needs a key in its own slots");
  }
  std::vector<ServerConfig> at;
  const ServerConfig whole = server_config(context);
  for (const ServerConfig& seed : whole.cluster) at.push_back(server_config(*context.node(seed)));
  const Cancellation cancellation{
      deadline_in(std::min(cluster.context.timeout(node_query_timeout), cluster.options.limit)), stop};
  cluster.seeds = ask_nodes(at, cancellation);
  for (const NodeView& seed : cluster.seeds) {
    // Trust the node that knows the most primaries, since a node that has been cut off or reset knows fewer.
    if (!seed.error && (cluster.map == nullptr || seed.primaries().size() > cluster.map->primaries().size())) {
      cluster.map = &seed;
    }
  }
  if (cluster.map == nullptr) throw failure(*cluster.seeds.front().error);
  at.clear();
  for (const ServerConfig& primary : cluster.map->primaries()) {
    Member& member = cluster.members.emplace_back(Member{context.node(primary), cluster.options});
    at.push_back(server_config(*member.context));
    DoctorOptions& options = member.options;
    options.server_only = true;
    options.cluster = &context;
    options.scratch_is_free = options.scratch_key.empty();
    options.scratch_key = name_in(cluster.map->slots_of(primary), context.prefix(),
                                  options.scratch_is_free ? random_scratch_key() : options.scratch_key);
  }
  cluster.primaries =
      ask_nodes(at, {deadline_in(std::min(cluster.context.timeout(node_query_timeout), cluster.options.limit)), stop});
  cluster.title = fmt::format("a cluster with {} {}", at.size(), at.size() == 1 ? "primary" : "primaries");
}

std::span<const CheckOf<Cluster>> cluster_checks() {
  static constexpr std::array<CheckOf<Cluster>, 9> checks{
      {{"cluster.nodes", nodes},
       {"cluster.state", state, "nodes that are cut off from the others refuse all leases"},
       {"cluster.slots", slots, "leases in slots without a node are refused"},
       {"cluster.moves", moves},
       {"cluster.primaries", primaries, "an unreachable primary grants no leases"},
       {"cluster.replicas", replicas},
       {"cluster.hosts", hosts},
       {"cluster.coverage", coverage},
       {"cluster.failover", failover}}};
  return checks;
}

}  // namespace redlease::cli::doctor
