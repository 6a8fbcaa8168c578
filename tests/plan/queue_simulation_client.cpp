// One wait: what Wait does, and a WaitSession with its connections.
#include <algorithm>
#include <utility>

#include "queue_simulation.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

namespace {

LeaseClock::duration leave_timeout(LeaseClock::duration round_trip) {
  return std::min<LeaseClock::duration>(25ms + round_trip, 40ms);
}

}  // namespace

void QueueSimulation::step(Client& client) {
  if (now_ < client.stalled_until) {
    client.woken_at = std::min(client.woken_at, client.stalled_until);
    return push(client.stalled_until, Kind::wake, client.id);
  }
  const Deadline now = client.clock.read(now_);
  for (const std::uint32_t reply : std::exchange(client.replies, {})) {
    const Message message = messages_[reply];
    on_message(client, message, now);
  }
  if (client.doing <= Doing::nothing || client.doing == Doing::dead) {
    if (!closing_ && now >= client.try_at) begin(client, now);
  }
  if (waits(client) && now >= client.stop_at) {
    ++tally_.stopped;
    if (client.doing == Doing::asking) client.plan->on_failure(now);
    if (client.doing == Doing::asking) client.doubt = true;
    if (client.doing == Doing::subscribing) close_subscription(client);
    give_up(client, now, true);
  }
  time_out(client, now);
  if (client.doing == Doing::listening &&
      (now >= client.until || !client.notifications.empty() || client.subscription_lost)) {
    client.doing = Doing::deciding;
  }
  decide(client, now);
  keep(client, now);
  send_orphans(client, now);
  plan_wake(client);
}

void QueueSimulation::begin(Client& client, Deadline now) {
  client.give_up = client.stop_at = Deadline::max();
  if (dice_.chance(50)) client.give_up = now + dice_.span(dice_.chance(70) ? Span(heartbeat_) * 6 : Span(ttl_));
  if (dice_.chance(20)) client.stop_at = now + dice_.span(heartbeat_ * 4);
  client.plan.emplace(WaitPlan::Config{.start = now,
                                       .give_up = client.give_up,
                                       .ttl = ttl_,
                                       .margin = margin_,
                                       .subscribed = client.subscribed,
                                       .seed = dice_.roll()});
  client.token = ++tokens_;
  client.min_hold = Millis(dice_.chance(25) ? 1 + dice_.one_of(static_cast<std::uint64_t>(ttl_.count()) * 3) : 0);
  client.arrival = 0;
  client.attempts = 0;
  client.doubt = false;
  client.unanswered.clear();
  client.begun = now_;
  client.stayed_since.reset();
  client.doing = Doing::deciding;
  note(&client, "waits, with token", client.token);
}

void QueueSimulation::decide(Client& client, Deadline now) {
  for (int round = 0; client.doing == Doing::deciding; ++round) {
    if (round > 100) return broken("it spins");
    client.plan->on_round_trip(round_trip_.known());
    const WaitPlan::Next next = client.plan->next(now);
    switch (next.step) {
      case WaitPlan::Step::ask: ask(client, next.how, now); break;
      case WaitPlan::Step::subscribe: subscribe(client, next.until, now); break;
      case WaitPlan::Step::give_up:
        ++tally_.gave_up;
        give_up(client, now, false);
        break;
      case WaitPlan::Step::listen:
        if (next.until <= now) broken("it listens until a time that has passed");
        client.until = next.until;
        if (!listen(client, now)) client.doing = Doing::listening;
    }
  }
}

void QueueSimulation::ask(Client& client, QueueMode how, Deadline now) {
  const Span limit = client.attempts == 0 ? Span(op_timeout_) : std::min<Span>(op_timeout_, client.give_up - now);
  if (limit <= Span::zero()) return give_up(client, now, false);
  ++client.attempts;
  ++client.number;
  ++tally_.asked;
  if (how != QueueMode::last) check_quiet(client, now);
  const Span valid = Span(op_timeout_) * 2;
  client.doing = Doing::asking;
  client.how = how;
  client.sent = now;
  client.limit = now + limit;
  Message message{.verb = Verb::acquire, .number = client.number, .token = client.token, .sent = now};
  message.request = {client.token,
                     how,
                     std::max(ttl_, client.min_hold),
                     lifetime_,
                     client.subscription,
                     client.arrival,
                     server_time() + valid / 1us};
  send(client, client.asks_on, message);
  client.unanswered.push_back({client.number, *client.asks_on, now + valid * 102 / 100 + 2us});
}

void QueueSimulation::subscribe(Client& client, Deadline until, Deadline now) {
  close_subscription(client);
  client.notifications.clear();
  client.doing = Doing::subscribing;
  client.limit = now + std::min<Span>(op_timeout_, until - now);
  std::optional<std::uint32_t> fresh;
  send(client, fresh, {.verb = Verb::subscribe, .number = client.subscription, .sent = now});
}

// Whatever it is known by from now on, nobody has subscribed to that yet.
void QueueSimulation::close_subscription(Client& client) {
  end_subscription(client, client.subscription, now_ + dice_.span(longest_delay_));
  client.subscription = ++subscriptions_;
  client.subscribed = client.subscription_lost = false;
}

// Something of it is still on its way to the queue: nothing is to be granted to that.
void QueueSimulation::retire(Client& client) {
  ++tally_.retired;
  close_subscription(client);
  retired_.push_back({client.token, now_ + longest_delay_});
}

