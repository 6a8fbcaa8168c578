// The part of the Renewer that sends renewals, handles their replies and timeouts, and withdraws the owner tokens of
// lost leases.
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
#include "redlease/detail/route/sentinel/suspension.hpp"

namespace redlease::inline v0::detail {
namespace {

// At most window_size renewals are in flight at a time. The others wait in Renewer::due_, where an urgent one can still
// overtake the rest. The count starts again from zero after window_time, and the time between two such restarts is
// called a window. The restart ensures that unanswered renewals at one hung server do not hold up those for other
// servers.
constexpr std::size_t window_size = 128;
constexpr Millis window_time{2};
// The Renewer gives up on a renewal this long after the request's own timeout. That lets the backend report the timeout
// first, with a more informative error.
constexpr Millis timeout_grace{1};
// If a reply arrives this close to the lease's deadline, on_renewal() reads the clock instead of using the loop's
// cached time.
constexpr Millis near_the_end{50};

// Sends one renewal over the connection of the program's calls. It copies the key and the owner token, because the
// guard may be destroyed before the operation ends.
class RenewOperation final : public Dispatcher::Operation {
 public:
  RenewOperation(Backend& backend, const RenewRequest& request, Cancellation cancellation,
                 std::shared_ptr<Future<Renewal>> result)
      : backend_(backend),
        key_(request.key),
        token_(request.token),
        request_(request),
        cancellation_(std::move(cancellation)),
        result_(std::move(result)) {
    request_.key = key_;
    request_.token = token_;
    request_.on_majority = {};
  }

  Task<void> run(Dispatcher&) override {
    Renewal renewal = co_await backend_.renew(request_, cancellation_);
    result_->fulfil([&] { return std::move(renewal); });
  }
  void finish() noexcept override {}

 private:
  Backend& backend_;
  const std::string key_, token_;
  RenewRequest request_;
  const Cancellation cancellation_;
  const std::shared_ptr<Future<Renewal>> result_;
};

// Passes the owner token of a lost lease to Withdrawals, which runs on the call loop.
class WithdrawOperation final : public Dispatcher::Operation {
 public:
  WithdrawOperation(Withdrawals& withdrawals, PendingWithdrawal withdrawal)
      : withdrawals_(withdrawals), withdrawal_(std::move(withdrawal)) {}

  Task<void> run(Dispatcher&) override {
    withdrawals_.add_locked(std::move(withdrawal_));
    co_return;
  }
  void finish() noexcept override {}

