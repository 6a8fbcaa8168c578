// What QuorumStore and its holder do.
#include <algorithm>
#include <utility>

#include "quorum_simulation.hpp"

namespace redlease::testing_support {
using namespace std::chrono_literals;

void QuorumSimulation::set_alarm(Client& client) {
  Deadline next = client.act_at;
  if (client.doing == Doing::acquiring) next = std::min(client.limit, client.attempt->until());
  if (client.doing == Doing::withdrawing) next = client.limit;
  if (client.doing == Doing::holding) {
    next = std::min({client.renewal ? client.limit : client.act_at, client.deadline, client.work_until});
  }
  const Deadline at = std::max({now_, client.clock.when(next), client.stalled_until});
  if (at == client.alarm) return;
  client.alarm = at;
  push(at, Kind::wake, {.client = client.id});
}

void QuorumSimulation::step(Client& client) {
  if (now_ < client.stalled_until) return set_alarm(client);
  if (weather_ != QuorumWeather::calm && dice_.chance(1) && dice_.chance(40)) {
    ++tally_.stalls;
    client.stalled_until = now_ + dice_.span(ttl_ * 3 / 2);
    note("client", client.id, "is paused");
    // Half of the time between reading the clock and sending.
    if (dice_.chance(50)) return set_alarm(client);
  }
  const Deadline now = client.clock.read(now_);
  for (const Message& message : std::exchange(client.received, {})) on_message(client, message, now);
  if (client.doing == Doing::acquiring) {
    proceed(client, now);
  } else if (client.doing == Doing::withdrawing) {
    end_withdrawal(client, now);
  } else if (client.doing == Doing::resting) {
    if (now >= client.act_at && now_ < end_) begin(client, now);
  } else if (now >= client.deadline || now >= client.work_until) {
    ++(now >= client.deadline ? tally_.expired : tally_.released);
    release(client, now);
  } else if (client.renewal) {
    end_renewal(client, now);
    if (client.doing == Doing::holding && client.renewed) repair(client, now);
  } else if (client.renewed && now < client.act_at) {
    repair(client, now);  // where the reply came later
  } else if (now >= client.act_at) {
    renew(client, now);
  }
  if (client.doing != Doing::resting || now_ < end_) set_alarm(client);
}

void QuorumSimulation::on_message(Client& client, const Message& message, Deadline now) {
  Link& link = client.links[message.node];
  Line& line = link.lines[message.line];
  if (!message.lost && !line.limits.empty()) line.limits.pop_front();
  if (message.verb == Verb::acquire && !message.lost) line.clock = message;
  if (message.round != client.round || !link.asked) return;
  link.asked = false;
  if (message.verb == Verb::renew && !message.lost && message.reply.status == Status::not_ours) {
    link.granted_since = message.reply.fence;
  }
  if (client.renewal) {
    using Vote = Ballot::Vote;
    Vote vote = message.lost ? Vote::unknown : message.reply.status == Status::yes ? Vote::yes : Vote::no;
    if (vote == Vote::no && now < line.quarantined_until && without_ != Without::quarantined_renewals) {
      vote = message.reply.status == Status::repaired ? Vote::yes : Vote::unavailable;
    }
    return client.renewal->record(message.node, vote);
  }
  if (client.doing != Doing::acquiring) return;
  AcquireRound& attempt = *client.attempt;
  if (message.lost) return attempt.on_failure(message.node, true, now);
  const QuorumServer::Reply& reply = message.reply;
  switch (reply.status) {
    case Status::busy: return attempt.on_busy(message.node, reply.holder, now);
    case Status::yes:
      if (message.verb == Verb::raise) return attempt.on_raised(message.node, FencingToken{reply.fence});
      return attempt.on_granted(message.node, FencingToken{reply.fence}, now,
                                without_ == Without::fence_time ? 0 : reply.fence_time);
    case Status::too_late:  // it would be asked again, but this round is over by then
    case Status::repaired:
    case Status::not_ours: return attempt.on_failure(message.node, false, now);
  }
}

// Estimates the server's time, as a connection does.
std::int64_t QuorumSimulation::proposed_time(const Client& client, Deadline now) {
  std::vector<std::int64_t> times;
  for (const Link& link : client.links) {
    const auto& clock = link.lines.back().clock;
    if (link.up && clock) times.push_back((clock->server_time + (now - clock->sent)).time_since_epoch() / 1us);
  }
  std::ranges::sort(times);
  return times.empty() ? 0 : times[times.size() / 2];
}

void QuorumSimulation::begin(Client& client, Deadline now) {
  ++tally_.attempts;
  client.doing = Doing::acquiring;
  client.round = ++rounds_;
  client.begun = now;
  client.limit = now + op_timeout_;
  client.earlier = highest_;
  client.slowest_clock = servers_.front().micros(now_);
  for (const Server& server : servers_) client.slowest_clock = std::min(client.slowest_clock, server.micros(now_));
  const std::int64_t proposed = proposed_time(client, now);
  client.attempt.emplace(servers_.size(), now);
  client.connections = client.breaks;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    Link& link = client.links[i];
    link.asked = ready(client, i);
    if (link.asked) {
      for (const std::uint64_t token : std::exchange(link.pending, {})) {
        send(client, i, {.verb = Verb::release, .unsettled = true, .token = token});
      }
      if (now < link.lines.back().quarantined_until && without_ != Without::quarantine) {
        ++tally_.quarantined;
        link.asked = false;
      }
    }
    if (!link.asked) {
      client.attempt->on_failure(i, false, now);
      continue;
    }
    const auto& clock = link.lines.back().clock;
    const Deadline not_after = clock ? clock->server_time + (client.limit - clock->sent) + 50ms : Deadline{};
    send(client, i,
         {.verb = Verb::acquire,
          .round = client.round,
          .token = client.token,
          .not_after = not_after,
          .proposed = proposed});
  }
}

