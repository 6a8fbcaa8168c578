#include "cli/leases/holders.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "cli/base/participant.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/text.hpp"

namespace redlease::cli {

LeaseInfo::Holder first_holder(const LeaseInfo& info) {
  if (is_shared(info)) return info.holders.front();
  LeaseInfo::Holder first = info.holders.empty() ? LeaseInfo::Holder() : info.holders.front();
  first.fence = info.fence;
  return first;
}

std::vector<LeaseInfo::Holder> holders_of(const LeaseInfo& info) {
  if (!info.held || info.released) return {};
  if (is_shared(info)) return info.holders;
  return {first_holder(info)};
}

FencingToken own_fence(const LeaseInfo::Holder& holder) noexcept {
  return holder.held_for ? holder.fence : FencingToken{};
}

std::optional<FencingToken> sole_fence(const LeaseInfo& info) noexcept {
  if (info.holders.size() != 1) return std::nullopt;
  const FencingToken fence = own_fence(info.holders.front());
  if (fence == FencingToken{}) return std::nullopt;
  return fence;
}

PermitUse permit_use(const LeaseInfo& info) {
  PermitUse use;
  for (const LeaseInfo::Holder& holder : holders_of(info)) {
    const Share& share = holder.share;
    if (use.held == 0) use.limit = share.limit;
    if (share.limit != use.limit) use.limits_differ = true;
    if (share.kind != Share::Kind::reader) use.readers_only = false;
    use.limit = std::min(use.limit, share.limit);
    use.held += share.permits;
  }
  return use;
}

bool has_lock_delay(const LeaseInfo& info) {
  return std::ranges::contains(info.holders, lock_delay_holder, &LeaseInfo::Holder::holder);
}

std::string holder_name(const LeaseInfo::Holder& holder) {
  return holder.holder.empty() ? "another client" : participant(holder.holder, holder.label);
}

std::string share_text(const Share& share, std::optional<std::uint32_t> slot) {
  if (!is_shared(share)) return "";
  if (share.kind == Share::Kind::reader) return "reader";
  if (slot) return fmt::format("slot {}, limit {}", *slot, share.limit);
  return fmt::format("{}, limit {}", counted(share.permits, "permit"), share.limit);
}

std::string share_tag(const Share& share, std::optional<std::uint32_t> slot) {
  return is_shared(share) ? fmt::format(" [{}]", share_text(share, slot)) : "";
}

std::string holders_summary(const LeaseInfo& info) {
  const PermitUse use = permit_use(info);
  const auto count = std::ssize(info.holders);
  if (use.readers_only) return counted(count, "reader");
  return fmt::format("{} with {} of {}", counted(count, "holder"), use.held, counted(use.limit, "permit"));
}

}  // namespace redlease::cli
