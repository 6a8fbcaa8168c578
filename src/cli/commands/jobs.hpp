#pragma once
// A job is work that runs once per period, and the server keeps a record of its last run. These functions format such
// records. The commands `ls` and `show` call them on the main thread.
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "cli/base/output.hpp"
#include "cli/input/context.hpp"
#include "cli/leases/job_status.hpp"
#include "redlease/once.hpp"

namespace redlease::cli {

/// The last run of each job, by name.
using Jobs = std::map<std::string, RunRecord>;

/// Formats the jobs as a table. The lines have no line ends, and are at most `width` columns wide unless `width` is 0.
std::vector<std::string> job_lines(const Jobs&, std::size_t width, const Screen&);

/// Returns the names of the jobs that are overdue, or whose last run failed or was interrupted. Control characters in
/// the names are escaped.
std::vector<std::string> troubled_jobs(const Jobs&);

/// Says how long ago a job succeeded, such as "3 d 4 h ago". If the server's clock is or was wrong, the result can also
/// be "2 h in the future".
std::string age_text(const JobStatus::Success&);

/// Returns the JSON fields that `ls` and `show` add to a lease if it belongs to a job. docs/tool.md describes them.
Json job_json(const RunRecord&);

}  // namespace redlease::cli
