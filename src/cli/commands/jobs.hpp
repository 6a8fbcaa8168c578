#pragma once
// What ls and show say about jobs.
#include <cstddef>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/input/context.hpp"
#include "cli/leases/job_status.hpp"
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

/// The names of the jobs that are overdue, or whose last run has failed or was interrupted. Safe to show on a terminal.
std::vector<std::string> troubled_jobs(const Jobs&);

/// "3 d 4 h ago", or "2 h in the future" if the server's clock is or was wrong.
std::string age_text(const JobStatus::Success&);

/// The fields that a job adds to its lease, in the schema of docs/tool.md.
Json job_json(const RunRecord&);

}  // namespace redlease::cli
