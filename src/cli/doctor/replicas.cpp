// The checks replication.*, which find out whether a failover can lose leases.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {
namespace {

constexpr std::string_view cut_off =
    "a primary that is cut off keeps granting leases that the promoted replica never receives, so a lease can have two "
    "holders";
constexpr std::string_view acks =
    "ClientOptions::acks makes clients wait until replicas have the lease, so that a failover rarely loses it";
// A primary that has been replaced lacks its replicas too, and must not be made to accept writes again.
constexpr std::string_view find_replicas =
    "check whether a failover has replaced this primary. If so, use the new one. If not, bring the replicas back";
constexpr std::string_view upgrade =
    "upgrade to Redis 7.0 or newer or to Valkey, which apply min-replicas-to-write to scripts as well";

// Whether the server applies min-replicas-to-write to scripts, and so to leases. While the server has too few replicas,
// we test that directly, with a script that attempts a harmless write. Otherwise we check whether the Lua function
// redis.acl_check_cmd exists, because it was added in the same version of Redis that began to apply the setting to
// scripts. Returns nothing if there is no reply.
std::optional<bool> scripts_obey(Probe& probe, bool replicas_are_missing) {
  const std::string key = probe.scratch_key();
  const auto reply = replicas_are_missing ? probe.ask({"EVAL",
                                                       "local r = redis.pcall('SET', KEYS[1], '', 'XX') return type(r) "
                                                       "== 'table' and r.err and r.err:find('NOREPLICAS') and 1 or 0",
                                                       "1", key})
                                          : probe.ask({"EVAL", "return redis.acl_check_cmd and 1 or 0", "0"});
  if (!reply) return std::nullopt;
  // If the server has refused the script, return true, which causes no warning here. The check acl.lease reports that
  // refusal.
  return reply->kind != Reply::Kind::integer || reply->integer == 1;
}

Verdict replicas(Probe& probe) {
  const auto role = probe.info("role");
  const auto count = probe.number("connected_slaves");
  if (!role || !count) return probe.unknown();
  if (*role != "master") return unknown("not a primary");
  const auto wanted = to_integer(probe.config("min-replicas-to-write"));
  const auto good = probe.number("min_slaves_good_slaves");  // INFO has this only if writes require replicas
  // Without CONFIG the required number is unknown, but it is at least one.
  const bool missing = good && *good < wanted.value_or(1);
  if (*count == 0 && !missing) return ok("no replicas, so no failover");
  const auto obeyed = scripts_obey(probe, missing);
  if (!obeyed) return probe.unknown();
  if (missing) {
    const std::string found = wanted ? fmt::format("{} of the {} that min-replicas-to-write requires", *good, *wanted)
                                     : "none of the replicas that min-replicas-to-write requires";
    if (!*obeyed) {
      return warn(found + ", and leases are granted anyway: this server lets scripts write", std::string(cut_off),
                  fmt::format("{}. Then {}", find_replicas, upgrade));
    }
    return fail(found, "the server refuses all writes (NOREPLICAS): nothing is granted, renewed or released",
                std::string(find_replicas));
  }
  const std::string replicas = counted(*count, "replica");
  if (!wanted && !good) {
    probe.config("min-replicas-to-write");  // makes last_error() say why this setting is unknown
    return probe.unknown(replicas + "; ");
  }
  if (!*obeyed) {
    return warn(replicas + ", and this server does not apply min-replicas-to-write to scripts, which leases use",
                std::string(cut_off), std::string(upgrade));
  }
  if (good) {
    Verdict verdict =
        ok(replicas +
           ", and writes need some of them (min-replicas-to-write); a failover may still lose the newest leases");
    verdict.risk = "replication is asynchronous: if a failover loses a lease, there are two holders";
    verdict.fix = acks;
    return verdict;
  }
  return warn(
      replicas + (*wanted > 0 ? ", and min-replicas-max-lag is 0, which switches min-replicas-to-write off"
                              : ", and min-replicas-to-write is 0"),
      std::string(cut_off),
      fmt::format(
          "{}. Run two or more replicas, so that one may fail. This makes a lost lease rarer, not impossible. {}",
          probe.advise_settings({"min-replicas-to-write 1", "min-replicas-max-lag 10"}), acks));
}

// A value of a setting that endangers leases at a replica or in a failover. "Replication" in docs/server.md lists them.
struct UnsafeSetting {
  std::string_view name;
  std::string_view value;
  std::string_view safe_value;  // the default of Redis and Valkey
  std::string_view risk;
};

constexpr std::string_view empty_after_copy =
    "a replica deletes its data before it has the primary's copy, so if the primary fails meanwhile, a lease can have "
    "two holders";
constexpr std::array<UnsafeSetting, 6> unsafe_settings{{
    {"replica-read-only", "no", "yes",
     "a replica, such as a former primary, grants and renews leases by itself, so a lease can have two holders"},
    {"replica-ignore-maxmemory", "no", "yes",
     "a full replica can drop a lease and still confirm it, so after a failover that lease can have two holders"},
    {"repl-diskless-load", "flushdb", "disabled", empty_after_copy},
    {"repl-diskless-load", "flush-before-load", "disabled", empty_after_copy},  // Valkey's name for flushdb
    {"cluster-replica-validity-factor", "0", "10",
     "a replica that has restarted without its data can be promoted, so a lease can have two holders"},
    {"cluster-allow-reads-when-down", "yes", "no",
     "clients stay at a former primary that is cut off from its cluster, where holders lose their leases, acquires "
     "fail, and a held lease can look free"},
}};

// Most of these settings take effect only at a replica. They are read at the primary, because doctor does not visit
// replicas, and because a failover turns the primary into one.
Verdict settings(Probe& probe) {
  Names found, risks, fixes;
  bool is_any_reported = false;
  for (const UnsafeSetting& setting : unsafe_settings) {
    if (setting.name.starts_with("cluster-") && probe.options().cluster == nullptr) continue;
    const auto value = probe.config(std::string(setting.name));
    if (value) is_any_reported = true;
    if (value != setting.value) continue;
    found.push_back(fmt::format("{} {}", setting.name, setting.value));
    risks.emplace_back(setting.risk);
    fixes.push_back(fmt::format("{} {}", setting.name, setting.safe_value));
  }
  if (!is_any_reported) return probe.unknown();
  if (found.empty()) return ok("no unsafe setting found; replicas are not checked");
  return warn(listed(found), fmt::format("{}", fmt::join(risks, "; ")),
              "at the primary and at every replica, " + probe.advise_settings(fixes));
}

}  // namespace

std::span<const Check> replica_checks() {
  static constexpr std::array<Check, 2> checks{
      {{"replication.replicas", replicas}, {"replication.settings", settings}}};
  return checks;
}

}  // namespace redlease::cli::doctor
