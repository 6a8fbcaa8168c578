#pragma once
#include <sys/types.h>
#include <unistd.h>

#include <csignal>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/clock.hpp"

namespace redlease::inline v0 {

using namespace std::chrono_literals;

/// How one run of the tool is to be set up.
struct ToolSetup {
  std::string url{};                         ///< REDLEASE_URL, if not empty
  std::map<std::string, std::string> env{};  ///< besides; what else redlease reads is unset
  std::string input{};                       ///< its standard input; then it ends
  bool blocked_output{false};                ///< its standard output is a full pipe that is not read while it lives
  bool closed_output{false};                 ///< its standard output is a pipe that nobody reads
  std::optional<std::string> output_file{};  ///< its standard output goes there instead
  std::function<void()> before_exec{};       ///< in the forked process, once its descriptors are set up
  bool exact_arguments{false};               ///< otherwise most commands get a longer --op-timeout
};

struct ToolResult {
  int exit{-1};  ///< minus the signal that ended it
  std::string out, err;
};

/// What the exit code is when a signal has interrupted the tool. It dies of SIGTERM itself, as systemd expects.
inline int exit_after(int signal) { return signal == SIGTERM ? -signal : 128 + signal; }
/// The same at a terminal. There it also dies of SIGINT and SIGQUIT, so that a shell ends its script too.
inline int exit_at_terminal_after(int signal) {
  return signal == SIGINT || signal == SIGQUIT ? -signal : exit_after(signal);
}

/// The real binary, running. Ends with the object, by SIGKILL if need be.
class Tool {
 public:
  explicit Tool(const std::vector<std::string>& arguments, const ToolSetup& = {});
  ~Tool();
  Tool(const Tool&) = delete;
  Tool& operator=(const Tool&) = delete;

  pid_t pid() const { return pid_; }
  void signal(int) const;
  /// What it has printed so far.
  std::string out() const;
  std::string err() const;
  /// Reads what stands in a stuck output.
  void drain_output() const;
  /// Until it ends. Kills it (exit -9) if it is not done in time.
  ToolResult wait(Millis limit = Millis(30'000));

 private:
  bool reap(int options);

  TempDir dir_;
  int unread_{-1};
  pid_t pid_{-1};
  std::optional<int> status_;
};

/// For exec: null at the end; valid as long as the words.
std::vector<char*> to_argv(std::vector<std::string>& words);

/// Start to end.
ToolResult run_tool(const std::vector<std::string>& arguments, const ToolSetup& = {}, Millis limit = Millis(30'000));

/// The last request of a wait has 20 ms. If its reply takes longer, the outcome is rightly unknown: run it again.
template <class Run>
int exit_code_retrying_unknown(Run run) {
  constexpr int unknown = 74;
  int exit = unknown;
  for (int i = 0; i < 6 && exit == unknown; ++i) exit = run().exit;
  return exit;
}

/// Whether a tool is connected to the server and has introduced itself.
inline bool tool_is_connected(RawClient& server) {
  return server.command({"CLIENT", "LIST"}).text.find(" name=redlease-cli ") != std::string::npos;
}

/// Waits until the tool says that it is repeating a release. Returns false if it does not say so in time.
inline bool is_repeating_release(const Tool& tool) {
  return eventually([&] { return tool.err().find("the release is repeated") != std::string::npos; }, 10s);
}

}  // namespace redlease::inline v0
