#include "redlease/detail/data/held_leases.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "redlease/detail/base/loss.hpp"

namespace redlease::inline v0::detail {
namespace {

// A write's record may last for about as long as the write may be repeated. The lower limit outlasts a usual failover,
// and the upper one bounds the server's memory.
constexpr Millis min_retry_timeout = std::chrono::seconds(30);
constexpr Millis max_retry_timeout = std::chrono::minutes(10);

void withdraw_name(const HeldLeases::Name& name) {
  const Millis min_hold = name.context.min_hold;
  name.context.withdraw_later(name.token, {}, min_hold > Millis(0) ? std::optional(min_hold) : std::nullopt);
}

}  // namespace

HeldLeases::HeldLeases(const LeaseState& first, Deadline deadline)
    : deadline_(deadline), public_fence_(first.public_fence()) {}

// A callback may be releasing the guard meanwhile, so this reads only what a release leaves alone.
Result<HeldLeases> HeldLeases::of(const Guard& guard) {
  const GuardState* const first = GuardState::of(guard);
  if (first == nullptr || !guard.held()) return why_not_held(first);
  HeldLeases leases(first->lease, guard.deadline());
  if (first->entry.label != nullptr) leases.label_ = *first->entry.label;
  for (const GuardState* name = first; name != nullptr; name = name->next.get()) {
    leases.add(name->lease);
    leases.names_.back().registration = name->entry.registration;
  }
  leases.list_for_request();
  return leases;
}

Result<HeldLeases> HeldLeases::of(const Lease& lease) {
  const LeaseState* const state = LeaseState::of(lease);
  if (state == nullptr) return Error{Errc::lost, "this Lease was moved from"};
  if (!state->held()) return state->not_held_error();
  HeldLeases leases(*state, state->deadline);
  if (state->extras) leases.label_ = state->extras->label;
  leases.calls_ = state->calls.share();
  leases.is_of_lease_ = true;
  leases.add(*state);
  leases.list_for_request();
  return leases;
}

void HeldLeases::add(const LeaseState& lease) {
  names_.push_back({lease.context, lease.token, lease.fence});
  names_.back().context.core = lease.core().shared_from_this();
}

void HeldLeases::list_for_request() {
  for_request_.reserve(names_.size());
  for (const Name& name : names_) for_request_.push_back({name.context.full_key(), name.token.str(), name.fence});
}

Millis HeldLeases::retry_timeout() const noexcept {
  const Millis by_default = std::clamp<Millis>(first().ttl, min_retry_timeout, max_retry_timeout);
  return std::min(by_default, core().retry_timeout.value_or(by_default));
}

bool HeldLeases::is_lost() const noexcept {
  if (calls_ && calls_->has_failed) return true;
  if (!names_.front().registration) return false;
  Renewer& renewer = core().services.get().renewer;
  if (std::ranges::all_of(names_, [&](const Name& name) { return renewer.keeps(*name.registration); })) return false;
  return !calls_ || core().clock.now() >= calls_->held_after_end_until.load();
}

bool HeldLeases::may_have_expired() const noexcept {
  return !names_.front().registration && core().clock.now() >= deadline_;
}

void HeldLeases::on_renewals_ended() noexcept {
  for (Name& name : names_) name.registration.reset();
}

void HeldLeases::tell_holder(const Name& name, LossCause cause) const noexcept {
  if (name.registration) core().services.get().renewer.declare_lost(*name.registration, cause);
  if (calls_) calls_->has_failed = true;
  if (is_of_lease_) calls_->set_loss(cause);
}

HeldLeases::Loss HeldLeases::loss_in(const GuardedReply& reply) const noexcept {
  const std::int64_t position = std::clamp<std::int64_t>(reply.number, 1, std::ssize(names_));
  return {static_cast<std::size_t>(position - 1),
          reply.outcome == GuardedReply::Outcome::gone ? LossCause::gone : LossCause::taken};
}

Error HeldLeases::error_for(Loss loss) const {
  const LeaseContext& lease = names_[loss.index].context;
  const std::string reason = loss_reason(loss.cause, lease.ttl, /*last_failure=*/"", /*auto_renewed=*/false);
  return no_longer_held(lease.key.str(), core().server, reason);
}

void HeldLeases::on_not_held(Loss loss) const {
  const Name& name = names_[loss.index];
  tell_holder(name, loss.cause);
  // The key may have our own token, with another fence. A guard does not release a lease that it believes to be taken.
  if (name.registration && loss.cause == LossCause::taken) withdraw_name(name);
}

// The Renewer withdraws a guard's leases itself, once the work has had a moment to stop.
void HeldLeases::give_up() const {
  for (const Name& name : names_) tell_holder(name, LossCause::unknown_write);
  if (is_of_lease_) withdraw_name(names_.front());
}

void HeldLeases::describe(Event& event) const noexcept {
  event.fence = public_fence_;
  event.label = label_;
}

}  // namespace redlease::inline v0::detail
