#pragma once
// How a result gets from the library to a callback or a coroutine. Not for direct use.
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
  // Leaves the results alone if nobody wants them any more.
  virtual void complete(Results&&...) = 0;
};

template <class Result>
struct Continuation {
  std::shared_ptr<Scheduler> scheduler;
  std::shared_ptr<Receiver<Result>> receiver;
};

template <class Result, class Handler>
class CallbackReceiver final : public Receiver<Result> {
 public:
  explicit CallbackReceiver(Handler handler) : handler_(std::move(handler)) {
    if constexpr (std::is_pointer_v<Handler> || requires { handler.target_type(); }) {
      if (!*handler_) throw_invalid_argument("redlease: the handler of an asynchronous call is empty");
    }
  }

  // The handler is destroyed on the loop, whichever thread has the last reference to this object.
  void complete(Result&& result) override {
    Handler handler = *std::move(handler_);
    handler_.reset();
    std::move(handler)(Result(std::move(result)));
  }

 private:
  std::optional<Handler> handler_;
};

// `Start` is called with a Receiver and the source that cancels the operation.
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
    Start start = *std::move(start_);  // another thread of the loop may resume the coroutine before it returns
    start_.reset();                    // its copy of the AsyncClient would keep the last one from cancelling
    start(state_, state_->stop);
  }
  Result await_resume() { return *std::move(state_->result); }

 private:
  struct State final : Receiver<Result> {
    void complete(Result&& value) override {
      if (!coroutine) return;
      result.emplace(std::move(value));
      std::exchange(coroutine, nullptr).resume();
    }

    std::coroutine_handle<> coroutine;
    std::optional<Result> result;
    std::stop_source stop;
  };

  std::optional<Start> start_;
  std::shared_ptr<State> state_{std::make_shared<State>()};
};

}  // namespace redlease::inline v0::detail
