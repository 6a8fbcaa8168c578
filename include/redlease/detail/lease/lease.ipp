// The members of the public class Lease. They handle a Lease that was moved from, and leave the rest to LeaseState.
#include "redlease/lease.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/immortal.hpp"
#include "redlease/detail/lease/lease_state.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Holds an empty LeaseKey or OwnerToken. Their constructors reject an empty text, so the only way to get one is to move
// from it.
template <class Text>
struct MovedFrom {
  MovedFrom() { [[maybe_unused]] const Text taken = std::move(value); }
  Text value{"-"};
};

}  // namespace

const LeaseKey& detail::no_key() noexcept { return immortal<MovedFrom<LeaseKey>>().value; }
const OwnerToken& detail::no_token() noexcept { return immortal<MovedFrom<OwnerToken>>().value; }

Lease::Lease(std::unique_ptr<LeaseState> state) noexcept : state_(std::move(state)) {}
Lease::Lease(Lease&&) noexcept = default;

Lease& Lease::operator=(Lease&& other) noexcept {
  if (&other == this) return *this;
  const Lease before(std::move(*this));  // its destructor releases the old lease when this function returns
  state_ = std::move(other.state_);
  return *this;
}

Lease::~Lease() {
  if (!state_) return;
  if (LeaseContext& context = state_->context; context.in_forked_child()) {
    leak_inherited(std::move(state_), context);
  } else if (state_->phase == LeaseState::Phase::held) {
    (void)state_->release(ReleasedBy::destructor);
  }
}

bool Lease::held() const& noexcept { return state_ && state_->held(); }
Deadline Lease::deadline() const& noexcept { return state_ ? state_->deadline : Deadline::min(); }

Millis Lease::remaining() const& noexcept {
  if (!held()) return Millis(0);
  return std::max(Millis(0), std::chrono::floor<Millis>(state_->deadline - state_->now()));
}

const LeaseKey& Lease::key() const noexcept { return state_ ? state_->context.key : no_key(); }
const std::string& Lease::full_key() const noexcept { return state_ ? state_->context.full_key() : no_key().str(); }
const OwnerToken& Lease::token() const& noexcept { return state_ ? state_->token : no_token(); }

std::optional<FencingToken> Lease::fencing_token() const& noexcept {
  return state_ ? state_->public_fence() : std::nullopt;
}

std::optional<LossCause> Lease::loss() const& noexcept { return state_ ? state_->loss() : std::nullopt; }

const Error& Lease::last_error() const& noexcept { return state_ ? state_->error() : no_error(); }

RenewOutcome Lease::renew() noexcept { return state_ ? state_->renew(state_->context.ttl) : RenewOutcome::lost; }

RenewOutcome Lease::renew(Millis ttl) {
  if (const auto mistake = validate(LeaseOptions{.ttl = ttl})) {
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.Move): no_key() is moved from on purpose, to make it empty.
    throw std::invalid_argument(fmt::format("redlease: renew {}: {}", in_quotes(key().str()), *mistake));
  }
  return state_ ? state_->renew(ttl) : RenewOutcome::lost;
}

ReleaseOutcome Lease::release() noexcept {
  return state_ ? state_->release(ReleasedBy::call) : ReleaseOutcome::not_held;
}

void Lease::abandon() noexcept {
  if (state_) state_->abandon();
}

}  // namespace redlease::inline v0
