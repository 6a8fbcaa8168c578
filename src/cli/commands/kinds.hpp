#pragma once
// The commands `run` and `acquire` can hold a lease exclusively, as a reader, or as permits of a semaphore. This file
// has the options that choose the kind, and the environment variables that describe the lease to the user's command. It
// is used on the main thread.
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/input/context.hpp"
#include "redlease/guard.hpp"

namespace redlease::cli {

/// The names and the kind of lease that the command line asks for.
struct Request {
  Target<Guard> target;
  std::vector<LeaseKey> keys;  ///< the target's names in the order of the command line, so KEY is the first
};

/// Whether a command takes a single key, or accepts further keys with --also.
enum class KeyCount { one, several };

/// Adds KEY, --limit, --permits and --shared to a command, and --also if it takes several keys. Call the returned
/// function after parsing to get the Request. That function throws Failure if the options contradict each other, and
/// std::invalid_argument if the library refuses a value.
std::function<Request()> add_kind_options(CLI::App&, KeyCount);

/// Returns the environment variables in which `run` tells the user's command about its lease: the names, owner tokens
/// and fences, and for a semaphore the number of the permit (its slot).
std::map<std::string, std::string> lease_variables(const Request&, const Guard&);
/// Whether `name` is one of the environment variables that lease_variables() can return.
bool is_lease_variable(std::string_view name);

}  // namespace redlease::cli
