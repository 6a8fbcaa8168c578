#include "redlease/detail/backend/memory/memory_table.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>
#include <stdexcept>
#include <vector>

#include "redlease/detail/base/process_wide.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {

namespace {

// A lease that is released before its min_hold is over gets a new expiry: the end of the min_hold. This many waiters
// are then woken, so that they ask again and learn the new expiry. Waking one would not be enough, since the first
// waiter may leave before the lease ends.
constexpr std::size_t hinted_waiters = 3;

// If a name has at least this many holders, a busy result names none of them. src/lua/lib/grant_share.lua has the same
// rule.
constexpr std::size_t many_shares = 16;

constexpr auto highest_fence = static_cast<std::uint64_t>(highest_fencing_token);

// Returns the lowest fence that a grant may have now. As on a server, fences follow the wall clock, so that a restarted
// process does not issue old ones again.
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

std::string holder_with_label(std::string_view holder, std::string_view label) {
  std::string text(holder);
  if (!label.empty()) text.append(" ").append(label);
  return text;
}

MemoryHolder* Entry::holder_of(std::string_view token, Deadline now) noexcept {
  MemoryHolder* const found = holders.find(token);
  if (found == nullptr || now >= found->expires || found->released) return nullptr;
  return found;
}

Busy Entry::busy_for(std::string_view token, Deadline now) const {
  // The holders of a semaphore may each have asked for a different limit of permits, and the lowest applies. The result
  // names the oldest holder with that limit.
  const MemoryHolder& strictest = holders.strictest();
  Busy busy{strictest.remaining(now), holder_with_label(strictest.holder, strictest.label), strictest.released};
  if (strictest.share.kind == Share::Kind::exclusive) return busy;

  // `busy.remaining` is the time until enough holders have expired to admit this request, and also for the
  // request of the first waiter in the queue. As on a server, the first waiter is considered only if at least one
  // permit is free now.
  const bool blocked = !queue.empty() && holders.fits({strictest.share.kind, 1, Share::max_limit}, now);
  const Share own = share_of(token);
  const Share first = blocked ? share_of(queue.front()->request.token) : own;
  busy.shares = static_cast<std::uint32_t>(holders.size());
  busy.permits_held = holders.permits();
  busy.limit = strictest.share.limit;
  busy.kind = strictest.share.kind;
  // With many holders, a server reports the earliest expiry without checking whether that frees enough permits.
  if (holders.size() >= many_shares) {
    busy.holder.clear();
    busy.remaining = holders.first_to_expire().remaining(now);
    return busy;
  }
  Deadline fits_at = holders.last_expiry();
  for (const MemoryHolder* const each : holders.oldest_first()) {
    if (holders.fits(own, each->expires) && holders.fits(first, each->expires))
      fits_at = std::min(fits_at, each->expires);
  }
  busy.remaining = std::chrono::ceil<Millis>(fits_at - now);
  return busy;
}

bool Entry::expired(Deadline now, Millis retention) const noexcept {
  const Deadline end = std::max(freed, holders.last_expiry());
  return !value_fence && queue.empty() && now >= deadline_after(end, retention) && fence <= clock_fence();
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

// Returns a fence above every earlier one of this name, or nothing if none is left. sweep() may have removed an earlier
// entry of the name, so the fence also exceeds `forgotten_`, the highest fence of all removed entries.
std::optional<std::uint64_t> MemoryTable::next_fence(const Entry& entry, std::optional<FencingToken> floor) const {
  const auto lowest = static_cast<std::uint64_t>(floor.value_or(FencingToken{}));
  const std::uint64_t past = std::max({entry.fence, forgotten_, lowest});
  if (past >= highest_fence) return std::nullopt;
  return std::max(past + 1, clock_fence());
}

bool MemoryTable::grant(Entry& entry, const AcquireRequest& request, Deadline now) {
  const auto fence = next_fence(entry, request.floor);
  if (!fence) return false;
  const Share share = share_of(request.token);
  entry.last_holder = request.holder;
  entry.last_label = request.label;
  entry.last_granted = now;
  entry.holders.add({.token = std::string(request.token),
                     .holder = std::string(request.holder),
                     .label = std::string(request.label),
                     .share = share,
                     .fence = FencingToken{*fence},
                     .since = now,
                     .expires = deadline_after(now, request.ttl)});
  entry.fence = *fence;
  return true;
}

void MemoryTable::take_without_fence(Entry& entry, const AcquireRequest& request, Deadline now) {
  entry.holders.add({.token = std::string(request.token), .since = now, .expires = deadline_after(now, request.ttl)});
}

bool MemoryTable::add_fence(Entry& entry, MemoryHolder& holder, Deadline now) {
  const auto fence = next_fence(entry, /*floor=*/std::nullopt);
  if (!fence) return false;
  holder.fence = FencingToken{*fence};
  holder.since = now;
  entry.fence = *fence;
  entry.last_holder.clear();
  return true;
}

void MemoryTable::serve(Entry& entry, Deadline now) {
  while (!entry.holders.empty() && now >= entry.holders.first_to_expire().expires) {
    entry.freed = std::max(entry.freed, entry.holders.first_to_expire().expires);
    entry.holders.remove(entry.holders.first_to_expire());
  }
  while (!entry.queue.empty() && entry.holders.fits(share_of(entry.queue.front()->request.token), now)) {
    MemoryWaiter& first = *entry.queue.front();
    const bool granted = grant(entry, first.request, now);
    entry.queue.erase(entry.queue.begin());
    first.state = granted ? MemoryWaiter::State::granted : MemoryWaiter::State::refused;
    first.wakeup.post();
  }
}

bool MemoryTable::free(Entry& entry, std::optional<FencingToken> only, Deadline now) {
  const std::size_t before = entry.holders.size();
  for (const MemoryHolder* const each : entry.holders.oldest_first()) {
    if (now < each->expires && (!only || each->fence == *only)) entry.holders.remove(*each);
  }
  if (entry.holders.size() == before) return false;
  entry.freed = now;
  serve(entry, now);
  return true;
}

std::optional<LossCause> MemoryTable::loss(Entry* entry, std::string_view token, Deadline now) noexcept {
  if (entry != nullptr && entry->value_fence) return LossCause::taken;
  if (entry == nullptr || !entry->held(now)) return LossCause::gone;
  if (entry->held_by(token, now)) return std::nullopt;
  const MemoryHolder& first = entry->holders.strictest();
  // Readers and the holders of a semaphore are meant to hold a name together. So if one of them has lost its lease and
  // only such holders remain, the cause is "gone" and not "taken".
  if (first.share.kind != Share::Kind::exclusive && share_of(token).kind != Share::Kind::exclusive)
    return LossCause::gone;
  return first.released && first.token == token ? LossCause::gone : LossCause::taken;
}

Released MemoryTable::release(std::string_view key, std::string_view token, Deadline now, Millis min_hold) {
  Entry* const entry = find(key);
  const auto cause = loss(entry, token, now);
  if (cause) {
    if (entry != nullptr) serve(*entry, now);
    return {ReleaseOutcome::not_held, cause, {}};
  }
  MemoryHolder& holder = *entry->holder_of(token, now);
  const Deadline soonest = deadline_after(std::min(holder.since, now), min_hold);
  if (now >= soonest || holder.share.kind != Share::Kind::exclusive) {
    entry->holders.remove(holder);
    entry->freed = now;
    serve(*entry, now);
  } else {
    entry->holders.set_expiry(holder, soonest);
    holder.released = true;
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
  waiter.state = MemoryWaiter::State::queued;
}

void MemoryTable::leave(Entry& entry, MemoryWaiter& waiter, Deadline now) {
  entry.queue.erase(place_of(waiter, entry.queue));
  waiter.state = MemoryWaiter::State::idle;
  serve(entry, now);
}

std::size_t MemoryTable::ahead_of(const MemoryWaiter& waiter, const Entry& entry) noexcept {
  return static_cast<std::size_t>(place_of(waiter, entry.queue) - entry.queue.begin());
}

// Removes free names, so that memory does not grow with every name ever used. The last fences of all removed names are
// folded into one maximum, `forgotten_`, which every later fence of any name must exceed. Fences normally follow the
// clock, but a caller can ask for a higher one. A name whose fence is ahead of the clock is kept, because removing it
// would push the fences of all other names up too.
void MemoryTable::sweep(Deadline now) {
  const std::uint64_t current = clock_fence();
  for (auto it = entries_.begin(); it != entries_.end();) {
    const Entry& entry = it->second;
    const bool is_in_use = entry.held(now) || entry.value_fence || !entry.queue.empty() || now < entry.record_expires;
    if (is_in_use || entry.fence > current) {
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
  // With std::less<>, std::erase_if would not compile in the debug mode of libstdc++ 16.
  std::map<std::string, std::weak_ptr<MemoryTable>> tables REDLEASE_GUARDED_BY(mutex);
};

}  // namespace

std::shared_ptr<MemoryTable> table_called(const std::string& name, const Clock& clock) {
  if (name.empty()) return std::make_shared<MemoryTable>(clock);
  auto& known = process_wide<Registry>();
  const MutexLock lock(known.mutex);
  if (const auto it = known.tables.find(name); it != known.tables.end()) {
    std::shared_ptr<MemoryTable> table = it->second.lock();
    if (table && &table->clock != &clock) {
      throw std::invalid_argument("redlease: another Client uses memory:" + name +
                                  " with another clock. Give all of them the same ClientOptions::clock");
    }
    if (table) return table;
  }
  std::erase_if(known.tables, [](const auto& named) { return named.second.expired(); });
  auto table = std::make_shared<MemoryTable>(clock);
  known.tables.emplace(name, table);
  return table;
}

}  // namespace redlease::inline v0::detail
