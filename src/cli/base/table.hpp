#pragma once
// Lays out the tables of `ls`, `watch` and `bench`, and fits them into the terminal's width by dropping columns and
// shortening text. It has no state, so any thread may use it.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/output.hpp"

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

/// Says who breaks a name that is wider than the screen.
enum class Wrapping : std::uint8_t {
  by_terminal,  ///< the name stays one line, so that it can be copied in one piece
  by_table,     ///< the name is split into lines, for a caller that must know the table's height
};

/// Formats the headings and the rows as lines without line ends, and fits them into `width` columns, unless `width` is
/// 0. The first column holds the row's name, and must have neither `cut` nor `drop`. People paste names into other
/// commands, so a name that does not fit is printed in full above the rest of its row.
std::vector<std::string> table_lines(const std::vector<Column>&, const std::vector<std::vector<Cell>>& rows,
                                     std::size_t width, const Screen&, Wrapping = Wrapping::by_terminal);

}  // namespace redlease::cli
