// The operations of a lease.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include "../base/helper_names.hpp"
#include "../base/immortal.hpp"
#include "../base/out_of_memory.hpp"
#include "../plan/renewal_plan.hpp"
#include "core.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0 {
using namespace detail;

std::string_view how(LossCause cause) noexcept {
  switch (cause) {
    case LossCause::deadline: return "its deadline passed";
    case LossCause::gone: return "the server no longer has it";
    case LossCause::taken: return "another holds it";
    case LossCause::max_hold: return "it was held for as long as max_hold allows";
  }
  return "?";
}

void Lease::State::count_from(Deadline counted_from) noexcept {
  deadline = deadline_after(counted_from, context.ttl - core().margin(context.ttl));
  phase = Phase::held;
}

std::optional<LossCause> Lease::State::loss() const noexcept {
  if (context.in_forked_child()) return std::nullopt;
  if (phase != Phase::held) return cause;
  if (now() < deadline) return std::nullopt;
  return cause.value_or(LossCause::deadline);
}

std::string_view Lease::State::why_not_held() const noexcept {
  if (context.in_forked_child()) return "it belongs to the parent of this process";
  const auto known = loss();
  return known ? how(*known) : "it was released or abandoned";
}

void Lease::State::lose(LossCause why) noexcept {
  const Deadline at = std::min(now(), deadline);
  const bool was_held = phase == Phase::held;  // an adopted lease was not held here before its first renewal
  phase = Phase::lost;
  cause = why;
  if (was_held && !loss_reported) core().notify(&Observer::lost, {.key = name(), .held = at - acquired, .loss = why});
}

void Lease::State::remember(Error error) noexcept {
  unexplained = false;
  if (aside) aside->error = {};
  if (!error.code) return;
  try {
    if (!aside) aside = std::make_unique<Aside>();
    aside->error = std::move(error);
  } catch (const std::bad_alloc&) {
    unexplained = true;
  }
}

void Lease::State::explain(std::string_view why) noexcept {
  try {
    remember(
        {Errc::lost, fmt::format("lease {} at {}: {}", in_quotes(context.key.str()), core().store->server(), why)});
  } catch (const std::bad_alloc&) {
    remember({Errc::lost, out_of_memory});
  }
}

const Error& Lease::State::error() const noexcept {
  if (unexplained) return immortal<OutOfMemory>();
  return aside ? aside->error : immortal<Error>();
}

// Only this lease's owner knows the token. So if the new store can renew it, both stores reach the same server and
// database.
void Lease::State::pass_to(std::shared_ptr<Core> client, const LeaseOptions& options) {
  const Millis new_ttl = checked(options).ttl;
  const Millis new_op_timeout = op_timeout_of(options, client->on_disk);
  const bool foreign = client != context.core && phase == Phase::held;
  if (foreign && !held()) return;  // already lost by the old Client's clock
  const Deadline begun = client->clock.now();
  Renewal renewal;
  if (foreign) {
    const auto limit = std::min<LeaseClock::duration>(new_op_timeout, deadline - now());
    renewal = extend(*client->store, new_ttl, {deadline_in(limit), {}});
    const std::string_view there = client->store->server();
    if (renewal.outcome == RenewOutcome::lost) {
      throw LeaseLost(
          {Errc::lost, fmt::format("lease {}, acquired at {}, is not at {}, where this guard's Client looks for it: it "
                                   "was lost, or these are two servers or databases. Use a Client of the same one",
                                   in_quotes(context.key.str()), core().store->server(), there)});
    }
    if (renewal.outcome != RenewOutcome::renewed) {
      throw LeaseLost(
          {Errc::lost,
           fmt::format("lease {} was acquired by another Client, and could not be renewed by this guard's: {}",
                       in_quotes(context.key.str()), renewal.error.detail)});
    }
    if (!held()) return;  // the reply came too late
    const auto held_for = now() - acquired;
    core().notify(&Observer::abandoned, {.key = name(), .held = held_for});
    acquired = client->clock.now() - held_for;
  }
  context.core = std::move(client);
  context.ttl = std::chrono::duration_cast<decltype(context.ttl)>(new_ttl);
  context.op_timeout = std::chrono::duration_cast<decltype(context.op_timeout)>(new_op_timeout);
  taken_over = true;
  if (options.min_hold) min_hold = *options.min_hold;
  if (!foreign) return;
  count_from(renewal.counted_from);
  core().notify(&Observer::renewed, {.key = name(), .elapsed = now() - begun});
}

// With a min_hold the key outlives its release. If this renewal is executed after the release, renew would extend the
// key; adopt does not.
Renewal Lease::State::extend(LeaseStore& store, Millis ttl, const Limits& limits) {
  return phase == Phase::adopted || min_hold > Millis(0) ? store.adopt(context.full_key(), token.str(), ttl, limits)
                                                         : store.renew(context.full_key(), token.str(), ttl, limits);
}

