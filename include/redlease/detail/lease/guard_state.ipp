// Finding out whether a guard's lease is still held, and releasing one or all of a guard's names.
#include "redlease/detail/lease/guard_state.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/loss.hpp"

namespace redlease::inline v0::detail {
namespace {

RenewalPlan first_plan(const LeaseState& lease, const LeaseOptions& options) noexcept {
  const RenewalConfig config{
      .ttl = options.ttl,
      .margin = lease.core().margin(options.ttl),
      .op_timeout = lease.context.op_timeout,
      .stop_before = options.stop_before,
      .cap = options.max_hold ? deadline_after(lease.acquired, *options.max_hold) : Deadline::max(),
      .renew = options.renew.value_or(true),
      .interval = options.renew_interval};
  RenewalPlan plan(config, lease.deadline, std::hash<std::string>{}(lease.token.str()));
  if (lease.partial) plan.repair(lease.acquired);
  return plan;
}

Task<void> send_pending(GuardRelease::Pending& pending, Signal& ended) {
  pending.releasing.result = co_await pending.name->lease.send_release(pending.releasing);
  ended.set();
}

}  // namespace

NameIndex::NameIndex(const GuardState& first) {
  for (const GuardState* name = &first; name != nullptr; name = name->next.get()) names_.push_back(name);
}

const GuardState* NameIndex::find(const LeaseKey& key) const noexcept {
  const auto key_of = [](const GuardState* name) -> const LeaseKey& { return name->lease.context.key; };
  const auto found = std::ranges::lower_bound(names_, key, {}, key_of);
  return found != names_.end() && key_of(*found) == key ? *found : nullptr;
}

bool NameIndex::are_all_held() const noexcept {
  // The end of a guard begins with its first name.
  const GuardState& first = *names_.front();
  if (has_ended_ || !first.held()) return false;
  const std::uint64_t losses = AtomicLoss::count();
  if (losses == losses_checked_ && first.lease.now() < held_until_.load()) return true;

  Deadline earliest = Deadline::max();
  for (const GuardState* const name : names_) {
    if (!name->held()) {
      has_ended_ = true;
      return false;
    }
    earliest = std::min(earliest, name->entry.deadline.load());
  }
  held_until_ = earliest;
  losses_checked_ = losses;
  return true;
}

GuardState::GuardState(LeaseState&& granted, const LeaseOptions& options,
                       std::shared_ptr<LossCallback> loss_callback) noexcept
    : lease(std::move(granted)),
      entry({.key = lease.context.full_key(),
             .token = lease.token.str(),
             .label = lease.extras ? &lease.extras->label : nullptr,
             .fence = lease.public_fence().value_or(FencingToken{0}),
             .acquired = lease.acquired,
             .min_hold = lease.context.min_hold,
             .meta = lease.meta,
             .progress_timeout = options.progress_timeout,
             .long_lived = lease.long_lived},
            first_plan(lease, options), std::move(loss_callback)) {
  lease.auto_renewed = entry.plan.renews();
}

bool GuardState::held() const noexcept {
  if (in_forked_child()) return false;
  // in_time() takes no lock, and is almost always true. If it is false, loss() decides, because it first waits for any
  // renewal reply that the Renewer is handling at this moment.
  if (!in_time() && loss()) return false;
  return is_owned();
}

std::optional<LossCause> GuardState::loss() const noexcept {
  if (in_forked_child()) return std::nullopt;
  if (released) return entry.loss.load();
  if (const auto signalled = entry.loss.load()) return signalled;
  if (lease.now() < entry.deadline.load()) return std::nullopt;
  // The deadline seems to have passed, but the Renewer may be handling a successful renewal right now. Wait for that
  // and look again, so that a lease that was reported as lost never becomes held again.
  renewer().wait_for_current_reply();
  if (const auto signalled = entry.loss.load()) return signalled;
  return lease.now() < entry.deadline.load() ? std::nullopt : std::optional(entry.cause_at_deadline());
}

Error GuardState::not_held_error() const {
  if (in_forked_child()) return lease.not_held_error();
  std::string reason(released_reason);
  if (const std::optional<LossCause> cause = loss()) {
    const std::shared_ptr<const std::string> failure = renewer().last_failure(entry);
    reason = loss_reason(*cause, lease.context.ttl, failure ? *failure : "", lease.auto_renewed);
  }
  return no_longer_held(lease.context.key.str(), lease.core().server, reason);
}

void GuardState::unregister() noexcept {
  renewer().unregister(entry);
  const auto signalled = entry.loss.load();
  // The guard's deadline can be earlier than the one that its lease began with only because of max_hold.
  REDLEASE_ASSERT(entry.deadline.load() >= std::min(lease.deadline, entry.plan.cap()));
  lease.deadline = entry.deadline;
  lease.cause = signalled.value_or(entry.cause_at_deadline());
  lease.loss_reported = signalled.has_value();
  if (signalled == LossCause::gone || signalled == LossCause::taken) lease.phase = LeaseState::Phase::lost;
  // The key may still be on the server, as after the deadline.
  if (signalled == LossCause::unknown_write) lease.deadline = std::min(lease.deadline, lease.now());
  if (entry.failure) lease.need_extras().last_failure = *entry.failure;
}

std::optional<LeaseState::Releasing> GuardState::begin_release(ReleasedBy by) noexcept {
  // A second call of release() gets an error from the lease. A destructor needs none, and would have to allocate it.
  if (released && by == ReleasedBy::destructor) return std::nullopt;
  if (in_forked_child()) return lease.begin_release(by);
  if (lease.phase == LeaseState::Phase::held) unregister();
  if (waives_min_hold) lease.context.min_hold = {};
  std::optional<LeaseState::Releasing> releasing = lease.begin_release(by);
  // The loss is published first, because loss() no longer looks at the deadline once the lease counts as released.
  publish_loss();
  released = true;
  return releasing;
}

ReleaseOutcome GuardState::release(ReleasedBy by) noexcept {
  std::optional<LeaseState::Releasing> releasing = begin_release(by);
  if (!releasing) return ReleaseOutcome::not_held;
  const ReleaseOutcome outcome = lease.await_release(*releasing, by);
  publish_loss();
  return outcome;
}

GuardRelease::GuardRelease(GuardState& first, ReleasedBy by)
    : first_(first), by_(by), timeout_ends_(deadline_in(first.lease.context.op_timeout)) {
  for (GuardState* name = &first; name != nullptr; name = name->next.get()) {
    std::optional<LeaseState::Releasing> releasing = name->begin_release(by);
    if (releasing) {
      pending.push_back({name, *std::move(releasing)});
    } else {
      outcome_ = ReleaseOutcome::not_held;
    }
  }
}

Task<Unit> GuardRelease::send() {
  Caller* const caller = co_await CurrentCaller();
  Signal ended(first_.lease.core().backend().loop());
  TaskGroup tasks;
  for (Pending& each : pending) {
    if (each.releasing.result.outcome == ReleaseOutcome::unavailable) tasks.spawn(send_pending(each, ended), caller);
  }
  while (!tasks.empty()) co_await ended.wait();
  co_return Unit{};
}

ReleaseOutcome GuardRelease::end() noexcept {
  bool any_failed = false;
  for (Pending& each : pending) {
    if (!nothing_left(each.releasing.result.outcome)) any_failed = true;
    outcome_ = worse(outcome_, each.name->lease.end_release(each.releasing));
    each.name->publish_loss();
  }
  if (by_ == ReleasedBy::destructor && any_failed) {
    for (GuardState* name = &first_; name != nullptr; name = name->next.get())
      name->lease.context.drop_handle(timeout_ends_);
  }
  return outcome_;
}

ReleaseOutcome release_all(GuardState& first, ReleasedBy by) noexcept {
  if (!first.next) return first.release(by);
  GuardRelease release(first, by);
  if (!release.pending.empty()) first.lease.core().run([&](Backend&) { return release.send(); });
  return release.end();
}

// After a release, the name that explains it best is still the one that was lost.
Error why_not_held(const GuardState* first) {
  if (first == nullptr) return {Errc::lost, "this guard has no lease, since it was moved from"};
  const GuardState* lost = first;
  while (lost != nullptr && !lost->loss()) lost = lost->next.get();
  return {Errc::lost, with_sentence((lost != nullptr ? lost : first)->not_held_error().detail, "Stop the work")};
}

void pause_progress_timer(const Guard& guard) noexcept {
  GuardState* const first = GuardState::of(guard);
  if (first == nullptr || !first->entry.progress.has_timeout()) return;
  for (GuardState* name = first; name != nullptr; name = name->next.get()) name->entry.progress.pause();
}

void start_progress_timer(const Guard& guard) noexcept {
  GuardState* const first = GuardState::of(guard);
  if (first == nullptr || !first->entry.progress.has_timeout()) return;
  const Deadline now = first->lease.now();
  for (GuardState* name = first; name != nullptr; name = name->next.get()) name->entry.progress.start(now);
}

void waive_min_hold(const Guard& guard) noexcept {
  for (GuardState* name = GuardState::of(guard); name != nullptr; name = name->next.get()) name->waives_min_hold = true;
}

}  // namespace redlease::inline v0::detail
