// Releases that the Dispatcher sends while the caller goes on: those of AsyncClient and AsioClient, and those of guards
// whose destructors do not wait. The file ends with the helpers of AsioClient::async_run.
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <system_error>
#include <utility>

#include "redlease/detail/background/exit_delay.hpp"
#include "redlease/detail/base/error_table.hpp"
#include "redlease/detail/lease/async.hpp"
#include "redlease/detail/lease/guard_end.hpp"

namespace redlease::inline v0::detail {

// Collects the outcomes of an asynchronous release. The release of each of the guard's names holds a reference, so the
// destructor runs after the last one, and posts the combined outcome.
class ReleaseGroup {
 public:
  ReleaseGroup(Continuation<ReleaseOutcome> continuation, const std::stop_token& aborted) noexcept
      : completion_(std::move(continuation)), on_abort_(aborted, [this] { complete(ReleaseOutcome::unknown); }) {}
  ~ReleaseGroup() { complete(outcome_.value_or(ReleaseOutcome::not_held)); }

  void add(ReleaseOutcome outcome) noexcept {
    const std::scoped_lock lock(mutex_);
    outcome_ = worse(outcome_.value_or(outcome), outcome);
  }

 private:
  void complete(ReleaseOutcome outcome) noexcept {
    completion_.post([outcome](Receiver<ReleaseOutcome>& receiver) { receiver.complete(ReleaseOutcome(outcome)); });
  }

  std::mutex mutex_;
  std::optional<ReleaseOutcome> outcome_;
  Completion<ReleaseOutcome> completion_;
  const StopCallback on_abort_;
};

namespace {

class ReleaseOperation final : public Dispatcher::Operation {
 public:
  ReleaseOperation(std::unique_ptr<GuardState> name, const LeaseState::Releasing& releasing,
                   std::shared_ptr<ReleaseGroup> group) noexcept
      : exit_delay_(name->lease.context.op_timeout),
        name_(std::move(name)),
        releasing_(releasing),
        group_(std::move(group)) {
    // run() overwrites this error, so it is reported only if the release could not run.
    releasing_.result.error = {Errc::not_ready, "no thread could be started for the release"};
  }

  Task<void> run(Dispatcher& dispatcher) override {
    const std::string_view key = releasing_.request.key;
    Dispatcher::Release in_flight(dispatcher, key, name_->lease.core().backend().server_of(key));
    co_await in_flight.turn();
    releasing_.result = co_await name_->lease.send_release(releasing_);
  }
  void finish() noexcept override {
    const ReleaseOutcome outcome = name_->lease.end_release(releasing_);
    if (group_) group_->add(outcome);
    if (!nothing_left(releasing_.result.outcome)) share_timeout_with_shutdown();
  }

 private:
  // A failed release is repeated as a withdrawal, for which the Client's destructor waits. If that destructor or exit()
  // has already waited for the release itself, a hung server must not cost a second op_timeout.
  void share_timeout_with_shutdown() const noexcept {
    Core& core = name_->lease.core();
    const Deadline timeout_ends = releasing_.cancellation.deadline;
    const bool was_attempted = timeout_ends != Deadline::max();
    const bool was_awaited = core.is_shutting_down || ExitDelay::has_exit_begun();
    if (was_attempted && was_awaited) core.services.get().withdrawals.close_by(timeout_ends);
  }

  const ExitDelay exit_delay_;  // declared first, so that exit() also waits for the destructors of the other members
  const std::unique_ptr<GuardState> name_;
  LeaseState::Releasing releasing_;
  const std::shared_ptr<ReleaseGroup> group_;  // null if a destructor has queued the release
};

}  // namespace

void queue_release(std::unique_ptr<GuardState> name, const std::shared_ptr<ReleaseGroup>& group) noexcept {
  const std::optional<LeaseState::Releasing> releasing =
      name->begin_release(group ? ReleasedBy::call : ReleasedBy::destructor);
  if (!releasing) {
    if (group) group->add(ReleaseOutcome::not_held);
    return;
  }
  // An operation must not own a handle (see Core), so the lease gets a plain pointer, and its handle moves into this
  // variable. If that is the Client's last handle, destroying it at the end of this function waits for the release.
  const std::shared_ptr<Core> core = std::exchange(name->lease.context.core, name->lease.core().shared_from_this());
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<ReleaseOperation>(std::move(name), *releasing, group);
  try {
    core->services.get().dispatcher.submit(operation);
  } catch (const std::system_error&) {
    operation->finish();  // reports the release as failed, so that it is repeated in the background
  }
}

void AsyncScope::release(Guard guard, Continuation<ReleaseOutcome> continuation) const {
  const auto group = std::make_shared<ReleaseGroup>(std::move(continuation), state_->destroyed.get().get_token());
  GuardState* const first = GuardState::of(guard);
  if (first == nullptr || first->in_forked_child()) return;
  GuardEnd(*first).call_missed_on_lost();
  std::unique_ptr<GuardState> name = GuardState::take(guard);
  while (name) {
    std::unique_ptr<GuardState> next = std::move(name->next);
    queue_release(std::move(name), group);
    name = std::move(next);
  }
}

std::optional<LeaseLost> loss_of(const Guard& guard) {
  try {
    guard.ensure_held();
  } catch (const LeaseLost& loss) {
    return loss;
  }
  return std::nullopt;
}

// This goes by the code, so that it also recognises a std::system_error which the program has made from the Error.
bool may_have_written(const std::exception_ptr& exception) noexcept {
  try {
    if (exception) std::rethrow_exception(exception);
  } catch (const AcquireError&) {
    return false;
  } catch (const std::system_error& error) {
    return write_may_be_done(error.code());
  } catch (...) {
    return false;
  }
  return false;
}

std::exception_ptr with_nested(const LeaseLost& loss, const std::exception_ptr& inner) {
  struct NestingLoss : LeaseLost, std::nested_exception {
    explicit NestingLoss(const LeaseLost& outer) : LeaseLost(outer) {}
  };
  try {
    if (inner) std::rethrow_exception(inner);
  } catch (...) {
    return std::make_exception_ptr(NestingLoss(loss));
  }
  return std::make_exception_ptr(loss);
}

}  // namespace redlease::inline v0::detail
