#pragma once
// A line on the terminal that is updated in place, such as the message of a Progress. Only one thread at a time may use
// a StatusLine.
#include <string_view>

#include "cli/base/output.hpp"

namespace redlease::cli {

/// A status line on stderr. Each draw() replaces the last one, and the destructor removes the line. Needs a terminal
/// with a movable cursor.
class StatusLine {
 public:
  StatusLine();
  ~StatusLine();
  StatusLine(const StatusLine&) = delete;
  StatusLine& operator=(const StatusLine&) = delete;

  /// Whether stderr is a terminal whose cursor can be moved. If it is not, draw() does nothing.
  bool works() const { return screen_.movable; }
  /// Draws the line, cut at the edge of the terminal. The caller must escape control characters with printable().
  void draw(std::string_view line);

 private:
  const Screen screen_;
  int drawn_columns_{0};  // the terminal's width at the last draw(), or 0 before the first
};

}  // namespace redlease::cli
