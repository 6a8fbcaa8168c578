#pragma once
// Reads the system's processes from /proc. The watchdog needs this too, so nothing here allocates memory, and all of it
// is async-signal-safe.
#include <sys/types.h>

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

namespace redlease::cli {

/// The name that `run` gives its process, whatever its program is called.
inline constexpr const char* tool_name = "redlease";

/// A process, as /proc describes it.
struct Process {
  bool is_stopped() const noexcept { return state == 'T' || state == 't'; }
  /// Whether it has called setsid() and has not ended. If it ends, what remains of its session has detached itself.
  bool leads_session() const noexcept { return id == session && state != 'Z'; }
  /// Whether it seems to be a nested `run`, which adopts the daemons that its own command starts.
  bool is_tool() const noexcept { return std::string_view(name.data()) == tool_name; }

  pid_t id{}, parent{}, group{}, session{};
  pid_t thread{};               ///< its main thread, or another one if the process has outlived that
  char state{};                 ///< the state of that thread
  std::array<char, 16> name{};  ///< the name of its program, which the kernel cuts to 15 bytes, and a null byte
};

/// Returns nothing if there is no such process.
std::optional<Process> read_process(pid_t) noexcept;

/// Whether the text was in the environment with which the process started its program. It is false if we may not read
/// that environment.
bool has_in_environment(const Process&, std::string_view text) noexcept;

/// Lists the IDs of all processes. Selecting by these is much faster than reading each process.
class ProcessIds {
 public:
  ProcessIds() noexcept;
  /// Lists the IDs of this process's threads instead.
  explicit ProcessIds(const Process&) noexcept;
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
