#include "redlease/detail/backend/redis/replica_acks.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

Error refused(std::string_view text, std::string_view server) {
  std::string detail = fmt::format("{} refuses WAIT ({}), so ClientOptions::acks cannot be kept there", server, text);
  return advised({classify(text).code, std::move(detail)}, text);
}

}  // namespace

LeaseClock::duration time_for_replicas(LeaseClock::duration left) noexcept {
  return std::max<LeaseClock::duration>(left / 4 * 3 - wait_overrun, left / 4);
}

bool has_its_ttl(long long left, Millis ttl, LeaseClock::duration passed) noexcept {
  constexpr Millis rounding{5};  // allows for the server rounding its times to milliseconds
  const auto drift = passed / 100;
  if (left == -1) return true;  // the key never expires
  return left >= 0 && Millis(left) + passed + drift + rounding >= ttl;
}

Deadline proven_start(const AckedLease& lease, long long left, Deadline touched_at) noexcept {
  if (left < 0 || Millis(left) >= lease.ttl) return lease.counted_from;
  return std::min(lease.counted_from, touched_at - (lease.ttl - Millis(left)));
}

void encode_wait(Encoder& out, unsigned acks, LeaseClock::duration limit) {
  // The timeout is at least 1 ms, because 0 would make the server wait for ever.
  const Decimal time(std::max(std::chrono::duration_cast<Millis>(limit), Millis(1)).count());
  const Decimal replicas(acks);
  out.command({"WAIT", replicas, time});
}

std::optional<Error> too_few_acks(const Reply& reply, unsigned acks, std::string_view server) {
  if (reply.is_error()) return refused(quotable(reply.text), server);
  if (reply.kind != Reply::Kind::integer) {
    return Error{Errc::bad_reply, fmt::format("{} answered WAIT with something unexpected", server)};
  }
  if (std::cmp_greater_equal(reply.integer, acks)) return std::nullopt;
  return Error{Errc::too_few_acks, fmt::format("{} of the {} replicas that ClientOptions::acks asks for have confirmed "
                                               "to {} in time that they have it (are they connected?)",
                                               reply.integer, acks, server)};
}

}  // namespace redlease::inline v0::detail
