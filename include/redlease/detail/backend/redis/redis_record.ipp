// The record of a job's last run at a server.
#include <optional>
#include <string>
#include <utility>

#include "redlease/detail/backend/redis/execute.hpp"
#include "redlease/detail/backend/redis/redis_backend.hpp"
#include "redlease/detail/backend/redis/script_reply.hpp"
#include "redlease/detail/backend/redis/scripts.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease::inline v0::detail {
namespace {

bool is_record_reply(const Reply& reply) noexcept {
  return has_shape(reply, "tii") && reply.items[2].integer >= 0 && reply.items[2].integer < (1LL << 53);
}

}  // namespace

Task<Result<RecordReply>> RedisBackend::swap_record(const RecordRequest& request, const Limits& limits) {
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
  co_await execute(*router_, command, limits, execution);
  if (!understood(execution, is_record_reply)) co_return writes ? failure_of(execution) : execution.error;
  auto& items = execution.reply.items;
  RecordReply reply{std::move(items[0].text), items[1].integer == 1, ServerTime(Millis(items[2].integer))};
  if (config_.acks && !request.desired.empty() && reply.text == request.desired) {
    // The record itself is checked: after a failover, a server may have the lease without it.
    AckedLease record{record_key, request.desired, Millis(0), execution.counted_from};
    std::optional<Error> error = co_await execution.node->acks.wait(record, limits);
    if (error) co_return Error{Errc::unknown_outcome, std::move(error->detail)};
  }
  co_return std::move(reply);
}

}  // namespace redlease::inline v0::detail
