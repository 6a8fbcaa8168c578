// The command `ls`, which lists the leases and the once-per-period jobs of a server.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/base/exit_code.hpp"
#include "cli/base/glob.hpp"
#include "cli/base/output.hpp"
#include "cli/base/quantity.hpp"
#include "cli/base/stop_on_signal.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/jobs.hpp"
#include "cli/commands/once.hpp"
#include "cli/leases/holders.hpp"
#include "cli/leases/lease_scan.hpp"
#include "cli/view/lease_json.hpp"
#include "cli/view/lease_table.hpp"

namespace redlease::cli {
namespace {

struct LsArguments {
  std::string pattern{"*"};
  bool all{};
  SortBy order{SortBy::name};
};

SortBy parse_order(const std::string& word) {
  if (word == "name") return SortBy::name;
  if (word == "waiters") return SortBy::waiters;
  if (word == "age") return SortBy::age;
  throw CLI::ValidationError("--sort", fmt::format("'{}' is not an order: write name, waiters or age", word));
}

// Without --all, only held leases are listed, and a key that another program has written is listed only if a redlease
// client is waiting for it.
bool is_listed(const LeaseInfo& info, bool all) {
  if (all) return info.held || info.waiters > 0 || info.fence > FencingToken{};
  return info.held && (!info.foreign || info.waiters > 0);
}

struct Listing {
  std::map<std::string, LeaseInfo> leases;  // includes the lease of each job, even if it is free
  Jobs jobs;
};

Listing find_listing(const Context& context, const std::string& pattern, bool all, const std::stop_token& stop) {
  Client client = context.client();
  Listing found;
  std::set<std::string> job_names;
  const auto add = [&](std::vector<Look> looks) {
    for (Look& one : looks) {
      if (one.is_job) job_names.insert(one.key);
      if (one.info && (is_listed(*one.info, all) || job_names.contains(one.key)))
        found.leases.insert_or_assign(one.key, *std::move(one.info));
    }
  };
  if (const auto name = glob_literal(pattern)) {
    job_names.insert(*name);
    add(look_at(client, {*name}, stop));
  } else {
    scan_leases(context, client, pattern, all ? KeyFilter::all : KeyFilter::ours_and_jobs, stop, Deadline::max(), add);
  }
  std::erase_if(job_names, [&](const std::string& name) { return !found.leases.contains(name); });
  if (!context.on_quorum()) found.jobs = last_runs(client, {job_names.begin(), job_names.end()}, stop);
  std::erase_if(found.leases,
                [&](const auto& lease) { return !is_listed(lease.second, all) && !found.jobs.contains(lease.first); });
  return found;
}

Json listing_json(const Listing& found, SortBy order) {
  Json out = Json::array();
  for (const std::string& key : sorted_names(found.leases, order)) {
    out.push_back(lease_json(key, found.leases.at(key)));
    if (const auto job = found.jobs.find(key); job != found.jobs.end()) out.back().update(job_json(job->second));
  }
  return out;
}

// When a long listing scrolls, only its end stays on the screen. This summary is printed there, and repeats what people
// look for in an incident.
std::vector<std::string> listing_summary(const Listing& found) {
  std::vector<std::string> lines{lease_totals(found.leases)};
  if (!found.leases.empty()) {
    const std::string hottest = sorted_names(found.leases, SortBy::waiters).front();
    const std::size_t waiters = found.leases.at(hottest).waiters;
    if (waiters > 0) lines.push_back(fmt::format("most waiters: {} ({})", printable(hottest), waiters));

    const std::string oldest = sorted_names(found.leases, SortBy::age).front();
    const std::optional<Millis> age = first_holder(found.leases.at(oldest)).held_for;
    if (age) lines.push_back(fmt::format("held longest: {} ({})", printable(oldest), show(*age)));
  }
  if (std::vector<std::string> jobs = troubled_jobs(found.jobs); !jobs.empty()) {
    constexpr std::size_t max_named_jobs = 5;
    const std::string count = counted(std::ssize(jobs), "job");
    if (jobs.size() > max_named_jobs) {
      jobs.resize(max_named_jobs);
      jobs.emplace_back("…");
    }
    lines.push_back(fmt::format("{} overdue or failed: {}", count, fmt::join(jobs, ", ")));
  }
  return lines;
}

std::string listing_text(Listing found, const LsArguments& given) {
  std::erase_if(found.leases, [&](const auto& lease) { return !is_listed(lease.second, given.all); });
  const Screen screen(STDOUT_FILENO);
  const std::size_t width = screen.terminal ? static_cast<std::size_t>(screen.columns()) : 0;
  std::string text;
  const auto add_table = [&](const std::vector<std::string>& lines) {
    if (!text.empty()) text += "\n";
    for (const std::string& line : lines) text += line + "\n";
  };
  if (!found.leases.empty()) add_table(lease_lines(found.leases, given.order, RowsFor::each_holder, width, screen));
  if (!found.jobs.empty()) add_table(job_lines(found.jobs, width, screen));
  // Two lines follow the tables: the note about leases without a fence, and the shell's prompt.
  constexpr int lines_below = 2;
  const bool scrolls = screen.terminal && std::ranges::count(text, '\n') + lines_below > screen.rows();
  if (scrolls) add_table(listing_summary(found));
  return text;
}

int print_listing(const Context& context, const LsArguments& given) {
  const StopOnSignal signals;
  context.require_server();
  Listing found;
  try {
    found = find_listing(context, given.pattern, given.all, signals.token());
  } catch (const Failure&) {
    if (signals.signal() == 0) throw;
  }
  if (signals.signal() != 0) throw interrupted(signals.signal(), "while scanning for leases");
  if (context.json()) {
    print_json(listing_json(found, given.order));
  } else if (found.leases.empty()) {
    context.printer().remark(
        fmt::format("no leases at {} match {}{}", context.server(), printable(context.prefix() + given.pattern),
                    given.all ? "" : " (--all adds free names, leases without a fence and other programs' keys)"));
  } else {
    print(listing_text(std::move(found), given));
    if (!given.all && !glob_literal(given.pattern)) context.printer().remark(unfenced_note);
  }
  return number(Exit::ok);
}

int list(const Context& context, const LsArguments& given) {
  return run_while_read([&] { return print_listing(context, given); });
}

}  // namespace

void add_ls(CLI::App& app, Context& context) {
  auto given = std::make_shared<LsArguments>();
  CLI::App* command = app.add_subcommand("ls", "List held leases and the last run of each job");
  command->footer("redlease ls 'order:*' --sort waiters");
  command->add_option("pattern", given->pattern, "The names to list, with wildcards (*, ?, [a-z]); default all")
      ->type_name("PATTERN");
  command->add_flag("--all", given->all,
                    "Also list every lease without a fence, free names with a stored fence or waiters, and other "
                    "programs' keys that expire");
  const auto set_order = [given](const std::string& word) { given->order = parse_order(word); };
  command
      ->add_option_function<std::string>(
          "--sort", set_order,
          "Order the leases by name (the default), waiters (most first) or age (longest held first)")
      ->type_name("ORDER");
  command->callback([&context, given] { context.action = [&context, given] { return list(context, *given); }; });
}

}  // namespace redlease::cli
