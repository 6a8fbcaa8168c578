// The command `doctor`, which checks whether a deployment is safe for leases. This file reads its options, chooses the
// checks and runs them. Doctor changes no settings. It writes only the keys of a test lease, and removes them again.
#include "cli/doctor/doctor.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <future>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/doctor/cluster.hpp"
#include "cli/doctor/probe.hpp"
#include "cli/doctor/quorum.hpp"
#include "cli/doctor/report.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/input/server_url.hpp"
#include "cli/input/suggestions.hpp"
#include "cli/view/status_line.hpp"
#include "redlease/options.hpp"

namespace redlease::cli {
namespace doctor {
namespace {

std::vector<Check> joined(std::initializer_list<std::span<const Check>> groups) {
  std::vector<Check> all;
  for (const auto group : groups) all.insert(all.end(), group.begin(), group.end());
  return all;
}

// Some checks apply only with --node, with sentinels or on a cluster. This says which of them to include.
struct OptionalChecks {
  bool nodes;
  bool sentinels;
  bool cluster;
};

std::vector<Check> checks_of_server(OptionalChecks with) {
  constexpr std::span<const Check> none;
  const std::span<const Check> sentinels = with.sentinels ? sentinel_checks() : none;
  const std::span<const Check> nodes = with.nodes ? node_checks() : none;
  const std::span<const Check> cluster_permissions = with.cluster ? cluster_permission_checks() : none;
  return joined({topology_checks(), memory_checks(), durability_checks(), replica_checks(), sentinels, nodes,
                 permission_checks(), cluster_permissions, lease_checks(), key_checks(), clock_checks()});
}

// Whether a value of --accept names this check, either by its id ("memory.policy") or by its group ("memory").
bool names_check(std::string_view id, std::string_view accepted) {
  return id == accepted || (id.starts_with(accepted) && id.substr(accepted.size()).starts_with('.'));
}

// Throws if the URL of a --node is invalid. That server gets the password and the TLS options of --url, so it must not
// be reached over the network without TLS if --url uses TLS.
void validate_node(const Context& context, const std::string& url) {
  const Endpoint node = parse_endpoint(url);
  if (node.kind == Endpoint::Kind::unix_socket) return;
  if (const auto mistake = validate_url(url, {.tls = context.client_options().tls}))
    throw Failure(Exit::usage, "usage", "--node: " + with_flags(without_tool_prefix(*mistake)));
  if (node.kind == Endpoint::Kind::tcp && parse_endpoint(context.url_with_login()).kind == Endpoint::Kind::tls) {
    throw Failure(Exit::usage, "usage",
                  fmt::format("--node: --url uses TLS, but the connection to {} would not be encrypted. Use a URL with "
                              "rediss://",
                              node.display));
  }
}

// Throws a usage error if a value of --accept names no check.
void validate_accepted(const std::vector<std::string>& accepted) {
  std::vector<std::string_view> ids;
  // Leave out the check for --node. It has the same id as one of the quorum's checks, so that id would be listed twice.
  const std::vector<Check> of_server = checks_of_server({.nodes = false, .sentinels = true, .cluster = true});
  for (const Check& check : joined({of_server, host_checks()})) ids.push_back(check.id);
  for (const auto& check : quorum_checks()) ids.push_back(check.id);
  for (const auto& check : cluster_checks()) ids.push_back(check.id);
  for (const std::string& name : accepted) {
    if (std::ranges::any_of(ids, [&](std::string_view id) { return names_check(id, name); })) continue;
    throw Failure(
        Exit::usage, "usage",
        fmt::format("--accept: '{}' is not a check. The checks are {}", without_secret(name), fmt::join(ids, ", ")));
  }
}

Finding finding_of(std::string_view id, std::string_view risk_if_unknown, Verdict verdict,
                   const DoctorOptions& options) {
  if (verdict.status == Status::unknown && verdict.risk.empty()) verdict.risk = risk_if_unknown;
  const auto accepts = [&](const std::string& name) { return names_check(id, name); };
  const bool accepted = verdict.status != Status::fail && std::ranges::any_of(options.accepted, accepts);
  return {id, std::move(verdict), !risk_if_unknown.empty(), accepted};
}

// These checks are skipped for the servers of a quorum. A quorum has no queue and no guarded writes. A quorum also
// tolerates a server that loses its leases in a restart, because it ignores that server for a while (the quarantine).
// The check quorum.persistence covers that case instead.
constexpr std::array<std::string_view, 5> not_at_quorums{"acl.queue", "durability.persistence", "durability.restart",
                                                         "lease.handover", "lease.update"};

Report examined(Probe& probe, const StopOnSignal& signals, StatusLine* progress) {
  const DoctorOptions& options = probe.options();
  std::vector<Check> of_server = checks_of_server({.nodes = !options.nodes.empty(),
                                                   .sentinels = !probe.endpoint().sentinels.empty(),
                                                   .cluster = options.cluster != nullptr});
  if (options.in_quorum) {
    std::erase_if(of_server, [](const Check& check) {
      return std::ranges::find(not_at_quorums, check.id) != not_at_quorums.end();
    });
  }
  const std::span<const Check> of_host = options.server_only ? std::span<const Check>() : host_checks();
  const std::size_t all = of_server.size() + of_host.size();
  Report report;
  const auto run_check = [&](const Check& check, bool in_time) {
    if (signals.signal() != 0) return;
    if (progress != nullptr) {
      progress->draw(fmt::format("checking {} ({} of {})", check.id, report.findings.size() + 1, all));
    }
    Verdict verdict = in_time ? check.run(probe)
                              : unknown(fmt::format("not checked: the --limit of {} was reached", show(options.limit)));
    report.findings.push_back(finding_of(check.id, check.risk_if_unknown, std::move(verdict), options));
  };
  for (const Check& check : of_server) {
    if (probe.wrong_server.empty()) run_check(check, /*in_time=*/probe.left() > Millis(0));
  }
  for (const Check& check : of_host) run_check(check, /*in_time=*/true);
  return report;
}

// Runs the single-server checks on all members of the group at the same time, with a thread for each.
void examine_members(Group& group, const StopOnSignal& signals) {
  std::vector<std::future<void>> results;
  for (Member& member : group.members) {
    results.push_back(std::async(std::launch::async, [&] {
      // Skip a cluster's primary for which no test lease could be named, because all names with the user's prefix hash
      // to the slots of other nodes.
      if (member.options.cluster != nullptr && member.options.scratch_key.empty()) return;
      member.probe = std::make_unique<Probe>(*member.context, member.options, signals.token());
      member.report = examined(*member.probe, signals, nullptr);
    }));
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    try {
      results[i].get();
    } catch (const Failure& failure) {
      if (failure.exit == number(Exit::usage)) throw;
      group.members[i].failure = failure;
    }
  }
}

// Runs the checks that judge the servers of a group together, and then the checks of this host.
template <class Servers>
void examine_together(Servers& group, std::span<const CheckOf<Servers>> checks) {
  std::vector<Finding>& findings = group.report.findings;
  for (const CheckOf<Servers>& check : checks) {
    findings.push_back(finding_of(check.id, check.risk_if_unknown, check.run(group), group.options));
  }
  const auto reached =
      std::ranges::find_if(group.members, [](const Member& member) { return member.probe != nullptr; });
  if (group.options.server_only || reached == group.members.end()) return;
  for (const Check& check : host_checks()) {
    findings.push_back(finding_of(check.id, check.risk_if_unknown, check.run(*reached->probe), group.options));
  }
}

// Runs all checks for a quorum. If no server can be reached, this throws the Failure of the first one.
void examine(Quorum& quorum, const StopOnSignal& signals) {
  DoctorOptions each = quorum.options;
  each.in_quorum = true;
  each.server_only = true;
  for (auto& server : quorum.context.members()) quorum.members.push_back({std::move(server), each});
  quorum.title = fmt::format("a quorum of {} servers", quorum.members.size());
  examine_members(quorum, signals);
  if (std::ranges::all_of(quorum.members, [](const Member& member) { return member.failure.has_value(); })) {
    throw *std::move(quorum.members.front().failure);
  }
  examine_together(quorum, quorum_checks());
}

void examine(Cluster& cluster, const StopOnSignal& signals) {
  explore(cluster, signals.token());
  examine_members(cluster, signals);
  examine_together(cluster, cluster_checks());
}

template <class... Examined>
int print_result(const Context& context, const Report& report, const Examined&... examined) {
  if (context.json()) {
    print_json(to_json(examined...));
  } else {
    print_report(examined...);
  }
  return report.exit();
}

int run(const Context& context, const DoctorOptions& options) {
  LeaseOptions lease{.ttl = options.ttl};
  if (options.op_timeout > Millis(0)) lease.op_timeout = options.op_timeout;
  if (const auto wrong = validate(lease))
    throw Failure(Exit::usage, "usage", with_flags("LeaseOptions::" + std::string(*wrong)));
  if (options.limit < Millis(1'000)) throw Failure(Exit::usage, "usage", "--limit must be at least 1s");
  if ((context.on_quorum() || context.on_cluster()) && !options.nodes.empty()) {
    throw Failure(Exit::usage, "usage", "--node cannot be used with a quorum or cluster URL");
  }
  for (const std::string& node : options.nodes) validate_node(context, node);
  validate_accepted(options.accepted);
  const StopOnSignal signals;
  std::optional<StatusLine> progress;
  if (!context.quiet()) progress.emplace().draw("connecting to " + context.server());
  const auto end = [&] {
    progress.reset();
    if (signals.signal() != 0) throw interrupted(signals.signal(), "while checking " + context.server());
  };
  const auto examined_together = [&](auto group) {
    examine(group, signals);
    end();
    return print_result(context, group.all(), static_cast<const Group&>(group));
  };
  if (context.on_quorum()) return examined_together(Quorum{{context, options}});
  if (context.on_cluster()) return examined_together(Cluster{{context, options}});
  Probe probe(context, options, signals.token());
  const Report report = examined(probe, signals, progress ? &*progress : nullptr);
  end();
  return print_result(context, report, report, probe);
}

}  // namespace
}  // namespace doctor

void add_doctor(CLI::App& app, Context& context) {
  auto options = std::make_shared<doctor::DoctorOptions>();
  CLI::App* command = app.add_subcommand("doctor", "Check whether the server is safe for leases, and suggest fixes");
  command->footer("redlease doctor --url redis://db1 --ttl 1m");
  add_duration(*command, "--ttl", options->ttl, "The ttl that your leases use; default 30s");
  add_duration(*command, "--limit", options->limit, "The timeout for all checks together; default 30s");
  command
      ->add_option("--accept", options->accepted,
                   "Ignore warnings and unknown results of these checks (memory.policy) or groups (memory)")
      ->delimiter(',')
      ->type_name("CHECK,...");
  command->add_option("--scratch-key", options->scratch_key, "An unused name for the test lease; default a random one")
      ->type_name("KEY");
  command->add_option("--node", options->nodes, "Another server that must be independent of this one; repeatable")
      ->type_name("URL");
  command->add_flag("--server-only", options->server_only, "Skip the checks of this host");
  command->callback([&context, options, command] {
    options->op_timeout = context.op_timeout().value_or(Millis(0));
    options->given = given_words(*command);
    context.action = [&context, options] { return doctor::run(context, *options); };
  });
}

}  // namespace redlease::cli
