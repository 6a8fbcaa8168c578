#pragma once
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/doctor/probe.hpp"
#include "cli/doctor/report.hpp"
#include "cli/input/exit_code.hpp"

namespace redlease::cli::doctor {

/// One of several servers that are examined together.
struct Member {
  std::unique_ptr<const Context> context;
  DoctorOptions options;
  std::unique_ptr<Probe> probe{};    ///< null: the server was not examined
  std::optional<Failure> failure{};  ///< why it could not be reached
  Report report{};
  bool grants{true};  ///< of a quorum: false once a check has found that it grants no leases now
};

/// The servers of a quorum, or the primaries of a cluster.
struct Group {
  const Context& context;
  const DoctorOptions& options;
  std::string title{};  ///< for people: "a quorum of 3 servers"
  std::vector<Member> members{};
  Report report{};  ///< what concerns the servers together

  /// All findings, of the servers too.
  Report all() const;
  /// Like Probe::advise(): `managed` is included if any of the servers may be managed.
  std::string advise(std::string_view own, std::string_view managed);
};

/// How many commands the ACLs of all servers refused.
std::size_t refusals(const Group&);

/// Prints the findings about the group, and those of its servers that are not ok. The parts with failures come last.
void print_report(const Group&);
/// The document of docs/tool.md.
Json to_json(const Group&);

}  // namespace redlease::cli::doctor
