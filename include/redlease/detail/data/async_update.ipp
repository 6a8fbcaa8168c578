// The update of AsyncClient and AsioClient. It is an asynchronous acquire that also reads, then the program's function
// on the program's event loop, and then an asynchronous write that also releases. In between, the event loop has the
// guard, so a loop that stops or is destroyed ends the lease as it does after any other acquire.
#include <fmt/format.h>

#include <atomic>
#include <exception>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include "redlease/detail/data/call_operation.hpp"
#include "redlease/detail/data/update.hpp"
#include "redlease/detail/lease/guard_end.hpp"

namespace redlease::inline v0::detail {

// What both halves share. The program's event loop may keep it for any time, so it must not own the Core.
struct UpdateData {
  explicit UpdateData(Commands given) : reads(std::move(given)) {}

  const Commands reads;
  std::stop_source stop;
  ReadResult old;
};

// The first half. Once it has started, only its acquire owns it.
struct UpdateState {
  UpdateState(Core& of, AsyncRequest wanted, Commands reads)
      : core(of.shared_from_this()),
        request(std::move(wanted)),
        data(std::make_shared<UpdateData>(std::move(reads))),
        read(of, view_of(request.target), data->reads, data->stop.get_token(), data->old) {}

  const std::shared_ptr<Core> core;  // a plain pointer, since a handle would keep the Client from shutting down
  AsyncRequest request;
  const std::shared_ptr<UpdateData> data;
  UpdateRead read;
};

namespace {

// The second half, as a CallOperation runs it.
struct LastWrite {
  LastWrite(std::shared_ptr<const UpdateData> of, Guard held, Commands given)
      : core(GuardState::of(held)->lease.core().shared_from_this()),
        update(std::move(of)),
        guard(std::move(held)),
        commands(std::move(given)),
        write(guard, commands, update->old.found_keys) {}

  Task<Unit> run(const std::stop_token& stop) { return write.run(stop); }
  Result<Replies> finish() { return write.finish(); }
  Error abort(std::string_view why) const { return write.abort(why); }
  void end() noexcept { const Guard ended(std::move(guard)); }

  const std::shared_ptr<Core> core;  // a plain pointer too
  const std::shared_ptr<const UpdateData> update;
  Guard guard;
  const Commands commands;
  UpdateWrite write;
};

// Receives the results of both halves, on the program's event loop.
class AsyncUpdate final : public Receiver<GuardResult>,
                          public Receiver<Result<Replies>>,
                          public std::enable_shared_from_this<AsyncUpdate> {
 public:
  AsyncUpdate(UpdateState& state, const std::stop_token& by_operation, const std::stop_token& by_caller,
              std::stop_token aborted, UpdateContinuation next)
      : data_(state.data),
        name_(state.request.target.keys().front().str()),
        server_(state.core->server),
        on_lost_armed_(disarm_on_lost(state.request.options)),
        aborted_(std::move(aborted)),
        next_(std::move(next)),
        on_operation_stop_(by_operation, [this] { data_->stop.request_stop(); }),
        on_caller_stop_(by_caller, [this] { data_->stop.request_stop(); }) {}

  void complete(GuardResult&& acquired) override {
    std::optional<Result<Replies>> result;
    const std::exception_ptr exception = exception_of([&] { result = decide_and_write(std::move(acquired)); });
    if (exception) result = ended_early("its function has thrown an exception, or returned invalid commands");
    if (result) next_.receiver->complete(std::exception_ptr(exception), *std::move(result));
  }

  void complete(Result<Replies>&& result) override { next_.receiver->complete(nullptr, std::move(result)); }

 private:
  // Returns the result, or nothing if the write has been started.
  std::optional<Result<Replies>> decide_and_write(GuardResult acquired) {
    const auto decide = std::exchange(next_.decide, nullptr);  // so that it is destroyed on the program's loop
    if (aborted_.stop_requested()) data_->stop.request_stop();
    if (!acquired) return UpdateRead::as_result(acquired.error(), data_->stop.get_token());
    Guard guard = *std::move(acquired);
    // What the function refers to may be gone after a cancellation, such as the frame of a destroyed coroutine.
    if (data_->stop.stop_requested()) {
      waive_min_hold(guard);
      return ended_early("it was cancelled before its function was called");
    }
    Commands writes;
    arm_on_lost(true);
    const std::exception_ptr exception = exception_of([&] { writes = decide(data_->old.replies, guard); });
    arm_on_lost(false);  // the result tells of a later loss, and may have been delivered before on_lost would run
    if (exception) std::rethrow_exception(exception);
    if (writes.empty()) return Replies();
    if (aborted_.stop_requested()) return ended_early("its AsyncClient or AsioClient was destroyed");
    start_write(std::make_shared<LastWrite>(data_, std::move(guard), std::move(writes)));
    return std::nullopt;
  }

  void start_write(std::shared_ptr<LastWrite> last) {
    GuardState& first = *GuardState::of(last->guard);
    // An operation must not own a handle (see Core). If this is the last one, its destruction waits for the write.
    const std::shared_ptr<Core> handle = first.lease.context.core;
    for (GuardState* name = &first; name != nullptr; name = name->next.get()) name->lease.context.core = last->core;
    if (last->write.releases()) {
      const GuardEnd end(first);
      last->write.begin_release();
    }
    std::unique_ptr<Dispatcher::Operation> operation =
        std::make_unique<CallOperation<LastWrite>>(std::move(last), data_->stop, std::stop_token(), aborted_,
                                                   Continuation<Result<Replies>>{next_.scheduler, shared_from_this()});
    try {
      handle->services.get().dispatcher.submit(operation);
    } catch (const std::system_error&) {
      operation->finish();
    }
  }

  void arm_on_lost(bool is_armed) const noexcept {
    if (on_lost_armed_) *on_lost_armed_ = is_armed;
  }

  Error ended_early(std::string_view why) const {
    return named("update", name_, {Errc::cancelled, fmt::format("{}, so nothing was written at {}", why, server_)});
  }

  const std::shared_ptr<UpdateData> data_;
  const std::string name_, server_;
  const std::shared_ptr<std::atomic<bool>> on_lost_armed_;
  const std::stop_token aborted_;
  UpdateContinuation next_;
  const StopCallback on_operation_stop_, on_caller_stop_;  // declared last, because the callbacks use `data_`
};

}  // namespace

PreparedUpdate AsyncScope::prepare(Target<Guard> target, Commands reads, const LeaseOptions& options) const {
  return PreparedUpdate(
      std::make_shared<UpdateState>(*state_->core, validated(std::move(target), options), std::move(reads)));
}

void AsyncScope::update(PreparedUpdate update, const std::stop_source& source, const std::stop_token& token,
                        UpdateContinuation next) const {
  const std::shared_ptr<UpdateState> state = std::move(update.state);
  std::shared_ptr<Scheduler> scheduler = next.scheduler;
  auto receiver = std::make_shared<AsyncUpdate>(*state, source.get_token(), token, state_->destroyed.get().get_token(),
                                                std::move(next));
  AsyncRequest request = std::move(state->request);
  request.read = {state, &state->read};
  start_acquire(std::move(request), state->data->stop, {}, {std::move(scheduler), std::move(receiver)});
}

}  // namespace redlease::inline v0::detail
