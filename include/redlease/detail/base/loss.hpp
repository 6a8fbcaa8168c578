#pragma once
// Why a lease was lost, in words. Exceptions, events and last_error() all use this text.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// `last_failure`: the error of the latest renewal, or empty if that one succeeded.
inline std::string loss_reason(LossCause cause, Millis ttl, std::string_view last_failure) {
  std::string reason;
  switch (cause) {
    case LossCause::deadline: reason = "its deadline passed without a renewal"; break;
    case LossCause::gone: reason = "the server no longer has it"; break;
    case LossCause::taken: reason = "another holds it"; break;
    case LossCause::max_hold: return "it was held for as long as max_hold allows";
  }
  reason += fmt::format(" (ttl {} ms)", ttl.count());
  if (!last_failure.empty()) reason += fmt::format(". The last renewal failed: {}", last_failure);
  return reason;
}

inline Error no_longer_held(std::string_view name, std::string_view server, std::string_view reason) {
  return {Errc::lost, fmt::format("lease {} at {} is no longer held: {}", in_quotes(name), server, reason)};
}

}  // namespace redlease::inline v0::detail
