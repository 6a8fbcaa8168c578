#include "cli/terminal/table.hpp"

#include <algorithm>
#include <numeric>

namespace redlease::cli {
namespace {

constexpr std::size_t gap = 2, narrow = 12, narrowest = 4;

std::size_t total(const std::vector<std::size_t>& widths) {
  return std::accumulate(widths.begin(), widths.end(), std::size_t{0}) + gap * (widths.empty() ? 0 : widths.size() - 1);
}

// Narrows the widest column that may be cut, until the table fits or no such column is wider than `min_width`.
void narrowed(std::vector<std::size_t>& widths, const std::vector<Column>& columns, std::size_t width,
              std::size_t min_width) {
  while (total(widths) > width) {
    std::size_t widest = widths.size();
    for (std::size_t i = 0; i < widths.size(); ++i) {
      if (columns[i].cut && widths[i] > min_width && (widest == widths.size() || widths[i] > widths[widest]))
        widest = i;
    }
    if (widest == widths.size()) return;
    --widths[widest];
  }
}

}  // namespace

std::vector<std::string> table_lines(std::vector<Column> columns, const std::vector<std::vector<Cell>>& rows,
                                     std::size_t width, const Screen& screen) {
  std::vector<std::size_t> shown(columns.size()), widths;  // indexes and widths of the shown columns
  std::iota(shown.begin(), shown.end(), std::size_t{0});
  for (std::size_t i = 0; i < columns.size(); ++i) {
    std::size_t max_width = columns_of(columns[i].head);
    for (const auto& row : rows) max_width = std::max(max_width, columns_of(row[i].text));
    widths.push_back(max_width);
  }
  if (width > 0) {
    narrowed(widths, columns, width, narrow);
    while (total(widths) > width) {
      const auto last = std::ranges::max_element(columns, {}, &Column::drop);
      if (last->drop == 0) break;
      const auto at = last - columns.begin();
      columns.erase(last);
      shown.erase(shown.begin() + at);
      widths.erase(widths.begin() + at);
    }
    narrowed(widths, columns, width, narrowest);
  }
  const auto line = [&](const auto& cell_of) {
    std::string out;
    std::size_t used = 0;
    for (std::size_t i = 0; i < columns.size(); ++i) {
      const Cell cell = cell_of(i);
      const std::size_t left = width == 0 ? widths[i] : std::min(widths[i], width - std::min(width, used));
      const std::string text = fitted(cell.text, left);
      const std::string pad(left - std::min(left, columns_of(text)), ' ');
      const bool last = i + 1 == columns.size();
      if (columns[i].right) out += pad;
      out += screen.tinted(cell.tint, text);
      if (!columns[i].right && !last) out += pad;
      if (!last && (width == 0 || used + left + gap <= width)) out += std::string(gap, ' ');
      used += left + gap;
    }
    return out;
  };
  std::vector<std::string> lines{line([&](std::size_t i) { return Cell{columns[i].head, Tint::faint}; })};
  for (const auto& row : rows) lines.push_back(line([&](std::size_t i) { return row[shown[i]]; }));
  return lines;
}

}  // namespace redlease::cli
