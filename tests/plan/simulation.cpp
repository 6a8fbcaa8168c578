#include "simulation.hpp"

#include <algorithm>

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

Simulation::Simulation(std::uint64_t seed, Tally& tally, std::vector<std::string>* trace)
    : dice_(seed), tally_(tally), trace_(trace), weather_(static_cast<Weather>(seed % weathers)) {
  ++tally_.simulations;
  now_ = Deadline{} + 1h;
  const Millis ttl(10 + dice_.one_of(std::uint64_t{1} << (3 + dice_.one_of(19))));
  config_.ttl = ttl;
  config_.margin = Span(ttl) / 100 + 2ms;
  config_.op_timeout = Millis(1 + dice_.one_of(static_cast<std::uint64_t>(ttl.count()) / 3));
  if (dice_.chance(50)) config_.stop_before = Millis(dice_.one_of(static_cast<std::uint64_t>(ttl.count()) / 2 + 1));
  if (dice_.chance(30)) max_hold_ = Span(ttl) / 2 + dice_.span(ttl * 6);
  // There and back within op_timeout; else often, but not always.
  longest_delay_ = Span(config_.op_timeout) * 45 / 100;
  if (weather_ != Weather::calm) longest_delay_ = longest_delay_ * static_cast<int>(1 + dice_.one_of(4));
  const auto rate = [&] { return 1 + (static_cast<double>(dice_.one_of(9'901)) - 4'950) / 1e6; };  // 1 % between two
  server_clock_.rate = rate();
  clients_.resize(2 + dice_.one_of(3));
  for (Client& client : clients_) {
    client.id = static_cast<std::uint32_t>(&client - clients_.data());
    client.clock.rate = rate();
    client.try_at = client.clock.read(now_ + dice_.span(ttl));
    plan_wake(client);
  }
  end_ = now_ + ttl * 12;
  if (weather_ >= Weather::storm) push(now_ + dice_.span(ttl * 4), Kind::fault, {});
}

std::string Simulation::run() {
  for (std::uint64_t count = 0; broken_.empty() && !events_.empty() && events_.top().at < end_; ++count) {
    const Event event = events_.top();
    events_.pop();
    now_ = event.at;
    ++tally_.events;
    if (count > 20'000) broken("it does not come to rest");
    Client& client = clients_[event.message.client];
    switch (event.kind) {
      case Kind::arrival: arrive(event.message); break;
      case Kind::fault: inject_fault(); break;
      case Kind::reply:
        client.received.push_back(event.message);
        step(client, false);
        break;
      case Kind::wake:
        if (now_ == client.woken_at) client.woken_at = Deadline::max();
        if (weather_ >= Weather::stalls && dice_.chance(4)) {
          ++tally_.stalls;
          client.stalled_until = std::max(client.stalled_until, now_ + dice_.span(config_.ttl * 2));
          note(&client, "stalls");
        }
        step(client, false);
        break;
      case Kind::connected: {
        client.connecting = false;
        const bool works = serving() && (weather_ == Weather::calm || !dice_.chance(10));
        client.connected = works;
        if (works) client.connections.push_back({epoch_, false, {}, {}});
        if (works) client.oldest_limit = Deadline::max();
        if (!works) client.connect_at = client.clock.read(now_) + std::max<Span>(dice_.span(config_.ttl) / 20, 100us);
        step(client, !works);
      }
    }
    check();
  }
  return broken_;
}

void Simulation::push(Deadline at, Kind kind, const Message& message) { events_.push({at, ++order_, kind, message}); }

LeaseClock::duration Simulation::delay() {
  if (weather_ != Weather::calm && dice_.chance(2)) return dice_.span(config_.ttl * 2);
  return dice_.span(longest_delay_);
}

// The clock was read for it already; it may yet take a while until it leaves.
void Simulation::send(Client& client, Message message) {
  Connection& connection = client.connections.back();
  message.client = client.id;
  message.connection = static_cast<std::uint32_t>(client.connections.size() - 1);
  message.epoch = connection.epoch;
  client.oldest_limit = std::min(client.oldest_limit, deadline_after(message.sent, config_.op_timeout));
  Deadline leaves = now_;
  if (weather_ >= Weather::stalls && dice_.chance(1)) {
    ++tally_.stalls;
    leaves = client.stalled_until = std::max(client.stalled_until, now_ + dice_.span(config_.ttl * 2));
    note(&client, "stalls before it sends");
  }
  connection.to = std::max(connection.to, leaves + delay());
  if (weather_ != Weather::calm && !connection.cut && dice_.chance(3)) {
    ++tally_.cuts;
    connection.cut = true;
    note(&client, "connection cut, request lost", message.number);
    message.status = Status::unknown;
    if (dice_.chance(50)) push(connection.to, Kind::reply, message);  // the client learns of it
    return;
  }
  if (!connection.cut) push(connection.to, Kind::arrival, message);
}

void Simulation::arrive(Message message) {
  if (message.epoch != epoch_) return;
  if (!serving()) return push(paused_until_, Kind::arrival, message);
  Client& client = clients_[message.client];
  Connection& connection = client.connections[message.connection];
  const bool faults = weather_ != Weather::calm;
  if (faults && dice_.chance(1)) {
    ++tally_.refused;
    message.status = Status::unavailable;
  } else if (faults && dice_.chance(1)) {
    ++tally_.unsent;
    message.status = Status::again;
  } else {
    carry_out(message);
  }
  if (faults && !connection.cut && dice_.chance(3)) {
    ++tally_.cuts;
    connection.cut = true;
    note(&client, "connection cut, reply lost", message.number);
  }
  if (connection.cut) return;
  connection.back = std::max(connection.back, now_ + delay());
  push(connection.back, Kind::reply, message);
}

std::int64_t Simulation::server_time() const noexcept { return server_clock_.read(now_).time_since_epoch() / 1us; }

void Simulation::carry_out(Message& message) {
  const std::int64_t time = server_time();
  const QueueServer::Token token = message.token, holder = server_.holder(time);
  message.cause = holder == 0 ? LossCause::gone : LossCause::taken;
  bool done = false;
  switch (message.verb) {
    case Verb::acquire: {
      // The limit is rounded down, since it ends in the middle of a microsecond.
      const std::int64_t not_after = message.not_after.time_since_epoch() / 1us - 1;
      const QueueServer::Reply reply =
          server_.acquire({.token = token, .how = QueueMode::once, .ttl = config_.ttl, .not_after = not_after}, time);
      done = reply.status == QueueServer::Status::acquired;
      if (done && holder != token) check_grant(message, reply.fence);
      break;
    }
    case Verb::renew: done = server_.renew(token, config_.ttl, time); break;
    case Verb::release: done = server_.release(token, time);
  }
  server_.turns.clear();
  message.status = done ? Status::done : Status::not_ours;
}

// The server stands still for a while, or starts again, with its memory or without.
void Simulation::inject_fault() {
  paused_until_ = now_ + 1us + dice_.span(config_.ttl * 3 / 2);
  if (dice_.chance(60)) {
    ++tally_.restarts;
    ++epoch_;
    if (weather_ == Weather::forgetful && dice_.chance(60)) {
      ++tally_.forgotten;
      server_.restart(true);
      forgot_ = true;
    }
  }
  note(nullptr, forgot_ ? "the server is faulty, forgetful" : "the server is faulty", epoch_);
  push(paused_until_ + dice_.span(config_.ttl * 4), Kind::fault, {});
}

}  // namespace redlease::testing_support
