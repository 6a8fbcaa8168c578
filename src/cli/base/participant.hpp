#pragma once
// Formats the name of a participant, which is a process that holds a lease or waits for it. All commands use these
// functions, so that a process has the same name everywhere. Any thread may call them.
#include <string>
#include <string_view>

namespace redlease::cli {

/// Returns "host:pid (label)", or "host:pid" if the label is empty. Control characters are escaped.
std::string participant(std::string_view host_and_pid, std::string_view label);

/// Converts the library's form "host:pid label" to "host:pid (label)". Text of any other form is only escaped.
std::string participant(std::string_view text);

}  // namespace redlease::cli
