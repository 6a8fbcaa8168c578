#pragma once
// Inspects a lease for callers that ask again and again who holds it, such as the tool's command `wait`. Many of them
// would overload the server if each request read a long queue of waiters, as that of Client::inspect does.
#include "redlease/client.hpp"

namespace redlease::inline v0::detail {

// Works like Client::inspect, but with InspectScope::holders.
REDLEASE_EXPORT Result<LeaseInfo> inspect_holders(const Client&, const LeaseKey&);

}  // namespace redlease::inline v0::detail
