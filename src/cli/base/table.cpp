#include "cli/base/table.hpp"

#include <algorithm>
#include <utility>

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

// Returns how wide the names can be beside the columns that are never dropped.
std::size_t width_for_names(Layout layout, std::size_t width) {
  std::erase_if(layout, [](const ShownColumn& column) { return column.drop > 0; });
  layout.front().width = 0;
  return width - std::min(width, total(narrowed(layout, 0)));
}

// Fits a table into `width`. A table that is too wide always loses its least important column. After that, texts are
// shortened to their min_width, then further columns are dropped, and finally texts are shortened even more.
Layout fitted_layout(Layout layout, const std::vector<std::vector<Cell>>& rows, std::size_t width) {
  // A name that cannot fit gets a line of its own, so it need not cost the other rows their columns.
  const std::size_t widest_name = width_for_names(layout, width);
  layout.front().width = columns_of(layout.front().head);
  for (const auto& row : rows) {
    const std::size_t name = columns_of(row.front().text);
    if (name <= widest_name) layout.front().width = std::max(layout.front().width, name);
  }
  if (total(layout) > width) drop_column(layout);
  while (total(narrowed(layout, width)) > width) {
    if (!drop_column(layout)) break;
  }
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

std::vector<std::string> name_lines(const std::string& name, std::size_t width, Wrapping wrapping) {
  if (wrapping == Wrapping::by_terminal) return {name};
  return split_at_width(name, width);
}

}  // namespace

std::vector<std::string> table_lines(const std::vector<Column>& columns, const std::vector<std::vector<Cell>>& rows,
                                     std::size_t width, const Screen& screen, Wrapping wrapping) {
  Layout layout;
  std::vector<Cell> heads;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    std::size_t max_width = columns_of(columns[i].head);
    for (const auto& row : rows) max_width = std::max(max_width, columns_of(row[i].text));
    layout.push_back({columns[i], i, max_width});
    heads.push_back({columns[i].head, Tint::faint});
  }
  if (width > 0) layout = fitted_layout(layout, rows, width);
  std::vector<std::string> lines{table_line(layout, heads, width, screen)};
  for (std::vector<Cell> row : rows) {
    if (columns_of(row.front().text) > layout.front().width) {
      for (std::string& part : name_lines(row.front().text, width, wrapping)) lines.push_back(std::move(part));
      row.front().text.clear();
    }
    lines.push_back(table_line(layout, row, width, screen));
  }
  return lines;
}

}  // namespace redlease::cli
