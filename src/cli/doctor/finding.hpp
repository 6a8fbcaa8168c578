#pragma once
// The types that all of doctor's checks share. A check is a function that examines one aspect of a deployment and
// returns a Verdict. doctor.cpp runs the checks, and turns each Verdict into a Finding for the report. These are plain
// values, which any thread may make.
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace redlease::cli::doctor {

/// The advice that follows `CONFIG SET appendonly yes`. A server that starts with this setting loads only its
/// append-only file, so the setting must not be in the configuration before that file is complete.
inline constexpr std::string_view keep_append_only =
    "wait until INFO shows that the AOF rewrite has ended without an error, and only then CONFIG REWRITE to keep it";
/// The advice for a server at which the command FAILOVER does not finish.
inline constexpr std::string_view abort_failover =
    "if a FAILOVER is stuck (see master_failover_state in INFO), run FAILOVER ABORT, and check that only one server is "
    "a primary";

class Probe;

using Names = std::vector<std::string>;
/// Joins the names with commas.
inline std::string listed(const Names& names) {
  std::string out;
  for (const std::string& name : names) out.append(out.empty() ? "" : ", ").append(name);
  return out;
}

/// How a check turned out. The values are ordered from best to worst, and the report sorts by that order.
enum class Status : std::uint8_t { ok, unknown, warn, fail };

/// The result of one check. Commands in `fix` are enclosed in backticks. Those that begin with "redlease" are meant for
/// a shell, and all others for the server.
struct Verdict {
  Status status;
  std::string found;   ///< what the check has observed or measured
  std::string risk;    ///< what can go wrong as a result, in plain words
  std::string fix;     ///< what the user can do about it
  std::string rule{};  ///< the missing ACL rule, if the status is `unknown` because a command was denied
  bool operator==(const Verdict&) const = default;
};

inline Verdict ok(std::string found) { return {Status::ok, std::move(found), {}, {}}; }
inline Verdict unknown(std::string why) { return {Status::unknown, std::move(why), {}, {}}; }
inline Verdict warn(std::string found, std::string risk, std::string fix) {
  return {Status::warn, std::move(found), std::move(risk), std::move(fix)};
}
inline Verdict fail(std::string found, std::string risk, std::string fix) {
  return {Status::fail, std::move(found), std::move(risk), std::move(fix)};
}

/// One check. Its id has the form "group.what" and must never change, because users' scripts rely on it. `Subject` is
/// what the check examines: the Probe of one server, a Quorum or a Cluster.
template <class Subject>
struct CheckOf {
  std::string_view id;
  Verdict (*run)(Subject&);
  /// The risk to report if the status is `unknown`. A check that has this text is called essential: only for such
  /// checks does an `unknown` result change doctor's exit code.
  std::string_view risk_if_unknown{};
};
using Check = CheckOf<Probe>;

// Each of these functions returns one group of checks. checks_of_server() in doctor.cpp decides their order.
std::span<const Check> topology_checks();
std::span<const Check> memory_checks();
std::span<const Check> durability_checks();
std::span<const Check> replica_checks();
std::span<const Check> node_checks();      ///< run only if --node names further servers
std::span<const Check> sentinel_checks();  ///< run only if the URL names sentinels
std::span<const Check> permission_checks();
std::span<const Check> cluster_permission_checks();  ///< run only on the nodes of a cluster
std::span<const Check> lease_checks();
std::span<const Check> key_checks();
std::span<const Check> clock_checks();
std::span<const Check> host_checks();

struct Finding {
  std::string_view id;
  Verdict verdict;
  bool essential;  ///< whether an `unknown` result of this check changes the exit code
  bool accepted;   ///< whether --accept keeps this finding out of the exit code; never true for a failure
};

}  // namespace redlease::cli::doctor
