#pragma once
// The watchdog's view of the user's command. Unlike the tool, the watchdog is not an ancestor of the command, so it
// cannot tell whose child an orphan was. It therefore remembers the process groups in which it has found the command.
#include <sys/types.h>

#include <array>
#include <cstddef>
#include <string_view>

namespace redlease::cli {

/// The process groups of a command. Nothing here allocates memory, and all of it is async-signal-safe.
class ProcessGroups {
 public:
  /// `mark` is a text that is in the environment of the command, and of no other process. `spared` is never added.
  ProcessGroups(std::string_view mark, pid_t spared) noexcept;

  bool empty() const noexcept { return size_ == 0; }
  void add(pid_t group) noexcept;
  /// Forgets the groups that have no members left. Call it often, because their IDs may be reused.
  void forget_ended() noexcept;
  /// Adds the groups of the known groups' descendants, and of the orphans that the command has left in its sessions.
  void search() noexcept;
  /// Signals children before their parents, so that the tool does not lose sight of those that are still to be killed.
  void signal(int) const noexcept;

 private:
  bool contains(pid_t group) const noexcept;
  bool belongs(pid_t process) const noexcept;

  const std::string_view mark_;
  const pid_t spared_, session_;
  std::array<pid_t, 4'096> groups_{};  // in the order in which they were found
  std::size_t size_{0};
};

}  // namespace redlease::cli
