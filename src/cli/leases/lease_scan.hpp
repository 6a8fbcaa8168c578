#pragma once
// Finds and inspects many leases at once, for ls, watch and trace. The server has no list of leases, so they are found
// with SCAN, mostly by the helper keys that redlease stores beside them: the meta key, with the holder and the fence,
// and the queue of waiters. The functions block their caller, and join any threads that they start.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/context.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

/// Which names scan_leases() finds.
enum class KeyFilter : std::uint8_t {
  ours,           ///< leases that are held or waited for, and have a meta key or a queue
  ours_and_jobs,  ///< those leases, and once-per-period jobs whose last run is stored on the server
  all,            ///< every name that has a helper key, even if it is free, and every other key that expires
};

/// The result of inspecting one key.
struct Look {
  std::string key;
  Deadline at;                    ///< the approximate time of the reply
  std::optional<LeaseInfo> info;  ///< empty if the key holds data that is not a lease
  LeaseClock::duration margin{};  ///< set by look_at(): the server read the key within this time of `at`
  bool is_job{false};             ///< whether scan_leases() has found a once-per-period job with this name
};

/// Inspects all names, many in parallel. Returns the results in the order of the names, or none if a stop is requested.
/// Throws Failure.
std::vector<Look> look_at(Client&, const std::vector<std::string>& names, const std::stop_token&);

/// Reads the last run of each named job, many in parallel. A name without a record is left out, and a malformed record
/// is reported on stderr. Throws Failure if a request fails or a stop is requested.
std::map<std::string, RunRecord> last_runs(const Client&, const std::vector<std::string>& names,
                                           const std::stop_token&);

/// Finds the leases under the context's prefix that match `pattern` (see glob.hpp), and passes them to `page` in
/// batches. Their names come without the prefix, and may come more than once. `page` may be called on other threads,
/// but never on two at once. Returns false if a stop request or `end` has cut the scan short. Throws Failure.
///
/// On a cluster, it scans every primary, and leaves out names that cannot be leased there. On a quorum, it scans a
/// majority of the servers, and asks `client` about each name that it finds.
bool scan_leases(const Context&, Client& client, const std::string& pattern, KeyFilter, const std::stop_token&,
                 Deadline end, const std::function<void(std::vector<Look>)>& page);

/// Returns the lease K that a helper key such as K:lease:meta or K:{K}lease:meta belongs to, or nothing for other keys.
std::optional<std::string> lease_of_helper(std::string_view key);

/// Whether the lease's holder uses this library and has a fence. Only such a holder records when it acquired the lease.
inline bool is_ours(const LeaseInfo& info) {
  return !info.holders.empty() && info.holders.front().held_for.has_value();
}

}  // namespace redlease::cli
