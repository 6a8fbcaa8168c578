#pragma once
// FunctionRef passes a callback where a std::function might allocate, for example the encode function of each request.
// It has no state of its own that changes, so it is as thread-safe as the callback.
#include <type_traits>
#include <utility>

namespace redlease::inline v0::detail {

template <class Signature>
class FunctionRef;

// Refers to a callable without owning it, so the callable must outlive the FunctionRef. Temporaries are rejected,
// because a coroutine could still use the reference after the temporary is destroyed.
template <class Result, class... Args>
class FunctionRef<Result(Args...)> {
 public:
  FunctionRef() noexcept = default;
  template <class Callable>
    requires(!std::is_same_v<std::remove_const_t<Callable>, FunctionRef>)
  FunctionRef(Callable& callable) noexcept
      : callable_(&callable), invoke_([](const void* target, Args... args) -> Result {
          return (*static_cast<const Callable*>(target))(std::forward<Args>(args)...);
        }) {}

  explicit operator bool() const noexcept { return invoke_ != nullptr; }
  Result operator()(Args... args) const { return invoke_(callable_, std::forward<Args>(args)...); }

 private:
  const void* callable_{nullptr};
  Result (*invoke_)(const void*, Args...){nullptr};
};

}  // namespace redlease::inline v0::detail
