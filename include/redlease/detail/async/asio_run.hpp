// Implements AsioClient::async_run: acquire the lease, run the work, release, and call the handler. The steps between
// the start and the handler run on a strand. asio_client.hpp includes this file once for each kind of Asio, after
// asio_handler.hpp.
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "redlease/async.hpp"

namespace redlease::inline v0::inline REDLEASE_ASIO::asio_detail {

template <class Kind, class Work>
auto call_work(Work& work, const Kind& guard) {
  if constexpr (std::invocable<Work&, const Kind&>) {
    return work(guard);
  } else {
    static_assert(std::invocable<Work&>,
                  "async_run: work takes the guard by const reference or nothing, and returns an awaitable");
    return work();
  }
}

// The state of one async_run. Only Asio's handlers own it, so it is destroyed with their execution context at the
// latest. `Value` is the type that the work returns, and is an empty pack for void.
template <class Kind, class Work, class... Value>
class Run : public std::enable_shared_from_this<Run<Kind, Work, Value...>> {
 public:
  using Signature = void(std::exception_ptr, Value...);

  // The strand ensures that a cancellation is never emitted while the work is executing on another thread.
  Run(const detail::AsyncScope& scope, const net::any_io_executor& executor, Work work)
      : scope_(scope), strand_(net::make_strand(executor)), work_(std::move(work)) {}
  ~Run() {
    end_work();
    if (caller_) caller_->abandon();
  }

  template <class Handler>
  void start(Handler handler, const net::any_io_executor& io, detail::TypedRequest<Kind> request) {
    for (const LeaseKey& key : request.target.keys()) name_.append(name_.empty() ? "" : "\" or \"").append(key.str());
    launch<std::exception_ptr, Value...>(std::move(handler), io, [this](const auto& pending) {
      caller_ = pending;
      receiver_ = pending;
    });
    // When the context shuts down, the caller's handler must be destroyed after the work, which may refer to the
    // caller's variables. So the handler is off the Service's list until complete(), and meanwhile ~Run abandons it
    // after destroying the work.
    service_of(strand_)->remove(caller_);
    auto next = [self = this->shared_from_this()](BasicAcquireResult<Kind> result) {
      self->on_acquire(std::move(result));
    };
    launch<BasicAcquireResult<Kind>>(std::move(next), strand_, [&](const auto& pending) {
      scope_.acquire(std::move(request), pending->stop, caller_->stop.get_token(), {pending, pending});
    });
  }

 private:
  void on_acquire(BasicAcquireResult<Kind> result) {
    if (result.outcome() != AcquireOutcome::acquired) {
      error_ = std::make_exception_ptr(AcquireError(result.outcome(), result.error()));
      complete();
      return;
    }
    guard_ = std::move(result).lease();
    cancel_work_on(guard_->stop_token());
    cancel_work_on(caller_->stop.get_token());
    auto next = [self = this->shared_from_this()](std::exception_ptr error, Value... value) {
      // The code of a loss says that a write was certainly not done, so it must not hide an error that says otherwise.
      self->keeps_error_ = detail::may_have_written(error) || (detail::may_have_written(value) || ...);
      self->error_ = std::move(error);
      self->value_ = std::make_shared<std::tuple<Value...>>(std::move(value)...);
      self->end_work();
      if (self->guard_) {
        self->release();
      } else {
        self->complete();
      }
    };
    net::co_spawn(
        strand_, [this] { return begin_work(); }, net::bind_cancellation_slot(cancellation_.slot(), std::move(next)));
  }

  // The caller may have cancelled since the grant. That is checked only here, because on some executors other handlers
  // run between co_spawn and this call.
  auto begin_work() {
    if (!caller_->stop.stop_requested()) return call_work(*work_, *guard_);
    end_work();
    Unavailable refusal = detail::release_unseen(*std::exchange(guard_, std::nullopt), Errc::cancelled,
                                                 "async_run was cancelled before its work began");
    // Unlike a throw expression, this compiles with -fno-exceptions.
    std::rethrow_exception(
        std::make_exception_ptr(AcquireError(AcquireOutcome::unavailable, std::move(refusal.error))));
  }

  // Cancels the work when this token stops. The caller's token and the guard's each cause a cancellation of their own,
  // because work that is cleaning up after the caller's cancellation must still learn of a loss.
  void cancel_work_on(const std::stop_token& token) {
    auto cancel_work = [weak = this->weak_from_this()] {
      if (const auto self = weak.lock()) self->cancellation_.emit(net::cancellation_type::terminal);
    };
    launch<>(std::move(cancel_work), strand_, [&](const auto& pending) {
      interrupts_.push_back(pending);
      watchers_.emplace_back(token, [pending] { pending->post([pending] { pending->complete(); }); });
    });
  }

  void end_work() noexcept {
    for (const auto& interrupt : std::exchange(interrupts_, {})) interrupt->abandon();
    work_.reset();  // destroyed before the release, since its captures may still use the protected resource
  }

  void release() {
    if (const std::optional<LeaseLost> loss = detail::loss_of(*guard_)) {
      report(*loss);
    } else if (guard_->stop_token().stop_requested()) {
      report_loss("was about to end, so the work was cancelled");
    }
    auto next = [self = this->shared_from_this()](ReleaseOutcome outcome) {
      if (outcome == ReleaseOutcome::not_held)
        self->report_loss("was lost before its release. Check the work's effects");
      self->complete();
    };
    launch<ReleaseOutcome>(std::move(next), strand_,
                           [this](const auto& pending) { scope_.release(*std::move(guard_), {pending, pending}); });
  }

  void report_loss(const char* what) { report(LeaseLost({Errc::lost, "lease \"" + name_ + "\" " + what})); }

  // The first loss becomes the error, with the work's exception nested in it.
  void report(const LeaseLost& loss) {
    if (keeps_error_) return;
    keeps_error_ = true;
    error_ = detail::with_nested(loss, error_);
  }

  void complete() {
    work_.reset();
    if (!value_) value_ = std::make_shared<std::tuple<Value...>>();
    caller_->attach();
    std::exchange(caller_, nullptr)
        ->post([to = receiver_, error = std::move(error_), values = std::move(value_)]() mutable {
          std::apply([&](Value&... value) { to->complete(std::move(error), std::move(value)...); }, *values);
        });
  }

  const detail::AsyncScope scope_;
  const net::any_io_executor strand_;
  std::string name_;
  std::shared_ptr<Pending> caller_;
  std::vector<std::shared_ptr<Pending>> interrupts_;
  std::shared_ptr<detail::Receiver<std::exception_ptr, Value...>> receiver_;
  std::optional<Kind> guard_;
  std::optional<Work> work_;
  net::cancellation_signal cancellation_;
  std::list<std::stop_callback<std::function<void()>>> watchers_;
  std::exception_ptr error_;
  // The work's result. It is in a shared_ptr because the function that is posted with it must be copyable.
  std::shared_ptr<std::tuple<Value...>> value_;
  bool keeps_error_{false};  // whether a loss no longer changes what the caller gets
};

template <class Kind, class Work,
          class Value = decltype(call_work(std::declval<Work&>(), std::declval<Kind&>()))::value_type>
using RunFor = std::conditional_t<std::is_void_v<Value>, Run<Kind, Work>, Run<Kind, Work, Value>>;

}  // namespace redlease::inline v0::inline REDLEASE_ASIO::asio_detail
