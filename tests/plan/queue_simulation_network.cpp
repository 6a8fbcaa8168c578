// Requests, replies and wake-ups on their way, and what goes wrong.
#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "queue_simulation.hpp"

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

namespace {

constexpr std::array outcomes{"comes too late with request", "acquires by request", "is told busy by request",
                              "is told its place by request"};

}  // namespace

// The clock was read for it already; it may yet take a while until it leaves.
void QueueSimulation::send(Client& client, std::optional<std::uint32_t>& on, Message message) {
  Connection& way = connection(client, on);
  message.client = client.id;
  message.life = client.life;
  message.connection = *on;
  message.epoch = way.epoch;
  Deadline leaves = now_;
  if (has(QueueWeather::clients) && !closing_ && dice_.chance(1)) {
    ++tally_.stalls;
    leaves = client.stalled_until = std::max(client.stalled_until, now_ + dice_.span(ttl_ * 2));
    disturb(leaves);
    note(&client, "stalls before it sends");
  }
  way.to = std::max(way.to, leaves + delay());
  const auto index = static_cast<std::uint32_t>(messages_.size());
  const bool lost = has(QueueWeather::network) && !closing_ && !way.cut && dice_.chance(3);
  if (lost) {
    ++tally_.cuts;
    way.cut = true;
    note(&client, "connection cut, request lost", message.number);
    disturb(way.to + op_timeout_);
    message.status = Status::cut;
    if (dice_.chance(50)) {  // the client learns of it
      messages_.push_back(message);
      push(way.to, Kind::reply, client.id, index);
    }
    return;
  }
  if (way.cut) return;
  messages_.push_back(message);
  push(way.to, Kind::arrival, client.id, index);
}

void QueueSimulation::arrive(std::uint32_t index) {
  if (!serving()) return push(paused_until_, Kind::arrival, messages_[index].client, index);
  Message& message = messages_[index];
  Client& client = clients_[message.client];
  const bool gone = message.life != client.life;  // the reply finds nobody
  if (message.epoch != epoch_) {
    message.status = Status::cut;
    return gone ? void() : push(now_ + delay(), Kind::reply, client.id, index);
  }
  if (has(QueueWeather::network) && !closing_ && dice_.chance(1)) {
    ++tally_.refused;
    disturb(now_);
    message.status = Status::unavailable;
  } else {
    carry_out(client, message);
  }
  if (!gone) reply(client, index);
  deliver_wakes();
}

void QueueSimulation::reply(Client& client, std::uint32_t index) {
  Connection& way = client.connections[messages_[index].connection];
  if (has(QueueWeather::network) && !closing_ && !way.cut && dice_.chance(3)) {
    ++tally_.cuts;
    way.cut = true;
    note(&client, "connection cut, reply lost", messages_[index].number);
    disturb(now_ + op_timeout_);
  }
  if (way.cut) return;
  way.back = std::max(way.back, now_ + delay());
  if (way.back > now_ + longest_delay_) disturb(way.back);
  push(way.back, Kind::reply, client.id, index);
}

void QueueSimulation::carry_out(Client& client, Message& message) {
  const std::int64_t time = server_time();
  message.granted_in = memory_;
  message.status = Status::done;
  switch (message.verb) {
    case Verb::acquire:
      message.reply = server_.acquire(message.request, time);
      message.reply.position.sent = message.sent;
      client.looked = now_;
      if (message.reply.status == QueueServer::Status::busy && message.token == client.token)
        client.stayed_since.reset();
      tally_.too_old += message.reply.status == QueueServer::Status::too_late;
      note(&client, outcomes[static_cast<std::size_t>(message.reply.status)], message.number);
      break;
    case Verb::release:
    case Verb::leave: {
      const bool before = server_.given_back(time);
      if (!server_.release(message.token, time, message.min_hold)) message.status = Status::not_ours;
      if (!before && server_.given_back(time)) {
        ++tally_.given_back;
        given_back_at_ = now_;
      }
      note(&client, message.status == Status::done ? "is rid of token" : "has left the queue, token", message.token);
      break;
    }
    case Verb::renew:
      if (!server_.renew(message.token, ttl_, time)) message.status = Status::not_ours;
      break;
    case Verb::subscribe:
      if (server_.no_subscribe) {
        message.status = Status::not_ours;
      } else if (message.life == client.life && client.subscription == message.number) {
        server_.subscribe(message.number);
      }
  }
  check_turns();
}

// PUBLISH has been carried out; on the way some are lost, late, or come twice.
void QueueSimulation::deliver_wakes() {
  for (const QueueServer::Wake& wake : std::exchange(server_.wakes, {})) {
    const auto index = static_cast<std::uint32_t>(wakes_.size());
    wakes_.push_back({wake, memory_, now_});
    const auto to =
        std::ranges::find_if(clients_, [&](const Client& c) { return c.subscription == wake.subscription; });
    if (to == clients_.end()) {
      disturb(now_);
      continue;
    }
    Deadline at = now_ + delay();
    if (has(QueueWeather::wakes) && !closing_) {
      if (dice_.chance(10)) {
        ++tally_.wakes_lost;
        note(&*to, "is not woken");
        disturb(now_);
        continue;
      }
      if (dice_.chance(10)) {
        ++tally_.wakes_late;
        at = now_ + dice_.span(ttl_ * 2);
      }
      if (dice_.chance(10)) {
        ++tally_.wakes_twice;
        push(at + dice_.span(ttl_ * 2), Kind::wake_up, to->id, index, wake.subscription);
      }
    }
    if (at > now_ + longest_delay_) disturb(at);
    push(at, Kind::wake_up, to->id, index, wake.subscription);
  }
}

