#pragma once
// Ctrl-C at a terminal reaches only the command's process group, and so may a SIGTERM from elsewhere. If the command
// catches such a signal, its exit code does not show that it was interrupted, let alone when. The Witness tells the
// tool both.
#include <sys/types.h>

#include "cli/base/inherited.hpp"

namespace redlease::cli {

/// An idle member of a process group. It blocks all signals, so those that the group gets remain pending there. It
/// wakes the tool with SIGCHLD at an interruption. `ps` shows it as lease-witness. It ends with this object, or with
/// the thread that has created it.
class Witness {
 public:
  /// If no process can be started, the witness sees nothing.
  Witness(const Inherited&, pid_t group);
  ~Witness();
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;

  pid_t id() const { return process_; }
  /// Returns SIGINT, SIGQUIT or SIGTERM if the group has got that signal, and else 0. SIGHUP does not count, since it
  /// often asks for a reload.
  int interruption() const;
  /// Whether the group's leader has sent that signal, as with `kill 0`. This ends the witness.
  bool was_sent_by_leader() const;

 private:
  pid_t process_{-1};
};

}  // namespace redlease::cli
