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
Unavailable give_back(AsyncGuard guard, Errc code, std::string_view why) noexcept {
  LeaseMaker::State& lease = *LeaseMaker::state(LeaseMaker::base(guard));
  lease.min_hold = {};  // no work has begun
  return {error_or(code, [&] {
    return Error{code, fmt::format("acquire {} at {}: the lease was granted, but is given back: {}",
                                   in_quotes(guard.key().str()), lease.core().store->server(), why)};
  })};
}

// A result on its way to the program's loop. Only the posted function owns it. Thread-safe.
class PostedResult {
 public:
  PostedResult(AsyncResult result, std::stop_source settled)
      : result_(std::move(result)), settled_(std::move(settled)) {}
  ~PostedResult() {
    revoke(Errc::cancelled, {});
    settled_.request_stop();
  }

  void deliver(Receiver<AsyncResult>& receiver) {
    {
      const std::scoped_lock lock(mutex_);
      delivered_ = true;
    }
    settled_.request_stop();
    if (std::optional<AsyncGuard> guard = take_guard()) {
      result_ = guard->held()
                    ? AsyncResult(*std::move(guard))
                    : give_back(*std::move(guard), Errc::timed_out, "it had ended when the event loop took it");
    }
    receiver.complete(std::move(result_));
    if (std::optional<AsyncGuard> unwanted = take_guard()) give_back(*std::move(unwanted), Errc::cancelled, {});
  }

  void revoke(Errc code, std::string_view why) noexcept {
    const std::scoped_lock lock(mutex_);
    if (delivered_) return;
    if (std::optional<AsyncGuard> guard = take_guard()) result_ = give_back(*std::move(guard), code, why);
  }

 private:
  std::optional<AsyncGuard> take_guard() noexcept { return std::move(result_).guard(); }

  std::mutex mutex_;
  AsyncResult result_;
  std::stop_source settled_;
  bool delivered_{false};
};

class AcquireOperation final : public Dispatcher::Operation {
 public:
  AcquireOperation(const std::shared_ptr<Core>& core, AsyncRequest request, std::stop_source stop,
                   const std::stop_token& cancelled, const std::stop_token& aborted,
                   Continuation<AsyncResult> continuation)
      : core_(core),
        request_(std::move(request)),
        stop_(std::move(stop)),
        wait_(std::in_place, AcquireSpec(core, request_.key, request_.options), request_.options.wait,
              stop_.get_token()),
        completion_(std::move(continuation)),
        on_cancel_(cancelled, [this] { stop_.request_stop(); }),
        on_close_(core->dispatcher.get().closed(), [this] { close(); }),
        on_abort_(aborted, [this] {
          complete_unknown("its AsyncClient or AsioClient was destroyed");
          close();
        }) {}

  Task<void> run(Dispatcher& dispatcher) override {
    Loop& loop = core_->backend().loop();
    const Limits behind_release{loop.cached_now() + wait_->spec().op_timeout / 2, stop_.get_token()};
    co_await dispatcher.await_release(wait_->spec().full_key(), behind_release);
    co_await wait_->wait(dispatcher.queueing_delay());
    const auto post = [this] { post_result(); };
    co_await loop.on_caller(post);
    // A loop that has stopped must not keep the lease for ever.
    const Limits delivery{loop.cached_now() + request_.options.ttl, settled_.get_token()};
    if (!grant_.expired()) co_await loop.sleep_until(delivery.deadline, delivery);
  }

  void finish() noexcept override {
    if (wait_) wait_->on_exception();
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

  void post_result() {
    AsyncResult result =
        wait_->result(LateGrant::keep)
            .match(
                [this](Lease lease) {
                  return AsyncResult(LeaseMaker::async_guard(std::move(lease), request_.options));
                },
                [this](const Busy& busy) { return AsyncResult(busy, busy_error(busy, *core_, request_.key)); },
                [](Claim claim) {  // dropping the claim withdraws it
                  return AsyncResult(Unknown{{Errc::unknown_outcome, claim.error().detail}});
                },
                [](Unavailable unavailable) { return AsyncResult(std::move(unavailable)); });
    wait_.reset();
    const bool granted = result.outcome() == AcquireOutcome::acquired;
    auto posted = std::make_shared<PostedResult>(std::move(result), settled_);
    if (granted) grant_ = posted;
    posted_ = true;
    completion_.post([owned = std::move(posted)](Receiver<AsyncResult>& receiver) { owned->deliver(receiver); });
  }

  void complete_unknown(std::string_view why) noexcept {
    Error error = error_or(Errc::unknown_outcome, [&] {
      return Error{Errc::unknown_outcome,
                   fmt::format("acquire {} at {}: {}; the request is withdrawn in the background",
                               in_quotes(request_.key.str()), core_->store->server(), why)};
    });
    completion_.post(
        [owned = std::move(error)](Receiver<AsyncResult>& receiver) { receiver.complete(Unknown{owned}); });
  }

  const std::shared_ptr<Core> core_;
  const AsyncRequest request_;
  std::stop_source stop_;
  std::stop_source settled_;  // the grant was delivered or dropped, or is to be revoked
  std::optional<Wait> wait_;
  std::weak_ptr<PostedResult> grant_;
  bool posted_{false};
  Completion<AsyncResult> completion_;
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

AsyncScope::AsyncScope(Client& client) : state_(std::make_shared<State>(LeaseMaker::core(client))) {
  (void)state_->core->dispatcher.get();  // so that the Client finds one to close
}

std::stop_token AsyncScope::client_closed() const { return state_->core->dispatcher.get().closed(); }

AsyncRequest AsyncScope::prepare(const LeaseKey& key, const AsyncOptions& options) const {
  AsyncRequest request{key,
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
  (void)full_name(*state_->core, key.str());
  return request;
}

void AsyncScope::acquire(AsyncRequest request, std::stop_source stop, const std::stop_token& cancelled,
                         Continuation<AsyncResult> continuation) const {
  const std::shared_ptr<Core> core = state_->core;
  std::unique_ptr<Dispatcher::Operation> operation =
      std::make_unique<AcquireOperation>(core, std::move(request), std::move(stop), cancelled,
                                         state_->destroyed.get().get_token(), std::move(continuation));
  core->dispatcher.get().submit(operation, core);
}

std::optional<AsyncGuard> AsyncResult::guard() && noexcept {
  AsyncGuard* const guard = std::get_if<AsyncGuard>(&v_);
  if (guard == nullptr || !guard->owns()) return std::nullopt;
  return std::move(*guard);
}

const Error& AsyncResult::error() const noexcept {
  if (const auto* const unknown = std::get_if<Unknown>(&v_)) return unknown->error;
  return unavailable() != nullptr ? unavailable()->error : busy_error_;
}

}  // namespace redlease::inline v0
