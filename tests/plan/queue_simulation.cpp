#include "queue_simulation.hpp"

#include <algorithm>
#include <utility>

namespace redlease::testing_support {
using namespace detail;

using namespace std::chrono_literals;

namespace {

constexpr int max_events = 700;  // of an open simulation; then it closes

}  // namespace

QueueSimulation::QueueSimulation(std::uint64_t seed, QueueTally& tally, std::vector<std::string>* trace)
    : dice_(seed), tally_(tally), trace_(trace), weather_(static_cast<QueueWeather>(seed % queue_weathers)) {
  ++tally_.simulations;
  now_ = Deadline{} + 1h;
  ttl_ = Millis(20 + dice_.one_of(std::uint64_t{1} << (6 + dice_.one_of(11))));
  margin_ = Span(ttl_) / 100 + 2ms;
  op_timeout_ = Millis(2 + dice_.one_of(static_cast<std::uint64_t>(ttl_.count()) / 3));
  // There and back within op_timeout; else often, but not always.
  longest_delay_ = std::min<Span>(Span(op_timeout_) * 45 / 100, 100ms);
  if (has(QueueWeather::network)) longest_delay_ = longest_delay_ * static_cast<int>(1 + dice_.one_of(4));
  hold_ = dice_.chance(30) ? Span(ttl_) / 4 : Span(ttl_) * static_cast<int>(1 + dice_.one_of(6));
  if (dice_.chance(20)) hold_ = 20s;
  if (dice_.chance(20)) hold_ = Span(op_timeout_) / 4;
  late_ = static_cast<unsigned>(dice_.chance(50) ? 2 : dice_.one_of(25));
  const auto rate = [&] { return 1 + (static_cast<double>(dice_.one_of(9'901)) - 4'950) / 1e6; };  // 1 % between two
  server_clock_.rate = rate();
  server_.uncounted_is_subscribed = dice_.chance(50);
  clients_.resize(3 + dice_.one_of(4));
  for (Client& client : clients_) {
    client.id = static_cast<std::uint32_t>(&client - clients_.data());
    client.clock.rate = rate();
    client.try_at = client.clock.read(now_ + dice_.span(ttl_));
    plan_wake(client);
  }
  const WaitPlan plan({.start = now_, .give_up = now_, .ttl = ttl_});
  lifetime_ = plan.lifetime();
  heartbeat_ = lifetime_ / 3;
  end_ = now_ + heartbeat_ * 12 + ttl_ * 4;
  disturb(now_);
  if (weather_ != QueueWeather::calm) push(now_ + dice_.span(heartbeat_ * 2), Kind::fault, 0);
}

std::string QueueSimulation::run() {
  for (int count = 0; broken_.empty() && !events_.empty(); ++count) {
    const Event event = events_.top();
    events_.pop();
    now_ = event.at;
    if (!closing_ && (now_ >= end_ || count >= max_events)) {
      note(nullptr, "closing");
      closing_ = true;
      for (Client& client : clients_) client.stop_at = client.clock.read(now_ + dice_.span(heartbeat_ * 2));
      for (Client& client : clients_) step(client);
    }
    ++tally_.events;
    if (count > 50'000) broken("it does not come to rest");
    happen(event);
    check();
  }
  if (broken_.empty()) check_end();
  return broken_;
}

void QueueSimulation::happen(const Event& event) {
  Client& client = clients_[event.client];
  const bool same_life = event.life == client.life;
  switch (event.kind) {
    case Kind::arrival: return arrive(event.message);
    case Kind::fault: return inject_fault();
    case Kind::subscription_end: return server_.unsubscribe(event.subscription);
    case Kind::reply:
      if (!same_life) return;
      client.replies.push_back(event.message);
      break;
    case Kind::wake_up:
      if (!same_life || client.subscription != event.subscription || !client.subscribed) return;
      client.notifications.push_back(wakes_[event.message]);
      break;
    case Kind::subscription_seen_lost:
      if (!same_life || client.subscription != event.subscription) return;
      note(&client, "has lost its subscription");
      client.subscribed = false;
      client.subscription_lost = true;
      break;
    case Kind::wake:
      if (now_ == client.woken_at) client.woken_at = Deadline::max();
      if (has(QueueWeather::clients) && !closing_ && client.doing != Doing::dead && dice_.chance(3)) {
        if (dice_.chance(20)) return crash(client);
        ++tally_.stalls;
        client.stalled_until = std::max(client.stalled_until, now_ + dice_.span(std::max(ttl_ * 2, heartbeat_ * 4)));
        disturb(client.stalled_until);
        note(&client, "stalls");
      }
  }
  step(client);
}

std::int64_t QueueSimulation::server_time() const noexcept {
  return (server_clock_.read(now_).time_since_epoch() + server_step_) / 1us;
}

void QueueSimulation::push(Deadline at, Kind kind, std::uint32_t client, std::uint32_t message,
                           SubscriptionId subscription) {
  events_.push({at, ++order_, kind, client, clients_[client].life, subscription, message});
}

LeaseClock::duration QueueSimulation::delay() {
  if (has(QueueWeather::network) && dice_.chance(late_))
    return dice_.span(dice_.chance(30) ? ttl_ * 2 : op_timeout_ * 3);
  return dice_.span(longest_delay_);
}

// The one in use, or a new one.
QueueSimulation::Connection& QueueSimulation::connection(Client& client, std::optional<std::uint32_t>& in_use) {
  if (!in_use) {
    in_use = static_cast<std::uint32_t>(client.connections.size());
    const Deadline made = now_ + delay();
    client.connections.push_back({epoch_, false, made, made});
  }
  return client.connections[*in_use];
}

bool QueueSimulation::waits(const Client& client) const noexcept {
  return client.doing >= Doing::deciding && client.doing <= Doing::listening;
}

bool QueueSimulation::held(const Client& client) const noexcept {
  return client.doing == Doing::holding && client.clock.read(now_) < client.deadline;
}

}  // namespace redlease::testing_support
