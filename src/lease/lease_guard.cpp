#include "redlease/lease_guard.hpp"

#include <functional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "../base/immortal.hpp"
#include "busy_shares.hpp"
#include "core.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

std::string busy_text(const Busy& busy, Core& core, const LeaseKey& key, const Share& wanted) {
  const std::string holder = busy.holder.empty() ? "another" : in_quotes(busy.holder);
  std::string text = fmt::format("lease {} at {} ", in_quotes(key.str()), core.store->server());
  if (busy.shares > 0) return text + busy_shares_text(busy, holder, wanted);
  text += fmt::format("{} by {}", busy.given_back ? "was given back" : "is held", holder);
  if (busy.given_back) {
    if (busy.remaining) text += fmt::format(" and stays busy for another {} ms, its min_hold", busy.remaining->count());
    return text;
  }
  if (busy.remaining) text += fmt::format(" for another {} ms unless renewed", busy.remaining->count());
  if (busy.holder.substr(0, busy.holder.find(' ')) == core.holder.get()) {
    // A restarted container has the same host name and pid.
    text +=
        ". That is this process, or an earlier one with its host name and pid. Leases are not reentrant: if the caller "
        "holds it already, pass its guard on";
  }
  return text;
}

// Throws AcquireError for everything but a Lease.
Lease lease_of(AcquireResult result, Core& core, const LeaseKey& key) {
  return std::move(result).match(
      [](Lease lease) { return lease; },
      [&](const Busy& busy) -> Lease { throw AcquireError(AcquireOutcome::busy, busy_error(busy, core, key)); },
      [](Claim claim) -> Lease {  // dropping the claim withdraws it
        throw AcquireError(AcquireOutcome::unknown, {Errc::unknown_outcome, claim.error().detail});
      },
      [](Unavailable unavailable) -> Lease {
        throw AcquireError(AcquireOutcome::unavailable, std::move(unavailable.error));
      });
}

LeaseLost lost(const LeaseKey& key, std::string_view why) {
  return LeaseLost(
      {Errc::lost, fmt::format("lease {} is no longer held: {}. Stop the work", in_quotes(key.str()), why)});
}

}  // namespace

Error busy_error(const Busy& busy, Core& core, const LeaseKey& key, const Share& wanted) {
  return {Errc::busy, busy_text(busy, core, key, wanted)};
}

