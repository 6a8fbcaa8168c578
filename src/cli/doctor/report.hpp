#pragma once
#include <vector>

#include "cli/doctor/finding.hpp"
#include "cli/doctor/probe.hpp"

namespace redlease::cli::doctor {

struct Report {
  std::vector<Finding> findings;  ///< in the order of the table
  /// 2: a failure. 1: a warning that is not accepted. 3: neither, but something essential is unknown and not accepted.
  /// 0: none of these.
  int exit() const;
};

std::string_view name_of(Status);
/// Whether the check is essential and its result unknown.
bool is_blind_spot(const Finding&);
std::int64_t count(const Report&, Status);

/// Prints the report for people. The worst findings come last, so that they stay on the screen.
void print_report(const Report&, const Probe&);
/// The document of docs/tool.md.
Json to_json(const Report&, const Probe&);

}  // namespace redlease::cli::doctor
