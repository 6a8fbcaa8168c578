#include "cli/commands/run_tool.hpp"

#include <CLI/CLI.hpp>

#include <cerrno>
#include <exception>
#include <stdexcept>
#include <string>
#include <system_error>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/commands/command_line.hpp"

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

}  // namespace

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

}  // namespace redlease::cli
