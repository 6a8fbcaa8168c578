#pragma once
// Finds the processes that the user's command has started, by reading /proc. A signal to the command's process group
// misses those that have left the group, and they must not work on without the lease. Command uses this class to reach
// them, on the main thread.
#include <sys/types.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "cli/process/process_table.hpp"

namespace redlease::cli {

/// Returns a text such as "backup (pid 4711)", which is safe to show on a terminal.
std::string name_and_id(const Process&);

/// The descendants of this process that were started after this object was created, and are in its session or in one
/// that it has claimed.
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
  /// Adds the sessions whose leaders are children of the descendants, as under `su -c`. Call it before any signal that
  /// may end their parents, because an orphan in another session cannot be told from a daemon. Returns the process
  /// groups of all added sessions.
  std::set<pid_t> claim_sessions();
  /// Returns all sessions of the machine that claim_sessions() would leave alone now, and so those of all daemons.
  std::set<pid_t> detached_sessions() const;
  /// Returns the other sessions that hang on the descendants, and those of the orphans that are not in `detached`. The
  /// parents of these may just have died of an interruption.
  std::set<pid_t> sessions_of_work(const std::set<pid_t>& detached) const;
  void claim(const std::set<pid_t>& sessions) { sessions_.insert_range(sessions); }
  void give_up_sessions();
  /// Signals all descendants except the members of `group` and that group's leader, even if the leader has left it. The
  /// signal never reaches an unrelated process, even if a process ID is reused.
  void signal(int, pid_t group) const;
  /// Signals only the descendants in the added sessions, with the same guarantee.
  void signal_claimed(int) const;

 private:
  std::set<pid_t> add_attached(std::set<pid_t>& sessions) const;
  void signal_if(int, const std::function<bool(const Process&)>& is_wanted) const;
  bool counts(const Process&) const;
  bool is_in_sessions(pid_t id) const;
  std::vector<Process> find_in_sessions() const;

  std::set<pid_t> sessions_;            // our own session, and those that we have claimed
  const std::vector<Process> earlier_;  // our children and the session's processes when this object was created
};

}  // namespace redlease::cli
