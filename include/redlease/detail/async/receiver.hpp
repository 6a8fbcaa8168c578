#pragma once
// The types that carry the result of an asynchronous operation to the program's callback or coroutine. The library
// posts a function through a Scheduler, from any thread. That function runs on the program's event loop, and passes the
// result to a Receiver. AsyncClient and AsioClient use these types; programs do not.
#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "redlease/error.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// Calls the function, and returns what it has thrown. Unlike a try block, this compiles with -fno-exceptions.
template <class Function>
std::exception_ptr exception_of(const Function& function) noexcept {
#ifdef __cpp_exceptions
  try {
    function();
  } catch (...) {
    return std::current_exception();
  }
#else
  function();
#endif
  return nullptr;
}

class REDLEASE_EXPORT Scheduler {
 public:
  virtual ~Scheduler() = default;
  virtual void post(std::function<void()>) = 0;
};

template <class... Results>
class REDLEASE_EXPORT Receiver {
 public:
  virtual ~Receiver() = default;
  // Passes the results to the program. If nobody waits for them any more, it does not move from them, so the caller can
  // tell that a guard was not taken.
  virtual void complete(Results&&...) = 0;
};

template <class Result>
struct Continuation {
  std::shared_ptr<Scheduler> scheduler;
  std::shared_ptr<Receiver<Result>> receiver;
};

template <class Handler, class... Results>
class CallbackReceiver final : public Receiver<Results...> {
 public:
  explicit CallbackReceiver(Handler handler) : handler_(std::move(handler)) {
    if constexpr (std::is_pointer_v<Handler> || requires { handler.target_type(); }) {
      if (!*handler_) throw_invalid_argument("redlease: the handler of an asynchronous call is empty");
    }
  }

  // The handler is moved out so that it is destroyed here, on the program's loop. If it stayed in this object, it might
  // be destroyed on a thread of the library, which may drop the last reference to this object.
  void complete(Results&&... results) override {
    Handler handler = *std::move(handler_);
    handler_.reset();
    std::move(handler)(Results(std::move(results))...);
  }

 private:
  std::optional<Handler> handler_;
};

// What AsyncClient returns for `co_await`. When the coroutine suspends, `Start` is called with a Receiver that resumes
// it, and with a stop source that cancels the operation.
template <class Result, class Start>
class [[nodiscard]] Awaitable {
 public:
  explicit Awaitable(Start start) : start_(std::move(start)) {}
  Awaitable(Awaitable&&) noexcept = default;
  ~Awaitable() {
    if (!state_ || !state_->coroutine) return;
    // The coroutine is being destroyed while it is suspended, so its operation is cancelled.
    state_->coroutine = nullptr;
    state_->stop.request_stop();
  }

  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> coroutine) {
    state_->coroutine = coroutine;
    // Move the function out first: another thread may resume the coroutine, and so destroy this object, before start()
    // returns.
    Start start = *std::move(start_);
    // The moved-from function still has a copy of the AsyncClient. If that copy remained, destroying the program's last
    // copy would not cancel the operation.
    start_.reset();
    start(state_, state_->stop);
  }
  Result await_resume() {
    if (state_->exception) std::rethrow_exception(state_->exception);
    return *std::move(state_->result);
  }

 private:
  struct State final : Receiver<Result>, Receiver<std::exception_ptr, Result> {
    void complete(std::exception_ptr&& thrown, Result&& value) override {
      exception = std::move(thrown);
      complete(std::move(value));
    }
    void complete(Result&& value) override {
      if (!coroutine) return;
      result.emplace(std::move(value));
      std::exchange(coroutine, nullptr).resume();
    }

    std::coroutine_handle<> coroutine;
    std::optional<Result> result;
    std::exception_ptr exception;
    std::stop_source stop;
  };

  std::optional<Start> start_;
  std::shared_ptr<State> state_{std::make_shared<State>()};
};

}  // namespace redlease::inline v0::detail
