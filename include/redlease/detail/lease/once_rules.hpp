#pragma once
// The rules by which OnceRun decides whether a job may run, and the text format of the record that the server keeps of
// its last run. These functions do no I/O and have no state, so any thread may call them.
#include <cstdint>
#include <optional>
#include <string>

#include "redlease/detail/backend/record.hpp"
#include "redlease/once.hpp"

namespace redlease::inline v0::detail {

struct Period {
  std::string name;
  // When the period begins, or nothing if the program names it by OnceOptions::period_id. It is a time and not a serial
  // number, so that periods can still be compared after their length was changed.
  std::optional<ServerTime> start;
};

// Returns the period that a call at this time belongs to. If the next period begins within OnceOptions::tolerance, the
// call already belongs to that next period.
Period period_at(ServerTime, const OnceOptions&);

// A run as the server stores it, with the owner token of its lease.
struct StoredRun : RunRecord {
  std::string token;
};

// The record that the server keeps of a job.
struct JobRecord {
  std::optional<StoredRun> last_run;
  // The fence of a run that was recorded after `last_run` but cancelled before its work began, or 0. Without it, a
  // waiter that had seen that run would conclude that the server has lost data.
  FencingToken cancelled{};
};

std::string encode_record(const JobRecord&);
// Whether a later version of redlease has written the record. docs/protocol.md describes the versions.
bool has_newer_format(const RecordReply&) noexcept;
// Parses the record in a reply. Returns nothing if it is malformed, or has a newer format.
std::optional<JobRecord> decode_record(const RecordReply&);

// How long the server is to keep the record of this run.
Millis retention_of(const std::optional<StoredRun>&, const OnceOptions&);
// How long the server is to keep a record at least, counted from when a caller of the job has read it.
Millis retention_after_read(const OnceOptions&);

// Returns which attempt the period's next run would be, counted from 1. The period and that of `last` must be
// comparable: either both are named by an id, or neither is.
std::uint32_t next_attempt(const Period&, const std::optional<StoredRun>& last);
// Returns why the period's next run must not start, even if the caller gets the lease. Returns nothing if it may start,
// or if that depends on how a run in progress ends.
std::optional<OnceOutcome> reason_to_skip(const Period&, const std::optional<StoredRun>& last, ServerTime now,
                                          const OnceOptions&);
// Whether the server has lost `seen`, a run of this period that the caller has read earlier.
bool has_forgotten(const JobRecord&, const StoredRun& seen, const Period&);
// How long the attempt after `last` must still wait.
Millis retry_delay_left(const StoredRun& last, ServerTime now, const OnceOptions&);

// Formats a time as "2027-03-28T03:00:00Z", with milliseconds unless they are 0.
REDLEASE_EXPORT std::string utc_text(ServerTime);
// Describes a run for messages: "period P succeeded (attempt 1, started at T by "host:pid label")"
std::string run_text(const RunRecord&);
// Describes a run whose lease was lost. Its work may have ended before anybody noticed that.
std::string lost_run_text(std::string_view job, const RunRecord&);
// Describes a run that blocks a later period: "period A is still running, for 24 h; B was not started (the run was
// started at T by "host:pid label")"
std::string overrun_text(const RunRecord& running, const Period&, ServerTime now);

}  // namespace redlease::inline v0::detail
