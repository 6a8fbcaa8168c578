#pragma once
// The command `doctor`, which checks whether a server is fit for leases. This is the only header of its folder that the
// rest of the tool includes.
#include "cli/input/context.hpp"

namespace redlease::cli {

/// Registers the command with CLI11, as the functions of commands/commands.hpp do for the other commands.
void add_doctor(CLI::App&, Context&);

}  // namespace redlease::cli
