#include "queue_server.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace redlease::testing_support {
using namespace detail;

namespace {

constexpr int max_steps = 512;
constexpr int max_hinted = 3;

constexpr std::int64_t micros(Millis d) noexcept { return d.count() * 1'000; }

std::int64_t last_of(Millis ttl, std::int64_t now) noexcept { return now / 1'000 + ttl.count(); }

}  // namespace

bool QueueServer::has_subscriber(SubscriptionId subscription) const noexcept {
  return std::ranges::find(subscribers_, subscription) != subscribers_.end();
}

QueueServer::Reply QueueServer::acquire(const Request& request, std::int64_t now) {
  Reply reply{.status = Status::busy, .time = now};
  reply.position.server_time = now;
  forget_expired(now);
  const Token token = request.token;
  bool mine = value_ == token;
  // A mere try is told who holds it, however late it comes.
  if (now > request.not_after && (value_ == 0 || mine || request.how != QueueMode::once)) {
    reply.status = Status::too_late;
    return reply;
  }
  reply.position.remaining = Millis{0};
  if (mine && given_back_) return reply;
  if (mine) {
    last_ = std::max(last_, last_of(request.ttl, now));
  } else if (value_ == 0) {
    const auto earlier = std::ranges::find(queue_, token, &Entry::token);
    const std::int64_t arrival = earlier != queue_.end() ? earlier->arrival : request.arrival;
    const auto turn = hand_over(token, 0, now);
    mine = turn == token || turn == Token{0};
    if (mine) grant(token, request.ttl, now, arrival != 0 ? arrival : now);
  }
  if (mine) {
    drop(token);
    reply.status = Status::acquired;
    reply.fence = fence_;
    return reply;
  }
  if (value_ != 0) reply.position.remaining = remaining(now);  // else too many dead ones are ahead
  reply.position.foreign = value_ >= foreign;
  if (request.how == QueueMode::last) drop(token);
  if (request.how == QueueMode::once || request.how == QueueMode::last) return reply;
  reply.status = Status::queued;
  reply.position.ahead = position(request, now);
  reply.arrival = queue_[reply.position.ahead].arrival;
  if (request.how == QueueMode::queue)
    reply.position.subscribed = no_count ? uncounted_is_subscribed : has_subscriber(request.subscription);
  return reply;
}

std::size_t QueueServer::position(const Request& request, std::int64_t now) {
  const Token token = request.token;
  const SubscriptionId subscription = request.how == QueueMode::queue ? request.subscription : 0;
  auto entry = std::ranges::find(queue_, token, &Entry::token);
  if (entry == queue_.end()) {
    const std::int64_t arrival = request.arrival != 0 ? request.arrival : now;
    const auto order = [](const Entry& each) { return std::pair(each.arrival, each.token); };
    entry = std::ranges::upper_bound(queue_, std::pair(arrival, token), {}, order);
    entry = queue_.insert(entry, {token, request.ttl, request.lifetime, subscription, arrival});
  }
  entry->subscription = subscription;
  const std::int64_t waited = now - entry->arrival;
  if (request.arrival != 0 && (waited >= request.lifetime.count() * 250 || waited < 0)) {
    std::erase_if(seen_, [&](const Stamp& stamp) { return stamp.token == token; });
    seen_.push_back({token, std::llrint(static_cast<double>(now) / 1e3) + request.lifetime.count()});
  }
  turns.push_back({Fate::placed, token, entry->arrival});
  return static_cast<std::size_t>(entry - queue_.begin());
}

bool QueueServer::release(Token token, std::int64_t now, std::optional<Millis> min_hold) {
  forget_expired(now);
  if (value_ != token) {
    if (value_ == 0 && granted_to_ == token) meta_expiry_ = meta_expiry(fence_, Millis(0), retention, now);
    drop(token);
    return false;
  }
  const std::int64_t minimum = micros(min_hold.value_or(Millis(0)));
  const std::int64_t left = std::min(minimum, since_ + minimum - now);
  if (left > 0 || (min_hold && given_back_)) {
    drop(token);
    if (given_back_) return true;
    given_back_ = true;
    last_ = now / 1'000 + (left + 999) / 1'000;
    meta_expiry_ = meta_expiry(fence_, remaining(now), retention, now);
    int hinted = 0;
    for (const Entry& entry : queue_) {
      if (no_publish || hinted == max_hinted) break;
      if (entry.subscription == 0 || !has_subscriber(entry.subscription)) continue;
      wakes.push_back({entry.subscription, entry.token, 0, now});
      ++hinted;
    }
    return true;
  }
  value_ = 0;
  hand_over(0, token, now);
  if (value_ == 0) meta_expiry_ = meta_expiry(fence_, Millis(0), retention, now);
  return true;
}

bool QueueServer::renew(Token token, Millis ttl, std::int64_t now) {
  forget_expired(now);
  if (value_ != token || given_back_) return false;
  last_ = std::max(last_, last_of(ttl, now));
  return true;
}

bool QueueServer::set(Token token, Millis ttl, std::int64_t now) {
  forget_expired(now);
  if (value_ != 0) return false;
  value_ = token;
  last_ = last_of(ttl, now);
  given_back_ = false;
  return true;
}

std::optional<QueueServer::Token> QueueServer::hand_over(Token stop_at, Token leaving, std::int64_t now) {
  for (int step = 0; step < max_steps; ++step) {
    if (queue_.empty()) return Token{0};
    const Entry entry = queue_.front();
    const bool dead = stale(entry, now);
    drop(entry.token);
    if (entry.token == leaving) continue;
    if (entry.token == stop_at) return stop_at;
    if (dead || (entry.subscription != 0 && !no_count && !has_subscriber(entry.subscription))) {
      turns.push_back({dead ? Fate::passed_by_as_stale : Fate::passed_by_as_deaf, entry.token, entry.arrival});
      continue;
    }
    const bool announced = entry.subscription != 0 && !no_count && !no_publish;
    grant(entry.token, announced ? entry.ttl : Millis(std::lrint(static_cast<double>(entry.lifetime.count()) / 2)), now,
          entry.arrival);
    turns.back().announced = announced;
    turns.back().reserved = !announced;
    if (entry.subscription != 0 && !no_publish)
      wakes.push_back({entry.subscription, entry.token, announced ? fence_ : 0, now});
    return entry.token;
  }
  return std::nullopt;
}

// What has expired does not come back when the clock is set back.
void QueueServer::forget_expired(std::int64_t now) noexcept {
  value_ = holder(now);
  if (now / 1'000 > meta_expiry_) fence_ = granted_to_ = 0;
}

bool QueueServer::stale(const Entry& entry, std::int64_t now) const noexcept {
  const std::int64_t age = now - entry.arrival;
  if (age < 0 || age * 4 >= micros(entry.lifetime)) {
    const auto stamp = std::ranges::find(seen_, entry.token, &Stamp::token);
    if (stamp != seen_.end()) return now > stamp->alive_until * 1'000;
  }
  return age < 0 || age > micros(entry.lifetime);
}

void QueueServer::grant(Token token, Millis ttl, std::int64_t now, std::int64_t arrival) {
  value_ = token;
  last_ = last_of(ttl, now);
  since_ = now;
  granted_to_ = token;
  meta_expiry_ = meta_stays;
  given_back_ = false;
  fence_ = std::max(fence_ + 1, static_cast<std::uint64_t>(now / 1'000'000 * 1'048'576 + now % 1'000'000));
  turns.push_back({Fate::granted, token, arrival});
}

void QueueServer::drop(Token token) noexcept {
  std::erase_if(queue_, [&](const Entry& entry) { return entry.token == token; });
  std::erase_if(seen_, [&](const Stamp& stamp) { return stamp.token == token; });
}

std::vector<QueueServer::Token> QueueServer::waiting() const {
  std::vector<Token> tokens;
  for (const Entry& entry : queue_) tokens.push_back(entry.token);
  return tokens;
}

void QueueServer::lose_queue() noexcept {
  queue_.clear();
  seen_.clear();
}

void QueueServer::restart(bool empty) noexcept {
  subscribers_.clear();
  if (!empty) return;
  lose_queue();
  value_ = 0;
  fence_ = 0;
}

bool QueueServer::may_serve(Token token, std::int64_t now) const noexcept {
  const auto entry = std::ranges::find(queue_, token, &Entry::token);
  return entry != queue_.end() && !stale(*entry, now) &&
         (entry->subscription == 0 || no_count || has_subscriber(entry->subscription));
}

}  // namespace redlease::testing_support
