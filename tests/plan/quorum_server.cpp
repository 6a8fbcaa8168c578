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

QuorumServer::Reply QuorumServer::acquire(Token token, Millis ttl, std::int64_t not_after, std::int64_t now,
                                          std::int64_t proposed) {
  forget_expired(now);
  const bool held = holder_ == token;
  if (holder_ != 0 && !held) return {.status = Status::busy, .holder = holder_};
  if (not_after != 0 && now > not_after) return {.status = Status::too_late};
  const bool known = meta_ && meta_->token == token;
  if (known && meta_->spent) return {.status = Status::busy};
  if (held) lengthen(ttl, now);
  if (held && known) return {.status = Status::yes, .fence = fence()};
  constexpr std::int64_t tolerance = 10'000;
  const std::int64_t time = proposed == 0 || proposed > now + tolerance ? now - 1'000'000 : proposed;
  meta_ = {std::max(fence() + 1, detail::fence_of_time(time)), token, false, now};
  if (!held) hold(token, ttl, now);
  return {
      .status = Status::yes, .fence = fence(), .fence_time = std::abs(proposed - now) <= tolerance ? proposed : now};
}

QuorumServer::Reply QuorumServer::renew(Token token, Millis ttl, std::uint64_t fence, std::int64_t not_after,
                                        std::int64_t now, bool min_hold) {
  forget_expired(now);
  if (holder_ == token) {
    if (min_hold && meta_->spent) return {.status = Status::not_ours};
    lengthen(ttl, now);
    return {.status = Status::yes};
  }
  const bool spent = meta_ && meta_->token == token && meta_->spent;
  if (holder_ != 0 || fence == 0 || spent || now > not_after) return {.status = Status::not_ours};
  if (this->fence() > fence && !lowers_fences) return {.status = Status::not_ours, .fence = this->fence()};
  meta_ = {fence, token, false, now};
  hold(token, ttl, now);
  return {.status = Status::repaired};
}

QuorumServer::Reply QuorumServer::raise(Token token, std::uint64_t fence, std::int64_t now) {
  forget_expired(now);
  if ((holder_ != token && !raises_anybody) || !meta_) return {.status = Status::not_ours};
  if (fence > meta_->fence) meta_->expiry = meta_stays;
  meta_->fence = std::max(meta_->fence, fence);
  return {.status = Status::yes, .fence = meta_->fence};
}

QuorumServer::Reply QuorumServer::release(Token token, bool unsettled, std::int64_t now,
                                          std::optional<Millis> min_hold) {
  forget_expired(now);
  if (holder_ != 0 && holder_ != token) return {.status = Status::not_ours};
  if (holder_ != 0 && (unsettled || min_hold) && meta_->spent) return {.status = Status::not_ours};
  const Millis hold_for =
      holder_ != 0 && min_hold ? *min_hold - Millis(std::max<std::int64_t>(now - meta_->since, 0) / 1'000) : Millis(0);
  if (hold_for > Millis(0)) {
    hold(token, hold_for, now);
    meta_->spent = true;
    meta_->expiry = meta_expiry(fence(), hold_for, retention, now);
    return {.status = Status::yes};
  }
  if (unsettled) meta_ = {fence(), token, true};
  if (meta_ && meta_->token == token) meta_->expiry = meta_expiry(fence(), Millis(0), retention, now);
  if (holder_ == 0) return {.status = Status::not_ours};
  holder_ = 0;
  return {.status = Status::yes};
}

}  // namespace redlease::testing_support
