#pragma once
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "cli/input/context.hpp"
#include "cli/process/command.hpp"
#include "cli/process/events.hpp"
#include "cli/terminal/terminal.hpp"
#include "redlease/guard.hpp"
#include "redlease/observer.hpp"

namespace redlease::cli {

/// Remembers why the latest renewal of each name failed; empty if it succeeded.
class LastRenewal final : public Observer {
 public:
  void on_event(const Event&) noexcept override;
  std::string last_error(const LeaseKey&) const;
  /// From now on, each renewal wakes these events; null: none.
  void set_events(Events*);
  /// Wakes them for another reason, such as a loss.
  void wake();

 private:
  mutable std::mutex mutex_;
  Events* events_{nullptr};
  std::map<std::string, std::string, std::less<>> errors_;
};

/// "a, b": safe to show on a terminal.
std::string names_of(const Guard&);
/// The name that is lost, or else the one with the earliest deadline.
Guard::Grant most_at_risk(const Guard&);

/// The time limits of a command.
struct TimeLimits {
  Millis grace{};                 ///< from SIGTERM to SIGKILL for processes that outlive the command
  Millis stop{};                  ///< SIGTERM is sent this long before the end
  Millis renewal{};               ///< how long one may take
  Deadline cap{Deadline::max()};  ///< --max-hold
};

/// Supervises a command that runs while we hold a lease, until nothing of it is left. All decisions are made in
/// run(), on the calling thread. The caller must make sure that a loss calls LastRenewal::wake.
class Supervisor {
 public:
  /// `in_foreground`: the command gets the terminal whenever this process has it.
  Supervisor(const Context&, Events&, Terminal&, bool in_foreground, Command&, Watchdog&, const Guard&, LastRenewal&,
             const TimeLimits&);
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  /// Returns the command's exit code.
  int run();
  /// Whether the command was stopped or killed because of the lease.
  bool cut_short() const { return cut_short_; }
  /// The first signal to this process that told the command to end, or 0.
  int stop_signal() const { return stop_signal_; }
  /// Whether the command had the terminal when it ended, so that only the command got Ctrl-C.
  bool had_terminal() const { return had_terminal_ && !passed_on_; }

 private:
  Deadline end() const;
  Deadline stop_time() const;
  Deadline next_step() const;
  void watch_the_lease();
  void kill();
  void terminate();
  void take(int signal);
  void resume();
  void follow(int stop);
  void leader_ended();
  void look_for_the_rest();
  std::string why_lost(const Guard::Grant&) const;
  void note(std::string_view) const;

  const Context& context_;
  Events& events_;
  Terminal& terminal_;
  Command& command_;
  Watchdog& watchdog_;
  const Guard& guard_;
  LastRenewal& renewals_;
  const TimeLimits limits_;
  const bool in_foreground_;
  bool cut_short_{false}, leader_ended_{false}, had_terminal_{false};
  int stop_signal_{0};
  bool passed_on_{false};           // this process got SIGINT or SIGQUIT itself
  bool stood_still_{false};         // this process ran so late that SIGTERM was already due
  Deadline term_deferred_until_{};  // SIGTERM waits so long for the renewal of a process that stood still
  std::optional<Deadline> killed_at_;
  // Processes that outlive the command:
  Millis rest_backoff_{5};  // time until the next look
  Deadline rest_signalled_at_{Deadline::max()};
  Deadline rest_until_{Deadline::max()};  // when they are killed
};

}  // namespace redlease::cli
