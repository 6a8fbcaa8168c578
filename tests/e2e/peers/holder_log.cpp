#include "holder_log.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>

namespace redlease::inline v0 {
namespace {

struct Hold {
  pid_t who{};
  std::int64_t from{}, until{};
};

struct Line {
  std::string what;
  Hold hold;
};

Line parse(const std::string& text) {
  std::istringstream words(text);
  Line line;
  words >> line.what >> line.hold.who >> line.hold.from;
  if (line.what == "in") words >> line.hold.until;
  if (!words || (line.what != "in" && line.what != "out" && line.what != "lost_lease")) {
    throw std::runtime_error("not a line of a contender: " + text);
  }
  return line;
}

void leave(Hold& hold, std::int64_t now) { hold.until = std::min(hold.until, now); }

// Returns a message for each hold that overlaps an earlier hold of another process. It sorts the holds by their start,
// and compares each with the earlier hold that ends last.
std::vector<std::string> overlaps(std::vector<Hold> holds) {
  std::erase_if(holds, [](const Hold& hold) { return hold.from >= hold.until; });
  std::sort(holds.begin(), holds.end(), [](const Hold& a, const Hold& b) { return a.from < b.from; });
  std::vector<std::string> violations;
  const Hold* last = nullptr;
  for (const Hold& hold : holds) {
    if (last != nullptr && hold.from < last->until && hold.who != last->who) {
      violations.push_back(std::to_string(hold.who) + " came in at " + std::to_string(hold.from) + " while " +
                           std::to_string(last->who) + " was inside from " + std::to_string(last->from) + " to " +
                           std::to_string(last->until));
    }
    if (last == nullptr || hold.until > last->until) last = &hold;
  }
  return violations;
}

}  // namespace

HolderLog check_holder_log(const std::string& lines) {
  HolderLog holder_log;
  std::vector<Hold> holds;
  std::map<pid_t, std::size_t> open;  // for each process that has not released, the index of its hold
  std::vector<std::string> lost_early;
  std::istringstream in(lines);
  for (std::string text; std::getline(in, text);) {
    const auto [what, hold] = parse(text);
    const auto before = open.find(hold.who);
    if (what == "in") {
      if (before == open.end()) {
        ++holder_log.hold_counts[hold.who];
      } else {
        leave(holds[before->second], hold.from);  // the lock was extended, so a new hold starts here
      }
      open[hold.who] = holds.size();
      holds.push_back(hold);
    } else if (what == "out" && before != open.end()) {
      leave(holds[before->second], hold.from);
      open.erase(before);
    } else if (what == "lost_lease") {
      lost_early.push_back("the lock of " + std::to_string(hold.who) + " was deleted before its time, as it found at " +
                           std::to_string(hold.from));
    }
  }
  holder_log.violations = overlaps(std::move(holds));
  holder_log.violations.insert(holder_log.violations.end(), lost_early.begin(), lost_early.end());
  return holder_log;
}

pid_t last_holder(const std::string& lines) {
  const auto end = lines.rfind('\n');
  if (end == lines.npos || end == 0) return 0;
  const auto before = lines.rfind('\n', end - 1);
  const auto begin = before == lines.npos ? 0 : before + 1;
  const Line line = parse(lines.substr(begin, end - begin));
  return line.what == "in" ? line.hold.who : 0;
}

}  // namespace redlease::inline v0