// From `at` on the server has nobody there.
void QueueSimulation::end_subscription(Client& client, SubscriptionId subscription, Deadline at) {
  if (subscription == 0) return;
  if (at <= now_) return server_.unsubscribe(subscription);
  push(at, Kind::subscription_end, client.id, 0, subscription);
}

void QueueSimulation::inject_fault() {
  if (closing_) return;
  if (has(QueueWeather::wakes)) inject_wake_fault();
  if (has(QueueWeather::server)) inject_server_fault();
  if (weather_ == QueueWeather::stepped && dice_.chance(30)) {
    ++tally_.steps;
    const Span maximum = dice_.chance(40) ? Span(heartbeat_) : dice_.chance(50) ? Span(ttl_) : Span(lifetime_) * 2;
    server_step_ += dice_.span(maximum * 2) - maximum;
    disturb(now_);
    note(nullptr, "the server's clock is stepped");
  }
  push(now_ + 1us + dice_.span(heartbeat_ * 2), Kind::fault, 0);
}

void QueueSimulation::inject_wake_fault() {
  Client& client = clients_[dice_.one_of(clients_.size())];
  if (client.subscribed && dice_.chance(60)) {
    ++tally_.subscriptions_killed;
    note(&client, "subscription killed");
    client.stayed_since.reset();
    // One of the two ends may see it much later than the other.
    const Deadline late = now_ + dice_.span(dice_.chance(30) ? Span(lifetime_) * 2 : longest_delay_);
    const bool half_open = dice_.chance(30);
    end_subscription(client, client.subscription, half_open ? late : now_);
    const Deadline seen = half_open ? now_ : late;
    push(seen, Kind::subscription_seen_lost, client.id, 0, client.subscription);
    disturb(late);
  }
  const auto toggle = [&](bool& denied, std::uint64_t& counter) {
    if (!dice_.chance(denied ? 30 : 5)) return;
    denied = !denied;
    counter += denied;
    disturb(now_);
    for (Client& each : clients_) each.stayed_since.reset();
  };
  toggle(server_.no_publish, tally_.no_publish);
  toggle(server_.no_count, tally_.no_count);
  toggle(server_.no_subscribe, tally_.no_subscription);
}

void QueueSimulation::inject_server_fault() {
  if (serving() && dice_.chance(20)) {
    ++tally_.pauses;
    paused_until_ = now_ + dice_.span(std::max(Span(ttl_) * 3 / 2, Span(heartbeat_) * 2));
    note(nullptr, "the server pauses");
  }
  if (dice_.chance(20)) {
    ++tally_.queues_lost;
    server_.lose_queue();
    for (Client& client : clients_) client.stayed_since.reset();
    note(nullptr, "the queue is lost");
  }
  if (dice_.chance(20)) {
    const bool empty = dice_.chance(60);
    ++tally_.restarts;
    tally_.forgotten += empty;
    ++epoch_;
    memory_ += empty;
    server_.restart(empty);
    if (empty) kept_until_ = 0;
    for (Client& client : clients_) {
      client.stayed_since.reset();
      push(std::max(now_, paused_until_) + delay(), Kind::subscription_seen_lost, client.id, 0, client.subscription);
    }
    note(nullptr, empty ? "the server restarts empty" : "the server restarts");
  }
  if (dice_.chance(30) &&
      server_.set(QueueServer::foreign + ++strangers_, Millis(1 + dice_.one_of(3'000)), server_time())) {
    ++tally_.barged;
    check_given(QueueServer::foreign + strangers_);
    note(nullptr, "a stranger barges in");
  }
  disturb(std::max(now_, paused_until_) + longest_delay_ + op_timeout_);
}

void QueueSimulation::crash(Client& client) {
  ++tally_.crashes;
  note(&client, "crashes");
  const bool half_open = dice_.chance(40);
  tally_.half_open += half_open;
  end_subscription(client, client.subscription, now_ + dice_.span(half_open ? Span(lifetime_) * 2 : longest_delay_));
  excused_.push_back(client.token);
  for (const Token token : client.orphaned) excused_.push_back(token);
  Client next;
  next.id = client.id;
  next.life = client.life + 1;
  next.clock = client.clock;
  next.connections = std::move(client.connections);
  next.doing = Doing::dead;
  next.try_at = client.clock.read(now_ + 1us + dice_.span(heartbeat_ * 4));
  std::destroy_at(&client);  // a plan cannot be assigned
  std::construct_at(&client, std::move(next));
  disturb(now_ + ttl_ + lifetime_ * 2);
  plan_wake(client);
}

}  // namespace redlease::testing_support
