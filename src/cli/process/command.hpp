#pragma once
// Starts the user's command for `redlease run`, signals its processes and collects its exit code. The Supervisor
// decides when to do what. Both are used on the main thread.
#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/base/inherited.hpp"
#include "cli/process/descendants.hpp"
#include "cli/process/terminal.hpp"
#include "cli/process/watchdog.hpp"
#include "cli/process/witness.hpp"

namespace redlease::cli {

/// A running command, with all processes that it starts in this session, and those in sessions that it has claimed. Its
/// first process, the leader, is our child and gets a new process group. Most of its descendants stay in that group,
/// but programs such as timeout(1) make their own. Use a Command only on the thread that created it.
class Command {
 public:
  /// `environment` is the complete environment, as NAME=value. If `in_foreground`, the group has the terminal from the
  /// start. The Watchdog ends the command if this process dies.
  Command(const std::vector<std::string>& argv, std::vector<std::string> environment, const Inherited&, const Watchdog&,
          Terminal&, bool in_foreground);
  /// Kills any processes of the command that still run, which happens if an exception has ended the supervision.
  ~Command();
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  pid_t group() const { return leader_; }

  /// Collects the state changes of child processes. Call it after SIGCHLD.
  void reap();
  /// Returns the leader's exit code once it has ended. If signal n ended it, the code is 128 + n.
  std::optional<int> status() const { return status_; }
  /// Returns the signal that ended the leader, or 0 if none did.
  int killed_by() const { return killed_by_; }
  /// If the command could not be started, returns the reason, with exit code 126 or 127. This is known only once the
  /// child has ended. The constructor does not wait for exec to succeed, because the child may be stopped or its file
  /// system slow, and the lease must be watched meanwhile.
  std::optional<Failure> start_failure() const;
  /// Whether the leader and all other processes of the command have ended.
  bool over() const { return over_; }
  /// Once the leader has ended, returns the processes that it has left behind, without their own descendants.
  std::vector<Process> leftovers() const { return descendants_.children(); }
  /// Returns the signal that has stopped the leader since the last call, or 0 if none has.
  int stopped_by();

  /// From now on, the sessions that still hang on the command, as that of `su -c` does, are part of it: they get its
  /// signals, and it is not over() before they are. Call this before a signal that is meant to end the command.
  void claim_sessions();
  /// Notes which sessions hang on the command, and which have detached. Call it regularly while the leader runs.
  void note_sessions();
  /// Call this once the leader has ended. If the command was interrupted, it claims the other sessions in which that
  /// was working, and sends them SIGTERM. Returns the processes there that were left behind.
  std::vector<Process> end_interrupted_work();
  /// Undoes claim_sessions().
  void give_up_sessions() { descendants_.give_up_sessions(); }
  /// Sends SIGKILL to all processes of the command, and to the sessions that hang on it.
  void kill();
  /// Signals the leader, unless it has ended.
  void signal_leader(int) const;
  /// Signals the command's process group, unless all its members have ended.
  void signal_group(int) const;
  /// Signals the command's processes in other process groups.
  void signal_others(int) const;
  /// Signals all processes of the command, inside and outside its group.
  void signal_all(int) const;

 private:
  struct Seen {
    pid_t parent{no_parent};  // on which the session last hung
    Deadline orphaned_at{Deadline::max()};
  };

  void note_work(Deadline orphaned_by, pid_t if_unseen);
  void check_witness();
  int ending_signal() const;

  const std::string name_;
  const Inherited& inherited_;
  const Watchdog& watchdog_;
  Descendants descendants_;
  pid_t leader_{-1};
  std::optional<Witness> witness_;
  int interrupted_by_{0};       // the last signal that the witness has seen
  bool is_cut_short_{false};    // whether a signal has come that the leader has not sent itself
  SessionParents work_;         // the sessions in which the command was working when it was interrupted
  std::map<pid_t, Seen> seen_;  // the sessions that note_sessions() has found
  Deadline looked_at_{};        // when it last ran
  int failure_{-1};             // a pipe through which the child sends errno if it cannot run the command
  int start_error_{0};
  std::optional<int> status_;
  bool group_over_{false}, over_{false};
  int killed_by_{0}, stopped_by_{0};
};

}  // namespace redlease::cli
