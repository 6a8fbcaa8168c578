#pragma once
// The holders of one name in a MemoryTable. They are indexed, so that a request to a semaphore with very many holders
// need not look at each of them. The table's mutex guards them.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::inline v0::detail {

// One holder of a name: an exclusive lease, a reader, or the holder of a semaphore's permits.
struct MemoryHolder {
  Millis remaining(Deadline now) const noexcept { return std::chrono::ceil<Millis>(expires - now); }
  Granted granted(Deadline counted_from) const noexcept {
    return {.fence = fence, .counted_from = counted_from, .slot = slot.value_or(0)};
  }
  bool has_fence() const noexcept { return fence != FencingToken{0}; }

  std::string token{}, holder{}, label{};
  Share share{};
  FencingToken fence{};  // 0 after MemoryTable::take_without_fence()
  Deadline since{};
  Deadline expires{};    // only MemoryHolders may change this
  bool released{false};  // the holder has released the lease, which stays busy until its min_hold is over

  // MemoryHolders::add() sets these two.
  std::optional<std::uint32_t> slot{};
  std::uint64_t number{};  // is higher than those of the older holders
};

class MemoryHolders {
 public:
  MemoryHolders() = default;
  MemoryHolders(const MemoryHolders&) = delete;
  MemoryHolders& operator=(const MemoryHolders&) = delete;

  bool empty() const noexcept { return by_token_.empty(); }
  std::size_t size() const noexcept { return by_token_.size(); }
  std::uint32_t permits() const noexcept { return permits_; }
  Deadline last_expiry() const noexcept { return empty() ? Deadline::min() : by_expiry_.rbegin()->second->expires; }
  // Returns the oldest of the holders with the lowest limit. There must be a holder, as for first_to_expire().
  const MemoryHolder& strictest() const noexcept { return *by_limit_.begin()->second; }
  const MemoryHolder& first_to_expire() const noexcept { return *by_expiry_.begin()->second; }

  MemoryHolder* find(std::string_view token) noexcept {
    const auto found = by_token_.find(token);
    return found == by_token_.end() ? nullptr : &found->second;
  }

  std::vector<const MemoryHolder*> oldest_first() const {
    std::vector<const MemoryHolder*> all;
    all.reserve(size());
    for (const auto& [token, holder] : by_token_) all.push_back(&holder);
    std::ranges::sort(all, {}, &MemoryHolder::number);
    return all;
  }

  // Returns whether a request for this Share (an exclusive lease, a read lock, or permits of a semaphore) could be
  // granted at the time `at`, beside the holders that have not expired by then.
  bool fits(const Share& share, Deadline at) const noexcept {
    if (at >= last_expiry()) return true;
    std::uint32_t permits = permits_ + share.permits;
    for (auto each = by_expiry_.begin(); at >= each->second->expires; ++each) permits -= each->second->share.permits;
    const auto remains = [at](const auto& each) { return at < each.second->expires; };
    const Share& lowest = std::ranges::find_if(by_limit_, remains)->second->share;
    return lowest.kind == share.kind && permits <= std::min(lowest.limit, share.limit);
  }

  // Adds a holder whose token is not here yet. A single permit of a semaphore gets the lowest free slot.
  void add(MemoryHolder added) {
    std::string token = added.token;
    MemoryHolder& holder = by_token_.emplace(std::move(token), std::move(added)).first->second;
    holder.number = ++added_;
    by_expiry_.emplace(std::pair(holder.expires, holder.number), &holder);
    by_limit_.emplace(std::pair(holder.share.limit, holder.number), &holder);
    permits_ += holder.share.permits;
    if (!has_slot(holder.share)) return;
    holder.slot = free_slots_.empty() ? slots_++ : free_slots_.extract(free_slots_.begin()).value();
  }

  void remove(const MemoryHolder& holder) {
    if (holder.slot) free_slots_.insert(*holder.slot);
    permits_ -= holder.share.permits;
    by_expiry_.erase({holder.expires, holder.number});
    by_limit_.erase({holder.share.limit, holder.number});
    by_token_.erase(by_token_.find(holder.token));
  }

  void set_expiry(MemoryHolder& holder, Deadline expires) noexcept {
    auto node = by_expiry_.extract({holder.expires, holder.number});
    holder.expires = expires;
    node.key().first = expires;
    by_expiry_.insert(std::move(node));
  }
  void extend(MemoryHolder& holder, Deadline now, Millis ttl) noexcept {
    set_expiry(holder, std::max(holder.expires, deadline_after(now, ttl)));
  }

 private:
  std::map<std::string, MemoryHolder, std::less<>> by_token_;
  // The keys of these two end with MemoryHolder::number.
  std::map<std::pair<Deadline, std::uint64_t>, const MemoryHolder*> by_expiry_;
  std::map<std::pair<std::uint32_t, std::uint64_t>, const MemoryHolder*> by_limit_;
  std::set<std::uint32_t> free_slots_;  // the free slots below `slots_`
  std::uint32_t slots_{0};              // how many slots have ever been in use
  std::uint32_t permits_{0};
  std::uint64_t added_{0};
};

}  // namespace redlease::inline v0::detail
