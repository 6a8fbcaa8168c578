#pragma once
#include <system_error>

#include "redlease/acquire_result.hpp"

namespace redlease::testing_support {

// Returns the outcome of a result. Calling outcome() on a temporary result causes a compiler warning, because its lease
// is released at once. This helper avoids the warning in tests that need only the outcome.
template <class Holder>
AcquireOutcome outcome_of(const BasicAcquireResult<Holder>& result) noexcept {
  return result.outcome();
}

// Returns the error code of a result, which may be a temporary.
template <class Holder>
std::error_code code_of(const BasicAcquireResult<Holder>& result) noexcept {
  return result.error().code;
}

// Returns the fencing token of a lease or a guard, which may be a temporary.
template <class Holder>
auto fencing_token_of(const Holder& holder) {
  return holder.fencing_token();
}

}  // namespace redlease::testing_support