void QuorumSimulation::proceed(Client& client, Deadline now) {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    Link& link = client.links[i];
    if (link.asked || !link.up) continue;
    const auto fence = client.attempt->raise(i);
    if (!fence) continue;
    ++tally_.raised;
    link.asked = true;
    send(client, i,
         {.verb = Verb::raise,
          .round = client.round,
          .token = client.token,
          .fence = static_cast<std::uint64_t>(*fence)});
  }
  if (client.attempt->decided(now) || now >= client.limit) conclude(client, now);
}

// As QuorumStore::State::acquire.
void QuorumSimulation::conclude(Client& client, Deadline now) {
  using Outcome = AcquireRound::Outcome;
  AcquireRound& attempt = *client.attempt;
  const Outcome outcome = attempt.outcome();
  const bool moved = client.breaks != client.connections;
  const Deadline deadline = (without_ == Without::elapsed_time ? now : client.begun) + ttl_ - margin_;
  if (outcome == Outcome::acquired && now < deadline) {
    ++tally_.acquired;
    client.doing = Doing::holding;
    client.deadline = deadline;
    client.fence = static_cast<std::uint64_t>(attempt.fence());
    client.unsettled = moved;
    client.renewed = false;
    client.act_at = now + (dice_.chance(50) ? 10ms : ttl_ / 3);  // a guard repairs its lease at once
    client.work_until = now + dice_.span(dice_.chance(70) ? ttl_ / 4 : ttl_ * 3);
    note("client", client.id, "holds token", client.token);
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      const auto fence = attempt.raise(i);
      if (fence && ready(client, i)) {
        send(client, i, {.verb = Verb::raise, .token = client.token, .fence = static_cast<std::uint64_t>(*fence)});
      }
    }
    return check_fence(client);
  }
  switch (outcome) {
    case Outcome::acquired: break;  // too late
    case Outcome::busy: ++tally_.busy; break;
    case Outcome::contested: ++tally_.contested; break;
    case Outcome::unknown: ++tally_.unknown; break;
    case Outcome::unavailable: ++tally_.unavailable; break;
  }
  const bool again = outcome == Outcome::contested || outcome == Outcome::unknown;
  std::array<bool, max_nodes> is_pending{};
  for (std::size_t i = 0; i < servers_.size(); ++i) is_pending[i] = attempt.may_have_granted(i);
  client.round = ++rounds_;
  const bool in_order = withdraw(client, moved, [&](std::size_t i) { return is_pending[i]; });
  if (again && (without_ == Without::order || (in_order && without_ == Without::replies))) {
    return rest(client, now + dice_.span(op_timeout_ / 4), false);
  }
  if (!again || !in_order) return rest(client, now + dice_.span(ttl_ / 4), true);
  for (std::size_t i = 0; i < servers_.size(); ++i) client.links[i].asked = is_pending[i];
  client.doing = Doing::withdrawing;
  client.limit = now + (now - client.begun);
}

