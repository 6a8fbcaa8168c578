// The asynchronous acquire of AsyncClient and AsioClient. The Dispatcher runs a GuardBuilder, and the result is posted
// to the program's event loop. If that loop never takes the guard, the lease is released.
#include <fmt/format.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/lease/async.hpp"

namespace redlease::inline v0 {
using namespace detail;

Unavailable detail::release_unseen(Guard guard, Errc code, std::string_view why) noexcept {
  waive_min_hold(guard);
  const auto& lease = GuardState::of(guard)->lease;
  return {{code, fmt::format("acquire {} at {}: the lease was granted, but is released: {}",
                             in_quotes(lease.context.key.str()), lease.core().server, why)}};
}

namespace {

// A result that was posted to the program's loop. Only the posted function owns it, so the lease is released if the
// loop drops that function. Thread-safe.
class PostedResult {
 public:
  PostedResult(GuardResult result, std::stop_source delivery_ended, std::shared_ptr<std::atomic<bool>> on_lost_armed)
      : result_(std::move(result)),
        delivery_ended_(std::move(delivery_ended)),
        on_lost_armed_(std::move(on_lost_armed)) {}
  ~PostedResult() {
    revoke(Errc::cancelled, {});
    delivery_ended_.request_stop();
  }

  void deliver(Receiver<GuardResult>& receiver) {
    // This handle (see Core) must be destroyed after the mutex is unlocked. If it is the Client's last handle, its
    // destructor waits for the acquire operation to finish, and that operation may need the mutex.
    std::shared_ptr<Core> handle;
    {
      const std::scoped_lock lock(mutex_);
      if (result_) {
        handle = GuardState::of(*result_)->lease.core().handle.lock();
        hand_to_program(handle);
      }
      delivered_ = true;
    }
    delivery_ended_.request_stop();
    receiver.complete(std::move(result_));
    // NOLINTNEXTLINE(bugprone-use-after-move): complete() does not move from the result if nobody waits for it
    if (result_) waive_min_hold(*result_);
    result_ = {};
  }

  // Releases the lease and replaces the result by an error, unless the program has received the guard already.
  void revoke(Errc code, std::string_view why) noexcept {
    const std::scoped_lock lock(mutex_);
    if (!delivered_ && result_) result_ = release_unseen(*std::move(result_), code, why);
  }

 private:
  // Replaces the guard's plain pointers to the Core by handles (see Core), so that the guard keeps its Client alive
  // like any other guard. If the Client is gone or the lease is lost by now, the result becomes an error instead.
  void hand_to_program(const std::shared_ptr<Core>& handle) noexcept {
    if (!handle) {
      result_ = release_unseen(*std::move(result_), Errc::cancelled, "its client was destroyed");
      return;
    }
    // A loss just before on_lost is armed would never be reported, so the guard is checked once more afterwards.
    if (on_lost_armed_) *on_lost_armed_ = result_->held();
    if (!result_->held()) {
      result_ = release_unseen(*std::move(result_), Errc::timed_out, "it had ended when the event loop took it");
      return;
    }
    for (GuardState* name = GuardState::of(*result_); name != nullptr; name = name->next.get())
      name->lease.context.core = handle;
    start_progress_timer(*result_);
  }

  std::mutex mutex_;
  GuardResult result_;
  std::stop_source delivery_ended_;
  const std::shared_ptr<std::atomic<bool>> on_lost_armed_;
  bool delivered_{false};
};

class AcquireOperation final : public Dispatcher::Operation {
 public:
  // `core` must come from shared_from_this(). A handle would keep the Client from shutting down (see Core).
  AcquireOperation(const std::shared_ptr<Core>& core, AsyncRequest request, std::stop_source stop,
                   const std::stop_token& cancelled, const std::stop_token& aborted,
                   Continuation<GuardResult> continuation)
      : core_(core),
        on_lost_armed_(disarm_on_lost(request.options)),
        request_(std::move(request)),
        stop_(std::move(stop)),
        builder_(std::in_place, core, view_of(request_.target), request_.options, wait_limit(request_.options),
                 stop_.get_token(), GuardBuilder::Front::async, Need::work, request_.read.get()),
        completion_(std::move(continuation)),
        on_cancel_(cancelled, [this] { stop_.request_stop(); }),
        on_abort_(aborted, [this] {
          complete_unknown("its AsyncClient or AsioClient was destroyed");
          stop_.request_stop();
          delivery_ended_.request_stop();
        }) {}

