#pragma once
#include <system_error>

#include "redlease/acquire_result.hpp"

namespace redlease::testing_support {

// For a test that wants only the outcome, so that the lease of a temporary result may end at once.
template <class Holder>
AcquireOutcome outcome_of(const BasicAcquireResult<Holder>& result) noexcept {
  return result.outcome();
}

// The same for the error's code.
template <class Holder>
std::error_code code_of(const BasicAcquireResult<Holder>& result) noexcept {
  return result.error().code;
}

// The same for the fence of a lease or a guard.
template <class Holder>
auto fencing_token_of(const Holder& holder) {
  return holder.fencing_token();
}

}  // namespace redlease::testing_support
