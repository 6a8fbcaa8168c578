#include "quorum_simulation.hpp"

#include <algorithm>
#include <utility>

namespace redlease::testing_support {
using namespace std::chrono_literals;

QuorumSimulation::QuorumSimulation(std::uint64_t seed, QuorumTally& tally, Without without,
                                   std::vector<std::string>* trace)
    : dice_(seed),
      tally_(tally),
      without_(without),
      trace_(trace),
      weather_(static_cast<QuorumWeather>(seed % quorum_weathers)) {
  now_ = Deadline{} + 1h;
  // Longer than the servers' clocks differ: a quarantine must cover that too, or a fence may come again.
  ttl_ = Millis(2'000 + dice_.one_of(6'001));
  margin_ = Span(ttl_) / 100 + 2ms;
  op_timeout_ = Span(ttl_) / 20 + dice_.span(Span(ttl_) / 5);
  const auto rate = [&] { return 1 + (static_cast<double>(dice_.one_of(9'901)) - 4'950) / 1e6; };  // 1 % between two
  servers_.resize(seed / quorum_weathers % 2 == 0 ? 3 : 5);
  for (Server& server : servers_) {
    server.clock.rate = rate();
    server.ahead = now_ - server.clock.read(now_) + dice_.span(300ms);
    server.durable = weather_ != QuorumWeather::forgetful || dice_.chance(25);
  }
  clients_.resize(4);
  for (Client& client : clients_) {
    client.id = static_cast<std::uint32_t>(&client - clients_.data());
    client.clock.rate = rate();
    client.links.resize(servers_.size());
    for (Link& link : client.links) link.lines.push_back({.run = 1});
    rest(client, client.clock.read(now_ + dice_.span(ttl_ / 2)), true);
    set_alarm(client);
  }
  end_ = now_ + ttl_ * 8;
  if (weather_ >= QuorumWeather::restarts) push(now_ + dice_.span(ttl_), Kind::fault, {});
}

std::string QuorumSimulation::run() {
  for (std::uint64_t count = 0; broken_.empty() && !events_.empty(); ++count) {
    const Event event = events_.top();
    events_.pop();
    now_ = event.at;
    ++tally_.events;
    if (count > 100'000) broken("it does not come to rest");
    Client& client = clients_[event.message.client];
    switch (event.kind) {
      case Kind::arrival: arrive(event.message); break;
      case Kind::fault: inject_fault(); break;
      case Kind::reply:
        client.received.push_back(event.message);
        step(client);
        break;
      case Kind::closed: closed(client, event.message); break;
      case Kind::connected: connected(client, event.message.node); break;
      case Kind::wake:
        if (now_ != client.alarm) break;
        client.alarm = Deadline::max();
        step(client);
    }
    check();
  }
  if (broken_.empty()) check_end();
  return broken_;
}

void QuorumSimulation::push(Deadline at, Kind kind, const Message& message) {
  events_.push({at, ++order_, kind, message});
}

LeaseClock::duration QuorumSimulation::delay() {
  if (weather_ == QuorumWeather::calm) return dice_.span(op_timeout_ / 10);
  if (dice_.chance(3)) return dice_.span(ttl_ * 2);
  return dice_.span(op_timeout_ / (dice_.chance(20) ? 2 : 20));
}

// Whether a request may be sent to this server now. A connection that did not answer in time is given up.
bool QuorumSimulation::ready(Client& client, std::size_t node) {
  Link& link = client.links[node];
  const std::deque<Deadline>& limits = link.lines.back().limits;
  if (link.up && !limits.empty() && client.clock.read(now_) >= limits.front()) {
    ++tally_.given_up;
    ++client.breaks;
    link.up = false;
  }
  if (!link.up) connect(client, node);
  return link.up;
}

void QuorumSimulation::send(Client& client, std::size_t node, Message message) {
  Link& link = client.links[node];
  Line& line = link.lines.back();
  message.client = client.id;
  message.node = static_cast<std::uint32_t>(node);
  message.line = static_cast<std::uint32_t>(link.lines.size() - 1);
  message.run = line.run;
  message.sent = client.clock.read(now_);
  line.limits.push_back(message.sent + op_timeout_);
  // The process may be paused after it has read the clock.
  const Deadline leaves = std::max(now_, client.stalled_until);
  line.to = std::max(line.to, leaves + delay());
  if (line.cut) return;
  if (weather_ == QuorumWeather::calm || !dice_.chance(2)) return push(line.to, Kind::arrival, message);
  ++tally_.cuts;
  line.cut = true;
  if (dice_.chance(60)) {
    ++tally_.late;
    push(line.to + dice_.span(ttl_), Kind::arrival, message);
  }
  if (dice_.chance(80)) push(leaves + delay(), Kind::closed, message);  // otherwise nobody tells the client
}

void QuorumSimulation::arrive(const Message& request) {
  Server& server = servers_[request.node];
  if (request.run != server.run) return;
  if (now_ < server.paused_until) return push(server.paused_until, Kind::arrival, request);
  Message reply = request;
  carry_out(server, reply);
  Line& line = clients_[request.client].links[request.node].lines[request.line];
  if (line.cut) return;
  line.back = std::max(line.back, now_ + delay());
  push(line.back, Kind::reply, reply);
}

void QuorumSimulation::carry_out(Server& server, Message& message) {
  message.server_time = server.time(now_);
  const std::int64_t time = server.micros(now_), not_after = message.not_after.time_since_epoch() / 1us;
  const bool held = server.lease.holder(time) != 0;
  server.lease.raises_anybody = without_ == Without::raise_condition;
  server.lease.lowers_fences = without_ == Without::higher_fence;
  switch (message.verb) {
    case Verb::acquire:
      message.reply = server.lease.acquire(message.token, ttl_, not_after, time, message.proposed);
      break;
    case Verb::renew: message.reply = server.lease.renew(message.token, ttl_, message.fence, not_after, time); break;
    case Verb::release: message.reply = server.lease.release(message.token, message.unsettled, time); break;
    case Verb::raise: message.reply = server.lease.raise(message.token, message.fence, time);
  }
  const QuorumServer::Reply& reply = message.reply;
  tally_.too_late += reply.status == Status::too_late;
  tally_.spent += reply.status == Status::busy && reply.holder == 0;
  tally_.repaired += reply.status == Status::repaired;
  tally_.repaired_since += reply.status == Status::repaired && message.round == 0;
  if (reply.status == Status::repaired) note("server", message.node, "gets back token", message.token);
  if (reply.status != Status::yes) return;
  if (message.verb == Verb::acquire && !held) note("server", message.node, "grants token", message.token);
  if (message.verb == Verb::release) note("server", message.node, "is given back token", message.token);
}

void QuorumSimulation::connect(Client& client, std::size_t node) {
  if (std::exchange(client.links[node].connecting, true)) return;
  push(now_ + dice_.span(op_timeout_ / 10), Kind::connected,
       {.client = client.id, .node = static_cast<std::uint32_t>(node)});
}

void QuorumSimulation::connected(Client& client, std::size_t node) {
  const Server& server = servers_[node];
  Link& link = client.links[node];
  link.connecting = false;
  if (now_ < server.paused_until) return connect(client, node);
  link.up = true;
  Line line{.run = server.run};
  if (!server.durable && server.started != Deadline{}) {
    // The quarantine is as long as the ttl. The server tells its uptime in whole seconds.
    const auto uptime = std::chrono::floor<std::chrono::seconds>(server.time(now_) - server.time(server.started));
    line.quarantined_until = client.clock.read(now_) + ttl_ - uptime;
  }
  link.lines.push_back(std::move(line));
}

// The client learns that a connection is closed.
void QuorumSimulation::closed(Client& client, const Message& last) {
  Link& link = client.links[last.node];
  link.lines[last.line].cut = true;
  if (link.up && last.line + 1 == link.lines.size()) {
    link.up = false;
    ++client.breaks;
    connect(client, last.node);
    if (link.asked) {
      Message lost = last;
      lost.lost = true;
      lost.round = client.round;
      client.received.push_back(lost);
    }
  }
  step(client);
}

void QuorumSimulation::inject_fault() {
  const std::size_t node = dice_.one_of(servers_.size());
  Server& server = servers_[node];
  if (weather_ == QuorumWeather::clock_steps) {
    ++tally_.steps;
    server.ahead += dice_.span(ttl_ * 3) - ttl_ * 3 / 2;
    note("server", node, "has its clock set");
  } else {
    server.paused_until = now_ + 1us + dice_.span(ttl_ / (dice_.chance(30) ? 1 : 20));
    ++tally_.pauses;
    if (dice_.chance(70)) {
      ++tally_.restarts;
      ++server.run;
      server.started = server.paused_until;
      if (!server.durable) {
        ++tally_.forgotten;
        server.lease = {};
      }
      for (Client& client : clients_) {
        const auto line = static_cast<std::uint32_t>(client.links[node].lines.size() - 1);
        if (!dice_.chance(80)) continue;
        push(now_ + delay(), Kind::closed,
             {.client = client.id, .node = static_cast<std::uint32_t>(node), .line = line});
      }
    }
    note("server", node, server.durable ? "pauses or restarts" : "pauses or restarts without its data");
  }
  const Span pause = weather_ == QuorumWeather::clock_steps ? op_timeout_ / 8 : ttl_;
  if (now_ < end_) push(now_ + 1us + dice_.span(pause), Kind::fault, {});
}

}  // namespace redlease::testing_support