struct LeaseGuard::State {
  // Nothing may throw between taking the lease and the point from which it can be released.
  State(Lease& of, const LeaseOptions& options, std::shared_ptr<Notice> notice)
      : lease(std::move(*LeaseMaker::take(of))),
        entry(lease.context.full_key(), lease.token.str(), lease.acquired, plan(options), std::move(notice),
              lease.min_hold) {
    try {
      renewer().keep(entry);
    } catch (...) {
      if (!lease.taken_over) lease.min_hold = {};  // no work has begun, so min_hold does not apply
      (void)lease.release();
      throw;
    }
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() { (void)release(true); }

  RenewalPlan plan(const LeaseOptions& options) const noexcept {
    const RenewalConfig config{
        .ttl = options.ttl,
        .margin = lease.core().margin(options.ttl),
        .op_timeout = lease.context.op_timeout,
        .stop_before = options.stop_before,
        .cap = options.max_hold ? deadline_after(lease.acquired, *options.max_hold) : Deadline::max(),
        .renew = options.renew};
    RenewalPlan renewals(config, lease.deadline, std::hash<std::string>{}(lease.token.str()));
    if (lease.partial) renewals.repair(lease.acquired);
    return renewals;
  }

  Renewer& renewer() const { return lease.core().services.get().renewer; }
  bool in_forked_child() const noexcept { return lease.context.in_forked_child(); }
  // The cause of the loss if the deadline passes.
  LossCause end() const noexcept {
    return entry.deadline.load() == entry.plan.cap() ? LossCause::max_hold : LossCause::deadline;
  }

  bool in_time() const noexcept { return lease.now() < entry.deadline.load() && !entry.loss.load(); }

  // After a return of false this object may be gone: notice() may run callbacks, and they may destroy the guard.
  bool held() noexcept {
    if (released || in_forked_child()) return false;
    return in_time() || (renewer().notice(entry) && in_time());
  }

  std::optional<LossCause> loss() const noexcept {
    if (released || in_forked_child()) return lease.loss();
    if (const auto signalled = entry.loss.load()) return signalled;
    if (lease.now() < entry.deadline.load()) return std::nullopt;
    renewer().settle();  // a renewal may have been answered at this moment
    if (const auto signalled = entry.loss.load()) return signalled;
    return lease.now() < entry.deadline.load() ? std::nullopt : std::optional(end());
  }

  ReleaseOutcome release(bool at_the_end = false) noexcept {
    if (released) return ReleaseOutcome::not_held;
    if (!in_forked_child()) unregister();
    return lease.release(at_the_end);
  }

  // Takes the lease back from the Renewer, with the deadline and the loss that the Renewer knew.
  void unregister() noexcept {
    released = true;
    renewer().unregister(entry);
    const auto loss = entry.loss.load();
    lease.deadline = entry.deadline;
    lease.cause = loss.value_or(end());
    lease.loss_reported = loss.has_value();
    if (loss == LossCause::gone || loss == LossCause::taken) lease.phase = Phase::lost;
  }

  LeaseMaker::State lease;
  RenewalEntry entry;
  bool released{false};
};

LeaseGuard::LeaseGuard(Client& client, const LeaseKey& key, const LeaseOptions& options, std::stop_token stop) {
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  state_ = start_renewing(lease_of(client.acquire(key, options, std::move(stop)), *core, key), options);
}

LeaseGuard::LeaseGuard(TryOnce, Client& client, const LeaseKey& key, const LeaseOptions& options) {
  const std::shared_ptr<Core> core = LeaseMaker::core(client);
  AcquireResult result = client.try_acquire(key, options);
  if (result.outcome() == AcquireOutcome::busy) return;
  state_ = start_renewing(lease_of(std::move(result), *core, key), options);
}

LeaseGuard::LeaseGuard(Client& client, Lease lease, const LeaseOptions& options) {
  LeaseMaker::State* const state = LeaseMaker::state(lease);
  if (state == nullptr) throw LeaseLost({Errc::lost, "there is no lease to take over: it was moved from"});
  state->pass_to(LeaseMaker::core(client), options);
  // With less than stop_before left, the Renewer would ask the work to stop before it renews.
  if (!lease.held() || (options.renew && lease.remaining() <= options.stop_before)) {
    const RenewOutcome renewed = lease.renew();
    if (renewed == RenewOutcome::lost) throw lost(lease.key(), state->why_not_held());
    if (renewed != RenewOutcome::renewed && !lease.held()) throw LeaseLost({Errc::lost, lease.last_error().detail});
  }
  state_ = start_renewing(std::move(lease), options);
}

std::unique_ptr<LeaseGuard::State> LeaseGuard::start_renewing(Lease lease, const LeaseOptions& options) {
  return std::make_unique<State>(lease, options, options.on_lost ? std::make_shared<Notice>(options.on_lost) : nullptr);
}

LeaseGuard LeaseMaker::guard(Lease& lease, const LeaseOptions& options, std::shared_ptr<Notice> notice) {
  return LeaseGuard(std::make_unique<LeaseGuard::State>(lease, options, std::move(notice)));
}

LeaseMaker::State* LeaseMaker::state(const LeaseGuard& guard) noexcept {
  return guard.state_ ? &guard.state_->lease : nullptr;
}

LeaseMaker::State* LeaseMaker::unregister(LeaseGuard& guard) noexcept {
  if (!guard.owns() || guard.state_->in_forked_child()) return nullptr;
  guard.state_->unregister();
  return state(guard);
}

LeaseGuard::LeaseGuard(std::unique_ptr<State> state) noexcept : state_(std::move(state)) {}
LeaseGuard::LeaseGuard(LeaseGuard&&) noexcept = default;

LeaseGuard& LeaseGuard::operator=(LeaseGuard&& other) noexcept {
  if (&other == this) return *this;
  const LeaseGuard before(std::move(*this));  // released on return
  state_ = std::move(other.state_);
  return *this;
}

LeaseGuard::~LeaseGuard() {
  if (state_ && state_->in_forked_child()) (void)state_.release();  // the parent process's: leaked
}

bool LeaseGuard::owns() const noexcept { return state_ && !state_->released; }

bool LeaseGuard::held() const noexcept { return state_ && state_->held(); }

void LeaseGuard::ensure_held() const {
  if (!state_) throw LeaseLost({Errc::lost, "this guard never held a lease"});
  if (state_->released) throw lost(key(), "it was released");
  if (state_->in_forked_child()) throw lost(key(), state_->lease.why_not_held());
  if (state_->in_time()) return;
  const LeaseLost error = lost(key(), how(loss().value_or(LossCause::deadline)));
  if (!held()) throw error;  // NOLINT(misc-throw-by-value-catch-by-reference): held() may destroy this
}

std::stop_token LeaseGuard::stop_token() const noexcept {
  if (!state_) return {};
  if (state_->in_forked_child()) return state_->lease.core().stopped;
  std::stop_token token = state_->renewer().stop_token(state_->entry);
  if (state_->renewer().is_closed()) (void)state_->renewer().notice(state_->entry);  // may destroy this guard
  return token;
}

FencingToken LeaseGuard::fencing_token() const {
  if (!state_ || state_->lease.fence == FencingToken{0}) {
    throw LeaseLost({Errc::lost, "this guard never held a lease, so there is no fencing token"});
  }
  return state_->lease.fence;
}

Deadline LeaseGuard::deadline() const noexcept { return state_ ? state_->entry.deadline.load() : Deadline::min(); }
const LeaseKey& LeaseGuard::key() const noexcept { return state_->lease.context.key; }
const OwnerToken& LeaseGuard::token() const noexcept { return state_->lease.token; }
std::optional<LossCause> LeaseGuard::loss() const noexcept { return state_ ? state_->loss() : std::nullopt; }
ReleaseOutcome LeaseGuard::release() noexcept { return state_ ? state_->release() : ReleaseOutcome::not_held; }

const Error& LeaseGuard::last_error() const noexcept { return state_ ? state_->lease.error() : immortal<Error>(); }

}  // namespace redlease::inline v0
