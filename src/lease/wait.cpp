#include "wait.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "../base/error_table.hpp"
#include "../base/helper_names.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// How long a waiter that gives up waits for its withdrawal. A stop request must take effect within 50 ms, even on a
// slow link.
LeaseClock::duration leave_timeout(LeaseClock::duration round_trip, bool stopped) noexcept {
  return stopped ? std::min<LeaseClock::duration>(Millis(25) + round_trip, Millis(40)) : Millis(25) + 2 * round_trip;
}

}  // namespace

Wait::Wait(AcquireSpec spec, Millis limit, std::stop_token stop)
    : spec_(std::move(spec)),
      stop_(std::move(stop)),
      begun_(now()),
      give_up_(deadline_after(begun_, limit)),
      backend_(spec_.core->backend()) {
  spec_.core->notify(&Observer::waiting, {.key = spec_.key.str()});
}

Wait::~Wait() {
  spec_.core->notify(&Observer::waited, {.key = spec_.key.str(), .elapsed = now() - begun_, .attempts = attempts_});
}

AcquireResult Wait::run() try {
  block();
  return result(LateGrant::withdraw);
} catch (...) {
  on_exception();
  throw;
}

void Wait::block() {
  const LeaseClock::duration no_grace{};
  backend_.loop().run([&] { return wait(no_grace); });
}

// Out of memory or threads: a request may have been sent.
void Wait::on_exception() noexcept {
  if (attempts_ > 0) LeaseMaker::clean_up_after_exception(spec_, token_, doubt_);
}

AcquireResult Wait::result(LateGrant late) {
  if (const auto* granted = std::get_if<Granted>(&latest_)) {
    return LeaseMaker::hold(spec_, token_, *granted, step_begun_, {deadline_in(give_up_ - now()), stop_}, doubt_,
                            contended_, late);
  }
  if (auto* doubtful = std::get_if<Doubtful>(&latest_)) return LeaseMaker::claim(spec_, token_, std::move(*doubtful));
  if (doubt_.refused_after > left_at_) LeaseMaker::clean_up(spec_, token_, doubt_);
  if (auto* busy = std::get_if<Busy>(&latest_)) return std::move(*busy);
  return Unavailable{std::get<Error>(std::move(latest_))};
}

Task<Unit> Wait::wait(const LeaseClock::duration& grace) {
  Waiter waiter(backend_.loop(), spec_.request(), token_, doubt_);
  const auto withdraw_later = [this] { LeaseMaker::clean_up(spec_, token_, doubt_); };
  waiter.withdraw_later = withdraw_later;
  const bool subscribed = backend_.attach(waiter);
  if (backend_.turn_of(waiter) != Deadline::min()) co_await await_turn(waiter);
  WaitPlan plan({.start = begun_,
                 .give_up = give_up_,
                 .ttl = spec_.ttl,
                 .margin = spec_.core->margin(spec_.ttl),
                 .drift = spec_.core->drift,
                 .queue = backend_.has_queue(),
                 .subscribed = subscribed,
                 .seed = backend_.loop().random()});

  bool done = false;
  bool listened = false, notified = false;  // since the latest request
  while (!done && !stop_.stop_requested()) {
    plan.on_round_trip(waiter.round_trip.known());
    step_begun_ = now();
    const WaitPlan::Next next = plan.next(step_begun_);
    if (next.step == WaitPlan::Step::give_up) {
      done = true;
    } else if (next.step == WaitPlan::Step::ask) {
      done = co_await request(waiter, plan, next.how, grace);
      if (listened && !notified && waiter.mailbox && std::holds_alternative<Granted>(latest_))
        waiter.mailbox->on_unannounced_grant();
      listened = notified = false;
    } else if (next.step == WaitPlan::Step::subscribe) {
      co_await subscribe(waiter, plan, next.until);
    } else if (const auto notification = waiter.mailbox ? waiter.mailbox->take() : std::nullopt) {
      done = on_notification(*notification, plan);
      notified = true;
    } else {
      co_await waiter.wakeup.wait(on_loop(next.until), stop_);
      listened = true;
    }
  }
  if (std::holds_alternative<Granted>(latest_) || std::holds_alternative<Doubtful>(latest_)) co_return Unit{};

  if (!done) {
    latest_ =
        Error{Errc::cancelled, fmt::format("acquire {} at {}: a stop was requested; nothing of it is on the server",
                                           in_quotes(spec_.key.str()), backend_.server())};
  }
  // An unanswered request may have got a queue entry, or the lease, after the latest reply.
  if (plan.in_queue() || doubt_.refused_after != Deadline::min()) co_await leave(waiter, !done, grace);
  co_return Unit{};
}

// When to wake for a time of the Client's clock. A test may move that, so it is polled.
Deadline Wait::on_loop(Deadline at) const noexcept {
  if (&spec_.core->clock == &Clock::real()) return at;
  return backend_.loop().now() + std::min<LeaseClock::duration>(time_left(at, now()), Millis(5));
}

