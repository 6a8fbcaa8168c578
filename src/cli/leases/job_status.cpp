#include "cli/leases/job_status.hpp"

#include <algorithm>

#include "cli/base/glob.hpp"

namespace redlease::cli {
namespace {

// After a failover or a small correction of the server's clock, a run that has just succeeded may seem to have ended in
// the future. If it is ahead by at most this much, its age counts as 0.
constexpr Millis harmless_clock_step = std::chrono::minutes(1);

JobStatus::Success success_at(const std::string& period, std::chrono::sys_time<Millis> end,
                              std::chrono::sys_time<Millis> now) {
  Millis age = now - end;
  if (age < Millis(0) && age >= -harmless_clock_step) age = Millis(0);
  return {period, end, age};
}

std::optional<JobStatus::Success> last_success_of(const RunRecord& run) {
  if (run.state == RunState::succeeded) return success_at(run.period, run.started_at + *run.duration, run.read_at);
  if (run.previous_success_at) return success_at(run.previous_success, *run.previous_success_at, run.read_at);
  return std::nullopt;
}

std::optional<Millis> period_length_of(const RunRecord& run) {
  if (glob_matches("[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9]", run.period)) return std::chrono::days(1);
  return run.period_length;
}

std::int64_t whole_periods_since(const JobStatus::Success& success, const RunRecord& run, Millis length) {
  // If a job names its periods by dates, their time zone and thus their start are unknown. We then assume that a period
  // began when the last successful run ended, so the count of missed periods may be too low, but never too high.
  const auto boundary = run.period_start.value_or(success.ended_at);
  Millis into_period = (success.ended_at - boundary) % length;
  if (into_period < Millis(0)) into_period += length;
  const auto next_period = success.ended_at - into_period + length;
  return std::max<std::int64_t>((run.read_at - next_period) / length, 0);
}

}  // namespace

JobStatus job_status(const RunRecord& last_run) {
  JobStatus status;
  status.last_success = last_success_of(last_run);
  status.period_length = period_length_of(last_run);
  if (!status.period_length) return status;

  const Millis length = *status.period_length;
  if (status.last_success) status.missed_periods = whole_periods_since(*status.last_success, last_run, length);
  // If a nightly job did not start, people want to know in the morning, long before its period is over. The extra tenth
  // of a period allows for a slow start, and for the hour of daylight saving.
  const bool next_run_is_late = last_run.read_at - last_run.started_at > length + length / 10;
  status.overdue = next_run_is_late || status.missed_periods > 0;
  return status;
}

}  // namespace redlease::cli
