// The entry point of the redlease tool. It runs the tool, and ends the process in the way that its parent expects.
#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <exception>

#include "cli/base/exit_code.hpp"
#include "cli/base/inherited.hpp"
#include "cli/base/output.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/run_tool.hpp"
#include "cli/process/events.hpp"
#include "cli/process/terminal.hpp"

namespace redlease::cli {
namespace {

bool is_in_foreground_of_terminal() {
  const bool at_a_terminal =
      ::isatty(STDIN_FILENO) == 1 || ::isatty(STDOUT_FILENO) == 1 || ::isatty(STDERR_FILENO) == 1;
  return at_a_terminal && Terminal().ours();
}

// If `exit` stands for a signal that this process has received, this function lets that signal kill it, where the
// parent cares about the difference. Otherwise it returns `exit`.
//
// After Ctrl-C, a shell aborts its script only if the process that it was waiting for has died of SIGINT; exit code 130
// is not enough. Similarly, systemd takes death by SIGTERM for a clean stop, but exit code 143 for a failure.
int die_if_interrupted(int exit) {
  const int signal = exit - 128;
  const bool is_from_keyboard = (signal == SIGINT || signal == SIGQUIT) && is_in_foreground_of_terminal();
  if (signal != SIGTERM && !is_from_keyboard) return exit;
  ::prctl(PR_SET_DUMPABLE, 0);  // keeps SIGQUIT from writing a core file
  if (StopOnSignal::last() == signal) ::raise(signal);
  Events::let_through(signal);
  return exit;
}

}  // namespace
}  // namespace redlease::cli

int main(int argc, char** argv) {
  const redlease::cli::Inherited inherited(argc, argv);
  try {
    return redlease::cli::die_if_interrupted(redlease::cli::run_tool(argc, argv, inherited));
  } catch (const std::exception& error) {
    redlease::cli::print_error(error.what());
    return redlease::cli::number(redlease::cli::Exit::unavailable);
  }
}
