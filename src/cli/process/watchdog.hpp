#pragma once
// If the tool is killed, nobody renews the lease, but the user's command would keep running. The watchdog prevents
// that. commands/run.cpp starts it before the command, and the Supervisor tells it each new deadline, both on the main
// thread.
#include <sys/types.h>

#include <string_view>

#include "cli/base/inherited.hpp"
#include "redlease/clock.hpp"

namespace redlease::cli {

/// A small process that ends the command if this process dies for any reason. It sends SIGTERM at once, and SIGKILL at
/// the last deadline it was told, to all processes of the command that it can find (see ProcessGroups). If this process
/// is stopped at that deadline, as after Ctrl-Z, the watchdog continues it, so that the Supervisor kills the command. A
/// debugger can keep this process stopped, so the watchdog also kills the command itself, unless its first process is
/// stopped.
///
/// `ps` shows the watchdog as lease-watchdog. The destructor ends it.
class Watchdog {
 public:
  /// Forks the watchdog, or throws std::system_error. `lease` is the lease's printable name, for the message that the
  /// watchdog writes to stderr if it ends the command. `mark` is a text that only the command's environment has.
  Watchdog(const Inherited&, Deadline, std::string_view lease, std::string_view mark);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  /// Tells the watchdog to watch the group that the calling process leads. Called in a child between fork and exec, so
  /// it uses only async-signal-safe functions.
  void watch_over_my_group() const noexcept;
  /// Tells the watchdog of a further group of the command, which it might not find by itself.
  void watch_over(pid_t group) const noexcept;
  void set_deadline(Deadline) noexcept;

 private:
  Deadline last_sent_;
  // The write end of the pipe to the watchdog. When it is closed, as by the death of this process, the watchdog ends
  // the command.
  int pipe_{-1};
  pid_t process_{-1};
};

}  // namespace redlease::cli
