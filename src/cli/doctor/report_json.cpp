// The report as JSON, in the schema of docs/tool.md.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/doctor/group.hpp"
#include "cli/doctor/report.hpp"

namespace redlease::cli::doctor {
namespace {

Json summary_json(const Report& report, std::size_t refusals) {
  return {{"fail", count(report, Status::fail)},
          {"warn", count(report, Status::warn)},
          {"unknown", count(report, Status::unknown)},
          {"ok", count(report, Status::ok)},
          {"essential_unknown", std::ranges::count_if(report.findings, is_essential_unknown)},
          {"refused_commands", refusals}};
}

Json checks_json(const Report& report) {
  Json checks = Json::array();
  for (const auto& [id, verdict, essential, accepted] : report.findings) {
    checks.push_back({{"id", id},
                      {"status", name_of(verdict.status)},
                      {"found", verdict.found},
                      {"risk", verdict.risk},
                      {"fix", verdict.fix},
                      {"essential", essential},
                      {"accepted", accepted}});
  }
  return checks;
}

}  // namespace

Json to_json(const Report& report, const Probe& probe) {
  return {{"server", probe.endpoint().display},
          {"ttl_ms", probe.options().ttl.count()},
          {"scratch_key", probe.scratch_key()},
          {"checks", checks_json(report)},
          {"wrong_server", probe.wrong_server.empty() ? Json() : Json(probe.wrong_server)},
          {"summary", summary_json(report, probe.refusals())},
          {"exit", report.exit()}};
}

Json to_json(const Group& group) {
  Json servers = Json::array();
  for (const Member& member : group.members) {
    if (member.probe) {
      servers.push_back(to_json(member.report, *member.probe));
    } else if (member.failure) {
      const Failure& failure = *member.failure;
      servers.push_back(
          {{"server", member.context->server()}, {"error", {{"code", failure.code}, {"message", failure.what()}}}});
    }
  }
  const Report all = group.all();
  Json document{{"server", group.context.server()}, {"ttl_ms", group.options.ttl.count()}};
  if (group.context.on_quorum()) document["quarantine_ms"] = group.context.quarantine().count();
  document["checks"] = checks_json(group.report);
  document["servers"] = std::move(servers);
  document["summary"] = summary_json(all, refusals(group));
  document["exit"] = all.exit();
  return document;
}

}  // namespace redlease::cli::doctor