 private:
  Withdrawals& withdrawals_;
  PendingWithdrawal withdrawal_;
};

}  // namespace

// Tracks a renewal from when it is sent until it has a result or times out. Nearly all renewals get their reply in
// time, so they have no timers of their own. They share in_flight_alarm_, at which expire_in_flight() checks them all.
struct Renewer::InFlight : ListHook<> {
  InFlight(Renewer& by, RenewalEntry& of, RenewalKind kind, Deadline now, Deadline limit) noexcept
      : renewer(by),
        entry(of),
        is_early(kind == RenewalKind::early),
        number(is_early ? entry.plan.sent_early() : entry.plan.sent(now)),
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
  const bool is_early;
  const std::uint64_t number;
  // sent_at is measured by the Client's Clock, which a test may replace. overdue_at is measured by the loop's clock.
  const Deadline sent_at;
  const Deadline overdue_at;
  // When the count of renewals in flight (window_used_) was last restarted, as of the sending of this renewal. After
  // another restart, this renewal is no longer part of the count, so its end must not lower it.
  const Deadline window;
};

// Whether another renewal may be sent now. It first restarts the count of renewals in flight if window_time has passed.
bool Renewer::window_has_capacity() noexcept {
  if (window_used_ == 0 || loop_.cached_now() >= window_ends()) {
    window_began_ = loop_.cached_now();
    window_used_ = 0;
  }
  return window_used_ < window_size;
}

Deadline Renewer::window_ends() const noexcept { return window_began_ + window_time; }

// Starts a renewal of the lease, or queues the lease in due_ if too many renewals are in flight. If the work has
// stopped reporting progress, nothing is sent, so that the lease runs out as in an outage.
void Renewer::send(RenewalEntry& entry, Deadline now) {
  // While renewals are withheld, this runs only now and then. So any report since then counts, even an expired one.
  const Deadline report_needed_at = std::min(now, entry.withheld_since.load());
  if (entry.progress.has_expired(report_needed_at)) {
    entry.withheld_since = report_needed_at;
    ++work_done_;
    entry.plan.withheld(now);
    schedule(entry);
    return;
  }
  Slot& slot = slots_[entry.slot];
  slot.alarm = entry.plan.signal().at;
  if (window_has_capacity()) {
    entry.withheld_since = Deadline::max();
    slot.waits_for = WaitsFor::reply;
    entry.renewals.spawn(renew(entry, RenewalKind::regular, now));
    // A renewal that ends at once, as with the in-memory backend, is no longer in flight, so window_size does not limit
    // such renewals. They count towards max_work_per_step instead, so that step() still returns soon.
    if (slot.waits_for != WaitsFor::reply) ++work_done_;
    return;
  }
  slot.waits_for = WaitsFor::capacity;
  due_.push({slot.alarm, entry.slot, slot.generation});
}

// Sends the early renewals that are due, and returns the time at which it should be called again. They get only the
// capacity that regular renewals leave.
Deadline Renewer::send_early_renewals(Deadline now) {
  const auto has_capacity = [this] { return !has_done_enough() && due_.empty() && window_has_capacity(); };
  const auto send_one = [&](std::uint32_t slot) { send_early(*slots_[slot].entry, now); };
  early_.send_due(now, has_capacity, send_one);
  return early_.has_due(now) ? window_ends() : early_.alarm();
}

void Renewer::send_early(RenewalEntry& entry, Deadline now) {
  ++work_done_;
  if (!entry.plan.has_interval()) early_.note_server(backend_.server_of(entry.key));
  if (entry.progress.has_expired(now)) {
    entry.plan.schedule_early(now);
    early_.schedule(entry.slot);
    return;
  }
  entry.renewals.spawn(renew(entry, RenewalKind::early, now));
}

// Sends one renewal and handles its result. The task keeps waiting after the request's timeout, because a late reply
// still extends the lease if it arrives before the lease's deadline. Meanwhile the next renewal may be sent.
Task<void> Renewer::renew(RenewalEntry& entry, RenewalKind kind, Deadline now) {
  // A lease that a guard has taken over may have hours left, but a reply that comes after the ttl is of no use.
  const auto left = std::min<LeaseClock::duration>(entry.plan.deadline() - now, entry.plan.ttl());
  const Cancellation cancellation{loop_.cached_now() + std::min<LeaseClock::duration>(entry.plan.op_timeout(), left),
                                  {}};
  InFlight in_flight(*this, entry, kind, now, cancellation.deadline);
  const auto on_result = [&](const Renewal& renewal) { on_renewal(in_flight, renewal); };
  // A lease with a min_hold keeps its key after it is released, and this renewal may reach the server after the
  // release. A plain renewal would then extend the key, whereas one with `adopt` recognises the release.
  const bool adopt = entry.has_min_hold();
  const Millis ttl = entry.plan.ttl_to_request(now);
  RenewRequest request{entry.key, entry.token, ttl, adopt, loop_.cached_now() + left, on_result};
  request.beyond_meta = entry.meta.exceeded_by(now + request.ttl);
  request.is_early = in_flight.is_early;
  if (request.is_early) {
    request.has_interval = entry.plan.has_interval();
    request.is_turn_to_connect = connect_turns_.is_turn(loop_.cached_now());
    const Renewal renewal = co_await renew_on_open_connection(request, cancellation);
    on_result(renewal);
    co_return;
  }
  early_.schedule(entry.slot);  // This renewal takes the place of an early one that is about due.
  // The other half of the time remains for finding a new primary.
  request.may_wait_until = loop_.cached_now() + std::min(left, time_left(entry.plan.signal().at, now)) / 2;
  std::optional<Suspension::Limit> suspension_limit;
  if (backend_.suspension() != nullptr) suspension_limit.emplace(*backend_.suspension(), *request.may_wait_until);
  const bool on_call_loop = std::exchange(entry.use_call_loop, false);
  const Task<Renewal> renewing =
      on_call_loop ? renew_as_fallback(request, cancellation) : backend_.renew(request, cancellation);
  const Renewal& renewal = co_await renewing.in_place();
  // A server that accepts no new connections still replies on existing ones. So after the outcome `unavailable`, the
  // next renewal tries the connection of the program's calls.
  if (!on_call_loop && renewal.outcome == RenewOutcome::unavailable) entry.use_call_loop = true;
  on_result(renewal);
}

// Applies the result of a renewal to its lease, and schedules the lease's next step. It may be called several times for
// one renewal, for example for a timeout and then for the late reply. The RenewalPlan ignores repeated results.
void Renewer::on_renewal(InFlight& request, const Renewal& renewal) noexcept {
  loop_.assert_locked();
  const bool is_first_result = request.is_linked();
  request.end();
  RenewalEntry& entry = request.entry;
  const std::uint64_t number = request.number;
  const Deadline early_renewal_at = entry.plan.early_renewal_at();
  if (request.is_early && is_first_result) entry.plan.early_ended();
  const Deadline before = entry.plan.deadline();
  // Close to the deadline, the loop's cached time is not good enough. The holder may have seen the deadline pass since
  // that time was read, and a lease that it has seen as lost must not be extended.
  const bool can_use_cached_time = real_clock_ && before - loop_.cached_now() >= near_the_end;
  const Deadline now = can_use_cached_time ? loop_.cached_now() : config_.clock.now();
  if (renewal.outcome == RenewOutcome::renewed) {
    if (is_first_result || !request.is_early) on_renewed(request, renewal, now);
    if (renewal.kept_meta) entry.meta.expiry = renewal.counted_from + entry.plan.ttl();
    if (renewal.partial) entry.plan.repair(now);
  } else if (renewal.outcome == RenewOutcome::lost) {
    const bool is_new_loss = entry.plan.on_not_ours(number, now);
    if (is_new_loss) {
      lose(entry, renewal.cause.value_or(LossCause::gone));
      early_.on_loss();
    }
  } else if (request.is_early) {
    // The lease is in no danger yet, so the observers are not told. A short stall would otherwise raise alerts.
    if (is_first_result) {
      entry.plan.on_early_failure(request.sent_at, now);
      early_.on_failure(entry.slot);
    }
    connect_turns_.on_failure(loop_.cached_now(), loop_.random_below(ConnectTurns::period));
  } else {
    const bool is_new_failure = entry.plan.on_failed(number, now);
    if (is_new_failure) {
      on_failure(entry, renewal.error, request.sent_at, now);
    } else if (entry.failure) {
      // This renewal was already reported as overdue. The backend's own error says more, such as which servers failed.
      remember_failure(entry, renewal.error, now);
    }
  }
  // Only a failed early renewal leaves the regular one as it is, which may be waiting in due_ or be in flight.
  const bool has_failed = renewal.outcome != RenewOutcome::renewed && renewal.outcome != RenewOutcome::lost;
  if (!request.is_early || !has_failed) schedule(entry);
  if (entry.plan.early_renewal_at() != early_renewal_at) early_.schedule(entry.slot);
  if (!stepping_) wakeup_->set();
}

void Renewer::on_renewed(const InFlight& request, const Renewal& renewal, Deadline now) noexcept {
  RenewalEntry& entry = request.entry;
  if (renewal.is_unconfirmed) {
    entry.plan.schedule_early(request.sent_at);
    return;
  }
  const LeaseClock::duration slack = entry.plan.slack(now);
  const bool was_extended = request.is_early ? entry.plan.on_renewed_early(request.number, renewal.counted_from, now,
                                                                           renewal.used_regular_connection)
                                             : entry.plan.on_renewed(request.number, renewal.counted_from, now);
  if (!was_extended) return;
  entry.publish_deadline();
  entry.failure.reset();
  // The report of progress that has allowed this renewal must not count for a withheld regular one too.
  if (request.is_early) entry.withheld_since = Deadline::max();
  report(entry, {.kind = Event::Kind::renewed, .elapsed = now - renewal.counted_from, .slack = slack});
}

void Renewer::on_failure(RenewalEntry& entry, const Error& error, Deadline sent_at, Deadline now) noexcept {
  remember_failure(entry, error, now);
  report(entry, {.kind = Event::Kind::renew_failed, .elapsed = now - sent_at, .error = &error});
}

// Keeps the error as the reason that a later loss of the lease will give.
void Renewer::remember_failure(RenewalEntry& entry, const Error& error, Deadline now) {
  // The last renewal before a loss often has only a moment left, and then fails for lack of time. The earlier failure
  // says what is really wrong, so it is kept as the reason.
  const bool was_cut_short = now >= entry.plan.deadline();
  if (was_cut_short && entry.failure) return;

  // The backend's error text begins by naming the key. That part is removed, so that all leases that fail for the same
  // reason can share one string.
  std::string_view text = error.detail;
  const std::string key = in_quotes(entry.key) + ": ";
  if (const std::size_t at = text.find(key); at != text.npos) text.remove_prefix(at + key.size());
  if (!latest_failure_ || *latest_failure_ != text) latest_failure_ = std::make_shared<const std::string>(text);
  entry.failure = latest_failure_;
}

// Treats overdue renewals as failed. If a lease has to be stopped or declared lost while its renewal is in flight, it
// gets a timer again, so that fire_timers() deals with it.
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
  // Releasing the lease destroys this task. The operation on the call loop must then be cancelled too.
  struct StopAtExit {
    ~StopAtExit() { source.request_stop(); }
    std::stop_source source;
  } stop;
  const auto result = std::make_shared<Future<Renewal>>();
  std::unique_ptr<Dispatcher::Operation> operation = std::make_unique<RenewOperation>(
      call_loop_.backend, request, Cancellation{cancellation.deadline, stop.source.get_token()}, result);
  try {
    call_loop_.dispatcher.submit(operation);
  } catch (const std::system_error& error) {
    co_return Renewal{.error = {Errc::not_ready, error.what()}};
  }
  const Cancellation late{request.late_until, cancellation.stop};
  std::optional<Renewal> renewal = co_await result->get(loop_, late);
  if (!renewal) co_return unanswered();
  co_return *std::move(renewal);
}

