#pragma once
// AsyncScope connects the templates of AsyncClient and AsioClient with the compiled library. It validates the arguments
// of an operation and starts it, from any thread. Programs do not use it directly.
#include <concepts>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>
#include <utility>

#include "redlease/async_guard.hpp"
#include "redlease/client.hpp"
#include "redlease/detail/async/receiver.hpp"
#include "redlease/multi_guard.hpp"

namespace redlease::inline v0::detail {

// GuardFor and ResultFor are the types that an asynchronous acquire gives for a name or a Target. The two functions
// exist only for decltype.
Async<LeaseGuard> async_guard_for(const LeaseKey&);
template <class Kind>
Async<Kind> async_guard_for(const Target<Kind>&);
template <class Key>
using GuardFor = decltype(detail::async_guard_for(std::declval<const Key&>()));
template <class Key>
using ResultFor = BasicAcquireResult<GuardFor<Key>>;

// The compiled part of the library produces a plain Guard for every kind of target.
using GuardResult = BasicAcquireResult<Guard>;

// Converts the plain Guard in a result to the guard type that the program expects, and passes the result on.
template <class Kind>
class TypedReceiver final : public Receiver<GuardResult> {
 public:
  using Typed = BasicAcquireResult<Kind>;
  explicit TypedReceiver(std::shared_ptr<Receiver<Typed>> next) : next_(std::move(next)) {}

  void complete(GuardResult&& result) override {
    Typed typed = Access::of_kind<Kind>(std::move(result));
    next_->complete(std::move(typed));
    // NOLINTNEXTLINE(bugprone-use-after-move): complete() does not move from the result if nobody waits for it
    if (typed) result = Guard(std::move(*typed));
  }

 private:
  const std::shared_ptr<Receiver<Typed>> next_;
};

class FirstRead;

// The arguments of an acquire, validated and copied.
struct AsyncRequest {
  Target<Guard> target;
  LeaseOptions options;
  std::shared_ptr<FirstRead> read{};  // only an update has one
};
template <class Kind>
struct TypedRequest : AsyncRequest {};

template <class Holder>
concept GuardOrLease = std::derived_from<Holder, Guard> || std::same_as<Holder, Lease>;

enum class CallKind : std::uint8_t { read, write };

// An operation whose arguments are validated and copied. It can be started only once, so it is move-only.
template <class State>
struct Prepared {
  explicit Prepared(std::shared_ptr<State> made) noexcept : state(std::move(made)) {}
  Prepared(Prepared&&) noexcept = default;
  Prepared& operator=(Prepared&&) noexcept = default;

  std::shared_ptr<State> state;
};
using PreparedCall = Prepared<struct CallState>;
using PreparedUpdate = Prepared<struct UpdateState>;

// The guard that the function of an update may take. The two functions exist only for decltype.
LeaseGuard guard_of_update(const LeaseKey&);
MultiLeaseGuard guard_of_update(const Target<MultiLeaseGuard>&);
template <class Key>
using GuardOfUpdate = decltype(detail::guard_of_update(std::declval<const Key&>()));

// Calls the function of an update, and lends it the plain guard as one of its kind.
template <class Kind, class Function>
Commands decide_under(Function& decide, const Replies& old, Guard& guard) {
  BasicAcquireResult<Kind> lent = Access::of_kind<Kind>(GuardResult(std::move(guard)));
  Commands writes = call_decide(decide, old, std::as_const(*lent));
  guard = std::move(*lent);
  return writes;
}

// The program's part in an update. The receiver gets what `decide` has thrown, and the result.
struct UpdateContinuation {
  std::function<Commands(const Replies&, Guard&)> decide;
  std::shared_ptr<Scheduler> scheduler;
  std::shared_ptr<Receiver<std::exception_ptr, Result<Replies>>> receiver;
};

// Queues the release of a guard that the program has never seen, and returns what to tell the program instead.
REDLEASE_EXPORT Unavailable release_unseen(Guard, Errc, std::string_view why) noexcept;
// Returns the exception that Guard::ensure_held() would throw, or nothing if the guard is held.
REDLEASE_EXPORT std::optional<LeaseLost> loss_of(const Guard&);
// Whether the exception is the error of a write that may have been done. It may be null.
REDLEASE_EXPORT bool may_have_written(const std::exception_ptr&) noexcept;
// Whether the value is a std::expected with such an error.
template <class Value>
bool may_have_written(const Value& value) noexcept {
  if constexpr (ValueOrError<Value> && requires { value.has_value(); }) {
    return !value.has_value() && value.error().may_have_written;
  } else {
    return false;
  }
}
// The loss as an exception, with `inner` nested in it unless that is null.
REDLEASE_EXPORT std::exception_ptr with_nested(const LeaseLost&, const std::exception_ptr& inner);

// Starts the operations of an AsyncClient or AsioClient. Destroying the last copy aborts those that are pending.
class REDLEASE_EXPORT AsyncScope {
 public:
  explicit AsyncScope(const Client&);
  AsyncScope(const AsyncScope&) = default;  // a move copies too, so that no scope is ever empty
  AsyncScope& operator=(const AsyncScope&) = default;

  template <class Key>
  TypedRequest<GuardFor<Key>> prepare(const Key& key, const LeaseOptions& options) const {
    return {validated(key, options)};
  }
  // Starts an acquire. It is cancelled by a stop request on `source`, which belongs to this operation alone, or on the
  // caller's `token`.
  template <class Kind>
  void acquire(TypedRequest<Kind> request, std::stop_source source, const std::stop_token& token,
               Continuation<BasicAcquireResult<Kind>> next) const {
    start_acquire(std::move(request), std::move(source), token,
                  {std::move(next.scheduler), std::make_shared<TypedReceiver<Kind>>(std::move(next.receiver))});
  }
  void release(Guard, Continuation<ReleaseOutcome>) const;

  PreparedCall prepare(Commands reads) const;
  PreparedCall prepare(CallKind, const Guard&, Commands) const;
  PreparedCall prepare(CallKind, const Lease&, Commands) const;
  // Starts a read or write, which is cancelled as an acquire is.
  void call(PreparedCall, std::stop_source, const std::stop_token&, Continuation<Result<Replies>>) const;

  PreparedUpdate prepare(Target<Guard>, Commands reads, const LeaseOptions&) const;
  // Starts an update, which is cancelled as an acquire is.
  void update(PreparedUpdate, const std::stop_source&, const std::stop_token&, UpdateContinuation) const;

 private:
  AsyncRequest validated(Target<Guard>, const LeaseOptions&) const;
  void start_acquire(AsyncRequest, std::stop_source, const std::stop_token&, Continuation<GuardResult>) const;

  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace redlease::inline v0::detail