// Waits in the process. If its turn does not come, the waiter still sends one request, to report who holds the lease.
Task<void> Wait::await_turn(Waiter& waiter) {
  const Deadline last = deadline_after(give_up_, -leave_timeout(waiter.round_trip.known(), false));
  while (!stop_.stop_requested() && now() < last) {
    const Deadline turn = backend_.turn_of(waiter);
    if (turn <= backend_.loop().now()) break;
    co_await waiter.wakeup.wait(std::min(turn, on_loop(last)), stop_);
  }
}

// True: the wait is over.
Task<bool> Wait::request(Waiter& waiter, WaitPlan& plan, QueueMode how, LeaseClock::duration grace) {
  // A wait lasts at least one op_timeout for its first request; later ones end with the wait.
  const LeaseClock::duration whole = spec_.op_timeout;
  auto timeout = std::min(whole, deadline_after(give_up_, grace) - step_begun_);
  if (attempts_++ == 0)
    timeout = std::max({timeout, whole - (step_begun_ - begun_), std::min(whole, leave_timeout({}, false))});
  const Limits limits{backend_.loop().now() + timeout, stop_};
  WaitReply reply = co_await backend_.request(waiter, how, plan.lifetime(), limits);
  if (std::holds_alternative<Granted>(reply.outcome)) {
    latest_ = std::move(reply.outcome);
    co_return true;
  }

  contended_ = true;
  const bool is_late = backend_.loop().cached_now() >= limits.deadline;
  const auto* const busy = std::get_if<Busy>(&reply.outcome);
  const auto* const error = std::get_if<Error>(&reply.outcome);
  const bool is_timeout = error != nullptr && (error->code == Errc::timed_out || error->code == Errc::overloaded);
  const auto report = [&] {
    const auto method = busy != nullptr    ? &Observer::busy
                        : error != nullptr ? &Observer::unavailable
                                           : &Observer::unknown;
    spec_.core->notify(method,
                       {.key = spec_.key.str(), .elapsed = now() - step_begun_, .error = error_in(reply.outcome)});
  };
  if (spec_.core->observer) co_await backend_.loop().on_caller(report);

  if (reply.position) {
    plan.on_queued(now(), *reply.position);
  } else if (busy != nullptr) {
    plan.on_busy(now(), busy->remaining);
  } else {
    // A refusal inside the script may have left the queue entry.
    plan.on_failure(now(), {.maybe_executed = !is_timeout, .timed_out = is_timeout || (error == nullptr && is_late)});
  }
  const bool final = error != nullptr && is_final(error->code);
  // If the wait ended before this request was sent, its error says nothing about the lease.
  const bool cut_short = is_timeout && timeout < whole && attempts_ > 1;
  if (!cut_short || std::holds_alternative<Doubtful>(latest_)) latest_ = std::move(reply.outcome);
  co_return final;
}

Task<void> Wait::subscribe(Waiter& waiter, WaitPlan& plan, Deadline until) {
  const Limits limits{backend_.loop().now() + std::min<LeaseClock::duration>(spec_.op_timeout, until - step_begun_),
                      stop_};
  const Subscribed subscribed = co_await backend_.subscribe(waiter, limits);
  switch (subscribed) {
    case Subscribed::yes: plan.on_subscribed(now()); break;
    case Subscribed::no: plan.on_unsubscribed(now()); break;
    case Subscribed::refused: plan.on_subscription_refused(now());
  }
}

// True: the lease is granted.
bool Wait::on_notification(const Notification& notification, WaitPlan& plan) {
  const Deadline at = now();
  if (notification.kind == Notification::Kind::subscription_lost) plan.on_unsubscribed(at);
  if (notification.kind == Notification::Kind::hint) plan.on_hint(at + notification.delay);
  if (notification.kind != Notification::Kind::grant) return false;
  const std::optional<Deadline> counted_from = plan.on_grant(at, notification.server_time);
  if (counted_from)
    latest_ = Granted{.fence = notification.fence, .counted_from = *counted_from, .slot = notification.slot};
  return counted_from.has_value();
}

Task<void> Wait::leave(Waiter& waiter, bool stopped, LeaseClock::duration grace) {
  left_at_ = backend_.loop().now();
  const Limits limits{left_at_ + std::min<LeaseClock::duration>(
                                     spec_.op_timeout, leave_timeout(waiter.round_trip.known(), stopped) + grace),
                      {}};
  Released left = co_await backend_.leave(waiter, limits);
  if (nothing_left(left.outcome)) co_return;
  left.error.detail = fmt::format(
      "acquire {}: the wait is over, but the lease may still be granted, since what the wait left at the server "
      "could not be withdrawn: {}",
      in_quotes(spec_.key.str()), left.error.detail);
  latest_ = Doubtful{doubt_, std::move(left.error)};
}

}  // namespace redlease::inline v0
