// Checking the arguments of an acquire, and acquiring a guard's names.
#include "redlease/detail/lease/guard_builder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <new>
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

GuardBuilder::Name::Name(const GuardBuilder& builder, const LeaseKey& key, Millis limit, std::stop_token stop)
    : loss_callback(builder.make_loss_callback()),
      wait(builder.core_, key, builder.target_.share, builder.options_, limit, std::move(stop), builder.need_,
           &builder.guard_) {
  const auto seen = builder.seen_fences_.find(key.str());
  if (seen != builder.seen_fences_.end()) wait.set_seen_fence(seen->second);
}

GuardBuilder::GuardBuilder(std::shared_ptr<Core> core, const TargetView& target, const LeaseOptions& options,
                           Millis wait, const std::stop_token& stop, Front front, Need need, FirstRead* read)
    : core_(std::move(core)),
      call_(std::in_place, core_->sleepers(), front == Front::blocking),
      target_(target),
      options_(options),
      front_(front),
      need_(wait > Millis(0) ? need : Need::rival),
      read_(read) {
  if (target.size > 1) several_.emplace(stop, deadline_after(core_->clock.now(), wait));
  // Create the background services now. Otherwise keep_granted_name() would create them under the call loop's lock,
  // which could deadlock: if two threads create the services at once, one of them destroys its copy again, and that
  // destructor takes the call loop's lock.
  (void)core_->services.get();
  round_.emplace_back(*this, key(), wait, several_ ? several_->end_waits.get_token() : stop);
  if (read_ != nullptr) prepare_first_read();
}

BasicAcquireResult<Guard> GuardBuilder::block() {
  const LeaseClock::duration no_grace{};
  for (;;) {
    core_->run([&](Backend&) { return run_round(no_grace); });
    if (auto result = advance()) return *std::move(result);
  }
}

Task<Unit> GuardBuilder::run_round(const LeaseClock::duration& grace) {
  if (is_reading_) return read_->run();
  Task<Unit> round = round_.size() == 1 ? acquire_name(round_.front(), grace) : run_pipeline(grace);
  if (index_ == 0) return round;
  return with_progress_paused(guard_, std::move(round));
}

Task<Unit> GuardBuilder::run_pipeline(const LeaseClock::duration& grace) {
  Caller* const caller = co_await CurrentCaller();
  Signal ended(core_->backend().loop());
  TaskGroup tries;
  try {
    for (Name& name : round_) tries.spawn(try_in_pipeline(name, grace, ended), caller);
  } catch (const std::bad_alloc&) {
    exception_ = std::current_exception();
  }
  while (!tries.empty()) co_await ended.wait();
  co_return Unit{};
}

Task<void> GuardBuilder::try_in_pipeline(Name& name, const LeaseClock::duration& grace, Signal& ended) {
  co_await acquire_name(name, grace);
  ended.set();
}

