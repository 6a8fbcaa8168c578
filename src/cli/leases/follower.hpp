#pragma once
// Polls a changing set of leases for `redlease watch` and `redlease trace`. A Follower is not thread-safe, and blocks
// its caller while it asks the server.
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/leases/lease_scan.hpp"

namespace redlease::cli {

/// Repeatedly inspects the keys that the user has named, and those that match a pattern and are held or waited for.
class Follower {
 public:
  /// A pattern without wildcards is treated as a name. A scan that is still running at `end` is cut short.
  Follower(const Context&, Client&, const std::vector<std::string>& names, const std::optional<std::string>& pattern,
           Deadline end);

  /// Inspects all followed keys once. Before that it may scan for new keys that match the pattern, but so rarely that
  /// scans take at most a twentieth of the time. Throws Failure.
  std::vector<Look> round(const std::stop_token&);

 private:
  void find(const std::stop_token&);

  const Context& context_;
  Client& client_;
  const Deadline end_;
  std::set<std::string> named_, followed_;
  std::vector<std::string> free_;  // keys that match the pattern and were last seen free; the next scan drops them
  std::optional<std::string> pattern_;
  Deadline next_find_{Deadline::min()};
};

/// Returns the current time in UTC, in the form "2026-03-01T12:30:05.042Z".
std::string utc_now();

}  // namespace redlease::cli
