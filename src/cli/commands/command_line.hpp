#pragma once
// Parses the tool's command line with the CLI11 library. run_tool() calls this once, before any other thread is
// started.
#include <CLI/CLI.hpp>

#include "cli/input/context.hpp"

namespace redlease::cli {

/// Registers all commands and parses the arguments of main(). Afterwards, calling Context::action runs the command that
/// the user chose. Throws Failure with Exit::usage if the command line is invalid.
void read_command_line(CLI::App&, Context&, int argc, char** argv);

}  // namespace redlease::cli
