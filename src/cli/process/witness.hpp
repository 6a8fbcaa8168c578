#pragma once
// Ctrl-C at a terminal reaches only the command's process group, and so does the SIGTERM of timeout(1). If the command
// catches such a signal, its exit code does not show that it was interrupted, let alone when. The Witness tells the
// tool both.
#include <sys/types.h>

#include "cli/base/inherited.hpp"

namespace redlease::cli {

/// An idle member of a process group. It blocks all signals, so those that the group gets remain pending there. `ps`
/// shows it as lease-witness. It ends with this object, or with the thread that has created it.
class Witness {
 public:
  /// If no process can be started, the witness sees nothing.
  Witness(const Inherited&, pid_t group);
  ~Witness();
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;

  /// Whether the group has got SIGINT, SIGQUIT or SIGTERM. SIGHUP does not count, since it often asks for a reload.
  bool has_seen_interruption() const;

 private:
  pid_t process_{-1};
};

}  // namespace redlease::cli
