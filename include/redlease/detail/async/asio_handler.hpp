// Stores the completion handler of an AsioClient operation until its result is ready. The library's threads post the
// result, and the handler runs on its own executor. asio_client.hpp includes this file once for each kind of Asio.
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <unordered_set>
#include <utility>

#include "redlease/detail/async/receiver.hpp"

namespace redlease::inline v0::inline REDLEASE_ASIO::asio_detail {

// An operation that has not completed yet, whatever the type of its handler.
class Pending : public detail::Scheduler, public std::enable_shared_from_this<Pending> {
 public:
  // Makes the operation known to its execution contexts, which abandon it when they shut down, or now if one has.
  virtual void attach() = 0;
  // Cancels the operation and destroys its handler. Nothing is posted afterwards.
  virtual void abandon() noexcept = 0;

  std::stop_source stop;
};

// Knows the pending operations of one execution context, and abandons them when it shuts down. Asio requires that all
// handlers are destroyed at that point.
class Service final : public net::execution_context::service {
 public:
  using key_type = Service;
  static inline net::execution_context::id id;

  explicit Service(net::execution_context& owner) : service(owner) {}

  // Returns false after the shutdown, which happens if the context destroys a handler that then starts an operation.
  bool add(std::shared_ptr<Pending> operation) {
    const std::scoped_lock lock(mutex_);
    if (has_shut_down_) return false;
    pending_.insert(std::move(operation));
    return true;
  }
  void remove(const std::shared_ptr<Pending>& operation) noexcept {
    const std::scoped_lock lock(mutex_);
    pending_.erase(operation);
  }

 private:
  void shutdown() override {
    std::unique_lock lock(mutex_);
    has_shut_down_ = true;
    const auto pending = std::exchange(pending_, {});
    lock.unlock();
    for (const std::shared_ptr<Pending>& operation : pending) operation->abandon();
  }

  std::mutex mutex_;
  std::unordered_set<std::shared_ptr<Pending>> pending_;
  bool has_shut_down_{false};
};

template <class Executor>
concept HasContext = net::can_query<const Executor&, net::execution::context_as_t<net::execution_context&>>::value;

// Returns the Service of the executor's context, or null if the executor has no context, like that of use_future.
template <class Executor>
Service* service_of(const Executor& executor) {
  if constexpr (HasContext<Executor>) {
    return &net::use_service<Service>(net::query(executor, net::execution::context_as<net::execution_context&>));
  } else if constexpr (requires { executor.context(); }) {
    return &net::use_service<Service>(static_cast<net::execution_context&>(executor.context()));
  } else {
    return nullptr;
  }
}

// Whether net::post accepts the executor, which must be able to promise that it does not run the function at once.
template <class Executor>
concept CanPost = !net::execution::is_executor<Executor>::value ||
                  net::can_require<const Executor&, net::execution::blocking_t::never_t>::value;

// Owns a handler until it is called or abandoned. Meanwhile it counts as outstanding work on the executor `io` and on
// the handler's, so that their run() does not return. Thread-safe.
template <class Handler, class... Results>
class PendingHandler final : public Pending, public detail::Receiver<Results...> {
 public:
  PendingHandler(Handler handler, const net::any_io_executor& io)
      : io_work_(std::in_place, io),
        work_(std::in_place, net::get_associated_executor(handler, io)),
        handler_(std::move(handler)),
        services_{service_of(io), service_of(work_->get_executor())} {
    if (services_[1] == services_[0]) services_[1] = nullptr;
    auto slot = net::get_associated_cancellation_slot(*handler_);
    if (!slot.is_connected()) return;
    // Asio's `total` cancellation is not supported. It promises that the operation had no effect, but other clients may
    // have seen the request.
    slot.assign([source = stop](net::cancellation_type type) mutable {
      const auto supported = net::cancellation_type::terminal | net::cancellation_type::partial;
      if ((type & supported) != net::cancellation_type::none) source.request_stop();
    });
  }

  void attach() override {
    std::unique_lock lock(mutex_);
    if (!io_work_) return;
    for (Service* const service : services_) {
      if (service == nullptr || service->add(shared_from_this())) continue;
      lock.unlock();
      abandon();
      return;
    }
  }

  // Keeps an object alive for as long as the handler.
  void keep_with_handler(std::shared_ptr<void> object) {
    const std::scoped_lock lock(mutex_);
    if (io_work_) companion_ = std::move(object);
  }

  void post(std::function<void()> function) override {
    const std::exception_ptr failure = detail::exception_of([&] {
      const std::scoped_lock lock(mutex_);
      if (!work_) return;
      if constexpr (CanPost<HandlerExecutor>) {
        net::post(work_->get_executor(), std::move(function));
      } else {
        // The executor of an any_completion_handler might run the function on this thread, even inside the call that
        // starts the operation. So it gets the function from a thread of the AsioClient's executor.
        net::post(io_work_->get_executor(), net::bind_executor(work_->get_executor(), std::move(function)));
      }
    });
    if (failure) abandon();
  }

  void complete(Results&&... results) override {
    std::unique_lock lock(mutex_);
    if (!work_) return;
    Handler handler = *std::move(handler_);
    handler_.reset();
    work_.reset();
    lock.unlock();
    // The AsioClient's executor must not run out of work before the handler has returned, since the handler may start
    // the next operation. So detach(), which resets io_work_, runs only after the handler.
    struct Finally {
      ~Finally() { pending.detach(); }
      PendingHandler& pending;
    } const finally{*this};
    std::move(handler)(Results(std::move(results))...);
  }

  void abandon() noexcept override {
    stop.request_stop();
    detach();
  }

 private:
  using HandlerExecutor = net::associated_executor_t<Handler, net::any_io_executor>;
  template <class Executor>
  using Work = net::executor_work_guard<Executor>;

  void detach() noexcept {
    std::unique_lock lock(mutex_);
    if (!io_work_) return;
    [[maybe_unused]] const std::optional<Handler> handler = std::move(handler_);
    [[maybe_unused]] const std::shared_ptr<void> companion = std::move(companion_);
    handler_.reset();
    work_.reset();
    io_work_.reset();
    for (Service* const service : services_) {
      if (service != nullptr) service->remove(shared_from_this());
    }
    // Unlock before the handler is destroyed. The handler may own the AsioClient, whose destructor waits for post(),
    // which needs the mutex.
    lock.unlock();
  }

  std::mutex mutex_;
  std::optional<Work<net::any_io_executor>> io_work_;
  std::optional<Work<HandlerExecutor>> work_;
  std::optional<Handler> handler_;
  std::shared_ptr<void> companion_;
  Service* services_[2];
};

// Wraps the handler in a PendingHandler, and passes that to `start`, which begins the operation. If that throws, the
// handler is destroyed without being called.
template <class... Results, class Handler, class Start>
void launch(Handler handler, const net::any_io_executor& io, const Start& start) {
  const auto pending = std::make_shared<PendingHandler<Handler, Results...>>(std::move(handler), io);
  const std::exception_ptr failure = detail::exception_of([&] {
    pending->attach();
    start(pending);
  });
  if (!failure) return;
  pending->abandon();
  std::rethrow_exception(failure);
}

}  // namespace redlease::inline v0::inline REDLEASE_ASIO::asio_detail
