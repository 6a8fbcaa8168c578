#pragma once
// What main() calls, on the main thread and before any other is started.
#include "cli/base/inherited.hpp"

namespace redlease::cli {

/// Parses the command line, runs the chosen command, and returns the exit code. It prints the message of a failure.
int run_tool(int argc, char** argv, const Inherited&);

}  // namespace redlease::cli
