#pragma once
// The error messages for an invalid command line, which read_command_line() and `help` use on the main thread. Unlike
// CLI11's own messages, they say what to do and do not repeat passwords.
#include <CLI/CLI.hpp>
#include <string>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// Says that `word` is not a command, and lists the commands.
std::string unknown_command(const CLI::App&, const std::string& word);
/// Explains what is wrong with the command line and which --help to read.
std::string usage_error(const CLI::App&, const CLI::ParseError&);

/// Returns the error for a `run` that lacks "--" before the user's command. It shows the corrected command line, or
/// names the stray word if a "--" comes later.
std::string unmarked_command(const CLI::App&, const Context&);
/// Throws Failure with Exit::usage if a server's URL with a password was given as a key, a label or the like. The tool
/// would print it, and store it at the server.
void reject_misplaced_url(const CLI::App&);
/// The error for a -h that seems to name a host, as it does in redis-cli.
std::string help_used_as_host(const CLI::App&);
/// The error for --help or --version on a line that also has a command to run.
std::string command_not_run(const std::string& option);
/// The error for an option whose value is missing, so that the next option has taken its place.
std::string option_as_value(const std::string& option, const std::string& value);

}  // namespace redlease::cli
