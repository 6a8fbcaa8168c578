#include <memory>
#include <mutex>
#include <utility>

#include "core.hpp"

namespace redlease::inline v0 {
using namespace detail;

Claim LeaseMaker::claim(const AcquireSpec& spec, const OwnerToken& token, Doubtful doubtful) {
  return Claim(std::unique_ptr<Claim::State>(
      new Claim::State{spec, token, std::move(doubtful.doubt), std::move(doubtful.error)}));
}

AcquireResult LeaseMaker::retry(Claim claim, const Limits& limits) {
  if (!claim.state_ || !claim.state_->doubt || claim.state_->spec.in_forked_child()) {
    return Unavailable{{Errc::lost, "this claim is spent, or belongs to the parent of this process; nothing was sent"}};
  }
  Claim::State& s = *claim.state_;
  if (s.can_retry()) {
    const Deadline begun = s.spec.core->clock.now();
    Doubt doubt = *std::exchange(s.doubt, std::nullopt);  // this claim ends, whatever the result
    try {
      Backend& backend = s.spec.core->backend();
      const AcquireRequest request = s.spec.request(s.token.str());
      Acquisition outcome = backend.loop().run([&] { return backend.acquire(request, doubt, limits); });
      return settle(s.spec, s.token, std::move(outcome), begun, limits, doubt);
    } catch (...) {
      // Out of memory or threads: the request may have been sent.
      clean_up_after_exception(s.spec, s.token, doubt);
      throw;
    }
  }
  Released withdrawn = s.withdraw(limits);
  if (nothing_left(withdrawn.outcome)) return acquire(s.spec, limits);
  s.error = std::move(withdrawn.error);
  s.error.code = Errc::unknown_outcome;
  return claim;
}

ReleaseOutcome LeaseMaker::withdraw(Claim& claim, const Limits& limits) {
  if (!claim.state_ || !claim.state_->doubt || claim.state_->spec.in_forked_child()) return ReleaseOutcome::not_held;
  return claim.state_->withdraw(limits).outcome;
}

bool Claim::State::can_retry() const {
  Backend& backend = spec.core->backend();
  const std::scoped_lock lock(backend.loop());
  return !doubt->withdrawn && backend.can_follow(spec.full_key(), *doubt);
}

Released Claim::State::withdraw(const Limits& limits) {
  Backend& backend = spec.core->backend();
  Released withdrawn =
      backend.loop().run([&] { return backend.withdraw(spec.full_key(), token.str(), *doubt, limits); });
  if (nothing_left(withdrawn.outcome)) {
    LeaseMaker::clean_up(spec, token, *doubt);
    doubt.reset();
  }
  return withdrawn;
}

Claim::Claim(std::unique_ptr<State> state) noexcept : state_(std::move(state)) {}
Claim::Claim(Claim&&) noexcept = default;

Claim& Claim::operator=(Claim&& other) noexcept {
  if (&other == this) return *this;
  const Claim before(std::move(*this));  // withdrawn on return
  state_ = std::move(other.state_);
  return *this;
}

Claim::~Claim() {
  if (!state_) return;
  if (state_->spec.in_forked_child()) {
    (void)state_.release();  // it belongs to the parent process: leaked
  } else {
    state_->orphan();
  }
}

void Claim::State::orphan() noexcept {
  if (doubt) spec.withdraw_later(token, spec.min_hold, *doubt);
}

const OwnerToken& Claim::token() const noexcept { return state_->token; }
const Error& Claim::error() const noexcept { return state_->error; }

AcquireResult Claim::retry(Deadline deadline) && { return LeaseMaker::retry(std::move(*this), {deadline, {}}); }

ReleaseOutcome Claim::withdraw(Deadline deadline) && {
  Claim mine(std::move(*this));  // if this fails, its destructor withdraws the rest in the background
  return LeaseMaker::withdraw(mine, {deadline, {}});
}

void Claim::abandon() && noexcept {
  if (state_) state_->doubt.reset();
}

}  // namespace redlease::inline v0
