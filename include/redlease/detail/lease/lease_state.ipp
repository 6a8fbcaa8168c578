// Renewing a lease by hand, releasing it, and reporting the results to the observers.
#include "redlease/detail/lease/lease_state.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "redlease/detail/base/assertion.hpp"
#include "redlease/detail/base/loss.hpp"
#include "redlease/detail/plan/renewal_plan.hpp"

namespace redlease::inline v0::detail {
namespace {

// Fails without sending anything, so that end_release() leaves the release to the background.
Task<Released> defer_release(Backend& backend, std::string_view key) {
  const Error error{
      Errc::timed_out,
      fmt::format("{} did not reply to a recent release. This one is sent in the background", backend.server())};
  co_return Released{.error = named("release", key, error)};
}

}  // namespace

LeaseContext::LeaseContext(std::shared_ptr<Core> client, const LeaseKey& name, const LeaseOptions& options)
    : core(std::move(client)),
      key(name),
      ttl(options.ttl),
      op_timeout(options.op_timeout_or_default()),
      min_hold(options.min_hold.value_or(Millis(0))) {
  // full_name() also validates the key. Without a prefix, only a LeaseKey that was moved from can be invalid.
  if (!core->prefix.empty() || key.str().empty())
    prefixed = std::make_shared<const std::string>(core->full_name(key.str()));
}

// The withdrawal is needed only until the key has expired by itself. That takes the ttl or min_hold, whichever is
// longer, counted from the last moment at which the server could execute an acquire of this token.
void LeaseContext::withdraw_later(const OwnerToken& token, const InDoubtRequests& in_doubt_requests,
                                  std::optional<Millis> release_hold) const {
  const Deadline now = LeaseClock::now();
  const Deadline refused_after = in_doubt_requests.refused_after();
  const Deadline from = refused_after == Deadline::max() ? now : std::max(now, refused_after);
  const Deadline expires_by = deadline_after(from, std::max({ttl, longest_ttl, min_hold}));
  core->services.get().withdrawals.add(
      {full_key(), token.str(), op_timeout, in_doubt_requests, expires_by, release_hold});
}

void LeaseContext::drop_handle(Deadline shutdown_deadline) noexcept {
  // Even if this drops the last handle, the plain pointer keeps the Core alive until this lease is destroyed. The
  // withdrawals are closed only with the Core, so close_by() still comes in time.
  core = core->shared_from_this();
  if (core->is_shutting_down) core->services.get().withdrawals.close_by(shutdown_deadline);
}

LeaseState::LeaseState(LeaseContext of, OwnerToken owner, const LeaseOptions& options)
    : context(std::move(of)), token(std::move(owner)), fenced(options.fenced), long_lived(options.long_lived) {
  if (fenced) meta.expiry = Deadline::min();
  if (!options.label.empty() && core().observer) need_extras().label = options.label;
}

LeaseState::Extras& LeaseState::need_extras() {
  if (!extras) extras = std::make_unique<Extras>();
  return *extras;
}

void LeaseState::report(Event event) const noexcept {
  if (!core().observer) return;
  event.key = context.key.str();
  event.fence = public_fence();
  event.holder = core().holder.get();
  if (deadline != Deadline::min()) event.since = acquired;
  event.long_lived = long_lived;
  if (extras) event.label = extras->label;
  core().report(event);
}

std::optional<LossCause> LeaseState::loss() const noexcept {
  if (context.in_forked_child()) return std::nullopt;
  if (phase != Phase::held) return cause;
  if (const std::optional<LossCause> found = calls.loss()) return found;
  if (now() < deadline) return std::nullopt;
  return cause.value_or(LossCause::deadline);
}

Error LeaseState::not_held_error() const {
  std::string reason(released_reason);
  if (phase == Phase::adopted) reason = "it was adopted, and counts as held only after renew()";
  if (context.in_forked_child()) reason = "it belongs to the parent of this process";
  if (const auto known = loss())
    reason = loss_reason(*known, context.ttl, extras ? extras->last_failure : "", auto_renewed);
  return no_longer_held(context.key.str(), core().server, reason);
}

void LeaseState::lose(LossCause why) noexcept {
  const Deadline at = std::min(now(), deadline);
  // An adopted lease does not count as held until this process has renewed it.
  const bool was_held = phase == Phase::held;
  phase = Phase::lost;
  cause = why;
  if (was_held) report_loss(at);
}

void LeaseState::report_loss(Deadline at) noexcept {
  if (loss_reported || !core().observer) return;
  loss_reported = true;
  const Error error = not_held_error();
  report({.kind = Event::Kind::lost, .held = at - acquired, .error = &error, .loss = loss()});
}

void LeaseState::remember(Error error) noexcept {
  if (extras || error.code) need_extras().error = std::move(error);
}

RenewOutcome LeaseState::not_renewed(std::string_view why) noexcept {
  // A lease that has passed its deadline stays in the phase `held`, so that its release still removes the key. The
  // observers must not wait for that release, though, because a program has no reason to release a lost lease soon.
  if (phase == Phase::held && loss()) report_loss(std::min(now(), deadline));
  Error error = not_held_error();
  if (!why.empty()) error.detail = with_sentence(std::move(error.detail), why);
  remember(std::move(error));
  return RenewOutcome::lost;
}

RenewOutcome LeaseState::renew(Millis ttl) noexcept {
  if (context.in_forked_child() || (phase != Phase::held && phase != Phase::adopted)) return not_renewed({});
  const bool adopted = phase == Phase::adopted;
  const Deadline begun = now();
  const Deadline old_deadline = deadline;
  RenewalPlan plan({.ttl = ttl, .margin = core().margin(ttl), .op_timeout = context.op_timeout},
                   adopted ? Deadline::max() : old_deadline, 0);
  if (begun >= plan.deadline() || calls.loss()) return not_renewed("So nothing was sent");

  const std::uint64_t number = plan.sent(begun);
  // Two kinds of renewal must also read the helper key `meta`. The first renewal of an adopted lease learns the fence
  // from it. And a lease with a min_hold keeps its key after the release, so a renewal that arrives late can tell only
  // from `meta` that the lease was released.
  const bool needs_meta = fenced && (adopted || context.min_hold > Millis(0));
  RenewRequest request{context.full_key(), token.str(), ttl, needs_meta};
  context.longest_ttl = std::max(context.longest_ttl, ShortMillis(ttl));
  request.beyond_meta = meta.exceeded_by(begun + ttl);
  const Cancellation cancellation{deadline_in(plan.next().at - begun), {}};
  Renewal renewal = core().run([&](Backend& backend) { return backend.renew(request, cancellation); });
  const Deadline answered = now();

  if (renewal.outcome == RenewOutcome::lost) {
    const bool came_in_time = plan.on_not_ours(number, answered);
    lose(came_in_time ? renewal.cause.value_or(LossCause::gone) : LossCause::deadline);
    return not_renewed({});
  }
  if (extras || renewal.error.code) need_extras().last_failure = renewal.error.detail;
  remember(std::move(renewal.error));
  if (renewal.outcome != RenewOutcome::renewed) {
    report({.kind = Event::Kind::renew_failed, .elapsed = answered - begun, .error = &error()});
    return renewal.outcome;
  }
  if (!plan.on_renewed(number, renewal.counted_from, answered))
    return not_renewed("It was renewed, but the reply was read after the deadline");
  if (adopted) {
    acquired = renewal.counted_from;
    fence = renewal.fence.value_or(FencingToken{0});
  }
  if (renewal.kept_meta) meta.expiry = renewal.counted_from + ttl;
  phase = Phase::held;
  deadline = std::max(old_deadline, deadline_after(renewal.counted_from, ttl - plan.margin()));
  REDLEASE_ASSERT(deadline >= old_deadline);
  if (answered >= deadline) {
    if (adopted) loss_reported = true;  // the observers have never heard that it is held
    return not_renewed("It was renewed, but the new deadline has passed already");
  }
  const auto slack = adopted ? LeaseClock::duration::zero() : old_deadline - answered;
  report({.kind = Event::Kind::renewed, .elapsed = answered - begun, .slack = slack});
  return RenewOutcome::renewed;
}

ReleaseOutcome LeaseState::release(ReleasedBy by) noexcept {
  std::optional<Releasing> releasing = begin_release(by);
  if (!releasing) return ReleaseOutcome::not_held;
  return await_release(*releasing, by);
}

ReleaseOutcome LeaseState::await_release(Releasing& releasing, ReleasedBy by) noexcept {
  releasing.result = core().run([&](Backend&) { return send_release(releasing); });
  if (by == ReleasedBy::call || nothing_left(releasing.result.outcome)) return end_release(releasing);

  const Deadline timeout_ends = deadline_in(context.op_timeout - (now() - releasing.begun));
  const ReleaseOutcome outcome = end_release(releasing);
  context.drop_handle(timeout_ends);
  return outcome;
}

std::optional<LeaseState::Releasing> LeaseState::begin_release(ReleasedBy by) noexcept {
  std::optional<Releasing> releasing;
  if (context.in_forked_child() || (phase != Phase::held && phase != Phase::adopted)) {
    remember(not_held_error());
    return releasing;
  }
  const Deadline begun = now();
  const bool was_held = phase == Phase::held;
  const bool too_late = was_held && is_over(begun);
  if (too_late) {
    lose(*loss());
  } else {
    phase = Phase::released;
    cause.reset();
  }
  // An acquire of this token that is in doubt could be executed after the release, and take the lease again. The server
  // accepts such an acquire until `refused_after`. Compare that time with the clock before sending the release: by the
  // time of the reply it may have passed, although the acquire was executed in between.
  const bool may_overtake = extras && LeaseClock::now() < extras->in_doubt_requests.refused_after();
  // The release of an adopted lease always carries a min_hold, even one of zero. Its previous owner may have released
  // it with a min_hold already, and a plain release would delete the key too early.
  std::optional<Millis> release_hold;
  if (context.min_hold > Millis(0) || !was_held) release_hold = context.min_hold;
  const ReleaseKind kind = contended && !release_hold ? ReleaseKind::hand_over : ReleaseKind::release;
  const bool may_defer = by == ReleasedBy::destructor;
  ReleaseRequest& request = releasing.emplace(begun, was_held, too_late, may_overtake, may_defer).request;
  request = {.key = context.full_key(), .token = token.str(), .kind = kind, .min_hold = release_hold};
  if (knows_grant) request.fence = fence;
  if (knows_grant || contended) request.held_for = std::chrono::duration_cast<Millis>(begun - acquired);
  return releasing;
}

Task<Released> LeaseState::send_release(Releasing& releasing) const {
  return calls.are_pending() ? send_release_after_calls(releasing) : send_release_now(releasing);
}

// Once the lease has expired, its pending calls have nothing to lose.
Task<Released> LeaseState::send_release_after_calls(Releasing& releasing) const {
  Loop& loop = core().backend().loop();
  {
    CallQueue::Place place(calls.existing()->queue);
    const Cancellation while_held{loop.cached_now() + time_left(deadline, now()), {}};
    if (!releasing.too_late) co_await place.await_turn(loop, while_held);
  }
  co_return co_await send_release_now(releasing);
}

Task<Released> LeaseState::send_release_now(Releasing& releasing) const {
  Backend& backend = core().backend();
  if (backend.is_silent(releasing.request.key) && releasing.may_defer)
    return defer_release(backend, releasing.request.key);
  releasing.cancellation.deadline = backend.loop().cached_now() + context.op_timeout;
  return backend.release(releasing.request, releasing.cancellation);
}

void LeaseState::on_unknown_write(Releasing& releasing) noexcept {
  if (std::exchange(releasing.too_late, true)) return;
  cause = LossCause::unknown_write;
  report_loss(releasing.begun);
}

// Leaves the token to the background, because the release has failed or an acquire in doubt may still store it again.
void LeaseState::withdraw_after(const Releasing& releasing) {
  std::optional<Millis> release_hold = releasing.request.min_hold;
  // If the release has worked, only a late acquire can store the token again. No work runs under such a grant, so
  // min_hold does not apply to it.
  if (release_hold && nothing_left(releasing.result.outcome)) release_hold = Millis(0);
  InDoubtRequests in_doubt_requests;
  if (releasing.may_overtake) in_doubt_requests = std::move(extras->in_doubt_requests);
  // If the release is in doubt, the withdrawal should follow it on its connection. A late release cannot store the
  // token, so the withdrawal need not be repeated for its sake.
  in_doubt_requests.add(releasing.result.connection, /*refused_after=*/Deadline::min());
  context.withdraw_later(token, in_doubt_requests, release_hold);
}

ReleaseOutcome LeaseState::end_release(Releasing& releasing) noexcept {
  auto& [request, begun, was_held, too_late, may_overtake, may_defer, cancellation, released] = releasing;
  const bool was_attempted = cancellation.deadline != Deadline::max();
  if (was_attempted && !nothing_left(released.outcome)) {
    const std::scoped_lock lock(core().backend().loop());
    core().backend().on_release_failed(request.key, cancellation.deadline - context.op_timeout, context.op_timeout);
  }
  const Deadline answered = core().reported_at();
  if (may_overtake || released.outcome == ReleaseOutcome::unknown || released.outcome == ReleaseOutcome::unavailable) {
    withdraw_after(releasing);
  }
  Event event{.kind = Event::Kind::released, .elapsed = answered - begun};
  if (was_held) event.held = std::min(begun, deadline) - acquired;
  if (released.outcome == ReleaseOutcome::not_held && !too_late) {
    // After the deadline, a missing or taken key only shows that the lease has expired.
    cause = was_held && now() >= deadline ? LossCause::deadline : released.cause;
    if (was_held && cause) report_loss(begun);
    released.error = not_held_error();
  }
  if (was_held) event.loss = cause;
  remember(std::move(released.error));
  if (released.outcome != ReleaseOutcome::released) {
    event.kind = Event::Kind::release_failed;
    if (error().code) event.error = &error();
  }
  report(event);
  if (!too_late) return released.outcome;
  remember(not_held_error());
  return ReleaseOutcome::not_held;
}

void LeaseState::abandon() noexcept {
  if (context.in_forked_child()) return;
  const Deadline at = now();
  const bool was_held = phase == Phase::held;
  const bool was_lost = was_held && is_over(at);
  if (was_lost) lose(*loss());
  phase = Phase::released;
  if (was_held && !was_lost) report({.kind = Event::Kind::abandoned, .held = at - acquired});
}

}  // namespace redlease::inline v0::detail
