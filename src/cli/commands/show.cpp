// The command `show`, which describes one lease.
#include <fmt/format.h>
#include <unistd.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <future>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/base/exit_code.hpp"
#include "cli/base/flags.hpp"
#include "cli/base/output.hpp"
#include "cli/base/participant.hpp"
#include "cli/base/quantity.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/jobs.hpp"
#include "cli/commands/once.hpp"
#include "cli/input/duration_option.hpp"
#include "cli/leases/holders.hpp"
#include "cli/view/lease_json.hpp"

namespace redlease::cli {
namespace {

std::string row(std::string_view name, std::string_view value) { return fmt::format("{:<10}{}\n", name, value); }

std::string fence_of(const LeaseInfo& info) {
  return info.fence == FencingToken{} ? "none stored" : fmt::format("{}", static_cast<std::uint64_t>(info.fence));
}

std::string share_rows(const LeaseInfo& info, const Screen& screen) {
  std::string out = row("state", screen.tinted(Tint::warn, "held by " + holders_summary(info)));
  const PermitUse use = permit_use(info);
  const auto lowest =
      std::ranges::find_if(info.holders, [&](const LeaseInfo::Holder& holder) { return use.is_bound_by(holder); });
  if (lowest != info.holders.end()) {
    out += row("limit", fmt::format("{}, set by {}: the lowest limit applies", use.limit, holder_name(*lowest)));
  }
  for (const LeaseInfo::Holder& holder : info.holders) {
    std::string text = fmt::format("{}{}, fence {}", holder_name(holder), share_tag(holder.share, holder.slot),
                                   static_cast<std::uint64_t>(holder.fence));
    if (holder.held_for) text += ", held for " + show(*holder.held_for);
    if (holder.remaining) text += ", expires in " + show(*holder.remaining);
    out += row("holder", text);
  }
  return out;
}

std::string data_rows(const Screen& screen) {
  return row("state", screen.tinted(Tint::bad, "busy, but this key may be data: its value is not a redlease token")) +
         row("expires", "never") + row("advice", "a lease's name is a Redis key, so find out which program writes it");
}

std::string_view unknown_holder(const LeaseInfo& info) {
  if (info.foreign) return "unknown: the value is not a redlease token, so it is another library's lock, or data";
  return "unknown: it has no fence";
}

std::string last_holder_text(const std::optional<LeaseInfo::LastHolder>& last) {
  if (!last) return "not recently, or without a fence";
  return fmt::format("by {}, acquired {} ago", participant(last->holder, last->label), show(last->acquired_ago));
}

std::string exclusive_state_text(const LeaseInfo& info, const Screen& screen) {
  if (has_lock_delay(info)) return screen.tinted(Tint::bad, fmt::format("closed, {}", closed_because));
  if (info.released) return screen.tinted(Tint::warn, "released, busy until its min-hold is over");
  if (info.held) return screen.tinted(Tint::warn, "held");
  return screen.tinted(Tint::good, "free");
}

std::string exclusive_expiry_text(const LeaseInfo& info, const Screen& screen) {
  if (!info.remaining) return screen.tinted(Tint::bad, "never: only break or DEL removes it");
  return fmt::format("in {}{}", show(*info.remaining), info.released ? "" : " unless renewed");
}

std::string exclusive_rows(const LeaseInfo& info, const Screen& screen) {
  if (info.may_be_data) return data_rows(screen);
  std::string out;
  const auto row = [&](std::string_view name, std::string_view value) { out += cli::row(name, value); };
  row("state", exclusive_state_text(info, screen));
  if (info.held) {
    const LeaseInfo::Holder holder = first_holder(info);
    row("holder", holder.holder.empty() ? std::string(unknown_holder(info)) : printable(holder.holder));
    if (!holder.label.empty()) row("label", printable(holder.label));
    if (holder.held_for) row("held for", show(*holder.held_for));
    row("expires", exclusive_expiry_text(info, screen));
  } else {
    row("last held", last_holder_text(info.last_holder));
  }
  return out;
}

std::string described(const LeaseKey& key, const LeaseInfo& info, const Screen& screen) {
  const std::string holders = is_shared(info) ? share_rows(info, screen) : exclusive_rows(info, screen);
  return row("key", printable(key.str())) + holders + row("fence", fence_of(info));
}

// Lists only the first waiters, because a long queue would scroll the holder off the screen.
std::string queue_of(const LeaseInfo& info) {
  constexpr std::size_t max_listed_waiters = 5;
  std::string out = row("waiters", fmt::format("{}", info.waiters));
  const std::size_t listed = std::min(info.waiting.size(), max_listed_waiters);
  for (std::size_t i = 0; i < listed; ++i) {
    const LeaseInfo::Waiter& waiter = info.waiting[i];
    out += row("", fmt::format("{}. {}{} for {}", i + 1, participant(waiter.holder, waiter.label),
                               share_tag(waiter.share), show(waiter.waited)));
  }
  if (info.waiters > listed) out += row("", fmt::format("and {} more (see --json)", info.waiters - listed));
  return out;
}

std::string run_rows(const RunRecord& run) {
  std::string result(to_string(run.state));
  if (run.state == RunState::failed) result += fmt::format(" with exit code {}", *run.exit_code);
  if (run.duration) result += " after " + show(*run.duration);
  return row("last run", result) + row("period", fmt::format("{}, attempt {}", printable(run.period), run.attempt)) +
         row("started", fmt::format("{} by {}", utc_text(run.started_at), participant(run.holder, run.label)));
}

std::string missed_text(const RunRecord& run, const JobStatus& status) {
  if (!status.missed_periods) return "unknown: the id does not tell how long a period is";
  if (*status.missed_periods == 0) return "no whole period";
  if (!run.period_length) return counted(*status.missed_periods, "whole day");
  return fmt::format("{} of {}", counted(*status.missed_periods, "whole period"), show(*run.period_length));
}

std::string schedule_rows(const RunRecord& run, const Screen& screen) {
  const JobStatus status = job_status(run);
  std::string out;
  if (const auto& success = status.last_success) {
    out += row("success", fmt::format("{}, for period {}", age_text(*success), printable(success->period)));
    out += row("missed", missed_text(run, status));
  } else {
    out += row("success", "none recorded");
  }
  if (status.overdue) {
    const std::string text = fmt::format("it should succeed every {}, and was last started {} ago",
                                         show(*status.period_length), show(run.read_at - run.started_at));
    out += row("overdue", screen.tinted(Tint::bad, text));
  }
  return out;
}

// Returns why the job fails the check of --max-age, or nothing if it passes. A run in progress does not count as a
// success, because it may hang.
std::optional<std::string> max_age_violation(const std::optional<RunRecord>& run, Millis max_age) {
  if (!run)
    return "has no record: it has not run with --once-per or --period-id, or its record has expired or was lost";
  const std::optional<JobStatus::Success> success = job_status(*run).last_success;
  if (!success) return "has no recorded success";
  // If a success is dated in the future, the job may not run again until that date. So such a success must not count as
  // recent.
  if (success->age < Millis(0))
    return fmt::format("last succeeded {}: the server's clock is or was wrong", age_text(*success));
  if (success->age > max_age)
    return fmt::format("last succeeded {}, but --max-age is {}", age_text(*success), show(max_age));
  return std::nullopt;
}

// Describes in one line how one server of a quorum sees the lease.
std::string described(const Result<LeaseInfo>& reply, const Screen& screen) {
  if (!reply.has_value()) return screen.tinted(Tint::bad, "no reply: " + printable(user_message(reply.error())));
  const LeaseInfo& info = reply.value();
  const std::string fence = "fence " + fence_of(info);
  if (!info.held) return fmt::format("{}, {}", screen.tinted(Tint::good, "free"), fence);
  if (info.may_be_data) return fmt::format("{}, without an expiry, {}", screen.tinted(Tint::bad, "may be data"), fence);
  const std::string holder = (info.released ? "released by " : "held by ") + holder_name(first_holder(info));
  const std::string expiry = info.remaining ? "for another " + show(*info.remaining) : "without an expiry";
  return fmt::format("{}, {}, {}", screen.tinted(Tint::warn, holder), expiry, fence);
}

Json json_of(const std::string& server, const std::string& key, const Result<LeaseInfo>& reply) {
  Json out{{"server", server}, {"error", nullptr}};
  if (!reply.has_value()) {
    out["error"] = {{"code", code_name(reply.error().code)}, {"message", user_message(reply.error())}};
    return out;
  }
  out.update(lease_json(key, reply.value()));
  for (const auto* quorum_field : {"key", "last_holder", "waiters", "queue", "holders", "permits_held", "limit"})
    out.erase(quorum_field);
  return out;
}

// Shows the lease as the quorum sees it, and then as each server does. If no majority replies, the text output still
// lists each server before the command fails, so that the user can see which ones are down.
int show_at_quorum(const Context& context, const LeaseKey& name) {
  const Client quorum = context.client();
  const auto servers = context.members();
  std::vector<std::future<Result<LeaseInfo>>> asked;
  for (const auto& server : servers)
    asked.push_back(
        std::async(std::launch::async, [&name, client = server->client()] { return client.inspect(name); }));
  std::vector<Result<LeaseInfo>> each;
  for (auto& answer : asked) each.push_back(answer.get());
  const auto all = quorum.inspect(name);
  if (context.json()) {
    if (!all.has_value()) throw failure(all.error());
    Json out = lease_json(name.str(), all.value());
    out["servers"] = Json::array();
    for (std::size_t i = 0; i < each.size(); ++i) {
      out["servers"].push_back(json_of(servers[i]->server(), name.str(), each[i]));
    }
    print_json(out);
    return number(Exit::ok);
  }
  const Screen screen(STDOUT_FILENO);
  std::string text = all.has_value() ? described(name, all.value(), screen) : "";
  for (std::size_t i = 0; i < each.size(); ++i) {
    text += row(i == 0 ? "servers" : "", servers[i]->server() + ": " + described(each[i], screen));
  }
  print(text);
  if (!all.has_value()) throw failure(all.error());
  return number(Exit::ok);
}

struct ShowArguments {
  std::string key;
  std::optional<Millis> max_age;
};

int show_one(const Context& context, const ShowArguments& given) {
  const LeaseKey key = given.key;
  context.require_server();
  if (given.max_age && context.on_quorum())
    throw Failure(Exit::usage, "usage", "--max-age cannot be used with a quorum, which keeps no records of jobs");
  if (context.on_quorum()) return show_at_quorum(context, key);
  Client client = context.client();
  const auto info = client.inspect(key);
  if (!info.has_value()) throw failure(info.error());
  const auto run = last_run(client, key);
  if (!run.has_value()) throw failure(run.error());

  std::optional<std::string> violation;
  if (given.max_age) violation = max_age_violation(run.value(), *given.max_age);
  if (violation) violation = fmt::format("job {} at {} {}", printable(key.str()), context.server(), *violation);

  if (context.json()) {
    Json out = lease_json(key.str(), info.value());
    if (run.value()) out.update(job_json(*run.value()));
    if (violation) out["error"] = {{"code", "no_recent_success"}, {"message", *violation}};
    print_json(out);
  } else {
    const Screen screen(STDOUT_FILENO);
    print(described(key, info.value(), screen) + queue_of(info.value()));
    if (run.value()) print(run_rows(*run.value()) + schedule_rows(*run.value(), screen));
  }
  if (!violation) return number(Exit::ok);
  print_error(*violation);
  return number(Exit::no_recent_success);
}

}  // namespace

void add_show(CLI::App& app, Context& context) {
  auto given = std::make_shared<ShowArguments>();
  CLI::App* command = app.add_subcommand("show", "Show a lease's holder and waiters, and a job's last success");
  command->footer("redlease show deploy");
  command->add_option("key", given->key, "The name of the lease")->required()->type_name("KEY");
  add_duration(*command, "--max-age", given->max_age,
               "For monitors: exit with 84 unless the job of this name has succeeded within this time");
  command->callback([&context, given] { context.action = [&context, given] { return show_one(context, *given); }; });
}

}  // namespace redlease::cli
