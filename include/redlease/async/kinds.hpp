#pragma once
// The asynchronous forms of the other guards.
#include <concepts>
#include <memory>
#include <utility>
#include <vector>

#include "redlease/async/guard.hpp"
#include "redlease/async/receiver.hpp"
#include "redlease/multi_guard.hpp"
#include "redlease/share_guard.hpp"

namespace redlease::inline v0 {

using AsyncSemaphoreGuard = BasicSemaphoreGuard<AsyncGuard>;  ///< see semaphore()
using AsyncSharedGuard = BasicSharedGuard<AsyncGuard>;        ///< see shared_lease()
using AsyncMultiGuard = BasicMultiGuard<AsyncGuard>;          ///< see multi_lease()

/// Pass it to AsyncClient or AsioClient instead of a key, to get a BasicAsyncResult with this kind of guard.
template <class Guard>
struct AsyncTarget : detail::Wanted {
  /// Use the functions below. It is no aggregate, which g++ 12 would destroy twice in a co_await expression.
  explicit AsyncTarget(detail::Wanted wanted) : Wanted(std::move(wanted)) {}
};

/// `leases.acquire(redlease::semaphore("gpu", {.limit = 4}), {.wait = 5s})`
inline AsyncTarget<AsyncSemaphoreGuard> semaphore(const LeaseKey& key, SemaphoreOptions options) {
  return AsyncTarget<AsyncSemaphoreGuard>({{key}, detail::semaphore_share(options)});
}
/// `leases.acquire(redlease::shared_lease("catalog"), {.wait = 5s})`
inline AsyncTarget<AsyncSharedGuard> shared_lease(const LeaseKey& key) {
  return AsyncTarget<AsyncSharedGuard>({{key}, detail::reader_share});
}
/// For a number of names that varies. If it fails, the releases of the earlier names are queued.
inline AsyncTarget<AsyncMultiGuard> multi_lease(std::vector<LeaseKey> keys) {
  return AsyncTarget<AsyncMultiGuard>(detail::Wanted{std::move(keys)});
}
/// `leases.acquire(redlease::multi_lease("account:7", "account:3"), {.wait = 5s})`
template <std::convertible_to<LeaseKey>... Keys>
AsyncTarget<AsyncMultiGuard> multi_lease(const Keys&... keys) {
  return multi_lease(std::vector<LeaseKey>{LeaseKey(keys)...});
}

namespace detail {

inline AsyncTarget<AsyncGuard> to_target(const LeaseKey& key) { return AsyncTarget<AsyncGuard>(Wanted{{key}}); }
template <class Guard>
AsyncTarget<Guard> to_target(AsyncTarget<Guard> target) {
  return target;
}

template <class Guard>
Guard guard_for(AsyncTarget<Guard>);
template <class Key>
using GuardFor = decltype(detail::guard_for(detail::to_target(std::declval<const Key&>())));
template <class Key>
using ResultFor = BasicAsyncResult<GuardFor<Key>>;

// The library's operations know one kind of guard.
using AnyGuard = GuardSet<AsyncGuard>;
using AnyResult = BasicAsyncResult<AnyGuard>;

template <class Guard>
concept AsyncGuardType = std::same_as<Guard, AsyncGuard> || std::derived_from<Guard, AnyGuard>;

template <AsyncGuardType To, AsyncGuardType From>
To guard_cast(From guard) {
  if constexpr (std::same_as<From, AsyncGuard>) {
    std::vector<AsyncGuard> one;
    one.push_back(std::move(guard));
    return GuardAccess::make<To>(std::move(one));
  } else if constexpr (std::same_as<To, AsyncGuard>) {
    return std::move(GuardAccess::list(guard).front());
  } else {
    return GuardAccess::make<To>(std::move(GuardAccess::list(guard)));
  }
}

template <class Guard>
class TypedReceiver final : public Receiver<AnyResult> {
 public:
  using Typed = BasicAsyncResult<Guard>;
  explicit TypedReceiver(std::shared_ptr<Receiver<Typed>> next) : next_(std::move(next)) {}

  void complete(AnyResult&& any) override {
    const Error& error = any.error();
    const auto failure = [](auto outcome) { return Typed(std::move(outcome)); };
    Typed typed = std::move(any).match([](AnyGuard guard) { return Typed(guard_cast<Guard>(std::move(guard))); },
                                       [&](Busy busy) { return Typed(std::move(busy), error); }, failure, failure);
    next_->complete(std::move(typed));
    // NOLINTNEXTLINE(bugprone-use-after-move): a receiver leaves what it does not want
    if (auto unwanted = std::move(typed).guard()) any = guard_cast<AnyGuard>(*std::move(unwanted));
  }

 private:
  const std::shared_ptr<Receiver<Typed>> next_;
};

}  // namespace detail
}  // namespace redlease::inline v0
