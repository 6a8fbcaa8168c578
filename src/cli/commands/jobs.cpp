#include "cli/commands/jobs.hpp"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/base/quantity.hpp"
#include "cli/base/table.hpp"
#include "cli/commands/once.hpp"

namespace redlease::cli {
namespace {

Cell state_cell(const RunRecord& run, const JobStatus& status) {
  switch (run.state) {
    case RunState::running: return {"running", status.overdue ? Tint::bad : Tint::plain};
    case RunState::succeeded:
      if (status.overdue) return {"overdue", Tint::bad};
      if (status.succeeded_in_future()) return {"future", Tint::bad};
      return {"succeeded", Tint::good};
    case RunState::failed: return {fmt::format("failed ({})", *run.exit_code), Tint::bad};
    case RunState::interrupted: break;
  }
  return {"interrupted", Tint::bad};
}

Cell success_cell(const JobStatus& status) {
  if (!status.last_success) return {"none", Tint::warn};
  return {age_text(*status.last_success), status.succeeded_in_future() ? Tint::bad : Tint::plain};
}

Cell missed_cell(const JobStatus& status) {
  if (!status.missed_periods) return {"?", Tint::faint};
  return {fmt::to_string(*status.missed_periods), *status.missed_periods > 0 ? Tint::bad : Tint::plain};
}

}  // namespace

std::vector<std::string> job_lines(const Jobs& jobs, std::size_t width, const Screen& screen) {
  constexpr std::size_t utc_columns = 20;  // the width of a time such as "2027-03-28T03:00:00Z"
  const std::vector<Column> columns{{.head = "JOB"},
                                    {.head = "PERIOD", .cut = true, .drop = 2, .min_width = utc_columns},
                                    {.head = "STATE"},
                                    {.head = "STARTED", .drop = 4},
                                    {.head = "TOOK", .right = true, .drop = 3},
                                    {.head = "LAST SUCCESS", .right = true},
                                    {.head = "MISSED", .right = true, .drop = 1}};
  std::vector<std::vector<Cell>> rows;
  for (const auto& [name, run] : jobs) {
    const JobStatus status = job_status(run);
    rows.push_back({{printable(name)},
                    {printable(run.period)},
                    state_cell(run, status),
                    {utc_text(std::chrono::floor<std::chrono::seconds>(run.started_at))},
                    {run.duration ? show(*run.duration) : ""},
                    success_cell(status),
                    missed_cell(status)});
  }
  return table_lines(columns, rows, width, screen);
}

std::vector<std::string> troubled_jobs(const Jobs& jobs) {
  std::vector<std::string> names;
  for (const auto& [name, run] : jobs) {
    const bool ended_badly = run.state == RunState::failed || run.state == RunState::interrupted;
    const JobStatus status = job_status(run);
    if (ended_badly || status.overdue || status.succeeded_in_future()) names.push_back(printable(name));
  }
  return names;
}

std::string age_text(const JobStatus::Success& success) {
  if (success.age < Millis(0)) return show(-success.age) + " in the future";
  return show(success.age) + " ago";
}

Json job_json(const RunRecord& run) {
  const JobStatus status = job_status(run);
  Json out{{"last_run", run_json(run)}, {"last_success", nullptr}, {"missed_periods", nullptr}, {"overdue", nullptr}};
  if (const auto& success = status.last_success) {
    out["last_success"] = {
        {"period", success->period}, {"ended_at", utc_text(success->ended_at)}, {"age_ms", success->age.count()}};
  }
  if (status.missed_periods) out["missed_periods"] = *status.missed_periods;
  if (status.period_length) out["overdue"] = status.overdue;
  return out;
}

}  // namespace redlease::cli
