#pragma once
// Formats the table of leases that ls and watch show. The functions only return text, so any thread may call them.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/output.hpp"
#include "cli/base/table.hpp"
#include "cli/input/context.hpp"
#include "cli/leases/lease_order.hpp"

namespace redlease::cli {

/// Says how many rows a semaphore or a read lock gets if it has several holders.
enum class RowsFor : std::uint8_t {
  each_holder,
  each_name,  ///< one row, which has the number of holders and the times of the oldest one
};

/// Returns the lines of the table, as table_lines() formats them.
std::vector<std::string> lease_lines(const std::map<std::string, LeaseInfo>&, SortBy, RowsFor, std::size_t width,
                                     const Screen&, Wrapping = Wrapping::by_terminal);

/// Counts the held leases and their waiters, as in "100 held, 5 waiting".
std::string lease_totals(const std::map<std::string, LeaseInfo>&);

/// The note below a table that comes from a scan for the helper keys that redlease stores beside each lease. A lease
/// without a fence writes no helper key, and to find it we would have to examine every key of the application too.
inline constexpr std::string_view unfenced_note = "leases without a fence may be missing here; ls --all lists them";

}  // namespace redlease::cli
