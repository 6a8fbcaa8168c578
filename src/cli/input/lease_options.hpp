#pragma once
#include <optional>
#include <stop_token>
#include <string>

#include "cli/input/context.hpp"
#include "cli/input/exit_code.hpp"
#include "redlease/lease.hpp"

namespace redlease::cli {

/// Adds --ttl, --wait, --label and --fence-floor.
void add_lease_options(CLI::App&, LeaseOptions&);

/// --busy-exit N.
void add_busy_exit(CLI::App&, int& into);

/// Acquires the lease. During a long wait, says on stderr who holds the lease; with --busy-exit 0 only on a terminal.
AcquireResult acquire_and_report(const Context&, Client&, const LeaseKey&, const LeaseOptions&, const std::stop_token&,
                                 int busy_exit);

/// Returns the lease, or nothing if another holder has it and `busy_exit` is not the default. Throws Failure for
/// everything else, also if a signal ended the wait (`signal`; 0: none).
std::optional<Lease> lease_or_explain(const Context&, AcquireResult, const LeaseKey&, int signal, int busy_exit);

/// Releases the lease. Throws Failure for any outcome but `released`.
void give_back(Lease&);

/// The failure of renewing or releasing a lease that is not held.
Failure not_held(const std::string& key, std::optional<LossCause>);

}  // namespace redlease::cli