// The renewals start here, as soon as the loop has read the grant. Starting them later, on the thread that made the
// call, would be unsafe, because that thread first passes events to the observers. The Dispatcher's thread even does so
// for all asynchronous calls. If an observer blocked for one ttl, for example by logging to a full pipe, the new lease
// would expire before its first renewal.
Task<Unit> GuardBuilder::acquire_name(Name& name, const LeaseClock::duration& grace) {
  try {
    co_await name.wait.run(grace);
    if (name.wait.is_granted()) keep_granted_name(name);
  } catch (...) {
    exception_ = std::current_exception();
  }
  co_return Unit{};
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::advance() {
  Loop::assert_none_locked();
  if (read_ == nullptr) return advance_names();
  if (is_reading_) {
    if (std::optional<Error> error = read_->finish()) return Unavailable{*std::move(error)};
    return std::move(guard_);
  }
  std::optional<BasicAcquireResult<Guard>> result = advance_names();
  if (!result) prepare_first_read();
  if (!result || !*result || read_->take_replies(**result)) return result;
  guard_ = **std::move(result);
  is_reading_ = true;
  call_.reset();  // the wait is over, and a fake store may advance a ManualClock
  return std::nullopt;
}

void GuardBuilder::prepare_first_read() {
  const bool asks_for_last_name = index_ + round_.size() == target_.size;
  if (asks_for_last_name) round_.back().wait.read_with_grant(read_->prepare(*this));
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::advance_names() {
  const bool was_pipeline = round_.size() > 1;
  const std::size_t index_before = index_;
  std::optional<AcquireFailure> failure = end_round();
  if (was_pipeline)
    several_->pipeline_size = std::clamp(2 * (index_ - index_before), min_pipeline_size, max_pipeline_size);
  if (failure) {
    const Millis limit = was_pipeline ? wait_after_pipeline(*failure) : Millis(0);
    if (limit == Millis(0)) return on_failure(*std::move(failure));
    release_names_out_of_order();
    wait_for_next_name(limit);
    return std::nullopt;
  }
  if (!several_) return std::move(guard_);
  if (index_ == target_.size) return on_last_name();

  if (core_->clock.now() >= end_of_tries()) {
    return Unavailable{
        {Errc::timed_out, fmt::format("acquire {} at {}: the time was over after {} of {} names, which are released. "
                                      "Raise LeaseOptions::wait or LeaseOptions::op_timeout",
                                      in_quotes(key().str()), core_->server, index_, target_.size)}};
  }
  if (index_ + 1 == target_.size) {
    wait_for_next_name(wait_left());
  } else {
    try_next_names();
  }
  return std::nullopt;
}

// Moves the granted names into the guard, and tells the observers of them. Returns the first failure, if there is one.
std::optional<AcquireFailure> GuardBuilder::end_round() {
  GuardState* tail = last_;
  bool is_in_order = true;
  for (Name& name : round_) {
    if (!name.granted) {
      is_in_order = false;
      continue;
    }
    GuardState* const before = std::exchange(tail, name.granted.get());
    if (before != nullptr) {
      before->next = std::move(name.granted);
    } else {
      guard_ = GuardState::make_guard(std::move(name.granted));
    }
    if (is_in_order) {
      last_ = tail;
      ++index_;
    }
    // The observers hear of the grant even if its renewals could not start, since they will hear of its release.
    name.wait.report_grant(tail->lease);
    tail->renewer().announce(tail->entry);
  }
  if (exception_) std::rethrow_exception(exception_);

  std::optional<AcquireFailure> first;
  for (Name& name : round_) {
    if (name.wait.is_granted()) continue;
    AcquireFailure failure = name.wait.take_failure();
    if (several_) seen_fences_[std::string(name.wait.context().key.str())] = name.wait.seen_fence();
    if (!first && several_) several_->holder_age = name.wait.holder_age();
    // The outcome `unavailable` promises that nothing is left on the server, so a later `unknown` replaces it.
    const bool replaces =
        first && first->outcome == AcquireOutcome::unavailable && failure.outcome == AcquireOutcome::unknown;
    if (!first || replaces) first = std::move(failure);
  }
  round_.clear();
  return first;
}

void GuardBuilder::release_names_out_of_order() {
  const Guard behind = GuardState::make_guard(std::move(last_->next));  // its destructor releases them
  waive_min_hold(behind);
}

void GuardBuilder::wait_for_next_name(Millis limit) {
  round_.emplace_back(*this, key(), limit, several_->end_waits.get_token());
}

void GuardBuilder::try_next_names() {
  several_->pipeline_began = core_->clock.now();
  const std::size_t end = std::min(index_ + several_->pipeline_size, target_.size);
  for (std::size_t i = index_; i < end; ++i)
    round_.emplace_back(*this, target_.keys[i], Millis(0), several_->end_waits.get_token());
}

Millis GuardBuilder::wait_left() const noexcept {
  return std::chrono::ceil<Millis>(time_left(several_->give_up, core_->clock.now()));
}

// Returns how long to wait for the name whose try has failed in a pipeline, or zero to give up.
//
// A busy name may only have been taken out of order by a rival's pipeline. If the rival has failed at one of our names,
// and both gave up now, neither would get its names. So even a call with no time left lets the rival release it, which
// takes about as long as a pipeline. A grant that is older than that is not worth a wait. It may still be from a
// slow rival's pipeline, but our own grants then look young to that rival, so it waits for us.
Millis GuardBuilder::wait_after_pipeline(const AcquireFailure& failure) const noexcept {
  if (several_->caller.stop_requested() || failure.reason.error.is_final()) return Millis(0);
  const Deadline now = core_->clock.now();
  const Millis for_rival = 2 * std::chrono::ceil<Millis>(now - several_->pipeline_began);
  const bool may_be_rival = failure.outcome == AcquireOutcome::busy && several_->holder_age <= for_rival;
  const bool waits_for_rival = may_be_rival && now + for_rival < end_of_tries();
  return waits_for_rival ? std::max(wait_left(), for_rival) : wait_left();
}

// When the wait is over, each remaining name still gets one try. All those tries together have one op_timeout.
Deadline GuardBuilder::end_of_tries() const noexcept {
  return deadline_after(several_->give_up, last_->lease.context.op_timeout);
}

// Releases the names acquired so far, and prepares to acquire the first one again. Returns false instead if the wait is
// over or a stop was requested.
bool GuardBuilder::start_again() {
  waive_min_hold(guard_);
  guard_ = GuardState::make_guard(nullptr);
  last_ = nullptr;
  if (several_->caller.stop_requested() || wait_left() == Millis(0)) return false;
  const std::stop_token caller = several_->caller;
  const Deadline give_up = several_->give_up;
  several_.emplace(caller, give_up);
  index_ = 0;
  wait_for_next_name(wait_left());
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
  const std::string in_doubt =
      fmt::format("The request for {} got no reply. {}", in_quotes(key().str()), withdrawal_may_fail);
  return Unknown{{Errc::unknown_outcome, with_sentence(loss->error.detail, in_doubt)}};
}

std::optional<BasicAcquireResult<Guard>> GuardBuilder::on_last_name() {
  GuardState& first = *GuardState::of(guard_);
  first.index = std::make_unique<NameIndex>(first);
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

// Starts the renewals of a granted name. This runs under the call loop's lock, so it must neither release a lease nor
// call the program's code.
void GuardBuilder::keep_granted_name(Name& name) {
  // Unlike make_unique, `new` allocates before take_lease() runs. So if the allocation fails, the Wait still owns the
  // grant and withdraws it.
  std::unique_ptr<GuardState> state(new GuardState(name.wait.take_lease(), options_, name.loss_callback));
  state->queues_release = front_ == Front::async || !options_.await_release;
  state->entry.is_announced = false;
  name.granted = std::move(state);
  name.granted->start_renewals();
}

std::shared_ptr<LossCallback> GuardBuilder::make_loss_callback() const {
  Loop::assert_none_locked();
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
