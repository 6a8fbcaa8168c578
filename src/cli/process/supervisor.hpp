#pragma once
// Makes sure that the command of `redlease run` does not outlive its lease. The Supervisor sends the command SIGTERM
// shortly before the lease ends, and SIGKILL when it has ended. It also forwards signals and handles job control. It
// runs on the main thread, and the library's threads reach it through LastRenewal.
#include <algorithm>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "cli/process/command.hpp"
#include "cli/process/events.hpp"
#include "cli/process/terminal.hpp"
#include "redlease/guard.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli {

/// An observer that wakes the Supervisor after each renewal, and remembers why renewals fail. It is thread-safe.
class LastRenewal final : public Observer {
 public:
  void on_event(const Event&) noexcept override;
  /// Returns why the latest renewal of this name failed, or an empty string if it succeeded.
  std::string last_error(const LeaseKey&) const;
  /// Sets the Events that each renewal wakes from now on. Pass null to end that.
  void set_events(Events*);
  /// Wakes the Supervisor for a reason other than a renewal, such as the loss of the lease.
  void wake();

 private:
  mutable std::mutex mutex_;
  Events* events_{nullptr};
  std::map<std::string, std::string, std::less<>> errors_;
};

/// Lists the guard's names with commas, in a form that is safe to show on a terminal.
std::string names_of(const Guard&);
/// Of a guard's grants, returns one that is lost, or else the one with the earliest deadline.
Guard::Grant most_at_risk(const Guard&);

/// When and how a command is stopped.
struct StopPolicy {
  Millis grace{};    ///< the time from SIGTERM to SIGKILL, at `cap` and for processes that outlive the command
  Millis stop{};     ///< SIGTERM is sent this long before the lease's deadline
  Millis renewal{};  ///< how long one renewal may take
  Deadline cap{Deadline::max()};  ///< when --max-hold runs out, and SIGTERM is sent
  bool signal_command_only{};     ///< while the lease is safe, the command is left to stop its own descendants

  /// Returns when the command is killed: at the lease's deadline, which each renewal moves, or one grace period after
  /// the end of --max-hold.
  Deadline kill_time(const Guard& guard) const { return std::min(guard.deadline(), deadline_in(grace, cap)); }
};

/// How a supervised command has ended.
struct Ending {
  int status{};  ///< the exit code of its first process
  /// Whether that process was still running when it was stopped because of an ending or lost lease, or because of
  /// --max-hold. Its exit code is then no result.
  bool cut_short{};
  bool stopped_for_lease{};  ///< whether any process was stopped because of an ending or lost lease
  int stop_signal{};         ///< the first signal to the tool that was passed on to end the first process, or 0
  /// Whether the tool got SIGINT, SIGTERM, SIGHUP or SIGQUIT, even if only after the first process had ended.
  bool was_told_to_stop{};
  bool got_sigterm{};   ///< whether SIGTERM was among those signals
  bool had_terminal{};  ///< whether the command had the terminal when it ended, so that only the command got Ctrl-C
};

/// Supervises a command that runs while we hold a lease, until nothing of it is left. All decisions are made in
/// run(), on the calling thread. The caller must make sure that a loss calls LastRenewal::wake.
class Supervisor {
 public:
  /// If `in_foreground` is true, the command gets the terminal whenever this process has it.
  Supervisor(Events&, Terminal&, bool in_foreground, Command&, Watchdog&, const Guard&, LastRenewal&,
             const StopPolicy&);
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  /// Blocks until all processes of the command have ended.
  Ending run();

 private:
  Deadline kill_time() const { return policy_.kill_time(guard_); }
  Deadline stop_time() const;
  Deadline max_hold_stop_time() const;
  Deadline next_wakeup() const;
  void watch_the_lease();
  void begin_stopping();
  void kill();
  void terminate();
  void ask_to_stop(int signal);
  bool signals_leader_only() const;
  void stop_leftovers();
  void handle_signals();
  void handle_signal(int signal);
  void forward_stop_signal(int signal);
  void resume();
  void on_command_stopped(int stop);
  void look_for_daemons();
  void leader_ended();
  void handle_leftovers();
  std::string_view what_runs() const;
  std::string why_lost(const Guard::Grant&) const;
  void note(std::string_view) const;

  Events& events_;
  Terminal& terminal_;
  Command& command_;
  Watchdog& watchdog_;
  const Guard& guard_;
  LastRenewal& renewals_;
  const StopPolicy policy_;
  const bool in_foreground_;
  Ending ending_;
  bool leader_ended_{false};
  // Whether SIGTSTP was forwarded to the command, which has not been continued since.
  bool forwarded_sigtstp_{false};
  bool is_stopping_{false};            // whether any process was signalled because of the lease or --max-hold
  bool all_terminated_{false};         // whether all processes were sent SIGTERM because of the lease or --max-hold
  bool passed_on_{false};              // whether this process got SIGINT or SIGQUIT and forwarded it
  bool got_other_than_sighup_{false};  // whether this process got SIGINT, SIGTERM or SIGQUIT
  bool was_paused_{false};             // whether this process woke up well after SIGTERM was due
  // After such a pause, SIGTERM is put off until this time, so that the overdue renewal has a chance to succeed.
  Deadline term_deferred_until_{};
  std::optional<Deadline> killed_at_;
  Millis daemon_interval_{10};  // the time between two looks for daemons
  Deadline look_for_daemons_at_{deadline_in(daemon_interval_)};
  // These members deal with leftovers, which are processes that still run after the command's first process has ended.
  Millis leftover_backoff_{5};                     // the time until we check again whether they have ended
  Deadline handle_leftovers_at_{Deadline::max()};  // when the leftovers are reported or stopped
  Deadline kill_leftovers_at_{Deadline::max()};    // when the leftovers get SIGKILL
};

}  // namespace redlease::cli
