#include "roll.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>

namespace redlease::inline v0 {
namespace {

struct Claim {
  pid_t who{};
  std::int64_t from{}, until{};
};

struct Line {
  std::string what;
  Claim claim;
};

Line parse(const std::string& text) {
  std::istringstream words(text);
  Line line;
  words >> line.what >> line.claim.who >> line.claim.from;
  if (line.what == "in") words >> line.claim.until;
  if (!words || (line.what != "in" && line.what != "out" && line.what != "robbed")) {
    throw std::runtime_error("not a line of a contender: " + text);
  }
  return line;
}

void leave(Claim& claim, std::int64_t now) { claim.until = std::min(claim.until, now); }

// In the order in which they begin, each is compared with the one before it that ends last.
std::vector<std::string> overlaps(std::vector<Claim> claims) {
  std::erase_if(claims, [](const Claim& claim) { return claim.from >= claim.until; });
  std::sort(claims.begin(), claims.end(), [](const Claim& a, const Claim& b) { return a.from < b.from; });
  std::vector<std::string> violations;
  const Claim* last = nullptr;
  for (const Claim& claim : claims) {
    if (last != nullptr && claim.from < last->until && claim.who != last->who) {
      violations.push_back(std::to_string(claim.who) + " came in at " + std::to_string(claim.from) + " while " +
                           std::to_string(last->who) + " was inside from " + std::to_string(last->from) + " to " +
                           std::to_string(last->until));
    }
    if (last == nullptr || claim.until > last->until) last = &claim;
  }
  return violations;
}

}  // namespace

Roll judge_roll(const std::string& lines) {
  Roll roll;
  std::vector<Claim> claims;
  std::map<pid_t, std::size_t> open;  // where the claim of each is that has not left
  std::vector<std::string> robbed;
  std::istringstream in(lines);
  for (std::string text; std::getline(in, text);) {
    const auto [what, claim] = parse(text);
    const auto before = open.find(claim.who);
    if (what == "in") {
      if (before == open.end()) {
        ++roll.sections[claim.who];
      } else {
        leave(claims[before->second], claim.from);  // extended: the new claim goes on from there
      }
      open[claim.who] = claims.size();
      claims.push_back(claim);
    } else if (what == "out" && before != open.end()) {
      leave(claims[before->second], claim.from);
      open.erase(before);
    } else if (what == "robbed") {
      robbed.push_back("the lock of " + std::to_string(claim.who) + " was deleted before its time, as it found at " +
                       std::to_string(claim.from));
    }
  }
  roll.violations = overlaps(std::move(claims));
  roll.violations.insert(roll.violations.end(), robbed.begin(), robbed.end());
  return roll;
}

pid_t last_inside(const std::string& lines) {
  const auto end = lines.rfind('\n');
  if (end == lines.npos || end == 0) return 0;
  const auto before = lines.rfind('\n', end - 1);
  const auto begin = before == lines.npos ? 0 : before + 1;
  const Line line = parse(lines.substr(begin, end - begin));
  return line.what == "in" ? line.claim.who : 0;
}

}  // namespace redlease::inline v0
