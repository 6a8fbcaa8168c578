#include "memory_table.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>

#include "../../base/process_wide.hpp"

namespace redlease::inline v0::detail {

namespace {

// How many waiters are notified that the lease ends earlier. More than one, since the first may leave before that.
constexpr std::size_t hinted_waiters = 3;

constexpr auto highest_fence = static_cast<std::uint64_t>(highest_fencing_token);

// Follows the wall clock, as on a server, so that fences from before a restart are not used again.
std::uint64_t clock_fence() noexcept {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto whole = std::chrono::floor<std::chrono::seconds>(now);
  const auto micros = std::chrono::floor<std::chrono::microseconds>(now - whole);
  return (static_cast<std::uint64_t>(whole.count()) << 20) + static_cast<std::uint64_t>(micros.count());
}

// The waiter's position in the queue, or the one that it would get.
template <class Queue>
auto place_of(const MemoryWaiter& waiter, Queue& queue) noexcept {
  return std::ranges::lower_bound(queue, waiter.arrival, {}, &MemoryWaiter::arrival);
}

}  // namespace

bool Entry::expired(Deadline now, Millis retention) const noexcept {
  return !resource && queue.empty() && now >= deadline_after(std::max({since, expires, freed}), retention) &&
         fence <= clock_fence();
}

Entry* MemoryTable::find(std::string_view key) {
  const auto it = entries_.find(key);
  return it == entries_.end() ? nullptr : &it->second;
}

Entry& MemoryTable::at(std::string_view key, Deadline now) {
  if (Entry* known = find(key)) return *known;
  if (entries_.size() >= sweep_at_) sweep(now);
  return entries_.try_emplace(std::string(key)).first->second;
}

// Greater than every earlier fence of this name. `forgotten_` is the highest fence of all names that were removed.
std::optional<std::uint64_t> MemoryTable::next_fence(const Entry& entry, std::optional<FencingToken> floor) const {
  const auto lowest = static_cast<std::uint64_t>(floor.value_or(FencingToken{}));
  const std::uint64_t past = std::max({entry.fence, forgotten_, lowest});
  if (past >= highest_fence) return std::nullopt;
  return std::max(past + 1, clock_fence());
}

bool MemoryTable::grant(Entry& entry, const AcquireRequest& request, Deadline now) {
  const auto fence = next_fence(entry, request.floor);
  if (!fence) return false;
  entry.token = request.token;
  entry.holder = request.holder;
  entry.label = request.label;
  entry.fence = *fence;
  entry.since = now;
  entry.given_back = false;
  entry.expires = deadline_after(now, request.ttl);  // last, since the copies above may throw std::bad_alloc
  return true;
}

void MemoryTable::serve(Entry& entry, Deadline now) {
  while (!entry.held(now) && !entry.queue.empty()) {
    MemoryWaiter& first = *entry.queue.front();
    const bool granted = grant(entry, first.request, now);
    entry.queue.erase(entry.queue.begin());
    first.standing = granted ? MemoryWaiter::Standing::granted : MemoryWaiter::Standing::refused;
    first.wakeup.post();
  }
}

void MemoryTable::free(Entry& entry, Deadline now) {
  entry.expires = Deadline::min();
  entry.freed = now;
  serve(entry, now);
}

std::optional<LossCause> MemoryTable::loss(const Entry* entry, std::string_view token, Deadline now) noexcept {
  if (entry != nullptr && entry->resource) return LossCause::taken;
  if (entry == nullptr || !entry->held(now)) return LossCause::gone;
  if (entry->token != token) return LossCause::taken;
  if (entry->given_back) return LossCause::gone;
  return std::nullopt;
}

Released MemoryTable::release(std::string_view key, std::string_view token, Deadline now, Millis min_hold) {
  Entry* const entry = find(key);
  const auto cause = loss(entry, token, now);
  if (cause) {
    if (entry != nullptr) serve(*entry, now);
    return {ReleaseOutcome::not_held, cause, {}};
  }
  const Deadline soonest = deadline_after(std::min(entry->since, now), min_hold);
  if (now >= soonest) {
    free(*entry, now);
  } else {
    entry->expires = soonest;
    entry->given_back = true;
    for (MemoryWaiter* waiter : std::span(entry->queue).first(std::min(entry->queue.size(), hinted_waiters))) {
      waiter->hinted = true;
      waiter->wakeup.post();
    }
  }
  return {ReleaseOutcome::released, {}, {}};
}

void MemoryTable::join(Entry& entry, MemoryWaiter& waiter, Deadline now) {
  if (waiter.arrival == 0) {
    waiter.arrival = ++arrivals_;
    waiter.since = now;
  }
  entry.queue.insert(place_of(waiter, entry.queue), &waiter);
  waiter.standing = MemoryWaiter::Standing::queued;
}

void MemoryTable::leave(Entry& entry, MemoryWaiter& waiter) {
  entry.queue.erase(place_of(waiter, entry.queue));
  waiter.standing = MemoryWaiter::Standing::apart;
}

std::size_t MemoryTable::ahead_of(const MemoryWaiter& waiter, const Entry& entry) noexcept {
  return static_cast<std::size_t>(place_of(waiter, entry.queue) - entry.queue.begin());
}

// Removes free names, so that memory does not grow with every name ever used. A name stays if a floor raised its fence
// above the clock: in `forgotten_`, that fence would raise the fences of all new names.
void MemoryTable::sweep(Deadline now) {
  const std::uint64_t clock = clock_fence();
  for (auto it = entries_.begin(); it != entries_.end();) {
    const Entry& entry = it->second;
    if (entry.held(now) || entry.resource || !entry.queue.empty() || entry.fence > clock ||
        now < entry.record_expires) {
      ++it;
    } else {
      forgotten_ = std::max(forgotten_, entry.fence);
      it = entries_.erase(it);
    }
  }
  sweep_at_ = std::max(few_names, 2 * entries_.size());
}

namespace {

struct Registry {
  Mutex mutex;
  std::map<std::string, std::weak_ptr<MemoryTable>, std::less<>> tables REDLEASE_GUARDED_BY(mutex);
};

}  // namespace

std::shared_ptr<MemoryTable> table_called(const std::string& name) {
  auto& known = process_wide<Registry>();
  const MutexLock lock(known.mutex);
  if (const auto it = known.tables.find(name); it != known.tables.end()) {
    if (auto table = it->second.lock()) return table;
  }
  std::erase_if(known.tables, [](const auto& named) { return named.second.expired(); });
  auto table = std::make_shared<MemoryTable>();
  known.tables.emplace(name, table);
  return table;
}

}  // namespace redlease::inline v0::detail
