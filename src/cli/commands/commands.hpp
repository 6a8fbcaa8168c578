#pragma once
// The commands of the tool. read_command_line() calls all of these functions on the main thread. Each one registers a
// command and its options with CLI11, and a callback that sets Context::action if the user chooses that command.
#include "cli/input/context.hpp"

namespace redlease::cli {

void add_run(CLI::App&, Context&);
void add_acquire(CLI::App&, Context&);
void add_renew(CLI::App&, Context&);
void add_release(CLI::App&, Context&);
void add_show(CLI::App&, Context&);
void add_ls(CLI::App&, Context&);
void add_wait(CLI::App&, Context&);
void add_break(CLI::App&, Context&);
void add_reset(CLI::App&, Context&);
void add_watch(CLI::App&, Context&);
void add_trace(CLI::App&, Context&);
void add_bench(CLI::App&, Context&);
void add_help(CLI::App&, Context&);

}  // namespace redlease::cli
