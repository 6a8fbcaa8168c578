#pragma once
// The kinds of lease that `run` can hold: their options, and what the command is told about them.
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "cli/input/context.hpp"
#include "redlease/guard_set.hpp"

namespace redlease::cli {

/// Adds KEY, --limit, --permits, --shared and --also. After parsing, the result returns the request, with its names in
/// the order of the command line. It throws Failure if the options contradict each other.
std::function<detail::Wanted()> add_kind_options(CLI::App&);

/// Requires that the name is among them.
const LeaseGuard& guard_for(const GuardSet<LeaseGuard>&, const LeaseKey&);

/// The environment variables for names, tokens, fences and the slot.
std::map<std::string, std::string> lease_variables(const detail::Wanted&, const GuardSet<LeaseGuard>&);
/// Whether lease_variables() sets it for some kind of lease.
bool is_lease_variable(std::string_view name);

}  // namespace redlease::cli
