#pragma once
#include "worker.hpp"

namespace redlease::sim {

/// Writes a value several times with fenced_set(), all under this guard's grant, and goes on after errors. A request
/// that it has given up can therefore arrive after its later ones. Each value is a NumberedValue, so that WriteCheck
/// can tell whether it has replaced a later one.
void update_value(const Worker&, const Call&, const LeaseOptions&, const LeaseGuard&);

}  // namespace redlease::sim
