#pragma once
// Job control for `run`. The user's command runs in its own process group, so the tool must put that group in the
// terminal's foreground, as a shell would, and take the terminal back afterwards. It does so on the main thread.
#include <sys/types.h>

namespace redlease::cli {

/// The controlling terminal of this process, if it has one. The terminal belongs to one process group at a time, which
/// may read from it and receives Ctrl-C and Ctrl-Z. Block SIGTTOU before calling give() or take_back(), or a call from
/// the background would suspend this process.
class Terminal {
 public:
  Terminal();
  /// Takes the terminal back if it was given to another process group.
  ~Terminal();
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  bool exists() const { return descriptor_ >= 0; }
  int descriptor() const { return descriptor_; }
  /// Whether the terminal belongs to this process's group, as for a job in the foreground.
  bool ours() const;
  bool belongs_to(pid_t group) const;
  /// Whether this process is in the foreground, and both stdin and stdout are terminals. If they are not, another
  /// process of the same pipeline may need the terminal, as in `redlease run … | less`.
  bool for_us_alone() const;

  void give(pid_t group);
  /// Records that the child process has put itself in the foreground, so that take_back() will undo that.
  void was_taken() { given_ = true; }
  /// Takes the terminal back if it was given away.
  void take_back();
  /// Checks again whether `group` has the terminal, since a shell may have taken it.
  void recheck_foreground(pid_t group) { given_ = belongs_to(group); }

 private:
  int descriptor_;
  bool given_{false};
};

}  // namespace redlease::cli
