#pragma once
#include <optional>
#include <string>

#include "cli/input/context.hpp"
#include "cli/input/exit_code.hpp"
#include "cli/process/stop_on_signal.hpp"
#include "redlease/guard_set.hpp"
#include "redlease/lease.hpp"

namespace redlease::cli {

/// Adds --ttl, --wait, --label and --fence-floor.
void add_lease_options(CLI::App&, LeaseOptions&);

/// --busy-exit N.
void add_busy_exit(CLI::App&, int& into);

/// Acquires the lease. During a long wait, says on stderr who holds the lease; with --busy-exit 0 only on a terminal.
/// Returns nothing if it is busy and `busy_exit` is not the default. Throws Failure for everything else, also if a
/// signal ended the wait.
std::optional<Lease> lease_or_explain(const Context&, Client&, const LeaseKey&, const LeaseOptions&,
                                      const StopOnSignal&, int busy_exit);

/// The same for guards of any kind.
std::optional<GuardSet<LeaseGuard>> guards_or_explain(const Context&, Client&, const detail::Wanted&,
                                                      const LeaseOptions&, const StopOnSignal&, int busy_exit);

/// Throws Failure for any outcome but `acquired`.
Lease lease_or_throw(const Context&, AcquireResult, const LeaseKey&);

/// Releases the lease. Throws Failure for any outcome but `released`.
void give_back(Lease&);

/// The failure of renewing or releasing a lease that is not held.
Failure not_held(const std::string& key, std::optional<LossCause>);

}  // namespace redlease::cli
