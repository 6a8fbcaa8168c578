#include <string>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "core.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0 {
using namespace detail;

AcquireResult LeaseMaker::acquire(const AcquireSpec& spec, const Limits& limits) {
  const OwnerToken token = generate_token(spec.share);
  const Deadline begun = spec.core->reported_at();
  try {
    return settle(spec, token, spec.core->store->acquire(spec.request(token.str()), limits), begun, limits);
  } catch (...) {
    // Out of memory or threads: the request may have been sent.
    Doubt doubt;
    clean_up_after_exception(spec, token, doubt);
    throw;
  }
}

AcquireResult LeaseMaker::hold(const AcquireSpec& spec, const OwnerToken& token, const Granted& granted, Deadline begun,
                               const Limits& limits, const Doubt& unanswered, bool contended, LateGrant late) {
  Core& core = *spec.core;
  auto state = std::make_unique<Lease::State>(spec, token, Phase::held);
  state->acquired = granted.counted_from;
  state->fence = granted.fence;
  if (unanswered.refused_after > LeaseClock::now()) {
    state->aside = std::make_unique<Lease::State::Aside>(Lease::State::Aside{.doubt = unanswered});
  }
  state->slot = granted.slot;
  state->partial = granted.partial;
  state->contended = contended;
  state->min_hold = spec.min_hold;
  state->count_from(granted.counted_from);
  const Deadline now = core.clock.now();
  if (now >= state->deadline && late == LateGrant::withdraw) {
    clean_up(spec, token, unanswered);
    return too_late(spec, token, limits);
  }
  core.notify(&Observer::acquired, {.key = spec.key.str(), .elapsed = now - begun});
  return Lease(std::move(state));
}

AcquireResult LeaseMaker::settle(const AcquireSpec& spec, const OwnerToken& token, Acquisition acquisition,
                                 Deadline begun, const Limits& limits, const Doubt& unanswered) {
  if (const auto* granted = std::get_if<Granted>(&acquisition)) {
    return hold(spec, token, *granted, begun, limits, unanswered);
  }
  const Core& core = *spec.core;
  Event event{.key = spec.key.str(), .elapsed = core.reported_at() - begun};
  if (auto* busy = std::get_if<Busy>(&acquisition)) {
    clean_up(spec, token, unanswered);
    core.notify(&Observer::busy, event);
    return std::move(*busy);
  }
  if (auto* doubtful = std::get_if<Doubtful>(&acquisition)) {
    event.error = &doubtful->error;
    core.notify(&Observer::unknown, event);
    return claim(spec, token, std::move(*doubtful));
  }
  clean_up(spec, token, unanswered);
  auto& error = std::get<Error>(acquisition);
  event.error = &error;
  core.notify(&Observer::unavailable, event);
  return Unavailable{std::move(error)};
}

void LeaseMaker::clean_up(const AcquireSpec& spec, const OwnerToken& token, const Doubt& doubt) noexcept {
  if (doubt.refused_after != Deadline::min()) spec.withdraw_later(token, spec.min_hold, doubt);
}

void LeaseMaker::clean_up_after_exception(const AcquireSpec& spec, const OwnerToken& token, Doubt& doubt) noexcept {
  doubt.refused_after = doubt.unordered_until = Deadline::max();
  clean_up(spec, token, doubt);
}

// The process was paused between the request and its reply, or the reply took too long.
AcquireResult LeaseMaker::too_late(const AcquireSpec& spec, const OwnerToken& token, const Limits& limits) {
  // If this process was paused beyond the limit, there is still time for a quick answer.
  const Deadline now = LeaseClock::now();
  const Deadline until =
      std::min<Deadline>(now < limits.deadline ? limits.deadline : now + Millis(25), now + spec.op_timeout);
  Error error{
      Errc::timed_out,
      fmt::format("acquire {} at {}: the lease was granted, but its time was over when the answer was read; it ",
                  in_quotes(spec.key.str()), spec.core->store->server())};
  Claim late = claim(spec, token, {Doubt(), error});
  if (nothing_left(withdraw(late, {until, limits.stop}))) {
    error.detail += "was given back. Was this process paused?";
    spec.core->notify(&Observer::unavailable, {.key = spec.key.str(), .error = &error});
    return Unavailable{std::move(error)};
  }
  late.state_->error.code = Errc::unknown_outcome;
  late.state_->error.detail += "could not be given back and stands until its ttl. Was this process paused?";
  spec.core->notify(&Observer::unknown, {.key = spec.key.str(), .error = &late.state_->error});
  return late;
}

std::optional<Lease> AcquireResult::lease() && {
  if (Lease* lease = std::get_if<Lease>(&v_)) return std::move(*lease);
  return std::nullopt;
}

std::optional<Claim> AcquireResult::claim() && {
  if (Claim* claim = std::get_if<Claim>(&v_)) return std::move(*claim);
  return std::nullopt;
}

}  // namespace redlease::inline v0
