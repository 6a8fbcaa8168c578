#include "cli/leases/changes.hpp"

#include <unordered_set>

#include "cli/leases/holders.hpp"

namespace redlease::cli {
namespace {

// A grant is known by its fence. Holders without one cannot be told apart.
std::unordered_set<FencingToken> fences_of(const std::vector<LeaseInfo::Holder>& holders) {
  std::unordered_set<FencingToken> fences;
  for (const LeaseInfo::Holder& holder : holders) fences.insert(own_fence(holder));
  return fences;
}

}  // namespace

std::string_view name_of(ChangeKind kind) noexcept {
  switch (kind) {
    case ChangeKind::held: return "held";
    case ChangeKind::acquired: return "acquired";
    case ChangeKind::released: return "released";
    case ChangeKind::expired: return "expired";
    case ChangeKind::handed_over: return "handed_over";
    case ChangeKind::closed: return "closed";
    case ChangeKind::waiting: return "waiting";
  }
  return "?";
}

std::vector<Change> changes(const LeaseInfo* before, const LeaseInfo& now, Millis elapsed) {
  const LeaseInfo free;
  const LeaseInfo& last = before != nullptr ? *before : free;
  const std::vector<LeaseInfo::Holder> previous = holders_of(last), current = holders_of(now);
  const auto previous_fences = fences_of(previous), current_fences = fences_of(current);
  std::vector<Change> out;
  for (const LeaseInfo::Holder& holder : previous) {
    if (current_fences.contains(own_fence(holder))) continue;
    const bool expired = holder.remaining && elapsed >= *holder.remaining;
    out.push_back({expired ? ChangeKind::expired : ChangeKind::released, holder, last.waiters});
  }
  const bool exclusive = !is_shared(last) && !is_shared(now);
  for (const LeaseInfo::Holder& holder : current) {
    if (previous_fences.contains(own_fence(holder))) continue;
    if (exclusive && !out.empty() && out.back().kind == ChangeKind::released) {
      out.back() = {ChangeKind::handed_over, holder, now.waiters, previous.front()};
    } else {
      out.push_back({before == nullptr ? ChangeKind::held : ChangeKind::acquired, holder, now.waiters});
      out.back().may_be_data = now.may_be_data;
    }
  }
  if (has_lock_delay(now)) {
    if (!has_lock_delay(last)) out.push_back({ChangeKind::closed, now.holders.back(), now.waiters});
  } else if (before != nullptr && out.empty() && now.released && now.fence != last.fence) {
    // The lease was acquired and released again between the two inspections.
    out.push_back({ChangeKind::released, first_holder(now), now.waiters});
  }
  if (now.waiters != last.waiters) out.push_back({ChangeKind::waiting, first_holder(now), now.waiters});
  return out;
}

}  // namespace redlease::cli
