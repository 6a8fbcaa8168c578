#include "cli/terminal/table.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace redlease::cli {
namespace {

constexpr std::size_t gap = 2, narrowest = 4;

struct ShownColumn : Column {
  std::size_t index{};
  std::size_t width{};
};
using Layout = std::vector<ShownColumn>;

std::size_t total(const Layout& layout) {
  std::size_t sum = 0;
  for (const ShownColumn& column : layout) sum += column.width + gap;
  return sum - gap;
}

// Narrows the widest column that may be cut, until the table fits or all have their min_width.
Layout narrowed(Layout layout, std::size_t width) {
  while (total(layout) > width) {
    ShownColumn* widest = nullptr;
    for (ShownColumn& column : layout) {
      if (!column.cut || column.width <= column.min_width) continue;
      if (widest == nullptr || column.width > widest->width) widest = &column;
    }
    if (widest == nullptr) break;
    --widest->width;
  }
  return layout;
}

// Removes the least important column from the layout. Returns false if no column may be dropped.
bool drop_column(Layout& layout) {
  const auto least_important = std::ranges::max_element(layout, {}, &Column::drop);
  if (least_important->drop == 0) return false;
  layout.erase(least_important);
  return true;
}

// Fits a table into `width`. A table that is too wide always loses its least important column. After that, texts are
// shortened. Further columns are dropped only as long as the names in the first column would otherwise have to be
// shortened to less than 55% of the width. On a terminal of 80 columns, that is enough for a name such as "order:"
// followed by a UUID.
Layout fitted_layout(Layout layout, std::size_t width) {
  if (total(layout) > width) drop_column(layout);
  layout.front().min_width = width * 55 / 100;
  while (total(narrowed(layout, width)) > width) {
    if (!drop_column(layout)) break;
  }
  // While the table is too wide, first narrow the columns other than the names, then the names, and finally all of them
  // below their min_width.
  layout.front().min_width = layout.front().width;
  layout = narrowed(layout, width);
  layout.front().min_width = Column{}.min_width;
  layout = narrowed(layout, width);
  for (ShownColumn& column : layout) column.min_width = narrowest;
  return narrowed(layout, width);
}

std::string table_line(const Layout& layout, const std::vector<Cell>& row, std::size_t width, const Screen& screen) {
  std::string out;
  std::size_t used = 0;
  for (const ShownColumn& column : layout) {
    const Cell& cell = row[column.index];
    const std::size_t cell_width = width == 0 ? column.width : std::min(column.width, width - std::min(width, used));
    const std::string text = fitted_in_middle(cell.text, cell_width);
    const std::string pad(cell_width - std::min(cell_width, columns_of(text)), ' ');
    const bool last = &column == &layout.back();
    if (column.right) out += pad;
    out += screen.tinted(cell.tint, text);
    if (!column.right && !last) out += pad;
    if (!last && (width == 0 || used + cell_width + gap <= width)) out += std::string(gap, ' ');
    used += cell_width + gap;
  }
  return out;
}

// The names in the first column that would look like another name if they were cut to this width.
std::set<std::string> ambiguous_names(const std::vector<std::vector<Cell>>& rows, std::size_t width) {
  std::map<std::string, std::set<std::string>> by_short_name;
  for (const auto& row : rows) by_short_name[fitted_in_middle(row.front().text, width)].insert(row.front().text);
  std::set<std::string> ambiguous;
  for (auto& [short_name, names] : by_short_name) {
    if (names.size() > 1) ambiguous.merge(names);
  }
  return ambiguous;
}

}  // namespace

std::vector<std::string> table_lines(const std::vector<Column>& columns, const std::vector<std::vector<Cell>>& rows,
                                     std::size_t width, const Screen& screen) {
  Layout layout;
  std::vector<Cell> heads;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    std::size_t max_width = columns_of(columns[i].head);
    for (const auto& row : rows) max_width = std::max(max_width, columns_of(row[i].text));
    layout.push_back({columns[i], i, max_width});
    heads.push_back({columns[i].head, Tint::faint});
  }
  if (width > 0) layout = fitted_layout(layout, width);
  const std::set<std::string> ambiguous = ambiguous_names(rows, layout.front().width);
  std::vector<std::string> lines{table_line(layout, heads, width, screen)};
  for (std::vector<Cell> row : rows) {
    if (ambiguous.contains(row.front().text)) {
      for (std::string& part : split_at_width(row.front().text, width)) lines.push_back(std::move(part));
      row.front().text.clear();
    }
    lines.push_back(table_line(layout, row, width, screen));
  }
  return lines;
}

}  // namespace redlease::cli
