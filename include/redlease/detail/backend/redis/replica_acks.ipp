#include "redlease/detail/backend/redis/replica_acks.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include "redlease/detail/resp/decimal.hpp"
#include "redlease/detail/resp/server_errors.hpp"

namespace redlease::inline v0::detail {

namespace {

std::string_view command_of(const Acks& acks) noexcept { return acks.on_disk ? "WAITAOF" : "WAIT"; }

Error refused(std::string_view text, const Acks& acks, std::string_view server) {
  const Errc code = classify(text).code;
  // Old servers do not know WAITAOF. Servers without an append-only file refuse it with a text that classify() does not
  // know.
  const bool lacks_disk = acks.on_disk && (code == Errc::unsupported || code == Errc::server_error);
  Error error{lacks_disk ? Errc::unsupported : code,
              fmt::format("{} refuses {} ({}), so {} cannot be kept there", server, command_of(acks), text,
                          acks.on_disk ? "ClientOptions::on_disk" : "ClientOptions::acks")};
  if (!lacks_disk) return advised(std::move(error), text);
  error.detail += ". It needs `appendonly yes`, and Redis 7.2 or newer or Valkey";
  return error;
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

void encode_wait(Encoder& out, const Acks& acks, LeaseClock::duration limit) {
  // The timeout is at least 1 ms, because 0 would make the server wait for ever.
  const Decimal time(std::max(std::chrono::duration_cast<Millis>(limit), Millis(1)).count());
  const Decimal replicas(acks.replicas);
  if (acks.on_disk) {
    out.command({"WAITAOF", "1", replicas, time});
  } else {
    out.command({"WAIT", replicas, time});
  }
}

std::optional<Error> too_few_acks(const Reply& reply, const Acks& acks, std::string_view server) {
  if (reply.is_error()) return refused(quotable(reply.text), acks, server);
  // WAITAOF replies with two numbers: whether the server has written the data to its own disk, and how many replicas
  // have written it to theirs.
  const auto is_number = [](const Reply& part) { return part.kind == Reply::Kind::integer; };
  const bool pair = reply.kind == Reply::Kind::array && reply.elements == 2 &&
                    std::all_of(reply.items.begin(), reply.items.begin() + 2, is_number);
  const bool is_well_formed = acks.on_disk ? pair : is_number(reply);
  if (!is_well_formed) {
    return Error{Errc::bad_reply, fmt::format("{} answered {} with something unexpected", server, command_of(acks))};
  }
  if (acks.on_disk && reply.items[0].integer < 1) {
    return Error{
        Errc::too_few_acks,
        fmt::format(
            "{} has not written it to disk in time, as ClientOptions::on_disk asks for. With `appendfsync everysec` "
            "this takes up to two seconds, so use a ttl of 9 s or more; with `appendfsync no` the server never says so",
            server)};
  }
  const long long replicas = acks.on_disk ? reply.items[1].integer : reply.integer;
  if (replicas >= static_cast<long long>(acks.replicas)) return std::nullopt;
  return Error{Errc::too_few_acks, fmt::format("{} of the {} replicas that ClientOptions::acks asks for have confirmed "
                                               "to {} in time that they have it{} (are they connected?)",
                                               replicas, acks.replicas, server, acks.on_disk ? " on disk" : "")};
}

}  // namespace redlease::inline v0::detail
