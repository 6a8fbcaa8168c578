#include "redlease/store/memory_store.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "../../base/share.hpp"
#include "memory_state.hpp"

namespace redlease::inline v0 {
using namespace detail;

namespace {

constexpr std::size_t shown_waiters = 100;

}  // namespace

MemoryStore::MemoryStore(std::unique_ptr<State> state) noexcept : state_(std::move(state)) { state_->store = this; }

MemoryStore::MemoryStore(const Clock& clock, Millis fence_retention)
    : MemoryStore(
          std::make_unique<State>(clock, fence_retention, "memory:", [] { return std::make_shared<MemoryTable>(); })) {}

MemoryStore::~MemoryStore() = default;

std::shared_ptr<MemoryStore> MemoryStore::shared(std::string_view name, Millis fence_retention) {
  auto state = std::make_unique<State>(Clock::real(), fence_retention, "memory:" + std::string(name),
                                       [name = std::string(name)] { return table_called(name); });
  state->table.get();  // creates the table now; it lives as long as a store has it
  return std::shared_ptr<MemoryStore>(new MemoryStore(std::move(state)));
}

Acquisition MemoryStore::acquire(const AcquireRequest& request, const Limits& limits) {
  const Deadline counted_from = state_->clock.now();
  if (auto error = state_->over(limits)) return *std::move(error);
  MemoryTable& table = *state_->table.get();
  const MutexLock lock(table.mutex);
  const Deadline now = state_->clock.now();  // read again, since waiting for the mutex may have taken long
  Entry& entry = table.at(request.key, now);
  if (entry.resource) return state_->holds_no_lease(request.key);
  table.serve(entry, now);  // waiters come first
  if (MemoryHolder* const holder = entry.holder_of(request.token, now)) {
    holder->extend(now, request.ttl);
    return holder->granted(counted_from);
  }
  if (!entry.queue.empty() || !entry.fits(share_of(request.token), now)) return entry.busy_for(request.token, now);
  if (!table.grant(entry, request, now)) return state_->no_fence_left(request.key);
  return entry.holders.back().granted(counted_from);
}

Renewal MemoryStore::renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  Renewal renewal = adopt(key, token, ttl, limits);
  renewal.fence.reset();
  return renewal;
}

Renewal MemoryStore::adopt(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) {
  Renewal renewal;
  renewal.counted_from = state_->clock.now();
  if (auto error = state_->over(limits)) {
    renewal.error = *std::move(error);
    return renewal;
  }
  MemoryTable& table = *state_->table.get();
  const MutexLock lock(table.mutex);
  const Deadline now = state_->clock.now();
  Entry* const entry = table.find(key);
  renewal.cause = MemoryTable::loss(entry, token, now);
  if (renewal.cause) {
    renewal.outcome = RenewOutcome::lost;
    return renewal;
  }
  MemoryHolder& holder = *entry->holder_of(token, now);
  holder.extend(now, ttl);
  renewal.outcome = RenewOutcome::renewed;
  renewal.fence = holder.fence;
  return renewal;
}

Released MemoryStore::release(std::string_view key, std::string_view token, const Limits& limits) {
  return release_after(key, token, Millis(0), limits);
}

Released MemoryStore::release_after(std::string_view key, std::string_view token, Millis min_hold,
                                    const Limits& limits) {
  if (auto error = state_->over(limits)) return {ReleaseOutcome::unavailable, {}, *std::move(error)};
  MemoryTable& table = *state_->table.get();
  const MutexLock lock(table.mutex);
  return table.release(key, token, state_->clock.now(), min_hold);
}

Result<LeaseInfo> MemoryStore::inspect(std::string_view key, const Limits& limits) {
  if (auto error = state_->over(limits)) return *std::move(error);
  MemoryTable& table = *state_->table.get();
  const MutexLock lock(table.mutex);
  const Deadline now = state_->clock.now();
  const Entry* const entry = table.find(key);
  LeaseInfo info;
  if (entry == nullptr || entry->expired(now, state_->retention)) return info;
  if (entry->resource) return state_->holds_no_lease(key);
  info.fence = FencingToken{entry->fence};
  info.waiters = entry->queue.size();
  for (const MemoryWaiter* waiter : std::span(entry->queue).first(std::min(entry->queue.size(), shown_waiters))) {
    const AcquireRequest& request = waiter->request;
    info.queue.push_back(shown(request.holder, request.label));
    info.waiting.push_back({std::string(request.holder), std::string(request.label),
                            std::chrono::floor<Millis>(now - waiter->since), share_of(request.token)});
  }
  for (const MemoryHolder& each : entry->holders) {
    if (now >= each.expires) continue;
    info.holders.push_back({each.holder, each.label, each.share, each.slot, each.fence, each.remaining(now),
                            std::chrono::floor<Millis>(now - each.since)});
    info.given_back = each.given_back;
  }
  summarize_holders(info);
  return info;
}

Result<bool> MemoryStore::State::break_lease(std::string_view key, std::optional<FencingToken> only,
                                             const Limits& limits) {
  if (auto error = over(limits)) return *std::move(error);
  MemoryTable& leases = *table.get();
  const MutexLock lock(leases.mutex);
  Entry* const entry = leases.find(key);
  if (entry != nullptr && entry->resource) return holds_no_lease(key);
  return entry != nullptr && leases.free(*entry, only, clock.now());
}

Result<bool> MemoryStore::break_lease(std::string_view key, const Limits& limits) {
  return state_->break_lease(key, std::nullopt, limits);
}

Result<bool> MemoryStore::break_holder(std::string_view key, FencingToken fence, const Limits& limits) {
  return state_->break_lease(key, fence, limits);
}

Result<Fenced> MemoryStore::fenced_set(std::string_view key, std::string_view, FencingToken fence,
                                       const Limits& limits) {
  if (auto error = state_->over(limits)) return *std::move(error);
  MemoryTable& table = *state_->table.get();
  const MutexLock lock(table.mutex);
  const Deadline now = state_->clock.now();
  Entry& entry = table.at(key, now);
  table.serve(entry, now);
  if (entry.held(now)) return state_->holds(key, "a lease, not a fenced value");
  const bool accepted = !entry.resource || fence >= *entry.resource;
  if (accepted) entry.resource = fence;
  return Fenced{accepted, *entry.resource};
}

Result<Unit> MemoryStore::ping(const Limits& limits) {
  if (auto error = state_->over(limits)) return *std::move(error);
  return Unit{};
}

std::string_view MemoryStore::server() const noexcept { return state_->server; }

}  // namespace redlease::inline v0
