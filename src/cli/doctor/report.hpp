#pragma once
// Turns doctor's findings into text, JSON and an exit code. doctor.cpp calls these functions on the main thread, after
// all checks have run. group.hpp declares their counterparts for several servers.
#include <vector>

#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {

struct Report {
  std::vector<Finding> findings;  ///< in the order in which the checks ran
  /// Returns doctor's exit code. It is 2 if a check failed, or else 1 if there is a warning, or else 3 if an essential
  /// check has an unknown result, or else 0. Findings that the user has accepted with --accept do not count.
  int exit() const;
};

std::string_view name_of(Status);
/// Whether the check's result is unknown, and the check is essential: so important that this changes the exit code.
bool is_essential_unknown(const Finding&);
std::int64_t count(const Report&, Status);

/// Prints the report for people. The worst findings come last, so that they stay on the screen.
void print_report(const Report&, const Probe&);
/// Returns the report in the JSON format that docs/tool.md describes.
Json to_json(const Report&, const Probe&);

}  // namespace redlease::cli::doctor