  Task<void> run(Dispatcher& dispatcher) override {
    Loop& loop = core_->backend().loop();
    const auto advance = [this] {
      if (std::optional<GuardResult> result = builder_->advance()) post_result(*std::move(result));
    };
    while (builder_) {
      co_await builder_->run_round(dispatcher.queueing_delay());
      co_await loop.on_caller(advance);
    }
    // Give the program's loop one ttl to take the guard, after which finish() releases a guard that was not taken.
    // Without this limit, the lease would be renewed for ever if that loop has stopped.
    const Cancellation delivery{loop.cached_now() + request_.options.ttl, delivery_ended_.get_token()};
    if (!grant_.expired()) co_await loop.sleep_until(delivery.deadline, delivery);
  }

  void finish() noexcept override {
    const bool has_result = !builder_;
    builder_.reset();
    if (!has_result) complete_unknown("no thread could be started for it");
    const std::shared_ptr<PostedResult> grant = grant_.lock();
    if (!grant) return;
    if (delivery_ended_.stop_requested()) {
      grant->revoke(Errc::cancelled, "its client was destroyed");
      return;
    }
    grant->revoke(Errc::timed_out, "the event loop did not take it within one ttl. Is the loop blocked or stopped?");
  }

 private:
  void post_result(GuardResult result) noexcept {
    const bool granted = static_cast<bool>(result);
    if (granted) pause_progress_timer(*result);  // until the program's loop takes the guard
    auto posted = std::make_shared<PostedResult>(std::move(result), delivery_ended_, on_lost_armed_);
    if (granted) grant_ = posted;
    completion_.post([owned = std::move(posted)](Receiver<GuardResult>& receiver) { owned->deliver(receiver); });
    // ManualClock::advance waits for the builder to be destroyed, and promises that the result has been posted by then.
    builder_.reset();
  }

  void complete_unknown(std::string_view why) noexcept {
    Error error{Errc::unknown_outcome,
                fmt::format("acquire {} at {}: {}. {}", in_quotes(request_.target.keys().front().str()), core_->server,
                            why, withdrawal_may_fail)};
    completion_.post(
        [owned = std::move(error)](Receiver<GuardResult>& receiver) { receiver.complete(Unknown{owned}); });
  }

  const std::shared_ptr<Core> core_;
  const std::shared_ptr<std::atomic<bool>> on_lost_armed_;
  const AsyncRequest request_;
  std::stop_source stop_;
  // This is stopped when the result has been delivered or dropped, or the AsyncClient or AsioClient is destroyed.
  std::stop_source delivery_ended_;
  std::optional<GuardBuilder> builder_;  // empty once the result is posted
  std::weak_ptr<PostedResult> grant_;
  Completion<GuardResult> completion_;
  const StopCallback on_cancel_, on_abort_;  // declared last, because the callbacks use the other members
};

class PostScheduler final : public Scheduler {
 public:
  explicit PostScheduler(AsyncClient::Post post) : post_(std::move(post)) {
    if (!post_) throw std::invalid_argument("redlease: an AsyncClient needs a post function, and this one is empty");
  }
  void post(std::function<void()> function) override { post_(std::move(function)); }

 private:
  const AsyncClient::Post post_;
};

}  // namespace

AsyncClient::AsyncClient(const Client& client, Post post)
    : scheduler_(std::make_shared<PostScheduler>(std::move(post))), scope_(client) {}

AsyncScope::AsyncScope(const Client& client) : state_(std::make_shared<State>(Core::of(client))) {}

AsyncRequest AsyncScope::validated(Target<Guard> target, const LeaseOptions& options) const {
  check_request(*state_->core, view_of(target), options);
  // check_request() leaves the first name to its Wait, which is not constructed until the operation starts. But an
  // invalid name must throw from this call, so check it here.
  (void)state_->core->full_name(target.keys().front().str());
  return {std::move(target), options};
}

void AsyncScope::start_acquire(AsyncRequest request, std::stop_source stop, const std::stop_token& cancelled,
                               Continuation<GuardResult> continuation) const {
  const std::shared_ptr<State> state = state_;  // copied, because an Observer may destroy this scope during the call
  const std::shared_ptr<Core> core = state->core->shared_from_this();
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<AcquireOperation>(core, std::move(request), std::move(stop), cancelled,
                                         state->destroyed.get().get_token(), std::move(continuation));
  core->services.get().dispatcher.submit(operation);
}

}  // namespace redlease::inline v0
