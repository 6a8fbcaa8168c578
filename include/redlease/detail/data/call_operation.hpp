#pragma once
// CallOperation is how the Dispatcher runs an asynchronous read or write, or the second half of an update, and posts
// its result to the program's event loop.
#include <memory>
#include <mutex>
#include <stop_token>
#include <string_view>
#include <utility>

#include "redlease/detail/lease/async.hpp"

namespace redlease::inline v0::detail {

// `Call` has the members run(), finish() and abort() of a GuardedCall, and end(), which is called before the result is
// posted.
template <class Call>
class CallOperation final : public Dispatcher::Operation {
 public:
  CallOperation(std::shared_ptr<Call> call, std::stop_source stop, const std::stop_token& cancelled,
                const std::stop_token& aborted, Continuation<Result<Replies>> continuation)
      : call_(std::move(call)),
        stop_(std::move(stop)),
        completion_(std::move(continuation)),
        on_cancel_(cancelled, [this] { stop_.request_stop(); }),
        on_abort_(aborted, [this] {
          stop_.request_stop();
          complete([this] { return call_->abort("its AsyncClient or AsioClient was destroyed"); });
        }) {}

  Task<void> run(Dispatcher&) override {
    const std::stop_token stop = stop_.get_token();
    co_await call_->run(stop);
    has_run_ = true;
  }

  void finish() noexcept override {
    Result<Replies> result = has_run_ ? call_->finish() : call_->abort("no thread could be started");
    call_->end();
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

  const std::shared_ptr<Call> call_;
  std::stop_source stop_;
  bool has_run_{false};
  std::recursive_mutex mutex_;  // recursive for the same reason as that of Completion
  bool is_complete_{false};
  Completion<Result<Replies>> completion_;
  const StopCallback on_cancel_, on_abort_;  // declared last, because the callbacks use the other members
};

}  // namespace redlease::inline v0::detail