RenewOutcome Lease::State::renew() noexcept {
  if (context.in_forked_child() || (phase != Phase::held && phase != Phase::adopted)) {
    explain(why_not_held());
    return RenewOutcome::lost;
  }
  const bool adopted = phase == Phase::adopted;
  const Deadline begun = now(), old_deadline = deadline;
  RenewalPlan plan({.ttl = context.ttl, .margin = core().margin(context.ttl), .op_timeout = Millis(context.op_timeout)},
                   adopted ? Deadline::max() : old_deadline, 0);
  if (begun >= plan.deadline()) {
    explain("its deadline had passed, so it was not renewed");
    return RenewOutcome::lost;
  }
  const std::uint32_t number = plan.sent(begun);
  Renewal renewal;
  try {
    renewal = extend(*core().store, context.ttl, {deadline_in(plan.next().at - begun), {}});
  } catch (...) {
    renewal = {RenewOutcome::unknown, {}, {}, {}, {Errc::unknown_outcome, out_of_memory}};  // it may have been sent
  }
  const Deadline answered = now();
  remember(std::move(renewal.error));
  Event event{.key = name(), .elapsed = answered - begun, .error = last_error()};
  switch (renewal.outcome) {
    case RenewOutcome::renewed:
      if (!plan.on_renewed(number, renewal.counted_from, answered)) {
        explain("it was renewed, but the answer was read after the deadline");
        return RenewOutcome::lost;
      }
      if (adopted) {
        acquired = renewal.counted_from;
        fence = renewal.fence.value_or(FencingToken{0});
      }
      phase = Phase::held;
      deadline = plan.deadline();
      if (answered >= deadline) {
        explain("it was renewed, but the new deadline has passed already");
        return RenewOutcome::lost;
      }
      event.error = nullptr;
      event.slack = adopted ? LeaseClock::duration::zero() : old_deadline - answered;
      core().notify(&Observer::renewed, event);
      return RenewOutcome::renewed;
    case RenewOutcome::lost:
      (void)plan.on_not_ours(number, renewal.cause.value_or(LossCause::gone), answered);
      lose(plan.loss().value_or(LossCause::deadline));
      explain(why_not_held());
      return RenewOutcome::lost;
    default: core().notify(&Observer::renew_failed, event); return renewal.outcome;
  }
}

ReleaseOutcome Lease::State::release(bool at_the_end) noexcept {
  std::optional<Releasing> releasing = begin_release(at_the_end);
  if (!releasing) return ReleaseOutcome::not_held;
  try {
    releasing->result = core().backend().loop().run([&] { return send_release(*releasing); });
  } catch (...) {
    // The result stays unknown.
  }
  return end_release(*releasing);
}

std::optional<Lease::State::Releasing> Lease::State::begin_release(bool at_the_end) noexcept {
  if (context.in_forked_child() || (phase != Phase::held && phase != Phase::adopted)) {
    explain(why_not_held());
    return std::nullopt;
  }
  const Deadline begun = now();
  const bool was_held = phase == Phase::held;
  const bool too_late = was_held && begun >= deadline;
  if (too_late) {
    lose(*loss());
  } else {
    phase = Phase::released;
    cause.reset();
  }
  // Compared with the time before the release is sent: the release may overtake an older request that is refused only
  // by the time of the release's reply.
  const bool may_overtake = aside && LeaseClock::now() < aside->doubt.refused_after;
  // The previous owner of an adopted lease may have released it already, with a min_hold.
  std::optional<Millis> release_hold;
  if (min_hold > Millis(0) || !was_held) release_hold = min_hold;
  const ReleaseKind kind = contended && !release_hold ? ReleaseKind::hand_over : ReleaseKind::release;
  return Releasing{
      {context.full_key(), token.str(), kind, release_hold}, begun, was_held, too_late, may_overtake, at_the_end};
}

Task<Released> Lease::State::send_release(const Releasing& releasing) const {
  const Services* const services = core().services.existing();
  const bool may_defer = releasing.may_defer && (services == nullptr || !services->withdrawals.is_closed());
  return core().backend().release_within(releasing.request, context.op_timeout, may_defer);
}

ReleaseOutcome Lease::State::end_release(Releasing& releasing) noexcept {
  auto& [request, begun, was_held, too_late, may_overtake, may_defer, released] = releasing;
  std::optional<Millis> release_hold = request.min_hold;
  const Deadline answered = core().reported_at();
  if (may_overtake || released.outcome == ReleaseOutcome::unknown || released.outcome == ReleaseOutcome::unavailable) {
    // A grant that arrives after the release covers no work, so min_hold does not apply to it.
    if (release_hold && nothing_left(released.outcome)) release_hold = Millis(0);
    // The withdrawal follows the release, whose connection may not be that of an unanswered acquire.
    Doubt doubt = may_overtake ? std::move(aside->doubt) : Doubt();
    doubt.unordered_until = doubt.refused_after;
    doubt.connection = released.connection;
    context.withdraw_later(token, min_hold, doubt, release_hold);
  }
  remember(std::move(released.error));
  Event event{.key = name(), .elapsed = answered - begun, .error = last_error()};
  if (was_held) event.held = std::min(begun, deadline) - acquired;
  if (too_late) event.loss = cause;
  if (released.outcome == ReleaseOutcome::released) {
    core().notify(&Observer::released, event);
  } else {
    if (released.outcome == ReleaseOutcome::not_held && !too_late) {
      // After the deadline, a missing or taken key only shows that the lease has expired.
      cause = was_held && now() >= deadline ? LossCause::deadline : released.cause;
      if (cause != LossCause::deadline) event.loss = cause;  // `deadline` would say that lost() came before
    }
    core().notify(&Observer::release_failed, event);
  }
  if (!too_late && released.outcome != ReleaseOutcome::not_held) return released.outcome;
  explain(why_not_held());
  return ReleaseOutcome::not_held;
}

void Lease::State::abandon() noexcept {
  if (context.in_forked_child()) return;
  const Deadline at = now();
  const bool was_held = phase == Phase::held;
  if (was_held && at >= deadline) lose(*loss());
  phase = Phase::released;
  if (was_held && at < deadline) core().notify(&Observer::abandoned, {.key = name(), .held = at - acquired});
}

}  // namespace redlease::inline v0
