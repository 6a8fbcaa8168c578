// The reads and writes of AsyncClient and AsioClient. Those of one guard or Lease take turns.
#include <list>
#include <memory>
#include <stop_token>
#include <utility>
#include <vector>

#include "redlease/detail/data/call_operation.hpp"
#include "redlease/detail/data/guarded_call.hpp"

namespace redlease::inline v0::detail {

struct CallState {
  CallState(Core& of, Commands given) : core(of.shared_from_this()), commands(std::move(given)), call(of, commands) {}
  template <class Holder>
  CallState(Core& of, CallKind kind, const Holder& holder, Commands given)
      : core(of.shared_from_this()),
        commands(std::move(given)),
        call(of, {.is_write = kind == CallKind::write}, holder, commands) {}

  // Each name's release waits for this call. But it waits only in the queue of the first name, since two threads could
  // join the others in different orders.
  void join_queues() {
    for (const std::shared_ptr<LeaseCalls>& each : names) places.emplace_back(each->queue);
  }
  Task<Unit> run(const std::stop_token& stop) {
    const Cancellation cancellation{Deadline::max(), stop};
    if (!places.empty()) co_await places.front().await_turn(core->backend().loop(), cancellation);
    co_return co_await call.run(stop);
  }
  Result<Replies> finish() { return call.finish(); }
  Error abort(std::string_view why) const { return call.abort(why); }
  void end() noexcept { places.clear(); }

  const std::shared_ptr<Core> core;  // a plain pointer, since a handle would keep the Client from shutting down
  const Commands commands;
  GuardedCall call;
  std::vector<std::shared_ptr<LeaseCalls>> names;
  std::list<CallQueue::Place> places;
};

PreparedCall AsyncScope::prepare(Commands reads) const {
  return PreparedCall(std::make_shared<CallState>(*state_->core, std::move(reads)));
}

PreparedCall AsyncScope::prepare(CallKind kind, const Guard& guard, Commands commands) const {
  auto state = std::make_shared<CallState>(*state_->core, kind, guard, std::move(commands));
  if (HeldLeases* const leases = state->call.leases()) {
    for (const GuardState* name = GuardState::of(guard); name != nullptr; name = name->next.get())
      state->names.push_back(name->lease.calls.share());
    leases->outlive_guard(state->names.front());
  }
  return PreparedCall(std::move(state));
}

PreparedCall AsyncScope::prepare(CallKind kind, const Lease& lease, Commands commands) const {
  auto state = std::make_shared<CallState>(*state_->core, kind, lease, std::move(commands));
  if (state->call.leases() != nullptr) state->names.push_back(LeaseState::of(lease)->calls.share());
  return PreparedCall(std::move(state));
}

void AsyncScope::call(PreparedCall call, std::stop_source stop, const std::stop_token& cancelled,
                      Continuation<Result<Replies>> continuation) const {
  const std::shared_ptr<Core> core = state_->core->shared_from_this();  // the handler may destroy this scope at once
  call.state->join_queues();
  std::unique_ptr<Dispatcher::Operation> operation = std::make_unique<CallOperation<CallState>>(
      std::move(call.state), std::move(stop), cancelled, state_->destroyed.get().get_token(), std::move(continuation));
  core->services.get().dispatcher.submit(operation);
}

}  // namespace redlease::inline v0::detail