// The token is used again once nothing of it can be on its way any more.
void QuorumSimulation::end_withdrawal(Client& client, Deadline now) {
  const bool moved = client.breaks != client.connections;
  const bool open = std::ranges::any_of(client.links, &Link::asked);
  if (open && !moved && now < client.limit) return;
  const bool settled = !open && !moved;
  ++(settled ? tally_.reused : tally_.not_reused);
  if (!settled) (void)withdraw(client, true, [](std::size_t) { return true; });
  rest(client, now + dice_.span(op_timeout_ / 4), !settled);
}

template <class IsPending>
bool QuorumSimulation::withdraw(Client& client, bool unsettled, IsPending is_pending) {
  bool in_order = !unsettled;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (!is_pending(i)) continue;
    if (ready(client, i)) {
      send(client, i, {.verb = Verb::release, .unsettled = unsettled, .round = client.round, .token = client.token});
      continue;
    }
    ++tally_.pending;
    client.links[i].pending.push_back(client.token);
    in_order = false;
  }
  return in_order;
}

void QuorumSimulation::renew(Client& client, Deadline now) {
  client.renewal.emplace(servers_.size());
  client.round = ++rounds_;
  client.begun = now;
  client.limit = now + op_timeout_;
  client.unsettled = true;
  client.renewed = false;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    Link& link = client.links[i];
    link.granted_since = 0;
    link.asked = ready(client, i);
    if (!link.asked) {
      client.renewal->record(i, Ballot::Vote::unavailable);
      continue;
    }
    const auto& clock = link.lines.back().clock;
    send(client, i,
         {.verb = Verb::renew,
          .round = client.round,
          .token = client.token,
          .fence = client.fence,
          .not_after = clock ? clock->server_time + (client.limit - clock->sent) + 50ms : Deadline{}});
  }
}

void QuorumSimulation::end_renewal(Client& client, Deadline now) {
  const Ballot& ballot = *client.renewal;
  if (!ballot.decided() && now < client.limit) return;
  if (ballot.refused()) {
    ++tally_.lost;
    if (weather_ != QuorumWeather::clock_steps) broken("a lease is lost before its deadline");
    return release(client, now);
  }
  ++(ballot.has_majority() ? tally_.renewed : tally_.not_renewed);
  const Deadline from = without_ == Without::elapsed_time ? now : client.begun;
  if (ballot.has_majority()) client.deadline = std::max(client.deadline, from + ttl_ - margin_);
  client.act_at = now + (ballot.has_majority() ? ttl_ / 3 : ttl_ / 20);
  client.renewed = ballot.has_majority();
  client.renewal.reset();
}

// After a renewal by a majority, also where others were granted the lease since.
void QuorumSimulation::repair(Client& client, Deadline now) {
  const Deadline limit = std::min(client.limit, client.begun + ttl_ / 2);
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    Link& link = client.links[i];
    const std::uint64_t fence = std::exchange(link.granted_since, 0);
    const auto& clock = link.lines.back().clock;
    if (fence == 0 || now >= limit || !clock || !ready(client, i)) continue;
    send(client, i,
         {.verb = Verb::renew,
          .token = client.token,
          .fence = fence,
          .not_after = clock->server_time + (limit - clock->sent) + 50ms});
  }
}

void QuorumSimulation::release(Client& client, Deadline now) {
  (void)withdraw(client, client.unsettled || client.breaks != client.connections, [](std::size_t) { return true; });
  rest(client, now + dice_.span(ttl_ / 4), true);
}

void QuorumSimulation::rest(Client& client, Deadline until, bool fresh_token) {
  client.doing = Doing::resting;
  client.attempt.reset();
  client.renewal.reset();
  client.act_at = until;
  if (fresh_token) client.token = ++tokens_;
}

}  // namespace redlease::testing_support
