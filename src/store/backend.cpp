#include "backend.hpp"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "../base/helper_names.hpp"

namespace redlease::inline v0::detail {

Error named(std::string_view verb, std::string_view key, Error error) {
  error.detail = fmt::format("{} {}: {}", verb, in_quotes(key), error.detail);
  return error;
}

Error not_sent(std::string_view server, bool stopped) {
  if (stopped) return {Errc::cancelled, fmt::format("a stop was requested before anything was sent to {}", server)};
  return {Errc::timed_out, fmt::format("the limit had passed before anything was sent to {}", server)};
}

Error* error_in(Acquisition& outcome) noexcept {
  auto* const doubtful = std::get_if<Doubtful>(&outcome);
  return doubtful != nullptr ? &doubtful->error : std::get_if<Error>(&outcome);
}

// On another connection a withdrawal may overtake the acquire. Then "not held" is final only if the withdrawal was sent
// after the time from which the server refuses the acquire.
Task<Released> Backend::withdraw(std::string_view key, std::string_view token, Doubt& doubt, const Limits& limits) {
  const ReleaseRequest request{key, token, ReleaseKind::withdraw, {}, doubt.queue_entry, &doubt};
  for (;;) {
    const Deadline sent = loop_.now();
    const std::uint64_t connection = doubt.connection;
    Released result = co_await release(request, limits);
    if (!nothing_left(result.outcome)) co_return std::move(result);

    const bool found = result.outcome == ReleaseOutcome::released, in_order = doubt.connection != connection;
    if (sent >= doubt.refused_after || (found && !doubt.several)) doubt.refused_after = Deadline::min();
    if (found || in_order || doubt.refused_after == Deadline::min()) co_return std::move(result);
    if (doubt.refused_after >= limits.deadline || limits.stop.stop_requested()) break;
    co_await loop_.sleep_until(doubt.refused_after, limits);
  }
  Error error{Errc::unknown_outcome,
              fmt::format("nothing of it was found at {}, but its connection broke and the server may still "
                          "carry it out for a moment. Withdraw it with a later deadline",
                          server_)};
  co_return Released{ReleaseOutcome::unknown, {}, named("withdraw", key, std::move(error))};
}

Task<Released> Backend::release_within(const ReleaseRequest& request, Millis op_timeout, bool may_defer) {
  const auto silent = silent_servers_.empty() ? silent_servers_.end() : silent_servers_.find(server_of(request.key));
  if (silent != silent_servers_.end()) {
    if (loop_.now() >= silent->second.until || has_replied_since(request.key, silent->second.since)) {
      silent_servers_.erase(silent);
    } else if (may_defer) {
      Error error{Errc::timed_out,
                  fmt::format("{} has just not answered another release. This one is sent in the background", server_)};
      co_return Released{.error = named("release", request.key, std::move(error))};
    }
  }
  const Limits limits{loop_.cached_now() + op_timeout, {}};
  Released released = co_await release(request, limits);
  if (!nothing_left(released.outcome) && loop_.now() >= limits.deadline)
    silent_servers_[server_of(request.key)] = {loop_.cached_now(), loop_.cached_now() + op_timeout};
  co_return std::move(released);
}

Task<Result<RecordReply>> Backend::swap_record(const RecordRequest&, const Limits&) {
  co_return Error{Errc::unsupported, std::string(refusal_of_records())};
}

Task<WaitReply> Backend::request(Waiter& waiter, QueueMode, Millis, const Limits& limits) {
  if (waiter.in_doubt) {
    const ReleaseRequest withdrawal{waiter.request.key, waiter.request.token, ReleaseKind::withdraw, {}, {},
                                    &waiter.doubt};
    const Deadline sent = loop_.now();
    Released withdrawn = co_await release(withdrawal, limits);
    if (!nothing_left(withdrawn.outcome)) co_return WaitReply{Doubtful{waiter.doubt, std::move(withdrawn.error)}};
    const bool may_still_run = withdrawn.outcome == ReleaseOutcome::not_held && sent < waiter.doubt.refused_after;
    if (may_still_run) co_await loop_.on_caller(waiter.withdraw_later);
    waiter.doubt = {};
  }
  // A withdrawal of the former token may still be on its way, and would end the next grant.
  if (std::exchange(waiter.has_requested, true)) waiter.token = OwnerToken::generate();
  waiter.request.token = waiter.token.str();

  const Deadline begun = loop_.now();
  Acquisition outcome = co_await acquire(waiter.request, waiter.doubt, limits);
  if (std::holds_alternative<Busy>(outcome)) waiter.round_trip.record(loop_.now() - begun);
  waiter.in_doubt = std::holds_alternative<Doubtful>(outcome);
  co_return WaitReply{std::move(outcome)};
}

Task<Subscribed> Backend::subscribe(Waiter&, const Limits&) { co_return Subscribed::refused; }

Task<Released> Backend::leave(Waiter& waiter, const Limits& limits) {
  const ReleaseRequest withdrawal{waiter.request.key,       waiter.request.token, ReleaseKind::withdraw, {},
                                  waiter.doubt.queue_entry, &waiter.doubt};
  Released left = co_await release(withdrawal, limits);
  waiter.in_queue = !nothing_left(left.outcome);
  waiter.mailbox.reset();
  co_return std::move(left);
}

}  // namespace redlease::inline v0::detail
