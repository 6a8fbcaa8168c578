#pragma once
// Declares the three modes of the chaos program, which are the campaign of faults and two measurements.
#include <string>
#include <vector>

#include "deployment.hpp"

namespace redlease::inline v0 {

/// Lets client processes contend for two leases, while faults chosen by `seed` are injected one after another. The
/// first three quarters of `length` use only faults under which mutual exclusion is guaranteed. The last quarter uses
/// faults that may break it. Prints each fault to stderr and a summary table at the end, and returns the violations.
///
/// `journal` is the path of the clients' Journal, or empty for none. The last quarter appends "-lossy" to that path.
/// With `overlap`, each server or network fault of the first three quarters is injected during a BackgroundFault.
std::vector<std::string> run_campaign(Deployment&, unsigned seed, Millis length, const std::string& journal,
                                      bool overlap);

/// Starts a new cluster `runs` times, and alternately kills or pauses one of its primaries. Prints how long the replica
/// took to take over, and how many guards of each ttl were lost.
void measure_failover(int runs, Millis node_timeout);

/// Lets processes increment a counter under a lease, while the holder is paused or its key is deleted, `faults` times
/// each. Prints how many updates each way of writing has lost. Returns false if a safe way has lost an update, or if
/// the unguarded way has lost none.
bool count_lost_updates(int faults);

}  // namespace redlease::inline v0
