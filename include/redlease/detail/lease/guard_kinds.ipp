// What LeaseGuard, SemaphoreGuard, SharedLeaseGuard and MultiLeaseGuard add to Guard: taking over a Lease, a
// semaphore's slot, and the functions that make their targets.
#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_state.hpp"
#include "redlease/lease_guard.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

[[noreturn]] void refuse_take_over(const LeaseState& lease, std::string_view why) {
  throw std::invalid_argument(fmt::format("redlease: a guard cannot take over lease {} with these options: {}",
                                          in_quotes(lease.context.key.str()), why));
}

// Throws std::invalid_argument if the options of a guard contradict how its lease was acquired.
void check_options_fit(const LeaseState& lease, const LeaseOptions& options) {
  if (options.min_hold && !lease.fenced)
    refuse_take_over(lease, "min_hold needs the server's record of the grant, and it was acquired with fenced = false");
  if (!options.fenced && lease.fenced)
    refuse_take_over(lease, "they have fenced = false, and the Lease does not. Give both the same value");
  // The observers have counted a held lease already, and must be told the same when it ends.
  if (options.long_lived && !lease.long_lived && lease.phase != LeaseState::Phase::adopted)
    refuse_take_over(lease, "they have long_lived = true, and the Lease does not. Pass long_lived to the acquire too");
}

// Moves a Lease into a new guard, which renews it with these options from now on.
Guard take_over(const Client& client, Lease& lease, const LeaseOptions& options) {
  (void)checked(options);
  LeaseState* const state = LeaseState::of(lease).get();
  if (state == nullptr) throw LeaseLost({Errc::lost, "there is no lease to take over: it was moved from"});
  if (state->context.core != Core::of(client)) {
    throw std::invalid_argument(fmt::format(
        "redlease: lease {} is another Client's. Give the guard that Client or a copy of it, or use Client::adopt",
        in_quotes(lease.key().str())));
  }
  if (share_of(lease.token().str()).kind != Share::Kind::exclusive) {
    throw std::invalid_argument(fmt::format(
        "redlease: a LeaseGuard holds an exclusive lease, and this is a share of {}", in_quotes(lease.key().str())));
  }
  check_options_fit(*state, options);
  // The lease's op_timeout may be too long for another ttl, so a new ttl brings its own default.
  if (options.op_timeout || options.ttl != state->context.ttl)
    state->context.op_timeout = ShortMillis(options.op_timeout_or_default());
  state->context.ttl = ShortMillis(options.ttl);
  if (options.min_hold) state->context.min_hold = ShortMillis(*options.min_hold);
  if (options.long_lived) state->long_lived = true;
  // A label that the lease was acquired with is kept, because the server shows that one.
  const bool has_label = state->extras && !state->extras->label.empty();
  if (!has_label && !options.label.empty() && state->core().observer) state->need_extras().label = options.label;

  // An adopted lease is not held until it has been renewed, so renew it now. Do so too if less than stop_before is
  // left, since the Renewer would otherwise ask the work to stop before its first renewal.
  const bool ends_soon = options.renew.value_or(true) && lease.remaining() <= options.stop_before;
  if (!lease.held() || ends_soon) {
    const RenewOutcome renewed = lease.renew();
    const bool has_expired = renewed != RenewOutcome::renewed && !lease.held();
    if (renewed == RenewOutcome::lost || has_expired) throw LeaseLost({Errc::lost, lease.last_error().detail});
    // renew() has called the observers, and a slow observer may have used up the new ttl.
    if (!lease.held()) throw LeaseLost(state->not_held_error());
  }
  // This is checked last, because an adopted lease learns its fence from the renewal.
  if (options.fence_floor && state->public_fence() <= options.fence_floor)
    refuse_take_over(*state, "it has no fence above their fence_floor. Pass fence_floor to the acquire");
  auto loss_callback = options.on_lost ? std::make_shared<LossCallback>(options.on_lost) : nullptr;
  // Unlike make_unique, `new` allocates before the state is taken from the Lease. So if the allocation fails, the Lease
  // still releases it.
  std::unique_ptr<GuardState> name(
      new GuardState(std::move(*std::exchange(LeaseState::of(lease), nullptr)), options, std::move(loss_callback)));
  name->queues_release = !options.await_release;
  name->entry.plan.take_over(name->lease.now());
  name->start_renewals();
  if (LeaseCalls* const calls = name->lease.calls.existing())
    calls->on_taken_over(name->renewer(), name->entry.registration);
  return GuardState::make_guard(std::move(name));
}

// Returns the default options, but with the lease's own ttl.
LeaseOptions options_of(Lease& lease) {
  const LeaseState* const state = LeaseState::of(lease).get();
  if (state == nullptr) return {};
  return {.ttl = state->context.ttl};
}

}  // namespace

LeaseGuard::LeaseGuard(const Client& client, Lease lease) : Guard(take_over(client, lease, options_of(lease))) {}

LeaseGuard::LeaseGuard(const Client& client, Lease lease, const LeaseOptions& options)
    : Guard(take_over(client, lease, options)) {}

Target<SemaphoreGuard> semaphore(const LeaseKey& key, SemaphoreOptions options) {
  const auto refuse = [&](std::string_view why) {
    throw std::invalid_argument(fmt::format("redlease: semaphore {}: {}", in_quotes(key.str()), why));
  };
  if (options.limit < 1 || options.limit > Share::max_limit) refuse("the limit must be between 1 and 1,000,000");
  if (options.permits < 1) refuse("permits must be at least 1");
  if (options.permits > options.limit) refuse("more permits than the limit could never be granted");
  const Share permits{Share::Kind::semaphore, options.permits, options.limit};
  return Access::make_target<Target<SemaphoreGuard>>(std::vector{key}, permits);
}

std::optional<SemaphoreGuard::Slot> SemaphoreGuard::slot() const& {
  const GuardState* const first = GuardState::of(*this);
  const FencingToken fence{fence_of(nullptr)};  // throws if this guard was moved from
  if (!has_slot(share_of(first->lease.token.str()))) return std::nullopt;
  return Slot{first->lease.slot, fence};
}

Target<SharedLeaseGuard> shared_lease(const LeaseKey& key) {
  return Access::make_target<Target<SharedLeaseGuard>>(std::vector{key}, {Share::Kind::reader, 1, Share::max_limit});
}

// The names are sorted so that all Clients acquire them in the same order, and cannot deadlock. A Client gives all
// names the same prefix, so sorting the names also sorts their keys.
Target<MultiLeaseGuard> multi_lease(std::vector<LeaseKey> keys) {
  if (keys.empty()) throw std::invalid_argument("redlease: a guard needs at least one name");
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  return Access::make_target<Target<MultiLeaseGuard>>(std::move(keys), Share{});
}

}  // namespace redlease::inline v0
