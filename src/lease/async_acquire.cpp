#include <fmt/format.h>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "../base/helper_names.hpp"
#include "../base/out_of_memory.hpp"
#include "async.hpp"
#include "wait.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Queues the release of a lease that the program has never seen, and returns what to tell it instead.
Unavailable give_back(AnyGuard guard, Errc code, std::string_view why) noexcept {
  for (const AsyncGuard& each : GuardAccess::list(guard)) LeaseMaker::state(each)->min_hold = {};  // no work has begun
  const LeaseMaker::State& lease = *LeaseMaker::state(GuardAccess::list(guard).front());
  return {error_or(code, [&] {
    return Error{code, fmt::format("acquire {} at {}: the lease was granted, but is given back: {}",
                                   in_quotes(lease.context.key.str()), lease.core().store->server(), why)};
  })};
}

// A result on its way to the program's loop. Only the posted function owns it. Thread-safe.
class PostedResult {
 public:
  PostedResult(AnyResult result, std::stop_source settled) : result_(std::move(result)), settled_(std::move(settled)) {}
  ~PostedResult() {
    revoke(Errc::cancelled, {});
    settled_.request_stop();
  }

  void deliver(Receiver<AnyResult>& receiver) {
    {
      const std::scoped_lock lock(mutex_);
      delivered_ = true;
    }
    settled_.request_stop();
    if (std::optional<AnyGuard> guard = take_guard()) {
      result_ = guard->held()
                    ? AnyResult(*std::move(guard))
                    : give_back(*std::move(guard), Errc::timed_out, "it had ended when the event loop took it");
    }
    receiver.complete(std::move(result_));
    if (std::optional<AnyGuard> unwanted = take_guard()) give_back(*std::move(unwanted), Errc::cancelled, {});
  }

  void revoke(Errc code, std::string_view why) noexcept {
    const std::scoped_lock lock(mutex_);
    if (delivered_) return;
    if (std::optional<AnyGuard> guard = take_guard()) result_ = give_back(*std::move(guard), code, why);
  }

 private:
  std::optional<AnyGuard> take_guard() noexcept { return std::move(result_).guard(); }

  std::mutex mutex_;
  AnyResult result_;
  std::stop_source settled_;
  bool delivered_{false};
};

class AcquireOperation final : public Dispatcher::Operation {
 public:
  AcquireOperation(const std::shared_ptr<Core>& core, AsyncRequest request, std::stop_source stop,
                   const std::stop_token& cancelled, const std::stop_token& aborted,
                   Continuation<AnyResult> continuation)
      : core_(core),
        request_(std::move(request)),
        stop_(std::move(stop)),
        sequence_(std::in_place, core, request_.wanted, request_.options, stop_),
        completion_(std::move(continuation)),
        on_cancel_(cancelled, [this] { stop_.request_stop(); }),
        on_close_(core->services.get().dispatcher.closed(), [this] { close(); }),
        on_abort_(aborted, [this] {
          complete_unknown("its AsyncClient or AsioClient was destroyed");
          close();
        }) {}

  Task<void> run(Dispatcher& dispatcher) override {
    Loop& loop = core_->backend().loop();
    const auto advance = [this] {
      if (std::optional<AnyResult> result = sequence_->advance()) post_result(*std::move(result));
    };
    while (sequence_) {
      Wait& wait = sequence_->wait();
      const Limits behind_release{loop.cached_now() + wait.spec().op_timeout / 2, stop_.get_token()};
      co_await dispatcher.await_release(wait.spec().full_key(), behind_release);
      co_await wait.wait(dispatcher.queueing_delay());
      co_await loop.on_caller(advance);
    }
    // A loop that has stopped must not keep the lease for ever.
    const Limits delivery{loop.cached_now() + request_.options.ttl, settled_.get_token()};
    if (!grant_.expired()) co_await loop.sleep_until(delivery.deadline, delivery);
  }

  void finish() noexcept override {
    sequence_.reset();
    if (!posted_) complete_unknown("memory or threads ran out, or the store threw an exception");
    const std::shared_ptr<PostedResult> grant = grant_.lock();
    if (!grant) return;
    if (settled_.stop_requested()) return grant->revoke(Errc::cancelled, "its client was destroyed");
    grant->revoke(Errc::timed_out, "the event loop did not take it within one ttl. Is the loop blocked or stopped?");
  }

 private:
  void close() noexcept {
    stop_.request_stop();
    settled_.request_stop();
  }

  void post_result(AnyResult result) {
    sequence_.reset();
    const bool granted = result.outcome() == AcquireOutcome::acquired;
    auto posted = std::make_shared<PostedResult>(std::move(result), settled_);
    if (granted) grant_ = posted;
    posted_ = true;
    completion_.post([owned = std::move(posted)](Receiver<AnyResult>& receiver) { owned->deliver(receiver); });
  }

  void complete_unknown(std::string_view why) noexcept {
    Error error = error_or(Errc::unknown_outcome, [&] {
      return Error{Errc::unknown_outcome,
                   fmt::format("acquire {} at {}: {}; the request is withdrawn in the background",
                               in_quotes(request_.wanted.keys.front().str()), core_->store->server(), why)};
    });
    completion_.post([owned = std::move(error)](Receiver<AnyResult>& receiver) { receiver.complete(Unknown{owned}); });
  }

  const std::shared_ptr<Core> core_;
  const AsyncRequest request_;
  std::stop_source stop_;
  std::stop_source settled_;  // the grant was delivered or dropped, or is to be revoked
  std::optional<GuardSequence<AsyncGuard>> sequence_;
  std::weak_ptr<PostedResult> grant_;
  bool posted_{false};
  Completion<AnyResult> completion_;
  const StopCallback on_cancel_, on_close_, on_abort_;  // the last members: they use the others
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

AsyncClient::AsyncClient(Client& client, Post post)
    : scheduler_(std::make_shared<PostScheduler>(std::move(post))), scope_(client) {}

AsyncScope::AsyncScope(Client& client) : state_(std::make_shared<State>(LeaseMaker::core(client))) {}

std::stop_token AsyncScope::client_closed() const { return state_->core->services.get().dispatcher.closed(); }

AsyncRequest AsyncScope::validated(Wanted wanted, const AsyncOptions& options) const {
  AsyncRequest request{std::move(wanted),
                       {.ttl = options.ttl,
                        .wait = options.wait,
                        .op_timeout = options.op_timeout,
                        .renew = options.renew,
                        .max_hold = options.max_hold,
                        .min_hold = options.min_hold,
                        .stop_before = options.stop_before,
                        .fence_floor = options.fence_floor,
                        .label = std::string(options.label)}};
  if (const auto what = validate(request.options))
    throw std::invalid_argument(fmt::format("redlease: AsyncOptions::{}", *what));
  prepare_request(*state_->core, request.wanted, request.options);
  return request;
}

void AsyncScope::start_acquire(AsyncRequest request, std::stop_source stop, const std::stop_token& cancelled,
                               Continuation<AnyResult> continuation) const {
  const std::shared_ptr<Core> core = state_->core;
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<AcquireOperation>(core, std::move(request), std::move(stop), cancelled,
                                         state_->destroyed.get().get_token(), std::move(continuation));
  core->services.get().dispatcher.submit(operation);
}

}  // namespace redlease::inline v0
