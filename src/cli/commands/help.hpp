#pragma once
// The tool's help texts. read_command_line() has CLI11 use them in place of its own format, on the main thread.
#include <CLI/CLI.hpp>

#include <string>

namespace redlease::cli {

/// Returns the text that --help prints. For the tool as a whole, that is the list of commands and an example, which fit
/// on a screen of 80 by 24. For one command, it is the usage line, the options, and the example that the command has
/// set as its CLI11 footer.
std::string help_text(const CLI::App&);

}  // namespace redlease::cli
