// Checking the arguments of an acquire, and acquiring a guard's names one after the other.
#include "redlease/detail/lease/guard_builder.hpp"

#include <fmt/format.h>

#include <chrono>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"

namespace redlease::inline v0::detail {
namespace {

// Returns why a semaphore or a reader's lease cannot be acquired with these options, or an empty text if it can.
std::string_view why_share_is_invalid(Core& core, Share::Kind kind, const LeaseOptions& options) {
  if (options.min_hold) return "LeaseOptions::min_hold is for exclusive leases only";
  if (!options.fenced) return "LeaseOptions::fenced = false is for exclusive leases only";
  return core.backend().why_unsupported(kind);
}

}  // namespace

void check_request(Core& core, const TargetView& target, const LeaseOptions& options) {
  (void)checked(options);
  if (target.size == 0) throw std::invalid_argument("redlease: this Target has no name, since it was moved from");
  // An invalid name must throw before anything is sent. The first name is skipped here, because the constructor of its
  // Wait checks it before the first request.
  for (std::size_t i = 1; i < target.size; ++i) (void)core.full_name(target.keys[i].str());
  if (target.share.kind == Share::Kind::exclusive) return;
  const std::string_view why = why_share_is_invalid(core, target.share.kind, options);
  if (why.empty()) return;
  const std::string_view kind = target.share.kind == Share::Kind::reader ? "shared lease" : "semaphore";
  throw std::invalid_argument(fmt::format("redlease: {} {}: {}", kind, in_quotes(target.keys->str()), why));
}

GuardBuilder::SeveralNames::SeveralNames(std::stop_token stop, Deadline until)
    : caller(std::move(stop)),
      give_up(until),
      on_stop(caller, [this] { end_waits.request_stop(); }),
      on_loss(lost.get_token(), [this] { end_waits.request_stop(); }) {}

GuardBuilder::GuardBuilder(std::shared_ptr<Core> core, const TargetView& target, const LeaseOptions& options,
                           Millis wait, const std::stop_token& stop, Front front)
    : core_(std::move(core)),
      call_(core_->sleepers(), front == Front::blocking),
      target_(target),
      options_(options),
      front_(front) {
  if (target.size > 1) several_.emplace(stop, deadline_after(core_->clock.now(), wait));
  // Create the background services now. Otherwise keep_granted_name() would create them under the call loop's lock,
  // which could deadlock: if two threads create the services at once, one of them destroys its copy again, and that
  // destructor takes the call loop's lock.
  (void)core_->services.get();
  loss_callback_ = make_loss_callback();
  wait_.emplace(core_, key(), target_.share, options_, wait, several_ ? several_->end_waits.get_token() : stop);
}

BasicAcquireResult<Guard> GuardBuilder::block() {
  const LeaseClock::duration no_grace{};
  for (;;) {
    core_->run([&](Backend&) { return acquire_name(no_grace); });
    if (auto result = advance()) return *std::move(result);
  }
}

// The renewals start here, as soon as the loop has read the grant. Starting them later, on the thread that made the
// call, would be unsafe, because that thread first passes events to the observers. The Dispatcher's thread even does so
// for all asynchronous calls. If an observer blocked for one ttl, for example by logging to a full pipe, the new lease
// would expire before its first renewal.
Task<Unit> GuardBuilder::acquire_name(const LeaseClock::duration& grace) {
  co_await wait_->run(grace);
  if (wait_->is_granted()) keep_granted_name();
  co_return Unit{};
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::advance() {
  if (!wait_->is_granted()) {
    AcquireFailure failure = wait_->take_failure();
    wait_.reset();
    return on_failure(std::move(failure));
  }
  report_granted_name();
  wait_.reset();
  if (!several_) return std::move(guard_);
  if (index_ + 1 == target_.size) return on_last_name();

  // When the wait is over, each remaining name still gets one try. All those tries together have one op_timeout.
  const Millis op_timeout = last_->lease.context.op_timeout;
  if (core_->clock.now() >= deadline_after(several_->give_up, op_timeout)) {
    return Unavailable{
        {Errc::timed_out,
         fmt::format("acquire {} at {}: the time was over after {} of {} names, which are released. "
                     "Raise LeaseOptions::wait or LeaseOptions::op_timeout",
                     in_quotes(target_.keys[index_ + 1].str()), core_->server, index_ + 1, target_.size)}};
  }
  wait_for_name(index_ + 1);
  return std::nullopt;
}

void GuardBuilder::wait_for_name(std::size_t index) {
  index_ = index;
  loss_callback_ = make_loss_callback();
  const Millis left = std::chrono::ceil<Millis>(time_left(several_->give_up, core_->clock.now()));
  wait_.emplace(core_, key(), target_.share, options_, left, several_->end_waits.get_token());
}

// Releases the names acquired so far, and prepares to acquire the first one again. Returns false instead if the wait is
// over or a stop was requested.
bool GuardBuilder::start_again() {
  waive_min_hold(guard_);
  guard_ = GuardState::make_guard(nullptr);
  last_ = nullptr;
  const std::stop_token caller = several_->caller;
  const Deadline give_up = several_->give_up;
  if (caller.stop_requested() || core_->clock.now() >= give_up) return false;
  several_.emplace(caller, give_up);
  wait_for_name(0);
  return true;
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::on_failure(AcquireFailure failure) {
  if (!several_ || several_->caller.stop_requested() || failure.reason.error.is_final())
    return Access::refused<Guard>(std::move(failure));
  std::optional<Unavailable> loss = earlier_loss();
  if (!loss) return Access::refused<Guard>(std::move(failure));
  if (start_again()) return std::nullopt;
  if (failure.outcome == AcquireOutcome::busy) return Access::refused<Guard>(std::move(failure));
  // The loss has stopped the Wait, whose own error would blame a stop request that the caller never made.
  if (failure.outcome == AcquireOutcome::unavailable) return *std::move(loss);
  return Unknown{
      {Errc::unknown_outcome, fmt::format("{}. The request for {} got no reply, and is withdrawn in the background",
                                          loss->error.detail, in_quotes(key().str()))}};
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::on_last_name() {
  std::optional<Unavailable> loss = earlier_loss();
  if (!loss) {
    // A name that is lost just before on_lost is armed would never be reported, so check once more afterwards.
    *several_->on_lost_armed = true;
    loss = earlier_loss();
    if (!loss) return std::move(guard_);
    // Once on_lost has been called, the program considers this guard lost, so the acquire must not start again.
    const bool on_lost_was_called = !several_->on_lost_armed->exchange(false);
    if (on_lost_was_called) return *std::move(loss);
  }
  if (start_again()) return std::nullopt;
  return *std::move(loss);
}

// Adds the granted name to the guard, and starts its renewals. This runs under the call loop's lock, so it must neither
// release a lease nor call the program's code. It takes the renewal loop's lock too. That cannot deadlock, because the
// renewal loop never takes the call loop's lock.
void GuardBuilder::keep_granted_name() {
  // Unlike make_unique, `new` allocates before take_lease() runs. So if the allocation fails, the Wait still owns the
  // grant and withdraws it.
  std::unique_ptr<GuardState> name(new GuardState(wait_->take_lease(), options_, loss_callback_));
  name->queues_release = front_ == Front::async || !options_.await_release;
  name->entry.is_announced = false;
  GuardState* const before = std::exchange(last_, name.get());
  if (before != nullptr) {
    before->next = std::move(name);
  } else {
    guard_ = GuardState::make_guard(std::move(name));
  }
  try {
    last_->start_renewals();
  } catch (...) {
    renewals_not_started_ = std::current_exception();
  }
}

// The observers hear of the grant even if its renewals could not start, since they will hear of its release.
void GuardBuilder::report_granted_name() {
  loss_callback_.reset();
  wait_->report_grant(last_->lease);
  if (renewals_not_started_) std::rethrow_exception(renewals_not_started_);
  last_->renewer().announce(last_->entry);
}

std::shared_ptr<LossCallback> GuardBuilder::make_loss_callback() const {
  if (!several_) return options_.on_lost ? std::make_shared<LossCallback>(options_.on_lost) : nullptr;
  if (!options_.on_lost) return std::make_shared<LossCallback>(nullptr, several_->lost);
  const auto once = [armed = several_->on_lost_armed, on_lost = options_.on_lost](LossCause cause) {
    if (armed->exchange(false)) on_lost(cause);
  };
  return std::make_shared<LossCallback>(once, several_->lost);
}

// Returns the failure to report if one of the names acquired so far is lost, or has reached its stop_before.
std::optional<Unavailable> GuardBuilder::earlier_loss() const {
  if (!several_) return std::nullopt;
  const GuardState* at_risk = nullptr;
  for (const GuardState* name = GuardState::of(guard_); name != nullptr; name = name->next.get()) {
    if (name->loss()) {
      const std::string why = name->not_held_error().detail;
      return Unavailable{
          {Errc::lost, with_sentence(why, "It was lost before all names were acquired, so the others are released")}};
    }
    if (at_risk == nullptr || name->entry.deadline.load() < at_risk->entry.deadline.load()) at_risk = name;
  }
  if (at_risk == nullptr || !several_->lost.stop_requested()) return std::nullopt;
  return Unavailable{
      {Errc::lost, fmt::format("lease {} at {} was lost before all names were acquired: stop_before was reached. The "
                               "others are released",
                               in_quotes(at_risk->lease.context.key.str()), core_->server)}};
}

}  // namespace redlease::inline v0::detail
