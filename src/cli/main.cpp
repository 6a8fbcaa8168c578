// The entry point of the redlease tool. It parses the command line, runs the chosen command, and turns exceptions into
// error messages and exit codes.
#include <sys/prctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>

#include <cerrno>
#include <csignal>
#include <exception>
#include <stdexcept>
#include <string>
#include <system_error>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/inherited.hpp"
#include "cli/base/output.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/command_line.hpp"
#include "cli/process/events.hpp"
#include "cli/process/terminal.hpp"

namespace redlease::cli {
namespace {

int report_failure(const Context& context, const std::string& code, const std::string& message, int exit) {
  print_error(message);
  try {
    context.printer().json_error(code, message);
  } catch (const Failure&) {
    // Writing the JSON to stdout has failed, but the message is already on stderr.
  }
  return exit;
}

// If std::jthread or std::async cannot start a thread, the text of their exception is only that of EAGAIN.
std::string system_failure_text(const std::exception& error) {
  std::string text = error.what();
  if (text != std::generic_category().message(EAGAIN)) return text;
  return "could not start a thread (check the limit of processes: ulimit -u, or a container's pids.max): " + text;
}

int run_tool(int argc, char** argv, const Inherited& inherited) {
  CLI::App app("Leases (distributed locks) on Redis and Valkey.", "redlease");
  Context context(app, inherited);
  try {
    read_command_line(app, context, argc, argv);
    return context.action();
  } catch (const Failure& failure) {
    std::string message = failure.what();
    // A quorum reports the refusals of its servers with another exit status.
    if (failure.exit == number(Exit::denied) || message.contains("NOAUTH"))
      message = context.with_withheld_passwords(message);
    return report_failure(context, failure.code, message, failure.exit);
  } catch (const std::invalid_argument& refused) {
    return report_failure(context, "usage", with_flags(without_tool_prefix(refused.what())), number(Exit::usage));
  } catch (const LeaseLost& lost) {
    // `run` lost its lease before it could start the user's command.
    return report_failure(context, std::string(code_name(lost.code())), with_flags(lost.what()), number(Exit::lost));
  } catch (const std::exception& error) {
    // The system could not provide a process, a thread, a file descriptor or memory.
    return report_failure(context, "system_error", system_failure_text(error), number(Exit::unavailable));
  }
}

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
