#include "merged_info.hpp"

#include <algorithm>
#include <functional>
#include <map>

#include "main_holder.hpp"
#include "vote_count.hpp"

namespace redlease::inline v0::detail {

Result<LeaseInfo> merged(std::vector<Result<LeaseInfo>> each, const QuorumNodes& nodes, std::string_view key) {
  const std::size_t majority = majority_of(each.size());
  std::vector<const LeaseInfo*> known, held;
  Ballot ballot(each.size());
  NodeErrors errors(nodes);
  for (std::size_t i = 0; i < each.size(); ++i) {
    if (!each[i].has_value()) {
      ballot.record(i, Ballot::Vote::unavailable);
      errors.set(i, each[i].error());
      continue;
    }
    ballot.record(i, Ballot::Vote::yes);
    known.push_back(&each[i].value());
    if (known.back()->held) held.push_back(known.back());
  }
  if (known.size() < majority) return named("inspect", key, errors.all(ballot, "answered"));

  // A majority stores the fence of the last grant, and less than a majority may store a higher one.
  std::ranges::sort(known, std::greater<>(), [](const LeaseInfo* info) { return info->fence; });
  FencingToken fence = known[majority - 1]->fence;
  LeaseInfo info;
  const std::size_t free = known.size() - held.size();
  if (free < majority) {
    const auto same = [](const LeaseInfo& one, const LeaseInfo& other) {
      return one.holder == other.holder && one.label == other.label;
    };
    info = main_holder(held, majority - free, same);
    // Renewals may have put the lease back at a few servers with a higher fence, since others had asked for it there.
    std::map<FencingToken, std::size_t> fences;
    for (const LeaseInfo* one : held) {
      if (same(*one, info)) ++fences[one->fence];
    }
    const auto fewer = [](const auto& one, const auto& other) { return one.second < other.second; };
    fence = std::ranges::max_element(fences, fewer)->first;  // of several, the lowest
    // A server that got the lease late, or had it put back, counts from then.
    for (const LeaseInfo* one : held) {
      if (same(*one, info) && one->fence == fence) info.held_for = std::max(info.held_for, one->held_for);
    }
  }
  info.fence = fence;
  return info;
}

}  // namespace redlease::inline v0::detail
