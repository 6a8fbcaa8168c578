#pragma once
// Finds the processes that the user's command has started, by reading /proc. A signal to the command's process group
// misses those that have left the group, and they must not work on without the lease. Command uses this class to reach
// them, on the main thread.
#include <sys/types.h>

#include <string>
#include <vector>

namespace redlease::cli {

/// A process, as /proc describes it.
struct Process {
  /// Returns a text such as "backup (pid 4711)", which is safe to show on a terminal.
  std::string name_and_id() const;

  pid_t id, parent, group;
  std::string name;  ///< the name of its program, which the kernel cuts to 15 bytes
};

/// The descendants of this process that are in its session and were started after this object was created.
///
/// Members of process groups that existed earlier do not count. They may be the background jobs of a shell that has
/// replaced itself with the tool (exec), and so have nothing to do with the user's command. A process whose parent has
/// ended is found only if this process is a subreaper (PR_SET_CHILD_SUBREAPER). Use the object only on the thread that
/// reaps children.
class Descendants {
 public:
  Descendants();

  /// Whether any descendant is left. Only direct children of this process are looked for, because a descendant becomes
  /// such a child when its own parent ends.
  bool any() const;
  /// Returns the descendants that are direct children of this process.
  std::vector<Process> children() const;
  /// Returns the running children that would count if they had not left the session. The other functions ignore them.
  std::vector<Process> escaped_children() const;
  /// Signals all descendants except the members of `group` and that group's leader, even if the leader has left it. The
  /// signal never reaches an unrelated process, even if a process ID is reused.
  void signal(int, pid_t group) const;

 private:
  bool counts(const Process&) const;

  const std::vector<Process> earlier_;  // our children and the session's processes when this object was created
};

}  // namespace redlease::cli
