#pragma once
#include "redlease/acquire_result.hpp"

namespace redlease::testing_support {

// For a test that wants only the outcome, so that the lease of a temporary result may end at once.
template <class Holder>
AcquireOutcome outcome_of(const BasicAcquireResult<Holder>& result) noexcept {
  return result.outcome();
}

}  // namespace redlease::testing_support
