#include <exception>
#include <memory>
#include <stop_token>
#include <utility>

#include "../base/out_of_memory.hpp"
#include "async.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

class ReleaseOperation final : public Dispatcher::Operation {
 public:
  ReleaseOperation(LeaseGuard& guard, const LeaseMaker::State::Releasing& releasing,
                   Continuation<ReleaseOutcome> continuation, const std::stop_token& aborted) noexcept
      : guard_(std::move(guard)),
        lease_(*LeaseMaker::state(guard_)),
        releasing_(releasing),
        completion_(std::move(continuation)),
        on_abort_(aborted, [this] { complete(ReleaseOutcome::unknown); }) {}

  Task<void> run(Dispatcher& dispatcher) override {
    const Dispatcher::Release in_flight(dispatcher, releasing_.request.key);
    Backend& backend = lease_.core().backend();
    if (!lease_.should_send(releasing_)) co_return;
    releasing_.result = co_await backend.release(releasing_.request, releasing_.limits);
  }
  void finish() noexcept override { complete(lease_.end_release(releasing_)); }

 private:
  void complete(ReleaseOutcome outcome) noexcept {
    completion_.post([outcome](Receiver<ReleaseOutcome>& receiver) { receiver.complete(ReleaseOutcome(outcome)); });
  }

  const LeaseGuard guard_;
  LeaseMaker::State& lease_;
  LeaseMaker::State::Releasing releasing_;
  Completion<ReleaseOutcome> completion_;
  const StopCallback on_abort_;
};

// Without memory or a thread, end_release() leaves the lease to the Renewer.
void queue_release(LeaseGuard& guard, Continuation<ReleaseOutcome> continuation,
                   const std::stop_token& aborted) noexcept {
  ReleaseOutcome outcome = ReleaseOutcome::not_held;
  LeaseMaker::State* const lease = LeaseMaker::unregister(guard);
  if (auto releasing = lease != nullptr ? lease->begin_release(!continuation.receiver) : std::nullopt) {
    std::unique_ptr<Dispatcher::Operation> operation;
    try {
      operation.reset(new ReleaseOperation(guard, *releasing, std::exchange(continuation, {}), aborted));
      return lease->core().dispatcher.get().submit(operation, lease->context.core);
    } catch (const std::exception&) {
      if (operation) return operation->finish();
      outcome = lease->end_release(*releasing);
    }
  }
  Completion(std::move(continuation)).post([outcome](Receiver<ReleaseOutcome>& receiver) {
    receiver.complete(ReleaseOutcome(outcome));
  });
}

}  // namespace

AsyncGuard::~AsyncGuard() {
  if (owns()) queue_release(*this, {}, {});
}

AsyncGuard& AsyncGuard::operator=(AsyncGuard&& other) noexcept {
  if (&other == this) return *this;
  const AsyncGuard before(std::move(*this));  // released on return
  LeaseGuard::operator=(std::move(other));
  return *this;
}

void AsyncScope::release(AsyncGuard guard, Continuation<ReleaseOutcome> continuation) const {
  queue_release(LeaseMaker::base(guard), std::move(continuation), state_->destroyed.get().get_token());
}

}  // namespace redlease::inline v0
