#pragma once
// The jobs that ls lists.
#include <cstddef>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/terminal/output.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

/// The last run of each job, by name.
using Jobs = std::map<std::string, RunRecord>;

/// Reads the last runs of these names, until a stop is requested. Leaves out names that have none, and reports
/// malformed records on stderr. Throws Failure.
Jobs last_runs(const Client&, const std::set<std::string>& names, const std::stop_token&);

/// The table of jobs. The lines have no line ends and are at most `width` columns wide (0: any width).
std::vector<std::string> job_lines(const Jobs&, std::size_t width, const Screen&);

}  // namespace redlease::cli
