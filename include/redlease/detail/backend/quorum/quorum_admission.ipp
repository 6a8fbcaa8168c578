// Admission control for a quorum as a whole: see resp/admission.hpp.
#include <utility>

#include "redlease/detail/backend/backend.hpp"
#include "redlease/detail/backend/quorum/fan_out.hpp"

namespace redlease::inline v0::detail {

// One of the links that keep a majority from admitting the request; null if it may go on. That includes the case that
// too few servers are connected: the request then finds out why.
Link* QuorumServers::overloaded_link(const RequestTime& time, bool may_probe) const noexcept {
  std::size_t connected = 0, admitting = 0;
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
  return admitting < majority_of(size()) && connected >= majority_of(size()) ? overloaded : nullptr;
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
  // Slow servers choose different fences, so half of the time is kept for the round that raises them.
  const RequestTime time{loop.cached_now(),
                         loop.cached_now() + time_left(cancellation.deadline, loop.cached_now()) / 2};
  co_await connect(cancellation);
  if (waiting_.empty() && overloaded_link(time, true) == nullptr) co_return std::nullopt;

  Waiting self(loop, time);
  waiting_.push_back(self);
  // The call that is woken next runs when this one has sent its requests, so it checks again.
  while (next_waiting() != &self && !loop.expired(cancellation)) {
    wake_next();
    co_await self.turn.wait(cancellation);
  }
  self.unlink();
  wake_next();
  if (!loop.expired(cancellation)) co_return std::nullopt;

  const Link* const overloaded = overloaded_link(time, false);
  if (overloaded == nullptr || cancellation.stop.stop_requested())
    co_return not_sent("the quorum", cancellation.stop.stop_requested());
  Error error = overloaded->overload();
  for (const auto& router : routers_) router->node.commands.on_not_admitted(cancellation.deadline);
  co_return std::move(error);
}

}  // namespace redlease::inline v0::detail
