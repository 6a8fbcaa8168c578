#pragma once
// Reads the system's processes from /proc. The watchdog needs this too, so nothing here allocates memory, and all of it
// is async-signal-safe.
#include <sys/types.h>

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

namespace redlease::cli {

/// A process, as /proc describes it.
struct Process {
  bool is_stopped() const noexcept { return state == 'T' || state == 't'; }
  /// Whether it has called setsid() and has not ended. If it ends, what remains of its session has detached itself.
  bool leads_session() const noexcept { return id == session && state != 'Z'; }
  /// Whether it seems to be a nested `run`, which adopts the daemons that its own command starts.
  bool is_tool() const noexcept { return std::string_view(name.data()) == "redlease"; }

  pid_t id{}, parent{}, group{}, session{};
  char state{};
  std::array<char, 16> name{};  ///< the name of its program, which the kernel cuts to 15 bytes, and a null byte
};

/// Returns nothing if there is no such process.
std::optional<Process> read_process(pid_t) noexcept;

/// Whether the text was in the environment with which the process started its program. It is false if we may not read
/// that environment.
bool has_in_environment(pid_t, std::string_view text) noexcept;

/// Lists the IDs of all processes. Selecting by these is much faster than reading each process.
class ProcessIds {
 public:
  ProcessIds() noexcept;
  ~ProcessIds();
  ProcessIds(const ProcessIds&) = delete;
  ProcessIds& operator=(const ProcessIds&) = delete;

  /// Returns the next ID, or 0 after the last. There are none if /proc is missing or belongs to another PID namespace.
  pid_t next() noexcept;

 private:
  int folder_{-1};
  std::array<char, 8'192> entries_;
  std::size_t size_{0}, position_{0};
};

}  // namespace redlease::cli
