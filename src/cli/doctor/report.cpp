#include "cli/doctor/report.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>

#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/text.hpp"
#include "cli/doctor/group.hpp"
#include "cli/input/suggestions.hpp"

namespace redlease::cli::doctor {
namespace {

constexpr std::size_t id_column = 9, found_column = 34, advice_column = 15;

// Whether the finding makes doctor's exit code nonzero.
bool affects_exit_code(const Finding& finding) {
  const Status status = finding.verdict.status;
  if (status == Status::fail) return true;
  if (finding.accepted) return false;
  return status == Status::warn || is_essential_unknown(finding);
}

Tint tint_of(const Finding& finding) {
  if (is_essential_unknown(finding)) return Tint::warn;
  constexpr std::array tints{Tint::good, Tint::faint, Tint::warn, Tint::bad};
  return tints.at(static_cast<std::size_t>(finding.verdict.status));
}

// Wraps text that begins in this column, but only for a terminal, so that grep still finds whole findings.
std::string wrapped_at(std::size_t column, std::string_view text) {
  const Screen screen(STDOUT_FILENO);
  return wrapped(printable(text), column, screen.terminal ? static_cast<std::size_t>(screen.columns()) : 0) + "\n";
}

std::string line(std::string_view name, std::string_view text) {
  if (text.empty()) return "";
  return fmt::format("{:>{}}: {}", name, advice_column - 2, wrapped_at(advice_column, text));
}

std::string described(const Finding& finding, const Screen& screen) {
  const auto& [status, found, risk, fix, rule] = finding.verdict;
  std::string out = screen.tinted(tint_of(finding), fmt::format("{:<{}}", name_of(status), id_column));
  out += fmt::format("{:<{}} ", finding.id, found_column - id_column - 1);
  out += wrapped_at(found_column, found + (finding.accepted && status != Status::ok ? " (accepted)" : ""));
  // The risk of a harmless finding appears only in the JSON.
  if (status == Status::ok || (status == Status::unknown && !finding.essential)) return out;
  out += line("risk", risk);
  // If the fix is to add an ACL rule, it is left out here, because missing_rules() suggests one command for all rules.
  if (rule.empty()) out += line("fix", fix);
  return status == Status::unknown ? out : "\n" + out;
}

using Shown = std::vector<const Finding*>;

// Returns the findings to print. With --quiet, these are only the ones that affect the exit code.
Shown shown_of(const Report& report, bool quiet) {
  Shown shown;
  for (const Finding& finding : report.findings) {
    if (!quiet || affects_exit_code(finding)) shown.push_back(&finding);
  }
  return shown;
}

// Formats the findings that have this status. If `essential` is given, Finding::essential must match it as well.
std::string lines_of(const Shown& shown, Status status, std::optional<bool> essential = {}) {
  const Screen screen(STDOUT_FILENO);
  std::string out;
  for (const Finding* finding : shown) {
    if (finding->verdict.status == status && finding->essential == essential.value_or(finding->essential)) {
      out += described(*finding, screen);
    }
  }
  return out;
}

// Formats the findings with the worst ones last, where they stay on the screen. The text `fixes_for_unknown` is put
// after the findings whose status is `unknown`.
std::string findings_text(const Shown& shown, const std::string& fixes_for_unknown = {}) {
  return lines_of(shown, Status::ok) + lines_of(shown, Status::unknown, /*essential=*/false) +
         lines_of(shown, Status::unknown, /*essential=*/true) + fixes_for_unknown + lines_of(shown, Status::warn) +
         lines_of(shown, Status::fail);
}

Status worst_of(const Shown& shown) {
  Status worst = Status::ok;
  for (const Finding* finding : shown) worst = std::max(worst, finding->verdict.status);
  return worst;
}

using Probes = std::vector<const Probe*>;

// Says in one line how to allow all the checks which these servers have denied.
std::string missing_rules(const Shown& shown, const Probes& probes) {
  if (std::ranges::all_of(shown, [](const Finding* finding) { return finding->verdict.rule.empty(); })) return "";
  std::set<std::string> rules;
  for (const Probe* probe : probes) rules.insert(probe->missing_rules().begin(), probe->missing_rules().end());
  if (rules.contains("+info")) rules.erase("+role");  // INFO reports the role as well
  return line("fix", probes.front()->advise_rules(rules));
}

// Suggests a command line with --accept for the checks whose unknown results make doctor's exit code nonzero.
std::string how_to_accept(const Shown& shown, const Context& context, const DoctorOptions& options) {
  std::vector<std::string_view> open;
  for (const Finding* finding : shown) {
    // lease.cycle is left out of the suggestion, because it is the only check that shows whether leases work at all.
    if (!is_essential_unknown(*finding) || !affects_exit_code(*finding) || finding->id == "lease.cycle") continue;
    if (std::ranges::find(open, finding->id) == open.end()) open.push_back(finding->id);
  }
  if (open.empty()) return "";
  std::vector<std::string> words = options.given;
  words.insert(words.end(), {"--accept", fmt::format("{}", fmt::join(open, ","))});
  return line("fix", fmt::format("once you have checked these another way: `{}`", command_line(context, words)));
}

void add_paragraph(std::string& out, std::string_view text) {
  if (text.empty()) return;
  if (text.starts_with('\n')) text.remove_prefix(1);
  if (!out.empty()) out += "\n";
  out += text;
}

bool suggests_server_commands(const Shown& shown) {
  return std::ranges::any_of(shown, [](const Finding* finding) {
    const std::string& fix = finding->verdict.fix;
    const auto command = fix.find('`');
    return finding->verdict.status != Status::ok && command != fix.npos &&
           !fix.substr(command).starts_with("`redlease");
  });
}

// Says where to type the server commands that the fixes suggest, if they suggest any.
std::string how_to_reach(const Shown& shown, const Probes& probes) {
  if (!suggests_server_commands(shown)) return "";
  const Probe& probe = *probes.front();
  const bool fails_over = !probe.endpoint().sentinels.empty() || probe.options().cluster != nullptr;
  const bool is_one = probes.size() == 1;
  std::string text =
      fmt::format("Run server commands in `{}`{}, as an admin user.", server_shell(probe.context(), probe.server()),
                  is_one ? "" : " and likewise on the others");
  if (fails_over) text += fmt::format(" {} replicas need the same settings for a failover.", is_one ? "Its" : "Their");
  if (probe.may_be_managed()) {
    text += " A managed service may refuse them. There, add ACL rules to the user in your provider's console.";
  }
  return wrapped_at(0, text);
}

// A part of the report on a quorum or cluster. It holds all problems that were found on exactly the same set of
// servers, so that each problem is printed once rather than for every server.
struct Section {
  std::vector<std::size_t> at;  // the servers, as indexes into Group::members
  Shown shown;
};

std::vector<Section> sections_of(const Group& group) {
  struct Same {
    const Finding* finding;
    std::vector<std::size_t> at;
  };
  std::vector<Same> all;
  for (std::size_t i = 0; i < group.members.size(); ++i) {
    for (const Finding* finding : shown_of(group.members[i].report, group.context.quiet())) {
      if (finding->verdict.status == Status::ok) continue;
      const auto same = std::ranges::find_if(all, [&](const Same& other) {
        return other.finding->id == finding->id && other.finding->verdict == finding->verdict;
      });
      if (same == all.end()) {
        all.push_back({finding, {i}});
      } else {
        same->at.push_back(i);
      }
    }
  }
  std::vector<Section> sections;
  for (const auto& [finding, at] : all) {
    const auto known = std::ranges::find(sections, at, &Section::at);
    if (known == sections.end()) {
      sections.push_back({at, {finding}});
    } else {
      known->shown.push_back(finding);
    }
  }
  // The sections that concern the most servers come first.
  std::ranges::stable_sort(sections, std::greater(), [](const Section& section) { return section.at.size(); });
  return sections;
}

// Lists the servers with these indexes, as in "redis://a:6379/0, redis://b:6379/0".
std::string names_of(const Group& group, const std::vector<std::size_t>& members) {
  std::vector<std::string> names;
  for (const std::size_t i : members) names.push_back(group.members[i].context->server());
  return listed(names);
}

std::string summary(const Report& report, std::size_t refusals, std::string_view wrong_server = {}) {
  std::string out = fmt::format("{}, {}, {} unknown, {} ok", counted(count(report, Status::fail), "failure"),
                                counted(count(report, Status::warn), "warning"), count(report, Status::unknown),
                                count(report, Status::ok));
  if (const auto open = std::ranges::count_if(report.findings, is_essential_unknown); open > 0) {
    out += fmt::format("; {} of the unknown checks {} essential", open, open == 1 ? "is" : "are");
  }
  if (!wrong_server.empty()) {
    out += fmt::format("; the other checks were skipped, since this server cannot grant leases ({})", wrong_server);
  }
  if (refusals > 0) {
    out += fmt::format("; {} left an entry in the server's ACL LOG",
                       counted(static_cast<std::int64_t>(refusals), "refused command"));
  }
  Names failed;
  for (const Finding& finding : report.findings) {
    if (finding.verdict.status != Status::fail || std::ranges::find(failed, finding.id) != failed.end()) continue;
    failed.emplace_back(finding.id);
  }
  return wrapped_at(0, out) + (failed.empty() ? "" : wrapped_at(0, "Failed: " + listed(failed)));
}

}  // namespace

std::string_view name_of(Status status) {
  constexpr std::array<std::string_view, 4> names{"ok", "unknown", "warn", "fail"};
  return names.at(static_cast<std::size_t>(status));
}

bool is_essential_unknown(const Finding& finding) {
  return finding.essential && finding.verdict.status == Status::unknown;
}

std::int64_t count(const Report& report, Status status) {
  return std::ranges::count_if(report.findings,
                               [&](const Finding& finding) { return finding.verdict.status == status; });
}

std::size_t refusals(const Group& group) {
  std::size_t sum = 0;
  for (const Member& member : group.members) sum += member.probe ? member.probe->refusals() : 0;
  return sum;
}

int Report::exit() const {
  int exit = 0;
  for (const Finding& finding : findings) {
    if (!affects_exit_code(finding)) continue;
    if (finding.verdict.status == Status::fail) return 2;
    if (finding.verdict.status == Status::warn) exit = 1;
    if (exit == 0) exit = 3;
  }
  return exit;
}

void print_report(const Report& report, const Probe& probe) {
  const bool quiet = probe.context().quiet();
  std::string out;
  if (!quiet) {
    out += fmt::format("{}, ttl {}, scratch key {}\n", probe.endpoint().display, show(probe.options().ttl),
                       printable(probe.scratch_key()));
  }
  const Shown shown = shown_of(report, quiet);
  const std::string fixes = missing_rules(shown, {&probe}) + how_to_accept(shown, probe.context(), probe.options());
  add_paragraph(out, findings_text(shown, fixes));
  add_paragraph(out, how_to_reach(shown, {&probe}));
  if (!quiet) add_paragraph(out, summary(report, probe.refusals(), probe.wrong_server));
  print(out);
}

Report Group::all() const {
  Report all = report;
  for (const Member& member : members) {
    all.findings.insert(all.findings.end(), member.report.findings.begin(), member.report.findings.end());
  }
  return all;
}

std::string Group::advise(std::string_view own, std::string_view managed) {
  for (const Member& member : members) {
    if (member.probe && member.probe->may_be_managed()) return member.probe->advise(own, managed);
  }
  return std::string(own);
}

void print_report(const Group& group) {
  const bool quiet = group.context.quiet();
  std::string out;
  if (!quiet) out += fmt::format("{}, ttl {}\n", group.title, show(group.options.ttl));
  Shown all = shown_of(group.report, quiet);
  std::multimap<Status, std::string> parts{{worst_of(all), findings_text(all)}};  // printed from best to worst
  // The servers to list as ok. Those that were not examined are left out, since the group's findings cover them.
  std::vector<std::size_t> healthy;
  for (std::size_t i = 0; i < group.members.size(); ++i) {
    if (group.members[i].probe) healthy.push_back(i);
  }
  for (const auto& [at, shown] : sections_of(group)) {
    Probes probes;
    for (const std::size_t i : at) {
      probes.push_back(group.members[i].probe.get());
      std::erase(healthy, i);
    }
    all.insert(all.end(), shown.begin(), shown.end());
    std::string text = findings_text(shown, missing_rules(shown, probes));
    text.insert(0, names_of(group, at) + (text.starts_with('\n') ? "" : "\n"));
    add_paragraph(text, how_to_reach(shown, probes));
    parts.emplace(worst_of(shown), std::move(text));
  }
  if (!quiet && !healthy.empty()) parts.emplace(Status::ok, names_of(group, healthy) + ": ok\n");
  for (const auto& [worst, text] : parts) add_paragraph(out, text);
  add_paragraph(out, how_to_accept(all, group.context, group.options));
  if (!quiet) add_paragraph(out, summary(group.all(), refusals(group)));
  print(out);
}

}  // namespace redlease::cli::doctor
