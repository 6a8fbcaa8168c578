#include "redlease/detail/backend/quorum/local_queues.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

namespace redlease::inline v0::detail {
namespace {

// After a release, each waiting Client delays its request at random, by up to this much for each other waiting Client.
// Requests that are sent at the same time can split the votes, so that nobody gets a majority.
constexpr std::chrono::microseconds spread_per_rival{300};
constexpr std::int64_t max_rivals = 1'000;
// How long we allow for another Client's thread to wake up after our release, in addition to the network's delay.
constexpr Millis min_yield{2};
// The pause after a server has refused SUBSCRIBE. We keep trying, because a broken connection can look like a refusal.
constexpr Millis refusal_backoff{5'000};

}  // namespace

// This Client's waiters for one name, and the subscriptions that they share.
struct LocalQueues::Queue {
  std::string_view key;
  Millis subscribe_timeout{};
  IntrusiveList<Ticket> tickets;
  Deadline released_at{Deadline::min()};  // when this Client last released the lease
  std::size_t subscriptions{0};
  std::array<Subscription*, max_nodes> channels{};  // the subscription at each server, or null before listen() starts
  TaskGroup listeners;
};

// One waiter's place in a Queue. The first ticket of a name creates the queue, and the last one removes it.
class LocalQueues::Ticket final : public Mailbox, public ListHook<> {
 public:
  Ticket(LocalQueues& owner, Waiter& waiter) : owner_(owner), waiter_(waiter) {
    auto found = owner.queues_.find(waiter.request.key);
    if (found == owner.queues_.end())
      found = owner.queues_.emplace(waiter.request.key, std::make_unique<Queue>()).first;
    queue_ = found->second.get();
    queue_->key = found->first;
    queue_->subscribe_timeout = std::max({queue_->subscribe_timeout, waiter.request.op_timeout, Millis(1'000)});
    queue_->tickets.push_back(*this);
  }

  ~Ticket() override {
    const bool was_first = is_first();
    unlink();
    if (queue_->tickets.empty()) {
      owner_.queues_.erase(owner_.queues_.find(queue_->key));
    } else if (was_first) {
      queue_->tickets.front()->waiter_.wakeup.set();
    }
  }

  bool is_first() const noexcept { return queue_->tickets.front() == this; }

  void notify(LeaseClock::duration delay) noexcept {
    hint_ = {.kind = Notification::Kind::hint, .delay = delay};
    waiter_.wakeup.set();
  }

  // The first call also subscribes to announcements of releases. A waiter gets here only after a request has failed to
  // get the lease, so a free lease costs no subscription. We subscribe at every server, because only those that had the
  // lease announce its release.
  std::optional<Notification> take() override {
    if (queue_->listeners.empty()) {
      for (std::size_t i = 0; i < owner_.servers_.size(); ++i) queue_->listeners.spawn(owner_.listen(*queue_, i));
    }
    return std::exchange(hint_, std::nullopt);
  }

  void on_unannounced_grant() override {
    for (Subscription* const channel : queue_->channels) {
      if (channel != nullptr) channel->check_health(queue_->subscribe_timeout);
    }
  }

 private:
  LocalQueues& owner_;
  Waiter& waiter_;
  Queue* queue_;
  std::optional<Notification> hint_;
};

LocalQueues::LocalQueues(QuorumServers& servers) : servers_(servers) {}

LocalQueues::~LocalQueues() = default;

void LocalQueues::attach(Waiter& waiter) {
  waiter.mailbox = std::make_unique<Ticket>(*this, waiter);
  if (const auto known = round_trip(); known > LeaseClock::duration::zero()) waiter.round_trip.record(known);
}

Deadline LocalQueues::turn_of(const Waiter& waiter) {
  if (!static_cast<const Ticket&>(*waiter.mailbox).is_first()) return Deadline::max();
  drop_expired_yields();
  const auto yield = std::ranges::find(yields_, std::hash<std::string_view>{}(waiter.request.key), &Yield::key_hash);
  return yield != yields_.end() ? yield->until : Deadline::min();
}

void LocalQueues::on_releasing(std::string_view key) noexcept {
  const auto found = queues_.find(key);
  if (found == queues_.end()) return;
  found->second->released_at = servers_.loop.cached_now();
  // If this Client's first waiter polled right after the release, it would always beat the other Clients, so its poll
  // is postponed. The server's announcement of the release says how many Clients are waiting. If no other Client is,
  // on_announcement() cancels the delay.
  found->second->tickets.front()->notify(2 * yield_time());
}

void LocalQueues::on_released_to_waiters(std::string_view key) {
  drop_expired_yields();
  if (queues_.contains(key)) return;
  yields_.push_back({std::hash<std::string_view>{}(key), servers_.loop.cached_now() + yield_time()});
}

void LocalQueues::drop_expired_yields() noexcept {
  while (!yields_.empty() && yields_.front().until <= servers_.loop.cached_now()) yields_.pop_front();
}

// Returns how long a majority takes to reply, which is the median of the servers' round trips.
LeaseClock::duration LocalQueues::round_trip() noexcept {
  std::array<LeaseClock::duration, max_nodes> times;
  const std::size_t count = servers_.size();
  for (std::size_t i = 0; i < count; ++i) times[i] = servers_[i].node.commands.round_trip().known();
  std::nth_element(times.begin(), times.begin() + count / 2, times.begin() + count);
  return times[count / 2];
}

// Returns how long another Client needs to learn of our release and acquire the lease.
LeaseClock::duration LocalQueues::yield_time() noexcept { return min_yield + 2 * round_trip(); }

// Stays subscribed to one server's announcements of releases, until the queue is destroyed.
Task<void> LocalQueues::listen(Queue& queue, std::size_t server) {
  Loop& loop = servers_.loop;
  Signal changed(loop);
  Subscription subscription(Channel{fmt::format("free:{}", queue.key)}, changed);
  queue.channels[server] = &subscription;
  for (Backoff backoff(Millis(50), Millis(1'000));;) {
    const Cancellation cancellation{loop.now() + queue.subscribe_timeout, {}};
    const Subscribed subscribed = co_await subscription.open(servers_[server].node.subscriber, cancellation);
    if (subscribed == Subscribed::refused) co_await loop.sleep_until(loop.now() + refusal_backoff);
    if (subscribed == Subscribed::yes) {
      backoff.reset();
      ++queue.subscriptions;
      // We may have missed a release while no subscription was open, so the first waiter polls now.
      if (queue.subscriptions == 1) queue.tickets.front()->notify({});
      while (subscription.is_active()) {
        co_await changed.wait();
        if (const auto message = subscription.take_message()) on_announcement(queue, *message);
      }
      --queue.subscriptions;
    }
    co_await loop.sleep_until(loop.now() + loop.jittered(backoff.next()));
  }
}

// Schedules the first waiter's request after a server has announced a release. `subscribers` is the text of the
// announcement: the number of subscribed Clients, including this one. If this Client has released the lease itself, its
// waiter asks after all other Clients. Otherwise the waiter asks after a random delay.
void LocalQueues::on_announcement(Queue& queue, std::string_view subscribers) {
  const auto spread = spread_per_rival * std::clamp<std::int64_t>(to_number(subscribers) - 1, 0, max_rivals);
  const bool is_own_release = servers_.loop.cached_now() < deadline_after(queue.released_at, 2 * yield_time());
  const bool has_rivals = spread.count() > 0;
  if (is_own_release && has_rivals) {
    queue.tickets.front()->notify(spread + yield_time());
  } else {
    queue.tickets.front()->notify(servers_.loop.random_below(spread));
  }
}

}  // namespace redlease::inline v0::detail