// Sends the renewal on the connection of the program's calls. If that would first need a TLS handshake, or a failover
// suspends the calls, it uses the connection of the renewals again instead.
Task<Renewal> Renewer::renew_as_fallback(const RenewRequest& request, const Cancellation& cancellation) {
  RenewRequest fallback = request;
  fallback.is_fallback = true;
  Cancellation until_suspended = cancellation;
  if (backend_.suspension() != nullptr) until_suspended.stop = backend_.suspension()->stop_token(loop_.cached_now());
  Renewal renewal = co_await renew_on_call_loop(fallback, until_suspended);
  if (renewal.lacks_connection || until_suspended.stop.stop_requested())
    renewal = co_await backend_.renew(request, cancellation);
  co_return std::move(renewal);
}

// A new connection is costly for a server, and all its Clients want one at the same time. So an early renewal takes any
// connection that is open, and has one opened only if the Client has none to that server.
Task<Renewal> Renewer::renew_on_open_connection(const RenewRequest& request, const Cancellation& cancellation) {
  Renewal renewal = co_await backend_.renew(request, cancellation);
  if (!renewal.lacks_connection) co_return std::move(renewal);
  renewal = co_await renew_on_call_loop(request, cancellation);
  renewal.used_regular_connection = false;
  if (renewal.lacks_connection && !renewal.is_connecting) backend_.connect_early(request);
  co_return std::move(renewal);
}

// Removes the key of a lease that was lost by its deadline, since a renewal in doubt may have extended it. To give the
// holder's work time to stop, the task first sleeps for the clock drift margin. By then the key would have
// expired without that renewal. If the holder releases the lease meanwhile, the task is cancelled.
Task<void> Renewer::withdraw_lost(const RenewalEntry& entry) {
  const Deadline lost_at = loop_.cached_now();
  co_await loop_.sleep_until(deadline_after(lost_at, entry.plan.margin()));
  PendingWithdrawal withdrawal{
      .key = std::string(entry.key),
      .token = std::string(entry.token),
      .op_timeout = entry.plan.op_timeout(),
      .expires_by = deadline_after(lost_at, std::max<Millis>(entry.plan.ttl(), entry.min_hold)),
      .min_hold = entry.has_min_hold() ? std::optional<Millis>(entry.min_hold) : std::nullopt};
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<WithdrawOperation>(call_loop_.withdrawals, std::move(withdrawal));
  try {
    call_loop_.dispatcher.submit(operation);
  } catch (const std::system_error&) {
    // The dispatcher's thread could not be started. The key remains until it expires or the holder releases it.
  }
}

}  // namespace redlease::inline v0::detail
