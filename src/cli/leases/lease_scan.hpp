#pragma once
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// Which names scan_leases() finds.
enum class KeyFilter : std::uint8_t {
  ours,           ///< leases with a meta key or a queue that are held or waited for
  ours_and_jobs,  ///< also names that have the record of a job
  all,            ///< also free names with a helper key, and other keys that expire
};

/// One look at one key.
struct Look {
  std::string key;
  Deadline at;                    ///< the approximate time of the reply
  std::optional<LeaseInfo> info;  ///< empty: the key holds another type, or a stop was requested
  LeaseClock::duration margin{};  ///< of look_at(): the server read the key at most so long before or after `at`
  bool is_job{false};             ///< scan_leases() has come across the record of a job with this name
};

/// Looks at all names, several in parallel. Returns the results in the order of the names. Throws Failure.
std::vector<Look> look_at(Client&, const std::vector<std::string>& names, const std::stop_token&);

/// Finds leases below the context's prefix that match `pattern` (see glob.hpp), and calls `page` with them. Names have
/// no prefix, and may come more than once. Reads the keys with SCAN in pages of 500, in one round trip per page. Of a
/// cluster it leaves out names that cannot be leased there. Of a quorum it scans a majority of the servers, and asks
/// `client` about each name found. `page` may be called on other threads, one at a time. Throws Failure.
void scan_leases(const Context&, Client& client, const std::string& pattern, KeyFilter, const std::stop_token&,
                 const std::function<void(std::vector<Look>)>& page);

/// Whether the holder uses this library, which records it in a helper key.
inline bool is_ours(const LeaseInfo& info) {
  return !info.holders.empty() && info.holders.front().held_for.has_value();
}

}  // namespace redlease::cli