// Whether there was something to receive.
bool QueueSimulation::listen(Client& client, Deadline now) {
  while (!client.notifications.empty()) {
    const Notification notifications = client.notifications.front();
    client.notifications.erase(client.notifications.begin());
    if (notifications.wake.token != client.token) continue;
    if (notifications.wake.fence == 0) {
      ++tally_.hinted;
      client.plan->on_hint(now);
      client.quiet_since = now, client.quiet_asked = 0;
      return true;
    }
    ++tally_.notifications;
    const std::optional<Deadline> from = client.plan->on_grant(now, notifications.wake.time);
    tally_.believed += from.has_value();
    tally_.not_believed += !from.has_value();
    if (from) check_believed(client, notifications, *from, now);
    if (from) hold(client, *from, notifications.wake.fence, notifications.granted_in, now);
    return true;
  }
  if (!std::exchange(client.subscription_lost, false)) return false;
  client.plan->on_unsubscribed(now);
  return true;
}

void QueueSimulation::on_message(Client& client, const Message& message, Deadline now) {
  const bool cut = message.status == Status::cut;
  switch (message.verb) {
    case Verb::acquire:
      if (cut && client.asks_on == message.connection) client.asks_on.reset();
      // Nobody reads what comes on a connection that was given up.
      if (client.asks_on == message.connection) {
        round_trip_.record(now - message.sent);
        std::erase_if(client.unanswered, [&](const Unanswered& each) {
          return each.connection == message.connection && each.number <= message.number;
        });
      }
      if (client.doing == Doing::asking && message.number == client.number) on_reply(client, message, now);
      return;
    case Verb::subscribe:
      if (client.doing != Doing::subscribing || message.number != client.subscription) return;
      client.doing = Doing::deciding;
      if (message.status == Status::done && !client.subscription_lost) {
        client.subscribed = true;
        return client.plan->on_subscribed(now);
      }
      close_subscription(client);
      if (message.status == Status::not_ours && dice_.chance(30)) return client.plan->on_subscription_refused(now);
      return client.plan->on_unsubscribed(now);
    case Verb::leave:
      if (client.doing != Doing::leaving || message.token != client.token) return;
      return settle(client, now, message.status != Status::done && message.status != Status::not_ours);
    default: on_holder_reply(client, message, now);
  }
}

void QueueSimulation::on_reply(Client& client, const Message& message, Deadline now) {
  client.doing = Doing::deciding;
  client.doubt = message.status == Status::cut;
  if (message.status != Status::done) return client.plan->on_failure(now);
  const QueueServer::Reply& reply = message.reply;
  switch (reply.status) {
    case QueueServer::Status::too_late:
      if (now < client.limit) return ask(client, client.how, now);
      return client.plan->on_failure(now);
    case QueueServer::Status::acquired: return hold(client, message.sent, reply.fence, message.granted_in, now);
    case QueueServer::Status::busy: return client.plan->on_busy(now, reply.position.remaining);
    case QueueServer::Status::queued:
      ++tally_.placed;
      client.arrival = reply.arrival;
      if (reply.position.remaining < heartbeat_ * 2) client.quiet_since = now, client.quiet_asked = 0;  // it may end
      client.plan->on_queued(now, reply.position);
  }
}

void QueueSimulation::time_out(Client& client, Deadline now) {
  if (now < client.limit) return;
  switch (client.doing) {
    case Doing::asking:
      client.doing = Doing::deciding;
      client.doubt = true;
      client.plan->on_failure(now);
      // The next request goes behind this one, or over a new connection.
      if (client.asks_on && (client.connections[*client.asks_on].cut || dice_.chance(50))) client.asks_on.reset();
      return;
    case Doing::subscribing:
      client.doing = Doing::deciding;
      close_subscription(client);
      return client.plan->on_unsubscribed(now);
    case Doing::leaving: return settle(client, now, true);
    default: return;
  }
}

void QueueSimulation::give_up(Client& client, Deadline now, bool stopped) {
  note(&client, stopped ? "is stopped" : "gives up");
  client.left = now;
  // What was not answered may have got a place after the last reply.
  const bool nothing_there = !client.plan->in_queue() && client.unanswered.empty();
  if (client.doubt || nothing_there) return settle(client, now, client.doubt);
  ++tally_.left;
  client.doing = Doing::leaving;
  client.limit = now + std::min<Span>(op_timeout_, leave_timeout(round_trip_.known()));
  send(client, client.asks_on, {.verb = Verb::leave, .token = client.token, .sent = now});
}

// The wait is over without a lease.
void QueueSimulation::settle(Client& client, Deadline now, bool in_doubt) {
  const Deadline refused_after = this->refused_after(client, client.left);
  if (in_doubt) {
    ++tally_.doubtful;
    if (client.asks_on) send(client, client.asks_on, {.verb = Verb::leave, .token = client.token, .sent = now});
    client.asks_on.reset();
  }
  if (in_doubt || refused_after > client.left) {
    retire(client);
    orphan(client, now, refused_after);
  } else {
    settled(client, client.token);
  }
  rest(client, now);
}

void QueueSimulation::rest(Client& client, Deadline now) {
  client.doing = Doing::nothing;
  client.stayed_since.reset();
  client.try_at = now + dice_.span(std::max(ttl_, Millis(100))) / 4;
}

}  // namespace redlease::testing_support
