// A MemoryStore on a loop: its queue, and renewals. No call waits.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <utility>

#include "../custom_backend.hpp"
#include "memory_state.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

// Microseconds on the store's clock, in the form of Redis' server time.
std::int64_t micros(Deadline at) noexcept {
  return std::chrono::floor<std::chrono::microseconds>(at.time_since_epoch()).count();
}

class MemoryMailbox final : public Mailbox {
 public:
  using Standing = MemoryWaiter::Standing;

  MemoryMailbox(MemoryTable& table, const Clock& clock, Waiter& waiter)
      : self{waiter.request, waiter.wakeup}, table_(table), clock_(clock) {}

  ~MemoryMailbox() override {
    const MutexLock lock(table_.mutex);
    try {
      if (self.standing == Standing::queued) table_.leave(*table_.find(self.request.key), self, clock_.now());
      if (self.standing == Standing::granted) table_.release(self.request.key, self.request.token, clock_.now());
    } catch (const std::bad_alloc&) {
      // No memory to grant the lease to the next waiter. The key is free, and that waiter's next request finds out.
    }
  }

  std::optional<Notification> take() override {
    const MutexLock lock(table_.mutex);
    const Deadline now = clock_.now();
    Entry* const entry = table_.find(self.request.key);
    if (entry != nullptr) table_.serve(*entry, now);  // there is no timer for the end of a lease
    if (self.standing == Standing::granted) {
      self.standing = Standing::apart;
      if (const MemoryHolder* holder = entry != nullptr ? entry->holder_of(self.request.token, now) : nullptr) {
        return Notification{.kind = Notification::Kind::grant,
                            .fence = holder->fence,
                            .server_time = micros(holder->since),
                            .slot = holder->slot.value_or(0)};
      }
      self.hinted = true;  // it has expired or was broken already. The next request gets the position back
    }
    if (self.hinted || self.standing == Standing::refused) return Notification{Notification::Kind::hint};
    return std::nullopt;
  }

  MemoryWaiter self;

 private:
  MemoryTable& table_;
  const Clock& clock_;
};

}  // namespace

class MemoryStore::Backend final : public detail::Backend {
 public:
  Backend(Loop& loop, MemoryStore& store) : detail::Backend(loop, store.server()), store_(store) {}

  Task<Acquisition> acquire(const AcquireRequest& request, Doubt&, const Limits& limits) override {
    co_return store_.acquire(request, limits);
  }
  // These two take no time, so they ignore the limits: a waiter that leaves must not end in doubt.
  Task<Renewal> renew(const RenewRequest& request, const Limits&) override {
    co_return call_store(store_, request, {});
  }
  Task<Released> release(const ReleaseRequest& request, const Limits&) override {
    co_return call_store(store_, request, {});
  }

  std::string_view refusal_of(Share::Kind) const noexcept override { return {}; }
  std::string_view refusal_of_records() const noexcept override { return {}; }

  Task<Result<RecordReply>> swap_record(const RecordRequest& request, const Limits& limits) override {
    if (auto error = store_.state_->over(limits)) co_return *std::move(error);
    co_return swap_in_table(request);
  }

  bool has_queue() const noexcept override { return true; }

  bool attach(Waiter& waiter) override {
    waiter.mailbox = std::make_unique<MemoryMailbox>(*store_.state_->table.get(), store_.state_->clock, waiter);
    return true;
  }

  Task<WaitReply> request(Waiter& waiter, QueueMode how, Millis, const Limits& limits) override {
    if (auto error = store_.state_->over(limits)) co_return WaitReply{*std::move(error)};
    co_return enqueue(static_cast<MemoryMailbox&>(*waiter.mailbox).self, how);
  }

 private:
  RecordReply swap_in_table(const RecordRequest& request) {
    const Clock& clock = store_.state_->clock;
    MemoryTable& table = *store_.state_->table.get();
    const MutexLock lock(table.mutex);
    const Deadline now = clock.now();
    Entry& entry = table.at(request.key, now);
    if (now >= entry.record_expires) entry.record.clear();
    if (entry.record == request.expected && (request.token.empty() || entry.held_by(request.token, now))) {
      entry.record = request.desired;
      entry.record_expires = deadline_after(now, request.retention);
    }
    const ServerTime time = &clock == &Clock::real() ? std::chrono::floor<Millis>(std::chrono::system_clock::now())
                                                     : ServerTime(std::chrono::floor<Millis>(now.time_since_epoch()));
    const std::string token = entry.record.substr(0, entry.record.find(' '));
    return {entry.record, entry.held_by(token, now), time};
  }

  WaitReply enqueue(MemoryWaiter& self, QueueMode how) {
    using Standing = MemoryWaiter::Standing;
    State& state = *store_.state_;
    const AcquireRequest& request = self.request;
    const Deadline sent = state.clock.now();
    MemoryTable& table = *state.table.get();
    const MutexLock lock(table.mutex);
    const Deadline now = state.clock.now();
    Entry& entry = table.at(request.key, now);
    self.hinted = false;
    if (entry.resource) return {state.holds_no_lease(request.key)};

    const bool settled = self.standing == Standing::queued || self.standing == Standing::refused;
    // Queues before anybody is served: a waiter that missed its grant gets its old position back, maybe the first.
    if (!settled && !entry.held_by(request.token, now)) table.join(entry, self, now);
    table.serve(entry, now);
    if (self.standing == Standing::refused) return {state.no_fence_left(request.key)};
    if (MemoryHolder* const holder = entry.holder_of(request.token, now)) {
      self.standing = Standing::apart;
      holder->extend(now, request.ttl);
      return {holder->granted(sent)};
    }

    Busy busy = entry.busy_for(request.token, now);
    const QueuePosition position{.remaining = busy.remaining,
                                 .ahead = MemoryTable::ahead_of(self, entry),
                                 .sent = sent,
                                 .server_time = micros(now)};
    if (how == QueueMode::queue || how == QueueMode::reserve) return {std::move(busy), position};
    table.leave(entry, self, now);
    return {std::move(busy)};
  }

  MemoryStore& store_;
};

void MemoryStore::State::set_up(Engine& made) const {
  made.calls = std::make_unique<Backend>(made.call_loop, *store);
  made.renewals = std::make_unique<Backend>(made.renewal_loop, *store);
}

Engine* MemoryStore::engine() { return &state_->engine.get(); }

}  // namespace redlease::inline v0
