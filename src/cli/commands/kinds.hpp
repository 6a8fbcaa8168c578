#pragma once
// The kinds of lease that `run` and `acquire` can hold: their options, and what the command is told about them.
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/context.hpp"
#include "redlease/guard.hpp"

namespace redlease::cli {

/// What the command line asks to hold.
struct Request {
  Target<Guard> target;
  std::vector<LeaseKey> keys;  ///< the target's names in the order of the command line, so KEY is the first
};

/// Adds KEY, --limit, --permits, --shared and, for `several_names`, --also. After parsing, the result returns the
/// request. It throws Failure if the options contradict each other, and std::invalid_argument for values that the
/// library refuses.
std::function<Request()> add_kind_options(CLI::App&, bool several_names);

/// The environment variables for names, tokens, fences and the slot.
std::map<std::string, std::string> lease_variables(const Request&, const Guard&);
/// Whether lease_variables() sets it for some kind of lease.
bool is_lease_variable(std::string_view name);

}  // namespace redlease::cli
