#pragma once
// Sets up signals and standard descriptors for the tool, and remembers how they were. main() creates the one Inherited
// before any thread starts. Command and Watchdog use it in the child processes that they fork.
#include <csignal>
#include <cstddef>

namespace redlease::cli {

/// Process state that the tool inherits and changes for itself. A command that it runs gets the original state back,
/// except that no signal is blocked. If the tool's parent had blocked a signal such as SIGTERM, it probably did not
/// mean to keep that signal from the command. Ignored signals stay ignored, as nohup(1) requires.
class Inherited {
 public:
  /// Must come first in main(), and takes its arguments. Ignores SIGPIPE, since a tool killed by it could not release
  /// its lease. Resets SIGCHLD, since we would miss the end of a child if that signal were ignored. If any of the
  /// descriptors 0 to 2 is closed, it opens /dev/null there. Otherwise one of our sockets could get that number, and be
  /// mistaken for a standard stream.
  Inherited(int argc, char** argv);

  /// Restores the state for the command. Called in a child between fork and exec, so it uses only async-signal-safe
  /// functions.
  void restore() const noexcept;
  /// Sets the name that ps(1) and pkill(1) show for this process, cut to the length of the command line. Overwrites the
  /// arguments of main(). Async-signal-safe.
  void rename(const char* name) const noexcept;

 private:
  char* const arguments_;  // the strings of argv, which the kernel stores one after the other
  const std::size_t size_;
  struct sigaction pipe_{};
  struct sigaction child_{};
};

/// Whether the signal was ignored when the tool started, as under nohup. It then stays ignored, whether blocked or not.
bool ignored(int signal);

}  // namespace redlease::cli
