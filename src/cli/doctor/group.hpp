#pragma once
// What doctor needs to examine several servers, as those of a quorum or a cluster. doctor.cpp first examines each
// Member on its own thread. When those threads have ended, the main thread checks the Group and prints the report.
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/base/exit_code.hpp"
#include "cli/doctor/probe.hpp"
#include "cli/doctor/report.hpp"

namespace redlease::cli::doctor {

/// One of several servers that are examined together.
struct Member {
  std::unique_ptr<const Context> context;
  DoctorOptions options;
  std::unique_ptr<Probe> probe{};    ///< null if the server was not examined
  std::optional<Failure> failure{};  ///< why the server could not be reached
  Report report{};
  bool grants{true};  ///< in a quorum, a check sets this to false if the server cannot grant leases now
};

/// The servers of a quorum, or the primaries of a cluster.
struct Group {
  const Context& context;
  const DoctorOptions& options;
  std::string title{};  ///< the report's heading, such as "a quorum of 3 servers"
  std::vector<Member> members{};
  Report report{};  ///< the findings that are not about a single server

  /// Returns the findings about the group, followed by those about each server.
  Report all() const;
  /// Returns the advice `own`, which is for people who run the servers themselves. If any server may belong to a
  /// managed service, the advice `managed` is put before it.
  std::string advise(std::string_view own, std::string_view managed);
};

/// How many commands the ACLs of all servers refused.
std::size_t refusals(const Group&);

/// Prints the findings about the group, and the problems of each server. The parts with failures come last.
void print_report(const Group&);
/// Returns the report in the JSON format that docs/tool.md describes.
Json to_json(const Group&);

}  // namespace redlease::cli::doctor
