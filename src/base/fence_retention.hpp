#pragma once
#include <stdexcept>

#include <fmt/format.h>
#include "redlease/options.hpp"

namespace redlease::inline v0::detail {

// For the constructors of stores. Throws std::invalid_argument.
inline Millis checked_retention(Millis retention) {
  if (const auto why = validate(ClientOptions{.fence_retention = retention})) {
    throw std::invalid_argument(fmt::format("redlease: {}", *why));
  }
  return retention;
}

}  // namespace redlease::inline v0::detail
