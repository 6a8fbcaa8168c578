// The reads and writes of AsyncClient and AsioClient. The Dispatcher runs a GuardedCall, and its result is posted to
// the program's event loop.
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include "redlease/detail/data/guarded_call.hpp"
#include "redlease/detail/lease/async.hpp"

namespace redlease::inline v0::detail {

struct PreparedCall::State {
  template <class Holder>
  State(Core& of, Use use, const Holder& holder, Commands given)
      : core(of.shared_from_this()), commands(std::move(given)), call(of, name_of(use), use, holder, commands) {}

  const std::shared_ptr<Core> core;  // a plain pointer, since a handle would keep the Client from shutting down
  const Commands commands;
  GuardedCall call;
};

namespace {

class CallOperation final : public Dispatcher::Operation {
 public:
  CallOperation(std::shared_ptr<PreparedCall::State> state, std::stop_source stop, const std::stop_token& cancelled,
                const std::stop_token& aborted, Continuation<Result<Replies>> continuation)
      : state_(std::move(state)),
        stop_(std::move(stop)),
        completion_(std::move(continuation)),
        on_cancel_(cancelled, [this] { stop_.request_stop(); }),
        on_abort_(aborted, [this] {
          stop_.request_stop();
          complete([this] { return state_->call.abort("its AsyncClient or AsioClient was destroyed"); });
        }) {}

  Task<void> run(Dispatcher&) override {
    const std::stop_token stop = stop_.get_token();
    co_await state_->call.run(stop);
    has_run_ = true;
  }

  void finish() noexcept override {
    Result<Replies> result = has_run_ ? state_->call.finish() : state_->call.abort("no thread could be started");
    complete([&] { return std::move(result); });
  }

 private:
  // The result is made only if it is the first, because an abort gives up the leases of a write.
  template <class MakeResult>
  void complete(const MakeResult& make_result) noexcept {
    const std::scoped_lock lock(mutex_);
    if (std::exchange(is_complete_, true)) return;
    completion_.post([result = std::make_shared<Result<Replies>>(make_result())](Receiver<Result<Replies>>& receiver) {
      receiver.complete(std::move(*result));
    });
  }

  const std::shared_ptr<PreparedCall::State> state_;
  std::stop_source stop_;
  bool has_run_{false};
  std::recursive_mutex mutex_;  // recursive for the same reason as that of Completion
  bool is_complete_{false};
  Completion<Result<Replies>> completion_;
  const StopCallback on_cancel_, on_abort_;  // declared last, because the callbacks use the other members
};

}  // namespace

PreparedCall AsyncScope::prepare(CallKind kind, const Guard& guard, Commands commands) const {
  const Use use = kind == CallKind::read ? Use::read : Use::write;
  return PreparedCall(std::make_shared<PreparedCall::State>(*state_->core, use, guard, std::move(commands)));
}

PreparedCall AsyncScope::prepare(CallKind kind, const Lease& lease, Commands commands) const {
  const Use use = kind == CallKind::read ? Use::read : Use::write;
  return PreparedCall(std::make_shared<PreparedCall::State>(*state_->core, use, lease, std::move(commands)));
}

void AsyncScope::call(PreparedCall call, std::stop_source stop, const std::stop_token& cancelled,
                      Continuation<Result<Replies>> continuation) const {
  std::unique_ptr<Dispatcher::Operation> operation = std::make_unique<CallOperation>(
      std::move(call.state), std::move(stop), cancelled, state_->destroyed.get().get_token(), std::move(continuation));
  const std::shared_ptr<Core> core = state_->core->shared_from_this();  // the handler may destroy this scope at once
  core->services.get().dispatcher.submit(operation);
}

}  // namespace redlease::inline v0::detail
