#pragma once
// The rules of run_once for all backends, and the text of its record. No I/O.
#include <cstdint>
#include <optional>
#include <string>

#include "redlease/detail/backend/record.hpp"
#include "redlease/once.hpp"

namespace redlease::inline v0::detail {

struct Period {
  std::string name;
  std::optional<ServerTime> start;  // none: it has an id. Not an index, so that the length may change
};

// The period of a caller that comes at this time. For an early caller it has not begun yet.
Period period_at(ServerTime, const OnceOptions&);

struct StoredRun : RunRecord {
  std::string token;
};

// What the server has about a job.
struct JobRecord {
  std::optional<StoredRun> last_run;
  // The fence of a later start that was taken back, or 0. Without it, a waiter that saw that start would take its
  // absence for a loss of data.
  FencingToken cancelled{};
};

std::string encode_record(const JobRecord&);
// Whether a later version of redlease has written it: see docs/protocol.md.
bool has_newer_format(const RecordReply&) noexcept;
// Empty if the text is malformed, or has a newer format.
std::optional<JobRecord> decode_record(const RecordReply&);

// How long the server is to keep the record of this run.
Millis retention_of(const std::optional<StoredRun>&, const OnceOptions&);

// The number of the period's next run. Both periods must have an id, or neither.
std::uint32_t next_attempt(const Period&, const std::optional<StoredRun>& last);
// Why that run must not start, even with the lease. Empty: it may, or that depends on a run in progress.
std::optional<OnceOutcome> reason_to_skip(const Period&, const std::optional<StoredRun>& last, ServerTime now,
                                          const OnceOptions&);
// Whether the server has lost `seen`, a run of this period that the caller has read earlier.
bool has_forgotten(const JobRecord&, const StoredRun& seen, const Period&);
// How long the attempt after `last` must still wait.
Millis retry_delay_left(const StoredRun& last, ServerTime now, const OnceOptions&);

// "2027-03-28T03:00:00Z", with milliseconds unless they are 0.
std::string utc_text(ServerTime);
// "period P succeeded (attempt 1, started at T by "host:pid label")"
std::string run_text(const RunRecord&);
// "period A is still running, for 24 h; B was not started (the run was started at T by "host:pid label")"
std::string overrun_text(const RunRecord& running, const Period&, ServerTime now);

}  // namespace redlease::inline v0::detail
