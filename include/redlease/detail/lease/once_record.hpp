#pragma once
// The server keeps a record of the last run of each once-per-period job. OnceRun, last_run() and reset_last_run()
// access it with these helpers, which block the calling thread.
#include <fmt/format.h>

#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/lease/core.hpp"
#include "redlease/detail/lease/once_rules.hpp"

namespace redlease::inline v0::detail {

// Returns the key of the job's lease, with the Client's prefix. Throws std::invalid_argument if the backend cannot keep
// a job's record, as with a quorum.
inline std::string job_key(Core& core, const LeaseKey& key) {
  if (const std::string_view reason = core.backend().why_records_unsupported(); !reason.empty()) {
    throw std::invalid_argument(
        fmt::format("redlease: {} cannot run once per period: {}", in_quotes(key.str()), reason));
  }
  return core.full_name(key.str());
}

inline Result<RecordReply> request_record(Core& core, const RecordRequest& request, const Cancellation& cancellation) {
  return core.run([&](Backend& backend) { return backend.swap_record(request, cancellation); });
}

inline Error unreadable_record(const Core& core, const RecordReply& reply) {
  if (has_newer_format(reply)) {
    return {
        Errc::busy,
        fmt::format("a newer version of redlease has written the record of its last run at {}. Upgrade this program",
                    core.server)};
  }
  return {Errc::not_a_lease, fmt::format("the record of its last run at {} is malformed. Reset it", core.server)};
}

// Turns the reply to a read of a job's record into the result of last_run().
inline Result<std::optional<RunRecord>> last_run_in(const Core& core, std::string_view key,
                                                    const Result<RecordReply>& found) {
  if (!found.has_value()) return named("inspect", key, found.error());
  std::optional<JobRecord> record = decode_record(found.value());
  if (!record) return named("inspect", key, unreadable_record(core, found.value()));
  return std::optional<RunRecord>(std::move(record->last_run));
}

inline bool must_stop(const Guard& guard) { return !guard.held() || guard.stop_token().stop_requested(); }

}  // namespace redlease::inline v0::detail
