// The Renewer's requests, and what follows from their results.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include "redlease/detail/background/renewer.hpp"
#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/io/future.hpp"

namespace redlease::inline v0::detail {
namespace {

// How many renewals may be in flight, so that the urgent ones among very many can still go first. Those that have had
// no reply for `window_time` no longer count: a hung node must not delay the others.
constexpr std::size_t window_size = 128;
constexpr Millis window_time{2};
// A request's own timeout comes first, since it has the better error.
constexpr Millis timeout_grace{1};
constexpr Millis near_the_end{50};

// A renewal on the call loop. It copies the key and the token, since the lease may end before it.
class RenewOperation final : public Dispatcher::Operation {
 public:
  RenewOperation(Backend& backend, const RenewRequest& request, Cancellation cancellation,
                 std::shared_ptr<Future<Renewal>> result)
      : backend_(backend),
        key_(request.key),
        token_(request.token),
        request_{key_,
                 token_,
                 request.ttl,
                 request.adopt,
                 request.late_until,
                 {},
                 request.held_for,
                 request.confirmed_after},
        cancellation_(std::move(cancellation)),
        result_(std::move(result)) {}

  Task<void> run(Dispatcher&) override {
    Renewal renewal = co_await backend_.renew(request_, cancellation_);
    result_->fulfil([&] { return std::move(renewal); });
  }
  void finish() noexcept override {}

 private:
  Backend& backend_;
  const std::string key_, token_;
  const RenewRequest request_;
  const Cancellation cancellation_;
  const std::shared_ptr<Future<Renewal>> result_;
};

class WithdrawOperation final : public Dispatcher::Operation {
 public:
  WithdrawOperation(Withdrawals& withdrawals, PendingWithdrawal withdrawal)
      : withdrawals_(withdrawals), withdrawal_(std::move(withdrawal)) {}

  Task<void> run(Dispatcher&) override { co_return withdrawals_.add_locked(std::move(withdrawal_)); }
  void finish() noexcept override {}

 private:
  Withdrawals& withdrawals_;
  PendingWithdrawal withdrawal_;
};

}  // namespace

// A renewal that is not overdue. Its lease has no timer meanwhile, since nearly all get their reply in time.
struct Renewer::InFlight : ListHook<> {
  InFlight(Renewer& by, RenewalEntry& of, std::uint32_t sent, Deadline now, Deadline limit) noexcept
      : renewer(by),
        entry(of),
        number(sent),
        sent_at(now),
        overdue_at(limit + timeout_grace),
        window(by.window_began_) {
    renewer.in_flight_.push_back(*this);
    ++renewer.window_used_;
    renewer.in_flight_alarm_ = std::min({renewer.in_flight_alarm_, overdue_at, entry.plan.signal().at});
  }
  ~InFlight() { end(); }

  void end() noexcept {
    if (is_linked() && window == renewer.window_began_) --renewer.window_used_;
    unlink();
  }

