// The checks quorum.*, which judge the servers of a quorum together.
#include "cli/doctor/quorum.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>

#include "cli/base/quantity.hpp"
#include "cli/doctor/independence.hpp"

namespace redlease::cli::doctor {
namespace {

using namespace std::chrono_literals;
std::string which_servers(const Names& names, const Quorum& quorum) {
  return names.size() == quorum.members.size() ? "every server" : listed(names);
}

std::string risk_of_more_failures(std::size_t reachable, std::size_t needed) {
  if (reachable < needed) return "without a majority no lease is granted or renewed";
  if (reachable == needed) return "if one more fails, no lease is granted or renewed";
  return fmt::format("only {} more may fail", reachable - needed);
}

Verdict servers(Quorum& quorum) {
  Names reasons;
  for (Member& member : quorum.members) {
    if (member.probe) continue;
    member.grants = false;
    reasons.emplace_back(member.failure->what());
  }
  const std::size_t all = quorum.members.size(), up = all - reasons.size();
  if (reasons.empty()) return ok(fmt::format("all {} can be reached", all));
  return warn(fmt::format("{} of {} cannot be reached: {}", reasons.size(), all, fmt::join(reasons, "; ")),
              risk_of_more_failures(up, quorum.majority()),
              "bring them back, or fix the network between them and this host");
}

Verdict info(Quorum& quorum) {
  Names silent, rules;
  for (Member& member : quorum.members) {
    if (!member.probe || member.probe->info("run_id")) continue;
    silent.push_back(fmt::format("{} ({})", member.context->server(), member.probe->last_error()));
    rules.push_back(fmt::format("`ACL SETUSER {} +info`", member.context->user()));
    if (quorum.context.quarantine() != 0ms) member.grants = false;
  }
  if (silent.empty()) return ok("every server reports its uptime");
  std::ranges::sort(rules);
  rules.erase(std::ranges::unique(rules).begin(), rules.end());
  const std::string found = "no run_id and uptime from " + listed(silent);
  if (quorum.context.quarantine() == 0ms) return unknown(found + ", which are not needed without a quarantine");
  return warn(found, "clients cannot see whether such a server has restarted and lost its leases, so it has no vote",
              listed(rules) + " at these servers");
}

Verdict independence(Quorum& quorum) {
  std::vector<Identity> known;
  std::map<std::string, std::vector<Member*>> by_run;
  std::string last_error;
  for (Member& member : quorum.members) {
    if (!member.probe) continue;
    auto one = identity(member.context->server(), member.probe->info());
    if (!one) {
      last_error = member.context->server() + " does not report its run id";
      continue;
    }
    if (one->replica) member.grants = false;
    by_run[one->run_id].push_back(&member);
    known.push_back(*std::move(one));
  }
  for (const auto& [run, members] : by_run) {
    if (members.size() == 1) continue;
    for (Member* const member : members) member->grants = false;
  }
  Verdict verdict = independent(known, last_error);
  if (verdict.status == Status::ok) verdict.found = "no two URLs lead to one server, and none replicates another";
  return verdict;
}

Verdict hosts(Quorum& quorum) {
  std::vector<ServerConfig> servers;
  for (const Member& member : quorum.members) servers.push_back(server_config(*member.context));
  const auto [host, colocated] = largest_host_group(servers);
  if (colocated.size() == 1) return ok("every server has its own address");
  const std::size_t may_fail = quorum.members.size() - quorum.majority();
  const std::string which = colocated.size() < quorum.members.size() ? ": " + listed(colocated) : "";
  return warn(
      fmt::format("{} of {} are on {}{}", colocated.size(), quorum.members.size(), host, which),
      colocated.size() > may_fail
          ? "if that host fails, no lease is granted or renewed"
          : fmt::format("if that host fails, {} of the {} servers that may fail are gone", colocated.size(), may_fail),
      "run each server on a separate host, with its own disk and power supply");
}

// The quarantine makes up for whatever a server loses in a restart, so the servers need to be durable only without it.
Verdict persistence(Quorum& quorum) {
  if (const Millis quarantine = quorum.context.quarantine(); quarantine != 0ms) {
    return ok(fmt::format(
        "the servers need not be durable, since each grants nothing for {} after a restart (the quarantine)",
        show(quarantine)));
  }
  Names forget, silent, settings;
  // The advice is worded for one of the servers that may lose leases. A server that denies CONFIG is preferred, so that
  // the advice works for all of them.
  Probe* forgetful = nullptr;
  Verdict why = ok("");
  for (const Member& member : quorum.members) {
    if (!member.probe) continue;
    const std::optional<Names> missing = member.probe->missing_for_durability();
    if (!missing) {
      silent.push_back(member.context->server());
      why = member.probe->unknown();
    } else if (!missing->empty()) {
      forget.push_back(member.context->server());
      for (const std::string& setting : *missing) {
        if (std::ranges::find(settings, setting) == settings.end()) settings.push_back(setting);
      }
      if (forgetful == nullptr || !member.probe->config("appendonly")) forgetful = member.probe.get();
    }
  }
  if (forget.empty() && silent.empty()) {
    return ok("every server is durable, so they need no quarantine as long as each restarts with its data");
  }
  if (forgetful == nullptr) {
    why.found =
        fmt::format("unknown whether a restart loses leases at {}: {}", which_servers(silent, quorum), why.found);
    // If Verdict::rule is set, the report omits the verdict's own fix. This fix must be printed, so clear the rule.
    why.rule.clear();
    return why;
  }
  std::string fix = "use a --quarantine (ClientOptions::quarantine) of at least the ttl on all clients";
  // Suggest syncing every write only if the server allows CONFIG GET. Otherwise it may be a managed service, which
  // rarely offers that, and doctor would be unable to confirm the change.
  if (forgetful->config("appendonly")) fix += "; or, on these servers, " + forgetful->advise_settings(settings);
  return fail(
      fmt::format("a restart may lose leases at {}, and the quarantine is 0", which_servers(forget, quorum)),
      "a server that has lost a lease grants it again at once: with two such servers, or one and a failure, there "
      "are two holders",
      fix);
}

Verdict quarantine(Quorum& quorum) {
  const Millis quarantine = quorum.context.quarantine();
  if (quarantine == 0ms) return ok("off");
  if (quorum.options.ttl > quarantine) {
    return fail(fmt::format("{}, and the ttl is {}", show(quarantine), show(quorum.options.ttl)),
                "leases that last longer than the quarantine are refused",
                "use a longer --quarantine (ClientOptions::quarantine), the same on all clients, or a shorter ttl");
  }
  Names waiting;
  Millis longest{0};
  for (Member& member : quorum.members) {
    const auto uptime = member.probe ? member.probe->number("uptime_in_seconds") : std::nullopt;
    if (!uptime || std::chrono::seconds(*uptime) >= quarantine) continue;
    member.grants = false;
    waiting.push_back(fmt::format("{} (up for {})", member.context->server(), show(std::chrono::seconds(*uptime))));
    longest = std::max<Millis>(longest, quarantine - std::chrono::seconds(*uptime));
  }
  if (waiting.empty()) return ok(fmt::format("{}, and no server is in quarantine", show(quarantine)));
  return warn(fmt::format("{}, and still in effect for {}", show(quarantine), listed(waiting)),
              "these servers may have lost leases that are still held, so they grant nothing yet",
              fmt::format("wait another {}", show(std::chrono::ceil<std::chrono::seconds>(longest))));
}

Verdict clocks(Quorum& quorum) {
  struct Clock {
    std::string server;
    std::int64_t time;   // the server's time minus this host's LeaseClock, in microseconds
    std::int64_t error;  // how far `time` may be off: half a round trip
  };
  std::vector<Clock> clocks;
  for (const Member& member : quorum.members) {
    const auto sample = member.probe ? member.probe->first_time() : std::nullopt;
    if (!sample) continue;
    const auto micros = [](auto d) { return std::chrono::duration_cast<std::chrono::microseconds>(d).count(); };
    const std::int64_t error = micros(sample->round_trip()) / 2;
    const std::int64_t here = micros(sample->before.time_since_epoch()) + error;
    clocks.push_back({member.context->server(), sample->server - here, error});
  }
  if (clocks.size() < 2) return unknown("fewer than two servers report their time");
  const auto [slow, fast] = std::ranges::minmax_element(clocks, {}, &Clock::time);
  const auto ahead = [&, first = slow->time](const Clock& clock) { return Millis((clock.time - first) / 1'000); };
  const std::string spread = show(ahead(*fast));
  if (ahead(*fast) - Millis((slow->error + fast->error) / 1'000) <= 1'000ms) return ok("at most " + spread + " apart");
  Names each;
  for (const Clock& clock : clocks) {
    if (&clock != &*slow) each.push_back(fmt::format("{} by {}", clock.server, show(ahead(clock))));
  }
  const std::string found = fmt::format("{} apart: ahead of {} are {}", spread, slow->server, listed(each));
  const std::string fix =
      quorum.advise("run chrony or ntpd on all of them, set to slew the clock and never step it while the server runs",
                    "report the difference to your provider");
  if (ahead(*fast) >= quorum.context.fence_retention()) {
    return fail(
        found,
        "that is more than --fence-retention (ClientOptions::fence_retention), so fencing tokens can go backwards",
        fix);
  }
  return warn(found,
              "if a server loses its data, fencing tokens can go backwards. Most leases also take a second round trip "
              "to agree on a fence",
              fix);
}

// Whether the server could not be reached, or its own checks have shown that it grants no leases.
bool refuses_leases(const Member& member) {
  if (!member.probe) return true;
  return !member.probe->wrong_server.empty() || std::ranges::any_of(member.report.findings, [](const Finding& finding) {
    return finding.verdict.status == Status::fail && (finding.id == "acl.lease" || finding.id == "lease.cycle");
  });
}

// This check must run last, because the other checks of the quorum set Member::grants.
Verdict majority(Quorum& quorum) {
  Names others;
  for (const Member& member : quorum.members) {
    if (!member.grants || refuses_leases(member)) others.push_back(member.context->server());
  }
  const std::size_t all = quorum.members.size(), count = all - others.size();
  if (others.empty()) return ok(fmt::format("all {} servers grant leases", all));
  const std::string found = fmt::format("{} of {} servers grant leases now, not {}", count, all, listed(others));
  if (count >= quorum.majority()) return ok(found);
  return fail(fmt::format("{}; {} are needed", found, quorum.majority()), "no lease is granted",
              "see the other checks quorum.*, and those of these servers");
}

}  // namespace

std::span<const CheckOf<Quorum>> quorum_checks() {
  static constexpr std::array<CheckOf<Quorum>, 8> checks{
      {{"quorum.servers", servers},
       {"quorum.info", info},
       {"quorum.independence", independence, "servers that are not independent fail together"},
       {"quorum.hosts", hosts},
       {"quorum.persistence", persistence, "a server that loses its leases in a restart can grant them twice"},
       {"quorum.quarantine", quarantine},
       {"quorum.clocks", clocks},
       {"quorum.majority", majority}}};
  return checks;
}

}  // namespace redlease::cli::doctor
