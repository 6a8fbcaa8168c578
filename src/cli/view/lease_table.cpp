#include "cli/view/lease_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/base/quantity.hpp"
#include "cli/leases/holders.hpp"

namespace redlease::cli {
namespace {

Cell expiry_cell(const LeaseInfo& info, const LeaseInfo::Holder& holder) {
  if (!info.held) return {};
  if (!holder.remaining) return {"never", Tint::bad};
  return {show(*holder.remaining)};
}

std::vector<Cell> row(const std::string& key, const LeaseInfo& info, const LeaseInfo::Holder& holder) {
  std::vector<Cell> cells{{printable(key)}};
  if (!info.held) {
    cells.push_back({"(free)", Tint::good});
  } else if (info.released && !has_lock_delay(info)) {
    cells.push_back({printable(holder.holder) + " (released)", Tint::faint});
  } else if (holder.holder.empty()) {
    cells.push_back({"(unknown)", Tint::warn});
  } else {
    cells.push_back({printable(holder.holder)});
  }
  cells.push_back({printable(holder.label)});
  cells.push_back({holder.held_for ? show(*holder.held_for) : ""});
  cells.push_back(expiry_cell(info, holder));
  const auto fence = static_cast<std::uint64_t>(holder.fence);
  cells.push_back({fence == 0 ? "" : fmt::format("{}", fence), info.held ? Tint::plain : Tint::faint});
  cells.push_back({fmt::format("{}", info.waiters), info.waiters > 0 ? Tint::warn : Tint::plain});
  return cells;
}

Cell share_cell(const LeaseInfo::Holder& holder, const PermitUse& use) {
  const std::string text = share_text(holder.share, holder.slot);
  return use.is_bound_by(holder) ? Cell{text + " (lowest)", Tint::warn} : Cell{text};
}

// Returns what the rows of a lease describe. If several holders share one row, a made-up holder stands for them all.
std::vector<LeaseInfo::Holder> shown_holders(const LeaseInfo& info, RowsFor rows_for) {
  if (!is_shared(info)) return {first_holder(info)};
  if (rows_for == RowsFor::each_holder || info.holders.size() == 1) return info.holders;
  LeaseInfo::Holder all = first_holder(info);
  all.holder = fmt::format("{} holders", info.holders.size());
  all.label.clear();
  all.slot.reset();
  return {all};
}

}  // namespace

std::vector<std::string> lease_lines(const std::map<std::string, LeaseInfo>& leases, SortBy order, RowsFor rows_for,
                                     std::size_t width, const Screen& screen, Wrapping wrapping) {
  std::vector<Column> columns{{.head = "KEY"},
                              {.head = "HOLDER", .cut = true},
                              {.head = "LABEL", .cut = true, .drop = 2},
                              {.head = "HELD FOR", .right = true, .drop = 1},
                              {.head = "EXPIRES IN", .right = true, .drop = 3},
                              {.head = "FENCE", .right = true, .drop = 4},
                              {.head = "WAITERS", .right = true}};
  const bool any_shared = std::ranges::any_of(leases, [](const auto& lease) { return is_shared(lease.second); });
  if (any_shared) columns.push_back({.head = "SHARE", .drop = 2});
  std::vector<std::vector<Cell>> rows;
  for (const std::string& key : sorted_names(leases, order)) {
    const LeaseInfo& info = leases.at(key);
    const PermitUse use = permit_use(info);
    for (const LeaseInfo::Holder& holder : shown_holders(info, rows_for)) {
      rows.push_back(row(key, info, holder));
      if (any_shared) rows.back().push_back(share_cell(holder, use));
    }
  }
  return table_lines(columns, rows, width, screen, wrapping);
}

std::string lease_totals(const std::map<std::string, LeaseInfo>& leases) {
  std::size_t held = 0;
  std::size_t waiters = 0;
  for (const auto& [key, info] : leases) {
    if (info.held) ++held;
    waiters += info.waiters;
  }
  return fmt::format("{} held, {} waiting", held, waiters);
}

}  // namespace redlease::cli
