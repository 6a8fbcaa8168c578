#pragma once
// The functions with which all commands write to stdout and stderr. They do not buffer, and a reader that has stopped
// cannot keep the tool from reacting to signals. Any thread may call them.
#include <functional>
#include <string>
#include <string_view>

#include "cli/base/text.hpp"

namespace redlease::cli {

/// Writes to stdout. Throws Failure with the code "no_reader" if the pipe was closed, and "no_output" for other write
/// errors. Thanks to this exception, `acquire` can release its lease if it could not print the owner token.
void print(std::string_view);

/// Runs a command that only shows something, and returns its exit status. If the reader closes the pipe, as `head` does
/// when it has seen enough, that is no error, and the status is 0.
int run_while_read(const std::function<int()>& command);

/// Writes the whole text to a descriptor, and waits if the reader is slow. Returns 0 on success, or else errno. If a
/// signal arrives while it waits, it throws a Failure whose message calls the output `name`.
int write_all(int descriptor, std::string_view text, std::string_view name);

/// Prints "redlease: text" and a line end on stderr. Ignores errors.
void print_error(std::string_view);

/// Removes the "redlease: " with which the library's exceptions begin, since print_error adds it.
std::string_view without_tool_prefix(std::string_view text) noexcept;

/// Writes the text to stderr unchanged, and ignores errors. If stderr is blocked for a second, the rest is dropped.
void put_error(std::string_view) noexcept;

enum class Tint { plain, good, bad, warn, faint };

/// What an output stream supports. Colours are used only on a terminal, and not if NO_COLOR is set or TERM is "dumb".
struct Screen {
  explicit Screen(int descriptor);
  bool terminal;
  bool movable;  ///< whether the stream is a terminal whose cursor can be moved
  bool colours;
  std::string tinted(Tint, std::string_view) const;
  /// The terminal's size; 80 by 24 if unknown.
  int columns() const;
  int rows() const;

 private:
  int descriptor_;
};

}  // namespace redlease::cli
