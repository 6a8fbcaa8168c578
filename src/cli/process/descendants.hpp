#pragma once
// Finds the processes that the user's command has started, by reading /proc. A signal to the command's process group
// misses those that have left the group, and they must not work on without the lease. Command uses this class to reach
// them, on the main thread.
#include <sys/types.h>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/process/process_table.hpp"

namespace redlease::cli {

/// Returns a text such as "backup (pid 4711)", which is safe to show on a terminal.
std::string name_and_id(const Process&);

/// Maps each session to the parent of its leader, or to `no_parent` if it no longer hangs on the command.
using SessionParents = std::map<pid_t, pid_t>;
inline constexpr pid_t no_parent = 0;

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
  /// Returns the sessions of all processes that descend from this one, daemons included, except our own session.
  SessionParents other_sessions() const;
  void claim(pid_t session) { sessions_.insert(session); }
  void give_up_sessions();
  /// Signals the selected descendants. The signal never reaches an unrelated process, even if a process ID is reused.
  void signal(int, const std::function<bool(const Process&)>& is_wanted) const;

 private:
  std::vector<Process> add_attached(const std::vector<Process>& all, std::set<pid_t>& sessions) const;
  bool counts(const Process&) const;
  bool is_in_sessions(pid_t id) const;

  std::set<pid_t> sessions_;            // our own session, and those that we have claimed
  const std::vector<Process> earlier_;  // our children and the session's processes when this object was created
};

}  // namespace redlease::cli
