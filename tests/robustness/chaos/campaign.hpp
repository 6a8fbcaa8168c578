#pragma once
#include <string>
#include <vector>

#include "deployment.hpp"

namespace redlease::inline v0 {

/// Client processes contend for two leases while faults strike, one after another, as the seed decides. First those
/// under which exclusion is promised, for three quarters of `length`; then those that may break it.
///
/// Prints each fault on stderr, and a table of them at the end. Returns the promises that were broken. `journal`: the
/// file of the clients' Journal; "-lossy" is added to its name for the faults that may break exclusion. Empty: none.
/// `overlap`: faults of the first kind, except those of clients, strike during a background fault.
std::vector<std::string> run_campaign(Deployment&, unsigned seed, Millis length, const std::string& journal,
                                      bool overlap);

/// Kills or stops (in turns) a primary of a new cluster, `runs` times. Prints how long its replica took to replace it,
/// and how many guards of each ttl were lost.
void measure_failover(int runs, Millis node_timeout);

/// Processes add to a counter under a lease, while `faults` holders are paused or have their key deleted. Prints how
/// many updates each way of writing has lost. Returns false if a safe way has lost one, or the unguarded way has lost
/// none.
bool count_lost_updates(int faults);

}  // namespace redlease::inline v0
