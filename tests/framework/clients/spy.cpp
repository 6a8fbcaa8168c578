#include "spy.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/lease/core.hpp"

namespace redlease::inline v0::detail {
namespace {

class SpyBackend final : public Backend {
 public:
  SpyBackend(testing_support::Spy& spy, std::unique_ptr<Backend> real)
      : Backend(real->loop(), real->server()), spy_(spy), real_(std::move(real)) {}

  Task<WaitReply> acquire(Waiter& waiter, QueueMode how, Millis lifetime, const Cancellation& cancellation) override {
    return spied("acquire", cancellation, real_->acquire(waiter, how, lifetime, cancellation));
  }
  Task<Renewal> renew(const RenewRequest& request, const Cancellation& cancellation) override {
    return spied("renew", cancellation, real_->renew(request, cancellation));
  }
  Task<Released> release(const ReleaseRequest& request, const Cancellation& cancellation) override {
    return spied("release", cancellation, real_->release(request, cancellation));
  }

  bool has_queue() const noexcept override { return real_->has_queue(); }
  bool attach(Waiter& waiter) override { return real_->attach(waiter); }
  Task<Subscribed> subscribe(Waiter& waiter, const Cancellation& cancellation) override {
    return real_->subscribe(waiter, cancellation);
  }
  Task<Result<LeaseInfo>> inspect(std::string_view key, InspectScope scope, const Cancellation& cancellation) override {
    return real_->inspect(key, scope, cancellation);
  }
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode mode,
                                 const Cancellation& cancellation) override {
    return real_->break_lease(key, only, mode, cancellation);
  }
  Task<Result<Unit>> fenced_set(std::string_view key, std::string_view value, FencingToken fence,
                                const Cancellation& cancellation) override {
    return real_->fenced_set(key, value, fence, cancellation);
  }
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, std::optional<FencingToken> fence,
                                                      const Cancellation& cancellation) override {
    return real_->fenced_get(key, fence, cancellation);
  }
  Task<Result<Unit>> ping(const Cancellation& cancellation) override { return real_->ping(cancellation); }
  Task<Result<RecordReply>> swap_record(const RecordRequest& request, const Cancellation& cancellation) override {
    return real_->swap_record(request, cancellation);
  }

 private:
  // Runs `request` between the spy's two hooks. The request has not started yet, because a Task starts only when it is
  // awaited.
  template <class Reply>
  Task<Reply> spied(std::string_view verb, const Cancellation& cancellation, Task<Reply> request) {
    spy_.limit = cancellation.deadline;
    spy_.before(verb);
    while (verb == "renew" && spy_.stalls_renewals) co_await loop().sleep_until(loop().now() + Millis(5));
    Reply reply = co_await request.in_place();
    spy_.after(verb);
    co_return std::move(reply);
  }

  testing_support::Spy& spy_;
  const std::unique_ptr<Backend> real_;
};

}  // namespace
}  // namespace redlease::inline v0::detail

redlease::Client redlease::testing_support::Spy::client(std::string_view url, const ClientOptions& options) {
  detail::BackendFactory factory = detail::make_backend_factory(url, options);
  factory.add_backends = [this, add_real = factory.add_backends](detail::Engine& engine) {
    add_real(engine);
    for (auto* backend : {&engine.calls, &engine.renewals})
      *backend = std::make_unique<detail::SpyBackend>(*this, std::move(*backend));
  };
  return detail::Core::make_client(std::move(factory), options);
}
