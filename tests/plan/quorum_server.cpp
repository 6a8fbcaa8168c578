#include "quorum_server.hpp"

#include <algorithm>
#include <cstdlib>

#include "plan/quorum_round.hpp"

namespace redlease::testing_support {

void QuorumServer::lengthen(Millis ttl, std::int64_t now) noexcept {
  last_ = std::max(last_, now / 1'000 + ttl.count());
  meta_->expiry = meta_stays;
}

void QuorumServer::hold(Token token, Millis ttl, std::int64_t now) noexcept {
  holder_ = token;
  last_ = now / 1'000 + ttl.count();
}

QuorumServer::Answer QuorumServer::acquire(Token token, Millis ttl, std::int64_t not_after, std::int64_t now,
                                           std::int64_t proposed) {
  forget_expired(now);
  const bool held = holder_ == token;
  if (holder_ != 0 && !held) return {.said = Said::busy, .holder = holder_};
  if (not_after != 0 && now > not_after) return {.said = Said::too_late};
  const bool known = meta_ && meta_->token == token;
  if (known && meta_->spent) return {.said = Said::busy};
  if (held) lengthen(ttl, now);
  if (held && known) return {.said = Said::yes, .fence = fence()};
  constexpr std::int64_t tolerance = 10'000;
  const std::int64_t time = proposed == 0 || proposed > now + tolerance ? now - 1'000'000 : proposed;
  meta_ = {std::max(fence() + 1, detail::fence_of_time(time)), token, false, now};
  if (!held) hold(token, ttl, now);
  return {.said = Said::yes, .fence = fence(), .fence_time = std::abs(proposed - now) <= tolerance ? proposed : now};
}

QuorumServer::Answer QuorumServer::renew(Token token, Millis ttl, std::uint64_t fence, std::int64_t not_after,
                                         std::int64_t now, bool min_hold) {
  forget_expired(now);
  if (holder_ == token) {
    if (min_hold && meta_->spent) return {.said = Said::not_ours};
    lengthen(ttl, now);
    return {.said = Said::yes};
  }
  const bool spent = meta_ && meta_->token == token && meta_->spent;
  if (holder_ != 0 || fence == 0 || spent || now > not_after) return {.said = Said::not_ours};
  if (this->fence() > fence && !lowers_fences) return {.said = Said::not_ours, .fence = this->fence()};
  meta_ = {fence, token, false, now};
  hold(token, ttl, now);
  return {.said = Said::put_back};
}

QuorumServer::Answer QuorumServer::raise(Token token, std::uint64_t fence, std::int64_t now) {
  forget_expired(now);
  if ((holder_ != token && !raises_anybody) || !meta_) return {.said = Said::not_ours};
  if (fence > meta_->fence) meta_->expiry = meta_stays;
  meta_->fence = std::max(meta_->fence, fence);
  return {.said = Said::yes, .fence = meta_->fence};
}

QuorumServer::Answer QuorumServer::release(Token token, bool unsettled, std::int64_t now,
                                           std::optional<Millis> min_hold) {
  forget_expired(now);
  if (holder_ != 0 && holder_ != token) return {.said = Said::not_ours};
  if (holder_ != 0 && (unsettled || min_hold) && meta_->spent) return {.said = Said::not_ours};
  const Millis hold_for =
      holder_ != 0 && min_hold ? *min_hold - Millis(std::max<std::int64_t>(now - meta_->since, 0) / 1'000) : Millis(0);
  if (hold_for > Millis(0)) {
    hold(token, hold_for, now);
    meta_->spent = true;
    meta_->expiry = meta_expiry(fence(), hold_for, retention, now);
    return {.said = Said::yes};
  }
  if (unsettled) meta_ = {fence(), token, true};
  if (meta_ && meta_->token == token) meta_->expiry = meta_expiry(fence(), Millis(0), retention, now);
  if (holder_ == 0) return {.said = Said::not_ours};
  holder_ = 0;
  return {.said = Said::yes};
}

}  // namespace redlease::testing_support
