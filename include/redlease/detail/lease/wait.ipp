// The steps of one acquire: sending requests, listening for a hand-over, and withdrawing the token after a failure.
#include "redlease/detail/lease/wait.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/share.hpp"
#include "redlease/detail/lease/guard_state.hpp"

namespace redlease::inline v0::detail {
namespace {

// How long a waiter waits for the reply to its withdrawal after a stop request. Client::try_acquire promises to return
// within 50 ms of the stop, even on a slow link.
constexpr Millis max_leave_after_stop{40};

// The time that a request at the end of a wait is allowed on top of its round trips. It covers delays in a busy process
// or a healthy server, which must not turn the outcome `busy` into `unknown`.
constexpr Millis last_reply_slack{50};

// The time that a withdrawal is allowed on top of its round trips.
constexpr Millis leave_slack{25};

// How long a waiter that gives up waits for the reply to its withdrawal.
LeaseClock::duration leave_timeout(LeaseClock::duration round_trip) noexcept { return leave_slack + 2 * round_trip; }

LeaseClock::duration leave_timeout_after_stop(LeaseClock::duration round_trip) noexcept {
  return std::min<LeaseClock::duration>(leave_slack + round_trip, max_leave_after_stop);
}

std::uint64_t operations_submitted(const Core& core) noexcept {
  const Services* const services = core.services.existing();
  return services != nullptr ? services->dispatcher.submitted_count() : 0;
}

}  // namespace

Wait::Wait(std::shared_ptr<Core> core, const LeaseKey& key, const Share& share, const LeaseOptions& options,
           Millis limit, std::stop_token stop, Need need, const Guard* earlier_names)
    : context_(std::move(core), key, options),
      share_(share),
      options_(options),
      stop_(std::move(stop)),
      need_(need),
      earlier_names_(earlier_names),
      begun_(now()),
      give_up_(deadline_after(begun_, limit)),
      backend_(context_.core->backend()),
      queued_before_(operations_submitted(*context_.core)),
      token_(generate_token(share)) {
  if (!may_wait()) return;
  context_.core->report(
      {.kind = Event::Kind::wait_started, .key = context_.key.str(), .since = begun_, .standby = is_standby()});
}

Wait::~Wait() {
  try {
    // If nobody has taken the result, an exception has interrupted the acquire. It is then unknown which requests were
    // sent, so assume that the server may execute one at any time.
    in_doubt_requests_.add_unordered(Deadline::max());
    if (!is_taken_ && attempts_ > 0) context_.withdraw_later(token_, in_doubt_requests_);
  } catch (const std::bad_alloc&) {
    // There is no memory for the withdrawal, and the caller is getting an exception already. Nothing renews the lease,
    // so it expires after its ttl.
  }
  // If the caller has taken a failure, take_failure() has reported the end already, and this call does nothing.
  report_end(is_taken_ ? std::optional(AcquireOutcome::acquired) : std::nullopt, nullptr);
}

void Wait::report_end(std::optional<AcquireOutcome> outcome, const Error* error) noexcept {
  if (!may_wait() || !context_.core->observer || has_reported_end_) return;
  has_reported_end_ = true;
  context_.core->report({.kind = Event::Kind::wait_ended,
                         .key = context_.key.str(),
                         .elapsed = now() - begun_,
                         .attempts = attempts_,
                         .error = error,
                         .outcome = outcome,
                         .since = begun_,
                         .standby = is_standby()});
}

void Wait::block() {
  const LeaseClock::duration no_grace{};
  backend_.loop().run([&] { return run(no_grace); });
}

Deadline Wait::deadline_of(const Granted& granted) const noexcept {
  return deadline_after(granted.counted_from, context_.ttl - context_.core->margin(context_.ttl));
}

LeaseState Wait::take_lease() {
  const Granted& granted = std::get<Granted>(latest_);
  LeaseState lease(context_, no_token(), options_);
  if (!in_doubt_requests_.empty() && in_doubt_requests_.refused_after() > LeaseClock::now())
    lease.need_extras().in_doubt_requests = in_doubt_requests_;
  // The token is moved only after all that can throw, because the destructor needs it to withdraw the grant.
  lease.token = std::move(token_);
  lease.phase = LeaseState::Phase::held;
  lease.acquired = granted.counted_from;
  lease.deadline = deadline_of(granted);
  lease.fence = granted.fence;
  // Scripts give a fence even to a lease that wants none. If that expired first, waiters would suspect a loss of data.
  if (granted.fence != FencingToken{})
    lease.meta.expiry = granted.handed_over ? Deadline::min() : granted.counted_from + context_.ttl;
  lease.slot = granted.slot;
  lease.partial = granted.partial;
  lease.contended = contended_;
  lease.knows_grant = share_.kind == Share::Kind::exclusive;
  is_taken_ = true;
  grant_took_ = context_.core->reported_at() - step_begun_;
  return lease;
}

void Wait::report_grant(const LeaseState& lease) const noexcept {
  if (!context_.core->observer) return;
  Event event{.kind = Event::Kind::acquired, .elapsed = grant_took_};
  if (!may_wait()) event.outcome = AcquireOutcome::acquired;
  lease.report(event);
}

void Wait::withdraw_if_in_doubt() const {
  if (std::holds_alternative<InDoubt>(latest_) || in_doubt_requests_.refused_after() > left_at_)
    context_.withdraw_later(token_, in_doubt_requests_);
}

AcquireFailure Wait::take_failure() {
  Loop::assert_none_locked();
  withdraw_if_in_doubt();
  // A single try is reported by its attempt. If it was stopped before that, it must still be counted.
  if (!may_wait() && attempts_ == 0) report_attempt(latest_);
  AcquireFailure failure = latest_failure();
  is_taken_ = true;
  const Error* const stopped = mark_as_stopped(latest_);
  report_end(failure.outcome, stopped != nullptr ? stopped : &failure.reason.error);
  return failure;
}

AcquireFailure Wait::latest_failure() {
  if (const auto* const in_doubt = std::get_if<InDoubt>(&latest_))
    return {AcquireOutcome::unknown,
            {{Errc::unknown_outcome, with_sentence(in_doubt->error.detail, withdrawal_may_fail)}}};
  if (auto* const busy = std::get_if<Busy>(&latest_))
    return {AcquireOutcome::busy, {busy_error(*busy, context_, share_)}, std::move(*busy)};
  return {AcquireOutcome::unavailable, {std::get<Error>(std::move(latest_))}};
}

Task<Unit> Wait::run(const LeaseClock::duration& grace) {
  // A guard of this name may have ended without waiting for its release. If this request overtook that release, the
  // program would find its own lease busy.
  Services* const services = context_.core->services.existing();
  if (services != nullptr && services->dispatcher.may_have_releases(queued_before_)) {
    const Cancellation behind_release{backend_.loop().cached_now() + context_.op_timeout / 2, stop_};
    co_await services->dispatcher.await_release(context_.full_key(), queued_before_, behind_release);
  }

  for (;;) {
    const bool grant_had_expired = co_await wait_with_token(grace);
    if (!grant_had_expired || now() >= give_up_) co_return Unit{};
    const auto replace = [this] { replace_token(); };
    co_await backend_.loop().on_caller(replace);
  }
}

// A token that has been released is never used again, because that release could arrive late and end the new lease.
void Wait::replace_token() {
  OwnerToken next = generate_token(share_);
  withdraw_if_in_doubt();
  token_ = std::move(next);
  in_doubt_requests_.clear();
  left_at_ = Deadline::min();
}

// Asks for the lease with the current token until there is a result. Returns true if that result is a grant which had
// already expired when it was read.
Task<bool> Wait::wait_with_token(const LeaseClock::duration& grace) {
  const AcquireRequest wanted{.key = context_.full_key(),
                              .token = token_.str(),
                              .ttl = std::max(context_.ttl, context_.min_hold),
                              .floor = options_.fence_floor,
                              .holder = context_.core->holder.get(),
                              .label = options_.label,
                              .op_timeout = context_.op_timeout,
                              .fenced = options_.fenced,
                              .read = read_};
  Waiter waiter(backend_.loop(), wanted, token_, in_doubt_requests_);
  waiter.seen_fence = seen_fence_;
  const bool lines_up = may_wait() && need_ != Need::rival;
  const bool subscribed = lines_up && backend_.attach(waiter);
  if (lines_up && backend_.turn_of(waiter) != Deadline::min()) co_await await_turn(waiter);
  WaitPlan plan({.start = begun_,
                 .give_up = give_up_,
                 .ttl = context_.ttl,
                 .margin = context_.core->margin(context_.ttl),
                 .drift = context_.core->drift,
                 .queue = lines_up && backend_.has_queue(),
                 .subscribed = subscribed,
                 .seed = backend_.loop().random()});

  bool done = false;
  bool listened = false;  // the waiter has slept since its latest request
  bool notified = false;  // the waiter has received a notification since its latest request
  while (!done && !stop_.stop_requested()) {
    plan.on_round_trip(waiter.round_trip.known());
    step_begun_ = now();
    const WaitPlan::Next next = plan.next(step_begun_);
    if (next.step == WaitPlan::Step::give_up) {
      done = true;
    } else if (next.step == WaitPlan::Step::ask) {
      const LeaseClock::duration timeout = next_timeout(waiter, grace);
      const Deadline asked_at = backend_.loop().now();
      const Cancellation cancellation{asked_at + timeout, stop_};
      waiter.wait_ends = end_of_wait(asked_at);
      const QueueMode how = lines_up ? next.how : QueueMode::once;
      const bool had_place = plan.in_queue() && !waiter.in_doubt;
      const Task<WaitReply> request = backend_.acquire(waiter, how, plan.lifetime(), cancellation);
      WaitReply&& reply = co_await request.in_place();
      if (const auto* const granted = std::get_if<Granted>(&reply.outcome)) {
        latest_.emplace<Granted>(*granted);
        done = true;
      } else if (had_place && stop_.stop_requested() && std::holds_alternative<InDoubt>(reply.outcome)) {
        // The stop has interrupted a claim or a heartbeat. The withdrawal below follows it on the same connection, so
        // its reply decides the outcome.
        break;
      } else {
        done = co_await on_not_granted(waiter, reply, plan, timeout, cancellation.deadline);
      }
      // The waiter has slept and then got the lease by asking, without any notification. Its subscription may have died
      // unnoticed, so have the subscription checked.
      if (listened && !notified && waiter.mailbox && is_granted()) waiter.mailbox->on_unannounced_grant();
      listened = false;
      notified = false;
    } else if (next.step == WaitPlan::Step::subscribe) {
      co_await subscribe(waiter, plan, next.until);
    } else if (const auto notification = waiter.mailbox ? waiter.mailbox->take() : std::nullopt) {
      done = on_notification(*notification, plan);
      notified = true;
    } else {
      co_await waiter.wakeup.wait(prepare_sleep(waiter, next.until), stop_);
      listened = true;
    }
  }
  if (const auto* const granted = std::get_if<Granted>(&latest_)) {
    const bool has_expired = now() >= deadline_of(*granted);
    if (has_expired) co_await release_late_grant(waiter, grace);
    co_return has_expired;
  }
  if (std::holds_alternative<InDoubt>(latest_)) co_return false;

  if (!done) {
    latest_ =
        Error{Errc::cancelled, fmt::format("acquire {} at {}: a stop was requested; nothing of it is on the server",
                                           in_quotes(context_.key.str()), backend_.server())};
  }
  // Withdraw the token if the waiter is in the queue. Do so too if a request is in doubt, since that request may have
  // got a queue entry, or the lease, after the latest reply.
  if (plan.in_queue() || !in_doubt_requests_.empty())
    co_await leave(waiter, done ? Leaving::gave_up : Leaving::stopped, grace);
  co_return false;
}

// Converts a wake-up time from the Client's clock to the loop's. If the program has supplied its own clock, that may
// jump at any moment, so the waiter wakes at least every 5 ms to read it.
Deadline Wait::prepare_sleep(Waiter& waiter, Deadline at) const noexcept {
  Sleepers* const sleepers = context_.core->sleepers();
  if (sleepers == nullptr) return at;
  if (!waiter.sleeper) waiter.sleeper.emplace();
  sleepers->add(*waiter.sleeper, waiter.wakeup);
  return backend_.loop().now() + std::min<LeaseClock::duration>(time_left(at, now()), Millis(5));
}

// A quorum has no queue on its servers, so the waiters of one Client take turns. This sleeps until it is this waiter's
// turn. If the turn does not come, it returns at the end of the wait, and the waiter still sends one request.
Task<void> Wait::await_turn(Waiter& waiter) {
  while (!stop_.stop_requested() && now() < give_up_) {
    const Deadline turn = backend_.turn_of(waiter);
    if (turn <= backend_.loop().now()) break;
    co_await waiter.wakeup.wait(std::min(turn, prepare_sleep(waiter, give_up_)), stop_);
  }
}

// Returns Waiter::wait_ends for a request that is sent at this time of the loop's clock.
//
// The later names of a guard never count as being near the end of their wait. GuardBuilder tries them without a wait
// even if the caller has time left, and a slow try would keep the guard's other names from its rivals.
Deadline Wait::end_of_wait(Deadline asked_at) const noexcept {
  const bool holds_earlier_names = earlier_names_ != nullptr && GuardState::of(*earlier_names_) != nullptr;
  if (holds_earlier_names) return Deadline::max();
  return deadline_after(asked_at, time_left(give_up_, step_begun_));
}

// Counts a request, and returns its timeout. The first request may run until one op_timeout after the call began, even
// if the wait is shorter. Later requests may outlast the wait only by the time that a healthy server needs to reply.
LeaseClock::duration Wait::next_timeout(const Waiter& waiter, LeaseClock::duration grace) noexcept {
  const LeaseClock::duration whole = context_.op_timeout;
  Deadline ends = give_up_;
  if (may_wait())
    ends = deadline_after(std::max(give_up_, step_begun_), last_reply_slack + 2 * waiter.round_trip.known());
  const auto timeout = std::min(whole, deadline_after(ends, grace) - step_begun_);
  ++attempts_;
  if (attempts_ > 1) return timeout;
  // The first request gets a minimum of time even if it starts late. That minimum is at most half an op_timeout,
  // because the call may have spent the other half waiting for a queued release.
  const LeaseClock::duration least = std::min(whole / 2, leave_timeout(/*round_trip=*/{}));
  return std::max({timeout, whole - (step_begun_ - begun_), least});
}

// Handles the result of a request that has not got the lease. `timeout` and `deadline` are those of the request.
// Returns true if trying again cannot help.
Task<bool> Wait::on_not_granted(const Waiter& waiter, WaitReply& reply, WaitPlan& plan, LeaseClock::duration timeout,
                                Deadline deadline) {
  contended_ = true;
  holder_age_ = waiter.holder_age;
  seen_fence_ = waiter.seen_fence;
  const bool is_late = backend_.loop().cached_now() >= deadline;
  const auto* const busy = std::get_if<Busy>(&reply.outcome);
  const auto* const error = std::get_if<Error>(&reply.outcome);
  const bool is_timeout = error != nullptr && (error->code == Errc::timed_out || error->code == Errc::overloaded);
  const auto report = [&] { report_attempt_during_run(reply.outcome); };
  if (context_.core->observer) co_await backend_.loop().on_caller(report);

  if (reply.position) {
    plan.on_queued(now(), *reply.position);
  } else if (busy != nullptr) {
    plan.on_busy(now(), busy->remaining);
    if (waiter.is_busy_outdated) plan.on_outdated_reply();
  } else {
    // A script that has failed halfway may have queued the waiter already, so an error reply counts as possibly
    // executed.
    plan.on_failure(now(), {.maybe_executed = !is_timeout, .timed_out = is_timeout || (error == nullptr && is_late)});
  }
  const bool final = error != nullptr && error->is_final();
  // While a request is in doubt, the outcome stays `unknown` for that request's reason. The error of a later request
  // would mislead, since it may say that nothing was sent. It is added only if it explains why the wait ends early.
  if (auto* const first = std::get_if<InDoubt>(&latest_); first != nullptr && waiter.in_doubt) {
    if (final && !stop_.stop_requested())
      first->error.detail = with_sentence(first->error.detail, "A later attempt has failed too: " + error->detail);
    co_return final;
  }
  // A request that timed out only because the wait was ending says nothing about the lease. The caller learns more from
  // the previous result, such as who holds it.
  const bool cut_short = is_timeout && timeout < context_.op_timeout && attempts_ > 1;
  if (!cut_short || std::holds_alternative<InDoubt>(latest_)) latest_ = std::move(reply.outcome);
  co_return final;
}

// If the caller has stopped while a request is in doubt, this gives that request's error the code `cancelled`, and
// returns it. The caller's outcome is `unknown` all the same, but the observers must not blame the server for it.
const Error* Wait::mark_as_stopped(Acquisition& outcome) const noexcept {
  auto* const in_doubt = std::get_if<InDoubt>(&outcome);
  if (in_doubt == nullptr || !stop_.stop_requested()) return nullptr;
  in_doubt->error.code = Errc::cancelled;
  return &in_doubt->error;
}

void Wait::report_attempt(Acquisition& outcome) const noexcept {
  (void)mark_as_stopped(outcome);
  Event event{.key = context_.key.str(), .elapsed = now() - step_begun_, .error = error_in(outcome)};
  // At a quorum, the key of the main holder may be data although the other keys expire.
  const auto is_endless = [](const Busy& found) { return !found.remaining || found.may_be_data; };
  Error never_expires;
  if (const Busy* const busy = std::get_if<Busy>(&outcome)) {
    if (may_wait()) event.attempts = attempts_;
    const Busy* const before = std::get_if<Busy>(&latest_);
    if (is_endless(*busy) && (before == nullptr || !is_endless(*before))) {
      never_expires = busy_error(*busy, context_, share_);
      event.error = &never_expires;
    }
    const std::string_view who = busy->holder;
    event.kind = Event::Kind::busy;
    event.holder = who.substr(0, who.find(' '));
    event.label = who.substr(std::min(event.holder.size() + 1, who.size()));
    event.outcome = AcquireOutcome::busy;
  } else if (std::holds_alternative<InDoubt>(outcome)) {
    event.kind = Event::Kind::unknown;
    event.outcome = AcquireOutcome::unknown;
  } else {
    event.kind = Event::Kind::unavailable;
    event.outcome = AcquireOutcome::unavailable;
  }
  if (may_wait()) event.outcome.reset();  // only wait_ended knows the final outcome
  context_.core->report(event);
}

// During run(), the progress timer of the earlier names is paused. But the time of the observers counts, or one that
// blocks would keep those names held for ever.
void Wait::report_attempt_during_run(Acquisition& outcome) const noexcept {
  if (earlier_names_ != nullptr) start_progress_timer(*earlier_names_);
  report_attempt(outcome);
  if (earlier_names_ != nullptr) pause_progress_timer(*earlier_names_);
}

Task<void> Wait::subscribe(Waiter& waiter, WaitPlan& plan, Deadline until) {
  const Cancellation cancellation{
      backend_.loop().now() + std::min<LeaseClock::duration>(context_.op_timeout, until - step_begun_), stop_};
  const Subscribed subscribed = co_await backend_.subscribe(waiter, cancellation);
  switch (subscribed) {
    case Subscribed::yes: plan.on_subscribed(now()); break;
    case Subscribed::no: plan.on_unsubscribed(now()); break;
    case Subscribed::refused: plan.on_subscription_refused(now());
  }
}

// Passes a notification from the waiter's subscription to the plan. Returns true if this waiter now has the lease,
// because the notification reports a hand-over that the plan accepts.
bool Wait::on_notification(const Notification& notification, WaitPlan& plan) {
  const Deadline at = now();
  if (notification.kind == Notification::Kind::subscription_lost) plan.on_unsubscribed(at);
  if (notification.kind == Notification::Kind::hint) plan.on_hint(at + notification.delay);
  if (notification.kind == Notification::Kind::reservation) plan.on_reservation(at);
  if (notification.kind != Notification::Kind::grant) return false;
  const std::optional<Deadline> counted_from = plan.on_grant(at, notification.server_time);
  if (!counted_from) return false;
  latest_ = Granted{
      .fence = notification.fence, .counted_from = *counted_from, .slot = notification.slot, .handed_over = true};
  return true;
}

// Decides how long the caller waits for the reply to its withdrawal, and whether a stop request ends that wait. If the
// reply does not come in time, the acquire's outcome is `unknown` and the withdrawal goes on in the background.
Cancellation Wait::leave_cancellation(const Waiter& waiter, Leaving why, LeaseClock::duration grace) const {
  const LeaseClock::duration op_timeout = context_.op_timeout;
  const LeaseClock::duration round_trip = waiter.round_trip.known();

  // After a stop request, the stop token is left out, because it would cancel the withdrawal at once.
  if (stop_.stop_requested())
    return {left_at_ + std::min(op_timeout, leave_timeout_after_stop(round_trip) + grace), {}};

  // Usually the withdrawal gets a brief timeout. After a stop request, the call may wait for max_leave_after_stop, so
  // the stop has to interrupt the withdrawal only if the timeout is longer than that.
  const LeaseClock::duration brief = std::min(op_timeout, leave_timeout(round_trip) + grace);
  const std::stop_token stop_if_long = brief > max_leave_after_stop ? stop_ : std::stop_token();
  const bool ends_first_attempt = attempts_ == 1 && !waiter.in_queue;
  if (!ends_first_attempt) return {left_at_ + brief, stop_if_long};

  // The first attempt is promised a whole op_timeout, so its withdrawal may use all that is left of that.
  const LeaseClock::duration rest = std::min(op_timeout, op_timeout - (now() - begun_) + grace);
  if (rest > brief) return {left_at_ + rest, stop_};

  // Little or nothing is left of the op_timeout, and a single try must not exceed it. The exception is a grant that had
  // expired when it was read: such a call is overdue anyway, and should still release the lease.
  const bool must_end_in_op_timeout = !may_wait() && why != Leaving::late_grant;
  if (must_end_in_op_timeout) return {left_at_ + rest, stop_if_long};
  return {left_at_ + brief, stop_if_long};
}

// Withdraws the waiter's token, which removes its queue entry or its lease. If the server does not confirm that, the
// outcome of the acquire becomes `unknown`.
Task<void> Wait::leave(Waiter& waiter, Leaving why, LeaseClock::duration grace) {
  left_at_ = backend_.loop().now();
  const Cancellation cancellation = leave_cancellation(waiter, why, grace);
  Released left = co_await backend_.leave(waiter, cancellation);
  if (nothing_left(left.outcome)) co_return;
  const Error* const reason = std::get_if<Error>(&latest_);
  const bool has_failed = reason != nullptr && why != Leaving::stopped;
  const std::string what_happened =
      has_failed ? reason->detail : fmt::format("acquire {}: the wait is over", in_quotes(context_.key.str()));
  constexpr std::string_view consequence =
      "The lease may still be granted, since what the call left at the server could not be withdrawn";
  left.error.detail = with_sentence(what_happened, fmt::format("{}: {}", consequence, left.error.detail));
  latest_ = InDoubt{std::move(left.error)};
}

// Releases a grant that had already expired when it was read, because the process was paused or the reply took too
// long.
Task<void> Wait::release_late_grant(Waiter& waiter, LeaseClock::duration grace) {
  latest_ = Error{Errc::timed_out,
                  fmt::format("acquire {} at {}: the lease was granted, but it had expired when the reply was read, "
                              "perhaps after a pause of this process",
                              in_quotes(context_.key.str()), backend_.server())};
  co_await leave(waiter, Leaving::late_grant, grace);
  if (auto* const error = std::get_if<Error>(&latest_)) {
    error->detail = with_sentence(std::move(error->detail), "It was released");
  }
  const auto report = [&] { report_attempt_during_run(latest_); };
  if (context_.core->observer) co_await backend_.loop().on_caller(report);
}

}  // namespace redlease::inline v0::detail
