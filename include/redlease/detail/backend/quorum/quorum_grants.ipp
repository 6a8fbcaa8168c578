#include "redlease/detail/backend/quorum/quorum_grants.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace redlease::inline v0::detail {

void QuorumGrants::put(std::string_view token, Grant grant, Deadline now) {
  const MutexLock lock(mutex_);
  if (grants_.size() >= sweep_at_) {
    // With a transparent hash, std::erase_if would not compile in the debug mode of libstdc++ 16.
    for (auto each = grants_.begin(); each != grants_.end();)
      each = each->second.until <= now ? grants_.erase(each) : std::next(each);
    sweep_at_ = std::max<std::size_t>(64, 2 * grants_.size());
  }
  grants_.insert_or_assign(std::string(token), std::move(grant));
}

QuorumGrants::Grant QuorumGrants::renewing(std::string_view token, Millis ttl, Deadline now) {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found == grants_.end() || found->second.until <= now) return {};
  Grant before = found->second;
  found->second.until = std::max(found->second.until, deadline_after(now, ttl));
  found->second.ordered_since = Deadline::min();
  return before;
}

void QuorumGrants::on_sent(std::string_view token, std::uint32_t servers) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found != grants_.end()) found->second.servers |= servers;
}

void QuorumGrants::on_unanswered(std::string_view token, std::uint32_t servers, Deadline refused_after,
                                 Deadline now) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found == grants_.end()) return;
  Unanswered& all = found->second.unanswered;
  if (now < all.refused_after) servers |= all.servers;
  all = {servers, Deadline::min(), std::max(all.refused_after, refused_after)};
}

void QuorumGrants::on_reply(std::string_view token, std::size_t server, bool has_lease) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found == grants_.end()) return;
  std::uint32_t& confirmed = found->second.confirmed;
  confirmed = has_lease ? confirmed | (1U << server) : confirmed & ~(1U << server);
}

void QuorumGrants::renewed(std::string_view token, std::uint32_t servers, Deadline sent) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found == grants_.end()) return;
  found->second.confirmed = servers;
  found->second.renewed = std::max(found->second.renewed, sent);
}

bool QuorumGrants::may_be_renewed_after(std::string_view token, Deadline sent) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  return found == grants_.end() || found->second.renewed > sent;
}

QuorumGrants::Grant QuorumGrants::take(std::string_view token) noexcept {
  const MutexLock lock(mutex_);
  const auto found = grants_.find(token);
  if (found == grants_.end()) return {};
  Grant grant = std::move(found->second);
  grants_.erase(found);
  return grant;
}

}  // namespace redlease::inline v0::detail
