#pragma once
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace redlease::cli::doctor {

class Probe;

using Names = std::vector<std::string>;
/// The names with commas between them.
inline std::string listed(const Names& names) {
  std::string out;
  for (const std::string& name : names) out.append(out.empty() ? "" : ", ").append(name);
  return out;
}

/// From the best to the worst.
enum class Status : std::uint8_t { ok, unknown, warn, fail };

/// The result of one check. Commands in `fix` stand between backticks: for a shell if they begin with "redlease", else
/// for the server.
struct Verdict {
  Status status;
  std::string found;      ///< the figure
  std::string risk, fix;  ///< what can go wrong, in plain words, and what fixes it
  std::string rule{};     ///< unknown: the ACL rule that would let this user ask, if that is what is missing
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

/// One row of the table. The id is "group.what" and never changes: programs know it. `Subject` is what is looked at: an
/// Probe of one server, or several servers together.
template <class Subject>
struct CheckOf {
  std::string_view id;
  Verdict (*look)(Subject&);
  /// The risk that is reported while the status is `unknown`. Empty: the check is not essential, so `unknown` does not
  /// change the exit code.
  std::string_view stake{};
};
using Check = CheckOf<Probe>;

// The groups, each in a file of its own, in the order in which they are looked at.
std::span<const Check> topology_checks();
std::span<const Check> memory_checks();
std::span<const Check> durability_checks();
std::span<const Check> replica_checks();
std::span<const Check> node_checks();      ///< only if there are further servers
std::span<const Check> sentinel_checks();  ///< only if the URL names sentinels
std::span<const Check> permission_checks();
std::span<const Check> cluster_permission_checks();  ///< only at the nodes of a cluster
std::span<const Check> lease_checks();
std::span<const Check> key_checks();
std::span<const Check> clock_checks();
std::span<const Check> host_checks();

struct Finding {
  std::string_view id;
  Verdict verdict;
  bool essential;  ///< unknown, it keeps the deployment from being called clean
  bool accepted;   ///< the user knows of it: the exit code does not count it
};

}  // namespace redlease::cli::doctor
