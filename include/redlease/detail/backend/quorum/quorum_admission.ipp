// The members of QuorumServers that hold acquires back while the servers are overloaded.
//
// With a single server, the connection decides which waiting acquire goes next (resp/admission.hpp). A quorum has to
// decide that once for all its servers. If each connection chose for itself, the servers would work on different calls,
// and few calls would get a majority.
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/quorum/fan_out.hpp"

namespace redlease::inline v0::detail {

// Checks whether the quorum is too overloaded to take the request. If so, it returns the Link of one overloaded server,
// and otherwise null. It also returns null while only a minority is connected, so that the request fails with the
// connection error instead of "overloaded". If `may_probe` is true, a server whose connection is idle never counts as
// overloaded, so that the request can measure that server's speed again.
Link* QuorumServers::overloaded_link(const RequestTime& time, bool may_probe) const noexcept {
  std::size_t connected = 0;
  std::size_t admitting = 0;
  Link* overloaded = nullptr;
  for (const auto& router : routers_) {
    Link& link = router->node.commands;
    if (!link.is_usable()) continue;
    ++connected;
    if (link.admits(time, may_probe)) {
      ++admitting;
    } else {
      overloaded = &link;
    }
  }
  const std::size_t majority = majority_of(size());
  if (admitting >= majority || connected < majority) return nullptr;
  return overloaded;
}

QuorumServers::Waiting* QuorumServers::next_waiting() const noexcept {
  return next_admitted(waiting_, [this](const Waiting& call, bool may_probe) {
    return overloaded_link(call.time, may_probe) == nullptr;
  });
}

void QuorumServers::wake_next() const noexcept {
  if (Waiting* const next = next_waiting()) next->turn.set();
}

Task<std::optional<Error>> QuorumServers::admit(const Cancellation& cancellation) {
  // Slow servers tend to choose different fences, and a second round trip is then needed to make them equal. So the
  // first request must fit into half of the call's time.
  //
  // The first request may also spend less time than usual behind other requests at the servers, which
  // `queueing_divisor` sets. The reason is that each acquire that is admitted now will send a second request later, and
  // the prediction of the servers' delay does not count those. With the usual limit, acquires were admitted in bursts
  // whose second requests timed out, and up to a tenth of the calls that were sent ended with an unknown outcome.
  const Deadline now = loop.cached_now();
  const RequestTime time{
      .begun = now, .deadline = now + time_left(cancellation.deadline, now) / 2, .queueing_divisor = 8};
  co_await connect(cancellation);
  if (waiting_.empty() && overloaded_link(time, /*may_probe=*/true) == nullptr) co_return std::nullopt;

  Waiting self(loop, time);
  waiting_.push_back(self);
  // After each wake-up, this call checks again whether it may go ahead. The call that woke this one has sent its own
  // requests in the meantime, and may have used up the servers' capacity.
  while (next_waiting() != &self && !loop.expired(cancellation)) {
    wake_next();
    co_await self.turn.wait(cancellation);
  }
  self.unlink();
  wake_next();
  if (!loop.expired(cancellation)) co_return std::nullopt;

  const Link* const overloaded = overloaded_link(time, /*may_probe=*/false);
  if (overloaded == nullptr || cancellation.stop.stop_requested())
    co_return not_sent("the quorum", cancellation.stop.stop_requested());
  Error error = overloaded->overload();
  for (const auto& router : routers_) router->node.commands.on_not_admitted(cancellation.deadline);
  co_return std::move(error);
}

}  // namespace redlease::inline v0::detail
