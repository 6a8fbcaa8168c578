// This file has the part of RedisBackend that reads and replaces the record of a job's last run (backend/record.hpp).
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/backend/redis/execute.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {

Task<Result<RecordReply>> RedisBackend::swap_record(const RecordRequest& request, const Cancellation& cancellation) {
  const std::string record_key = helper_name(request.key, once_suffix);
  const bool writes = request.expected != request.desired;
  const auto encode = [&](Encoder& out) {
    out.script(Scripts::record, 2,
               {request.key, record_key, request.expected, request.desired, Decimal(request.retention), request.token});
  };
  const Command command{.key = request.key,
                        .encode = encode,
                        .priority = writes ? Link::Priority::release : Link::Priority::acquire,
                        .idempotent = true};
  Execution execution;
  co_await execute(*router_, command, cancellation, execution);
  std::string_view text;
  std::string_view run;
  std::int64_t now_ms = 0;
  if (!matches(execution.reply, "record", text, run, now_ms) || now_ms < 0 || now_ms >= largest_number) {
    reject_reply(execution);
    co_return writes ? failure_of(execution) : execution.error;
  }
  RecordReply reply{std::string(text), run == "running", ServerTime(Millis(now_ms))};
  if (config_.acks > 0 && !request.desired.empty() && reply.text == request.desired) {
    // The record of the job's last run has a key of its own. The replicas must confirm that key and not the lease's,
    // because after a failover a server may have the lease but lack the record.
    AckedLease record{record_key, request.desired, Millis(0), execution.counted_from};
    std::optional<Error> error = co_await execution.node->acks.wait(record, cancellation);
    if (error) co_return Error{Errc::unknown_outcome, std::move(error->detail)};
  }
  co_return std::move(reply);
}

}  // namespace redlease::inline v0::detail
