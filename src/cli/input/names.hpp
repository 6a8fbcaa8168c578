#pragma once
// A name with a character that nobody sees, such as the CR of a script with CRLF line ends, is another lease than the
// one that the user means. read_command_line() has the names checked for that, on the main thread.
#include "cli/input/context.hpp"

namespace redlease::cli {

/// Throws Failure with Exit::usage if a name, a pattern or the prefix of the parsed command line has stray characters.
/// `show`, `release` and `break` only remark on those in a name, because they must reach a lease that does have them.
void check_names(const CLI::App&, const Context&);

}  // namespace redlease::cli
