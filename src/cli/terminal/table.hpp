#pragma once
// Lays out the tables of `ls`, `watch` and `bench`, and fits them into the terminal's width by dropping columns and
// shortening text. It has no state, so any thread may use it.
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "cli/terminal/output.hpp"

namespace redlease::cli {

struct Column {
  std::string head;
  /// Whether the column is aligned to the right, as numbers are.
  bool right{false};
  /// Whether the column's text may be shortened to make the table fit.
  bool cut{false};
  /// If the table is too wide, the column with the highest value here is dropped first. A column with 0 is always kept.
  int drop{0};
  /// The column is made narrower than this only when no more columns can be dropped.
  std::size_t min_width{14};
};

struct Cell {
  std::string text;
  Tint tint{Tint::plain};
};

/// Formats the headings and the rows as lines without line ends. Each is at most `width` columns wide, unless `width`
/// is 0. The first column holds the row's name, and is the last to be shortened. If two names would look the same when
/// shortened, each is printed in full above the rest of its row.
std::vector<std::string> table_lines(const std::vector<Column>&, const std::vector<std::vector<Cell>>& rows,
                                     std::size_t width, const Screen&);

}  // namespace redlease::cli
