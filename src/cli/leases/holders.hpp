#pragma once
// Reads and describes the holders in a LeaseInfo, so that ls, show, watch and trace can treat exclusive leases,
// semaphores and readers alike. The functions keep no state, so any thread may call them.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/lease_info.hpp"

namespace redlease::cli {

inline bool is_shared(const Share& share) noexcept { return share.kind != Share::Kind::exclusive; }
/// Whether the lease is held by readers or as a semaphore.
inline bool is_shared(const LeaseInfo& info) noexcept {
  return !info.holders.empty() && is_shared(info.holders.front().share);
}

/// Whether the name is closed because the server has lost a grant. `closed_because` completes a sentence about that.
bool has_lock_delay(const LeaseInfo&);
inline constexpr std::string_view closed_because =
    "because the server has lost a grant whose holder may not know that yet";

/// Returns the oldest holder. If the lease was released but its min_hold still keeps it busy, this returns the holder
/// that released it. If there is no such holder either, the result is empty except for the name's last fence.
LeaseInfo::Holder first_holder(const LeaseInfo&);
/// Returns the current holders, oldest first. There are none if the lease is free, or if it was released and only its
/// min_hold keeps it busy.
std::vector<LeaseInfo::Holder> holders_of(const LeaseInfo&);

/// Returns the fence that this holder was granted, or 0 if it has none. That is the case for another library's lock,
/// and for a lease that was acquired without a fence.
FencingToken own_fence(const LeaseInfo::Holder&) noexcept;
/// Returns the fence of the only holder. It is empty if there are several or none, or if the holder has no fence.
std::optional<FencingToken> sole_fence(const LeaseInfo&) noexcept;

/// How many permits all holders of a name have together, and which limit applies to them.
struct PermitUse {
  std::uint32_t held{0};
  std::uint32_t limit{0};  ///< the lowest limit that any holder has given, or 0 if there is no holder
  bool limits_differ{false};
  bool readers_only{true};

  /// Whether the holders disagree on the limit and this holder has the lowest, which is the one that applies.
  bool is_bound_by(const LeaseInfo::Holder& holder) const noexcept {
    return limits_differ && holder.share.limit == limit;
  }
};
PermitUse permit_use(const LeaseInfo&);

/// Names a holder as "host:pid (label)", or as "another client" if it is unknown. The text is safe for a terminal.
std::string holder_name(const LeaseInfo::Holder&);
/// Describes how a holder or waiter shares a lease with others, as in "reader", "slot 0, limit 4" or "2 permits, limit
/// 4". For an exclusive lease the text is empty.
std::string share_text(const Share&, std::optional<std::uint32_t> slot = {});
/// Returns share_text() in brackets, to append to a holder's name: " [reader]". It is empty for an exclusive lease.
std::string share_tag(const Share&, std::optional<std::uint32_t> slot = {});
/// Sums up the holders of a shared lease, as in "3 readers" or "2 holders with 3 of 4 permits".
std::string holders_summary(const LeaseInfo&);

}  // namespace redlease::cli
