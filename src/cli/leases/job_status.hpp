#pragma once
// Works out from the last run of a once-per-period job whether the job keeps to its schedule, for the commands that
// show jobs. All times come from the server's clock. Any thread may call job_status().
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "redlease/once.hpp"

namespace redlease::cli {

struct JobStatus {
  struct Success {
    std::string period;
    std::chrono::sys_time<Millis> ended_at;
    Millis age;  ///< the time since `ended_at`; negative if the server's clock has gone back by more than a minute
  };

  /// The job's latest successful run, if the server remembers one.
  std::optional<Success> last_success;
  /// The length of the job's period. If the job names its periods by ids instead of giving a length, this is a day for
  /// an id that is a date, and empty for any other id.
  std::optional<Millis> period_length;
  /// How many whole periods have passed since the last success. It is empty if that success or the length is unknown.
  std::optional<std::int64_t> missed_periods;
  /// Whether a period was missed, or the next run should have started by now.
  bool overdue{false};

  /// Whether the last success is dated in the future, because the server's clock is or was wrong. Such a record can
  /// keep the job from running until that date.
  bool succeeded_in_future() const noexcept { return last_success && last_success->age < Millis(0); }
};

JobStatus job_status(const RunRecord& last_run);

}  // namespace redlease::cli
