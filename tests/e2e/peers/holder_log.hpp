#pragma once
// Who took himself for the holder, and when: the lines that contenders of all languages write (bench/peers/README.md).
#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace redlease::inline v0 {

struct HolderLog {
  std::map<pid_t, int> sections;        ///< how often each was inside
  std::vector<std::string> violations;  ///< two at once, or a lock that was deleted before its time
};

/// A holder's time ends when he says so, or when his lock is no longer valid by his own account: who was paused or
/// killed inside is out by then. Throws std::runtime_error for a line that is none.
HolderLog check_holder_log(const std::string& lines);

/// Who wrote the last whole line, if it says that he is inside; otherwise 0.
pid_t last_inside(const std::string& lines);

}  // namespace redlease::inline v0