  Renewer& renewer;
  RenewalEntry& entry;
  const std::uint32_t number;
  const Deadline sent_at;  // by the lease's clock, while the next two are by the loop's
  const Deadline overdue_at, window;
};

bool Renewer::has_room() noexcept {
  if (window_used_ == 0 || loop_.cached_now() >= window_ends()) {
    window_began_ = loop_.cached_now();
    window_used_ = 0;
  }
  return window_used_ < window_size;
}

Deadline Renewer::window_ends() const noexcept { return window_began_ + window_time; }

// Without room, the lease waits in due_.
void Renewer::send(RenewalEntry& entry, Deadline now) {
  Slot& slot = slots_[entry.slot];
  slot.alarm = entry.plan.signal().at;
  if (has_room()) {
    slot.where = Where::in_flight;
    entry.renewals.spawn(renew(entry, now));
    if (slot.where != Where::in_flight) ++work_done_;  // it did not have to wait
    return;
  }
  slot.where = Where::due;
  due_.push({slot.alarm, entry.slot, slot.generation});
}

// A late reply still counts if it arrives before the lease's deadline. Meanwhile the next renewal may be sent.
Task<void> Renewer::renew(RenewalEntry& entry, Deadline now) {
  const auto left = entry.plan.deadline() - now;
  const Cancellation cancellation{loop_.cached_now() + std::min<LeaseClock::duration>(entry.plan.op_timeout(), left),
                                  {}};
  InFlight in_flight(*this, entry, entry.plan.sent(now), now, cancellation.deadline);
  const auto on_result = [&](const Renewal& renewal) { on_renewal(in_flight, renewal); };
  // With a min_hold the key outlives its release, and this renewal may arrive after that: see RenewRequest::adopt.
  RenewRequest request{entry.key(), entry.token(), entry.plan.ttl(), entry.has_min_hold, loop_.cached_now() + left,
                       on_result};
  request.set_age(entry.fence, entry.acquired, entry.plan.deadline(), now);
  const bool on_call_loop = std::exchange(entry.use_call_loop, false);
  const Task<Renewal> renewing =
      on_call_loop ? renew_on_call_loop(request, cancellation) : backend_.renew(request, cancellation);
  const Renewal& renewal = co_await renewing.in_place();
  // A server that accepts no more connections still answers on the one that the calls have.
  if (!on_call_loop && renewal.outcome == RenewOutcome::unavailable) entry.use_call_loop = true;
  on_result(renewal);
}

// The plan ignores a result that it has had before.
void Renewer::on_renewal(InFlight& request, const Renewal& renewal) noexcept {
  request.end();
  RenewalEntry& entry = request.entry;
  const std::uint32_t number = request.number;
  const Deadline before = entry.plan.deadline();
  // Close to the deadline the clock is read again: the holder may have seen it pass since the loop's turn began.
  const Deadline now =
      real_clock_ && before - loop_.cached_now() >= near_the_end ? loop_.cached_now() : config_.clock.now();
  if (renewal.outcome == RenewOutcome::renewed) {
    if (entry.plan.on_renewed(number, renewal.counted_from, now)) {
      entry.deadline = entry.plan.deadline();
      entry.failure.reset();
      report(entry, {.kind = Event::Kind::renewed, .elapsed = now - renewal.counted_from, .slack = before - now});
    }
    if (renewal.partial) entry.plan.repair(now);
  } else if (renewal.outcome == RenewOutcome::lost) {
    const LossCause cause = renewal.cause.value_or(LossCause::gone);
    if (entry.plan.on_not_ours(number, cause, now)) lose(entry, cause);
  } else if (entry.plan.on_failed(number, now)) {
    on_failure(entry, renewal.error, request.sent_at, now);
  } else if (entry.failure) {
    // This renewal was already reported as overdue. The backend's own error says more, such as which servers failed.
    remember_failure(entry, renewal.error, now);
  }
  schedule(entry);
  if (!stepping_) wakeup_->set();
}

void Renewer::on_failure(RenewalEntry& entry, const Error& error, Deadline sent_at, Deadline now) noexcept {
  remember_failure(entry, error, now);
  report(entry, {.kind = Event::Kind::renew_failed, .elapsed = now - sent_at, .error = &error});
}

// Keeps the error as the reason that a later loss of the lease will give.
void Renewer::remember_failure(RenewalEntry& entry, const Error& error, Deadline now) {
  // The last renewal before a loss often has only a moment left, and then fails for lack of time. The failure before
  // it says what is really wrong, so that one remains the reason.
  const bool was_cut_short = now >= entry.plan.deadline();
  if (was_cut_short && entry.failure) return;

  // The text is kept without the key that named() has put before it, so that a million leases can share it.
  std::string_view text = error.detail;
  const std::string key = in_quotes(entry.key()) + ": ";
  if (const std::size_t at = text.find(key); at != text.npos) text.remove_prefix(at + key.size());
  if (!latest_failure_ || *latest_failure_ != text) latest_failure_ = std::make_shared<const std::string>(text);
  entry.failure = latest_failure_;
}

void Renewer::expire_in_flight(Deadline now) noexcept {
  if (real_clock_ && now < in_flight_alarm_ && !in_flight_.empty()) return;
  in_flight_alarm_ = Deadline::max();
  in_flight_.for_each([&](InFlight& each) {
    if (each.overdue_at <= loop_.cached_now()) {
      on_renewal(each, unanswered());
      return;
    }
    const Deadline signal_at = each.entry.plan.signal().at;
    if (signal_at <= now) schedule(each.entry);
    in_flight_alarm_ = std::min({in_flight_alarm_, each.overdue_at, signal_at});
  });
}

// The result of a renewal that the Renewer has stopped waiting for, before the backend had a result of its own.
Renewal Renewer::unanswered() const {
  Error error{Errc::unknown_outcome,
              fmt::format("{} did not reply in time; the request may still be executed", backend_.server())};
  return {.outcome = RenewOutcome::unknown, .error = std::move(error)};
}

Task<Renewal> Renewer::renew_on_call_loop(const RenewRequest& request, const Cancellation& cancellation) {
  struct StopAtExit {
    ~StopAtExit() { source.request_stop(); }
    std::stop_source source;
  } stop;  // the end of the guard destroys this task, and must end the operation too
  const auto result = std::make_shared<Future<Renewal>>();
  std::unique_ptr<Dispatcher::Operation> operation = std::make_unique<RenewOperation>(
      call_loop_.backend, request, Cancellation{cancellation.deadline, stop.source.get_token()}, result);
  try {
    call_loop_.dispatcher.submit(operation);
  } catch (const std::system_error& error) {
    co_return Renewal{.error = {Errc::not_ready, fmt::format("no thread could be started for it ({})", error.what())}};
  }
  const Cancellation late{request.late_until, {}};
  std::optional<Renewal> renewal = co_await result->get(loop_, late);
  if (!renewal) co_return unanswered();
  co_return *std::move(renewal);
}

// The server drops the key one margin after the deadline, unless a renewal was on its way. Until then the work has time
// to stop. If the holder releases the lease first, this task ends with its entry.
Task<void> Renewer::withdraw_lost(const RenewalEntry& entry) {
  const Deadline lost_at = loop_.cached_now();
  co_await loop_.sleep_until(deadline_after(lost_at, entry.plan.margin()));
  PendingWithdrawal withdrawal{
      .key = std::string(entry.key()),
      .token = std::string(entry.token()),
      .op_timeout = entry.plan.op_timeout(),
      .expires_by = deadline_after(lost_at, std::max<Millis>(entry.plan.ttl(), entry.min_hold)),
      .min_hold = entry.has_min_hold ? std::optional<Millis>(entry.min_hold) : std::nullopt};
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<WithdrawOperation>(call_loop_.withdrawals, std::move(withdrawal));
  try {
    call_loop_.dispatcher.submit(operation);
  } catch (const std::system_error&) {
    // Without a thread, the key ends with its ttl or with the holder's release.
  }
}

}  // namespace redlease::inline v0::detail
