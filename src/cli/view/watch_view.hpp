#pragma once
// The two forms of output of `watch`: a live table for terminals, and a line per change for pipes and --json. `watch`
// calls its View on the main thread.
#include <map>
#include <memory>
#include <stop_token>
#include <string>

#include "cli/input/context.hpp"
#include "cli/leases/changes.hpp"

namespace redlease::cli {

/// Displays what `watch` finds. Any function may throw Failure if the output cannot be written. The Failure's code is
/// "no_reader" if the reader has closed the pipe.
class View {
 public:
  View() = default;
  View(const View&) = delete;
  View& operator=(const View&) = delete;
  virtual ~View() = default;
  virtual void changed(const std::string& key, const Change&) = 0;
  /// Reports why a poll has failed. It is called with an empty text after each successful poll, to clear the error.
  virtual void show_error(const std::string&) = 0;
  /// Receives all leases that are held or waited for, after each successful poll.
  virtual void round(const std::map<std::string, LeaseInfo>&) = 0;
  /// Is called regularly between polls. Returns false if nobody reads the output any more, which ends `watch`.
  virtual bool idle() = 0;
};

/// Prints one line or one JSON object per change.
std::unique_ptr<View> line_view(const Context&);

/// Shows a table on the terminal's alternate screen. At the end the last state is printed on the normal screen.
/// Requests a stop from `quit` when the user presses q.
std::unique_ptr<View> table_view(const Context&, const std::string& pattern, std::stop_source quit);

}  // namespace redlease::cli
