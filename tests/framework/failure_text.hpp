#pragma once
#include <string>
#include <utility>

#include "redlease/acquire_result.hpp"
#include "redlease/lease.hpp"

namespace redlease::inline v0 {

/// Describes why an acquire failed. Returns an empty string if the lease was acquired.
inline std::string failure_of(BasicAcquireResult<Lease> result) {
  return std::move(result).match(
      [](Lease) { return std::string(); }, [](const Busy&) { return std::string("busy"); },
      [](const Unknown& why) { return "unknown: " + why.error.code.message() + ": " + why.error.detail; },
      [](const Unavailable& why) { return "unavailable: " + why.error.code.message() + ": " + why.error.detail; });
}

inline std::string text_of(const Error& error) { return error.code.message() + ": " + error.detail; }

}  // namespace redlease::inline v0
