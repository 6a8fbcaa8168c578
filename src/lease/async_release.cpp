#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "async.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// The completion of one release call. It is posted when the releases of all names have dropped their references.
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

class ReleaseOperation final : public Dispatcher::Operation {
 public:
  ReleaseOperation(LeaseGuard& guard, const LeaseMaker::State::Releasing& releasing,
                   std::shared_ptr<ReleaseGroup> group) noexcept
      : guard_(std::move(guard)), lease_(*LeaseMaker::state(guard_)), releasing_(releasing), group_(std::move(group)) {}

  Task<void> run(Dispatcher& dispatcher) override {
    const std::string_view key = releasing_.request.key;
    Dispatcher::Release in_flight(dispatcher, key, lease_.core().backend().server_of(key));
    co_await in_flight.turn();
    releasing_.result = co_await lease_.send_release(releasing_);
  }
  void finish() noexcept override {
    const ReleaseOutcome outcome = lease_.end_release(releasing_);
    if (group_) group_->add(outcome);
  }

 private:
  const LeaseGuard guard_;
  LeaseMaker::State& lease_;
  LeaseMaker::State::Releasing releasing_;
  const std::shared_ptr<ReleaseGroup> group_;  // null: nobody waits for it
};

// Without memory or a thread, end_release() leaves the lease to the background.
void queue_release(LeaseGuard& guard, const std::shared_ptr<ReleaseGroup>& group) noexcept {
  ReleaseOutcome outcome = ReleaseOutcome::not_held;
  LeaseMaker::State* const lease = LeaseMaker::unregister(guard);
  if (auto releasing = lease != nullptr ? lease->begin_release(!group) : std::nullopt) {
    std::unique_ptr<Dispatcher::Operation> operation;
    try {
      operation = std::make_unique<ReleaseOperation>(guard, *releasing, group);
      return lease->core().services.get().dispatcher.submit(operation);
    } catch (const std::exception&) {
      if (operation) return operation->finish();
      outcome = lease->end_release(*releasing);
    }
  }
  if (group) group->add(outcome);
}

}  // namespace

AsyncGuard::~AsyncGuard() { queue_release(*this, nullptr); }

AsyncGuard& AsyncGuard::operator=(AsyncGuard&& other) noexcept {
  if (&other == this) return *this;
  const AsyncGuard before(std::move(*this));  // released on return
  LeaseGuard::operator=(std::move(other));
  return *this;
}

void AsyncScope::start_release(AnyGuard guards, Continuation<ReleaseOutcome> continuation) const {
  const auto group = std::make_shared<ReleaseGroup>(std::move(continuation), state_->destroyed.get().get_token());
  for (AsyncGuard& guard : GuardAccess::list(guards)) queue_release(LeaseMaker::base(guard), group);
}

}  // namespace redlease::inline v0
