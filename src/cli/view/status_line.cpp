#include "cli/view/status_line.hpp"

#include <fmt/format.h>
#include <unistd.h>

namespace redlease::cli {

StatusLine::StatusLine() : screen_(STDERR_FILENO) {}

StatusLine::~StatusLine() {
  if (drawn_columns_ > 0) draw({});
}

// The cursor is left at the start of the line, so that the next call can overwrite it. If the terminal was resized in
// between, the old line may have been wrapped into several rows, so everything below the cursor is cleared. Otherwise
// only one row is cleared, because some terminals copy a cleared screen into their scrollback.
void StatusLine::draw(std::string_view line) {
  if (!works()) return;
  const int columns = screen_.columns();
  const std::string_view clear = columns == drawn_columns_ ? "\r\x1b[K" : "\r\x1b[J";
  put_error(fmt::format("{}{}\r", clear, fitted(line, static_cast<std::size_t>(columns - 1))));
  drawn_columns_ = columns;
}

}  // namespace redlease::cli
