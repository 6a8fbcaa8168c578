#pragma once
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/input/exit_code.hpp"
#include "cli/leases/lease_scan.hpp"

namespace redlease::cli {

/// Looks repeatedly at named keys, and at keys that match a pattern and are held or waited for.
class Follower {
 public:
  /// A pattern without wildcards is treated as a name.
  Follower(const Context&, Client&, const std::vector<std::string>& names, const std::optional<std::string>& pattern);

  /// Looks once at all followed keys. Before that it may scan for new keys that match the pattern; scans take at most a
  /// twentieth of the time. Throws Failure.
  std::vector<Look> round(const std::stop_token&);

 private:
  void find(const std::stop_token&);

  const Context& context_;
  Client& client_;
  std::set<std::string> named_, followed_;
  std::vector<std::string> free_;  // at the last look: found by the pattern, and followed until the next scan
  std::optional<std::string> pattern_;
  Deadline next_find_{Deadline::min()};
};

/// "2026-03-01T12:30:05.042Z"
std::string utc_now();

}  // namespace redlease::cli
