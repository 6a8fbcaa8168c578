#pragma once
// Inspections for callers that ask again and again, or about many names, as the tool does. Any thread may call these
// functions, which block it.
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "redlease/client.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/once.hpp"

namespace redlease::inline v0::detail {

// Works like Client::inspect, but can spare the server the reading of a long queue or of many shares.
REDLEASE_EXPORT Result<LeaseInfo> inspect_name(const Client&, const LeaseKey&, InspectScope);

struct TimedInspection {
  std::optional<LeaseInfo> info;  // empty if the key holds data that is not a lease
  Deadline asked, answered;       // the server has read the key between these times
};

// Inspects the names in batches, and returns the results in their order. Any error but `not_a_lease`
// ends the call.
REDLEASE_EXPORT Result<std::vector<TimedInspection>> inspect_all(const Client&, std::span<const std::string> names,
                                                                 const std::stop_token&);

// Does the same for last_run(). The only error of a single name is `not_a_lease`.
REDLEASE_EXPORT Result<std::vector<Result<std::optional<RunRecord>>>> last_run_of_all(
    const Client&, std::span<const std::string> names, const std::stop_token&);

}  // namespace redlease::inline v0::detail
