// Writes the message for an acquire that has found its lease busy. wait.hpp declares busy_error().
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/lease/wait.hpp"

namespace redlease::inline v0::detail {
namespace {

std::string_view whose_limit(const Busy& busy, const Share& wanted) {
  if (busy.limit >= wanted.limit) return "the";
  return busy.holder.empty() ? "a holder's lower" : "that holder's lower";
}

std::string why_not_admitted(const Busy& busy, const Share& wanted) {
  if (wanted.kind == Share::Kind::exclusive) return "an exclusive lease must wait until no holder is left";
  if (wanted.kind != busy.kind) {
    return fmt::format(
        "the name is in use {}. Readers and a semaphore exclude each other, so give them different names",
        busy.kind == Share::Kind::reader ? "by readers, and this request is for a semaphore"
                                         : "as a semaphore, and this request is for a reader");
  }
  const std::uint32_t limit = std::min(busy.limit, wanted.limit);
  if (busy.permits_held + wanted.permits <= limit) return "permits are free, but an earlier waiter comes first";
  return fmt::format("{} {} in use, and {} more would exceed {} limit of {}", busy.permits_held,
                     busy.permits_held == 1 ? "permit is" : "permits are", wanted.permits, whose_limit(busy, wanted),
                     limit);
}

std::string who_holds_it(const Busy& busy, const Share& wanted, std::string_view this_process) {
  if (busy.holder == lock_delay_holder)
    return "is closed for a few seconds, because the server has lost a grant whose holder may not know that yet";
  const std::string holder = busy.holder.empty() ? "another" : in_quotes(busy.holder);
  if (busy.shares > 1 && busy.holder.empty())
    return fmt::format("has {} holders: {}", busy.shares, why_not_admitted(busy, wanted));
  if (busy.shares > 0) {
    return fmt::format("is held by {}{}: {}", holder,
                       busy.shares > 1 ? fmt::format(" and {} more", busy.shares - 1) : "",
                       why_not_admitted(busy, wanted));
  }
  std::string text = fmt::format("{} by {}", busy.released ? "was released" : "is held", holder);
  if (!busy.remaining) {
    return text +
           ", and its key never expires. It may have lost its expiry in a restore. Make sure that the holder has "
           "stopped, and then remove it with Client::break_lease or `redlease break`";
  }
  if (busy.released)
    return text + fmt::format(" and stays busy for another {} ms, its min_hold", busy.remaining->count());
  text += fmt::format(" for another {} ms unless renewed", busy.remaining->count());
  if (busy.holder.substr(0, busy.holder.find(' ')) == this_process) {
    // We cannot tell which thread has the guard, and usually this is ordinary contention, so we give no advice. The
    // holder need not even be this very process, because a restarted container has the same host name and pid.
    text +=
        ". That is this process (another thread, or the caller itself), or an earlier one with its host name and pid";
  }
  return text;
}

}  // namespace

Error busy_error(const Busy& busy, const LeaseContext& context, const Share& wanted) {
  if (busy.may_be_data) {
    return {
        Errc::busy,
        fmt::format(
            "lease {} at {} is busy, but that key may be data or another library's lock: its value is not a redlease "
            "token, and it never expires. A lease's name is a Redis key, so find out which program writes that key",
            in_quotes(context.key.str()), context.core->server)};
  }
  return {Errc::busy, fmt::format("lease {} at {} {}", in_quotes(context.key.str()), context.core->server,
                                  who_holds_it(busy, wanted, context.core->holder.get()))};
}

}  // namespace redlease::inline v0::detail
