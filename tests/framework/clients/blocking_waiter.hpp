#pragma once
#include <mutex>
#include <optional>

#include "blocking_backend.hpp"
#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::testing_support {

using detail::QueueMode;

// Lets a test run each step of one waiter as a blocking call. The backend, and the strings to which the request refers,
// must outlive this object.
class BlockingWaiter {
 public:
  BlockingWaiter(const BlockingBackend& backend, const AcquireRequest& request, const Share& share = {})
      : backend_(backend.backend()), token_(detail::generate_token(share)) {
    const std::scoped_lock lock(backend_.loop());
    subscribed_at_once_ = backend_.attach(waiter_.emplace(backend_.loop(), request, token_, in_doubt_requests_));
  }
  ~BlockingWaiter() {
    const std::scoped_lock lock(backend_.loop());
    waiter_.reset();
  }

  const OwnerToken& token() const noexcept { return token_; }
  const InDoubtRequests& in_doubt_requests() const noexcept { return in_doubt_requests_; }
  bool subscribed_at_once() const noexcept { return subscribed_at_once_; }

  detail::WaitReply request(QueueMode how, Millis lifetime, const Cancellation& cancellation) {
    return backend_.loop().run([&] { return backend_.acquire(*waiter_, how, lifetime, cancellation); });
  }
  detail::Subscribed subscribe(const Cancellation& cancellation) {
    return backend_.loop().run([&] { return backend_.subscribe(*waiter_, cancellation); });
  }
  // Waits for the next notification. Returns nothing if the deadline passes or a stop is requested first.
  std::optional<detail::Notification> listen(const Cancellation& cancellation) {
    return backend_.loop().run([&] { return next_notification(cancellation); });
  }
  Released leave(const Cancellation& cancellation) {
    return backend_.loop().run([&] { return backend_.leave(*waiter_, cancellation); });
  }

 private:
  detail::Task<std::optional<detail::Notification>> next_notification(const Cancellation& cancellation) {
    for (bool woken = true; woken && !cancellation.stop.stop_requested();) {
      if (const auto notification = waiter_->mailbox ? waiter_->mailbox->take() : std::nullopt) co_return notification;
      woken = co_await waiter_->wakeup.wait(cancellation);
    }
    co_return std::nullopt;
  }

  detail::Backend& backend_;
  OwnerToken token_;
  InDoubtRequests in_doubt_requests_;
  std::optional<detail::Waiter> waiter_;
  bool subscribed_at_once_{false};
};

}  // namespace redlease::testing_support
