#pragma once
#include <CLI/CLI.hpp>
#include <string>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// The word, or "…" if it has a URL with a user, a password, or a query, which may hold one too.
std::string without_secret(const std::string& word);

/// Says that `word` is not a command, and lists the commands.
std::string unknown_command(const CLI::App&, const std::string& word);
/// Explains what is wrong with the command line and which --help to read.
std::string usage_error(const CLI::App&, const CLI::ParseError&);

/// The same if "--" is missing before the command of `run`.
std::string unmarked_command(const CLI::App&, const Context&);
/// The error for a -h that seems to name a host, as it does in redis-cli.
std::string help_used_as_host(const CLI::App&);
/// The error for --help or --version on a line that also has a command to run.
std::string command_not_run(const std::string& option);

}  // namespace redlease::cli
