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
#include "framework/tool/json.hpp"
#include "redlease/clock.hpp"

namespace redlease::inline v0 {

using namespace std::chrono_literals;

/// The environment, input and output for one run of the tool.
struct ToolSetup {
  std::string url{};                         ///< the value of REDLEASE_URL, which stays unset if this is empty
  std::map<std::string, std::string> env{};  ///< extra variables; inherited REDLEASE_* variables are removed
  std::string input{};                       ///< the whole content of standard input
  bool blocked_output{false};                ///< makes standard output a full pipe, so that writes block
  bool closed_output{false};                 ///< makes standard output a pipe whose read end is closed
  std::optional<std::string> output_file{};  ///< sends standard output to this file, instead of capturing it
  std::function<void()> before_exec{};       ///< runs in the forked process, once its descriptors are set up
  bool exact_arguments{false};               ///< if false, most commands get a longer --op-timeout added
};

struct ToolResult {
  int exit{-1};  ///< the exit code, or the negated number of the signal that ended the tool
  std::string out, err;
};

/// Returns the expected ToolResult::exit after `signal` has interrupted the tool. The tool normally exits with 128 plus
/// the signal's number, but lets SIGTERM kill it, as systemd expects.
inline int exit_after(int signal) { return signal == SIGTERM ? -signal : 128 + signal; }
/// Like exit_after(), but for a tool on a terminal. There it also lets SIGINT and SIGQUIT kill it, so that the calling
/// shell aborts its script too.
inline int exit_at_terminal_after(int signal) {
  return signal == SIGINT || signal == SIGQUIT ? -signal : exit_after(signal);
}

/// Runs the redlease executable as a child process. The destructor kills it if it is still running.
class Tool {
 public:
  explicit Tool(const std::vector<std::string>& arguments, const ToolSetup& = {});
  ~Tool();
  Tool(const Tool&) = delete;
  Tool& operator=(const Tool&) = delete;

  pid_t pid() const { return pid_; }
  void signal(int) const;
  /// These return what the tool has written to standard output and standard error so far.
  std::string out() const;
  std::string err() const;
  /// Empties the pipe of ToolSetup::blocked_output, so that the tool can write again.
  void drain_output() const;
  /// Waits for the tool to end. After `limit` the tool is killed, which gives an `exit` of -9.
  ToolResult wait(Millis limit = Millis(30'000));

 private:
  bool reap(int options);

  TempDir dir_;
  int unread_{-1};
  pid_t pid_{-1};
  std::optional<int> status_;
};

/// Returns a null-terminated array for execve(). Its pointers are valid for as long as `words` is unchanged.
std::vector<char*> to_argv(std::vector<std::string>& words);

/// Runs the tool and waits for it to end.
ToolResult run_tool(const std::vector<std::string>& arguments, const ToolSetup& = {}, Millis limit = Millis(30'000));

/// Calls `run` up to six times, until the exit code is not 74 (unknown outcome), and returns the last exit code. The
/// last request of a wait has only about 20 ms for its reply, so on a busy machine the tool may rightly report an
/// unknown outcome.
template <class Run>
int exit_code_retrying_unknown(Run run) {
  constexpr int unknown = 74;
  int exit = unknown;
  for (int i = 0; i < 6 && exit == unknown; ++i) exit = run().exit;
  return exit;
}

/// Returns whether the server has a connection with the tool's client name.
inline bool tool_is_connected(RawClient& server) {
  return server.command({"CLIENT", "LIST"}).text.find(" name=redlease-cli ") != std::string::npos;
}

/// Waits until the tool says that it is repeating a release. Returns false if it does not say so in time.
inline bool is_repeating_release(const Tool& tool) {
  return eventually([&] { return tool.err().find("the release is repeated") != std::string::npos; }, 10s);
}

}  // namespace redlease::inline v0
