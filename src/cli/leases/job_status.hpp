#pragma once
// Works out from a job's last run whether the job keeps to its schedule. Only the server's clock is used.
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
    Millis age;  ///< negative if the server's clock has gone back by more than a minute
  };

  /// Empty if the server remembers no success.
  std::optional<Success> last_success;
  /// The length of a period. It is a day if the id is a date, and unknown for any other id.
  std::optional<Millis> period_length;
  /// How many whole periods have begun and ended since the last success. It needs both of the members above.
  std::optional<std::int64_t> missed_periods;
  /// Whether a period was missed, or the next run should have started by now.
  bool overdue{false};
};

JobStatus job_status(const RunRecord& last_run);

}  // namespace redlease::cli
