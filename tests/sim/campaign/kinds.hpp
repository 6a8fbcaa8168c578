#pragma once
#include <stop_token>

#include "redlease/client.hpp"
#include "world.hpp"

// Workloads for semaphores, readers, several names, leaders and periodic jobs.
namespace redlease::sim {

/// One call of a random kind. Exclusive leases contend for the same names.
void contend_with_any_kind(World&, Client&, const Call&, LeaseOptions, const std::stop_token&, Duration hold_time);

/// Waits for guards of random kinds, as all workers do at once while there is no fault. Each must be served.
void take_fair_turns(World&, Client&, const Machine&, const std::string& actor);

}  // namespace redlease::sim
