#pragma once
// Checks the log in which the contenders record when they believed that they held the lock. bench/peers/README.md
// describes its lines.
#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace redlease::inline v0 {

struct HolderLog {
  std::map<pid_t, int> hold_counts;     ///< how often each process held the lock
  std::vector<std::string> violations;  ///< two holders at once, or a lock that was deleted while valid
};

/// Counts the holds in the log, and finds the violations. A hold ends when the holder logs its release, or else at the
/// deadline that it logged. So a paused or killed process stops counting as a holder at that deadline. Throws
/// std::runtime_error for a malformed line.
HolderLog check_holder_log(const std::string& lines);

/// Returns the process that wrote the last complete line, if that line says that it holds the lock. Otherwise returns
/// 0.
pid_t last_holder(const std::string& lines);

}  // namespace redlease::inline v0
