#pragma once
// Puts into words why a lease was lost. Leases, guards and the Renewer call these functions on their own threads, so
// that exceptions, events and last_error() all have the same text.
#include <fmt/format.h>

#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Why a lease that was never lost is no longer held.
inline constexpr std::string_view released_reason = "it was released or abandoned";

// Describes the cause of a loss. `last_failure` is the error of the latest renewal, or empty if that one succeeded.
// `auto_renewed` says whether the library was to renew the lease in the background.
inline std::string loss_reason(LossCause cause, Millis ttl, std::string_view last_failure, bool auto_renewed) {
  std::string reason;
  switch (cause) {
    case LossCause::deadline: reason = "its deadline passed without a renewal"; break;
    case LossCause::gone: reason = "the server no longer has it"; break;
    case LossCause::taken: reason = "another holds it"; break;
    case LossCause::max_hold: return "it was held for as long as max_hold allows";
    case LossCause::unknown_write: return "it was given up, because the outcome of a write under it is unknown";
    case LossCause::no_progress: reason = "its work did not call report_progress() within progress_timeout"; break;
  }
  reason += fmt::format(" (ttl {} ms)", ttl.count());
  // If renewals were due and none has failed, the thread that sends them has probably not run.
  if (cause == LossCause::deadline && auto_renewed && last_failure.empty())
    return fmt::format("{}. This process may have been paused, for example by a debugger or by swapping", reason);
  if (last_failure.empty()) return reason;
  if (cause == LossCause::deadline || cause == LossCause::no_progress)
    return fmt::format("{}. The last renewal failed: {}", reason, last_failure);
  // The server has reported the loss, so it is reachable again. The earlier failure may still explain where the key
  // went.
  return fmt::format("{}. The server may have lost its data in an outage, because an earlier renewal failed: {}",
                     reason, last_failure);
}

inline Error no_longer_held(std::string_view name, std::string_view server, std::string_view reason) {
  return {Errc::lost, fmt::format("lease {} at {} is no longer held: {}", in_quotes(name), server, reason)};
}

// Says why the work under a lease is asked to stop at LeaseOptions::stop_before. `cause` is no_progress or deadline.
inline Error asked_to_stop(std::string_view name, std::string_view server, LossCause cause,
                           std::string_view last_failure) {
  const std::string_view reason = cause == LossCause::no_progress
                                      ? "it did not call report_progress() within progress_timeout"
                                      : "the lease was not renewed in time";
  std::string text = fmt::format("the work under lease {} at {} is asked to stop: {}", in_quotes(name), server, reason);
  if (!last_failure.empty()) text += fmt::format(". The last renewal failed: {}", last_failure);
  return {Errc::lost, std::move(text)};
}

}  // namespace redlease::inline v0::detail
