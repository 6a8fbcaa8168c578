// The checks durability.*, which find out what the server loses in a restart, and whether disk errors block writes.
#include <fmt/format.h>

#include <array>
#include <chrono>

#include "cli/base/quantity.hpp"
#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {
namespace {

constexpr std::string_view forgets =
    "a restart loses leases whose holders are still working, so a lease can have two holders";
// This advice ends with --accept because the warning never goes away: INFO does not show whether a managed service
// keeps data durable by its own means.
constexpr std::string_view managed_durability =
    "turn on its durability or append-only option. If it has none, run two replicas with automatic failover, and use "
    "--acks 1 (ClientOptions::acks). Let your resources check the fencing token, and then run doctor with --accept "
    "durability.persistence";
constexpr std::string_view managed_disk = "report the failed write to your provider";

Verdict persistence(Probe& probe) {
  const auto aof = probe.fact("aof_enabled", "appendonly");
  if (!aof) return probe.unknown();
  const bool on = *aof == "1" || *aof == "yes";
  if (!on && *aof != "0" && *aof != "no") return unknown("the append-only file is '" + *aof + "'");
  if (!on) {
    const std::string own = fmt::format(
        "`CONFIG SET appendonly yes`, {}. Editing the configuration file and restarting instead empties the server",
        keep_append_only);
    const std::string fix = probe.advise(own, managed_durability);
    const auto save = probe.config("save");
    if (!save) {
      return warn("no append-only file; the snapshot settings are unknown: " + probe.last_error(), std::string(forgets),
                  fix);
    }
    if (save->empty()) return fail("none: no append-only file, no snapshots", std::string(forgets), fix);
    return warn(fmt::format("snapshots only (save {}), no append-only file", *save),
                "a crash undoes every grant and release since the last snapshot: " + std::string(forgets), fix);
  }
  const auto fsync = probe.config("appendfsync");
  if (!fsync) return probe.unknown("an append-only file; appendfsync is unknown: ");
  const std::string found = fmt::format("an append-only file, appendfsync {}", *fsync);
  const std::optional<Names> missing = probe.missing_for_durability();
  if (!missing) return probe.unknown(found + "; ");
  if (missing->empty()) return ok(found);
  const std::string risk = "a crash of the machine loses up to half a minute of leases: " + std::string(forgets);
  if (*fsync != "no" && probe.config("no-appendfsync-on-rewrite") == "yes") {
    return warn(found + ", but not while the server saves (no-appendfsync-on-rewrite yes)", risk,
                probe.advise_settings({"no-appendfsync-on-rewrite no"}));
  }
  if (*fsync == "always") {
    return warn(fmt::format("{}, but io-threads {}", found, probe.config("io-threads").value_or("")),
                "with I/O threads, the server may grant a lease before it is on disk, so after a crash of the machine "
                "a lease can have two holders",
                probe.advise_settings(*missing));
  }
  if (*fsync == "everysec") {
    Verdict verdict = ok(found + ": a crash of the server or of its machine loses up to two seconds");
    verdict.risk = "after such a crash, the leases of the last two seconds may be granted a second time";
    verdict.fix = probe.advise_settings(*missing) + "; this costs a disk write for each lease";
    return verdict;
  }
  if (*fsync != "no") return unknown(found);
  return warn(found, risk, probe.advise_settings({"appendfsync everysec"}) + "; appendfsync always is safer still");
}

Verdict disk(Probe& probe) {
  const auto snapshot = probe.info("rdb_last_bgsave_status"), log = probe.info("aof_last_write_status");
  const auto bad = [](const std::optional<std::string>& status) { return status && *status != "ok"; };
  const auto aof = probe.fact("aof_enabled", "appendonly");
  // An old write error stays in INFO after the append-only file has been switched off, and is harmless then.
  if (bad(log) && aof != "0" && aof != "no") {
    return fail(
        "the last write to the append-only file failed",
        "the server refuses all writes (MISCONF): no lease is granted or renewed",
        probe.advise(
            "free disk space or fix the permissions of the server's data directory; the server then recovers by itself",
            managed_disk));
  }
  if (bad(snapshot)) {
    const auto stops = probe.config("stop-writes-on-bgsave-error"), save = probe.config("save");
    const bool refuses = stops == "yes" && save && !save->empty();
    const bool goes_on = stops == "no" || (save && save->empty());
    const std::string fix = probe.advise(
        "free disk space or fix the permissions of the server's data directory, then `BGSAVE`", managed_disk);
    if (refuses) {
      return fail("the last snapshot failed, and stop-writes-on-bgsave-error is yes",
                  "the server refuses all writes (MISCONF): no lease is granted or renewed", fix);
    }
    if (goes_on) {
      return warn("the last snapshot failed, but writes are still accepted",
                  "a restart loses everything since the last good snapshot", fix);
    }
    return warn("the last snapshot failed",
                "unless stop-writes-on-bgsave-error is no, the server refuses all writes (MISCONF)", fix);
  }
  if (!snapshot) return probe.unknown();
  return ok("no disk errors");
}

Verdict restart(Probe& probe) {
  const auto uptime = probe.number("uptime_in_seconds");
  if (!uptime) return probe.unknown();
  const std::chrono::seconds up{*uptime};
  if (up >= probe.options().ttl) return ok("up for " + show(up));
  return warn("up for " + show(up) + ": less than the ttl",
              "the server may have lost leases from before the restart whose holders are still working",
              fmt::format("wait another {} before you rely on leases, and see durability.persistence",
                          show(std::chrono::ceil<std::chrono::seconds>(probe.options().ttl - up))));
}

}  // namespace

std::span<const Check> durability_checks() {
  static constexpr std::array<Check, 3> checks{
      {{"durability.persistence", persistence, "a server that loses its leases in a restart can grant them twice"},
       {"durability.disk", disk},
       {"durability.restart", restart}}};
  return checks;
}

}  // namespace redlease::cli::doctor
