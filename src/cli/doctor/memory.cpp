// The checks memory.*, which find out whether the server may evict leases, or refuse them for lack of memory.
#include <fmt/format.h>

#include <array>

#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {
namespace {

// The test lease need not exist. Other errors, as for a missing key or a full server, come only after these two checks.
bool may_bless(Probe& probe) {
  const std::optional<Reply> reply = probe.ask({"BLESS", "SET", probe.scratch_key(), "NO-EVICT"});
  return reply && reply->first_word() != "NOPERM" && !reply->text.starts_with("ERR unknown command");
}

Verdict policy(Probe& probe) {
  const auto limit = to_integer(probe.fact("maxmemory", "maxmemory"));
  if (!limit) return probe.unknown();
  if (*limit == 0) return ok("no maxmemory: nothing is evicted");
  const auto policy = probe.fact("maxmemory_policy", "maxmemory-policy");
  if (!policy) return probe.unknown();
  const std::string found = fmt::format("{} with a maxmemory of {}", *policy, show_bytes(*limit));
  if (*policy == "noeviction") return ok(found);
  const bool only_with_ttl = policy->starts_with("volatile-");
  if (!only_with_ttl && !policy->starts_with("allkeys-")) return unknown(found);
  const std::string remedy =
      "if this server is a cache, or its policy cannot be changed, move the leases as \"Moving to a new server\" in "
      "redlease's docs/server.md says. Only if you accept that all writes fail when memory is full: " +
      probe.advise_settings({"maxmemory-policy noeviction"});
  const bool has_bless = probe.info("blessed_keys").has_value();
  if (has_bless && may_bless(probe)) {
    return warn(found + "; leases are protected by BLESS",
                "when memory is full, the server may still evict a lease that has no fence, and the record of a write "
                "or a job, which can then run twice",
                remedy);
  }
  return fail(
      found,
      only_with_ttl
          ? "when memory is full, the server evicts keys with a ttl, and every lease is one: an evicted lease can "
            "have two holders"
          : "when memory is full, the server evicts any key: an evicted lease can have two holders",
      has_bless ? "give this user the permission +bless|set, with which leases protect themselves. Or, " + remedy
                : remedy);
}

Verdict evictions(Probe& probe) {
  const auto evicted = probe.number("evicted_keys");
  if (!evicted) return probe.unknown();
  if (*evicted == 0) return ok("none since the server started");
  const std::string reset = probe.config("maxmemory-policy") ? "`CONFIG RESETSTAT` resets this count"
                                                             : "ignore this count with --accept memory.evictions";
  return warn(counted(*evicted, "key") + " since the server started",
              "leases may have been evicted while their holders were still working",
              "see memory.policy; after that, " + reset);
}

Verdict free_memory(Probe& probe) {
  const auto limit = to_integer(probe.fact("maxmemory", "maxmemory"));
  if (!limit) return probe.unknown();
  if (*limit == 0) return ok("no maxmemory");
  const auto used = probe.number("used_memory");
  if (!used) return probe.unknown();
  const std::string found = fmt::format("{} of {} used", show_bytes(*used), show_bytes(*limit));
  if (*used < *limit / 10 * 9) return ok(found);
  return warn(found, "when memory is full, no lease is granted (OOM); renewals and releases still work",
              probe.advise("move other data elsewhere, or add memory to the machine and only then raise maxmemory",
                           "choose a larger node or plan"));
}

}  // namespace

std::span<const Check> memory_checks() {
  static constexpr std::array<Check, 3> checks{
      {{"memory.policy", policy, "a server that evicts keys can evict a held lease and grant it again"},
       {"memory.evictions", evictions},
       {"memory.free", free_memory}}};
  return checks;
}

}  // namespace redlease::cli::doctor
