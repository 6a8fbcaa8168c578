#pragma once
#include <map>
#include <string>
#include <vector>

#include "cli/input/context.hpp"
#include "cli/terminal/output.hpp"

namespace redlease::cli {

/// The table of leases that ls and watch show, by name, with a row per holder. The lines have no line ends and are at
/// most `width` columns wide (0: any width).
std::vector<std::string> lease_lines(const std::map<std::string, LeaseInfo>&, std::size_t width, const Screen&);

}  // namespace redlease::cli
