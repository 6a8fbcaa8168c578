#pragma once
// The data of `memory:`: leases and their waiters.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/io/signal.hpp"

namespace redlease::inline v0::detail {

// One waiter. It belongs to its Mailbox. The table's mutex guards all members but `request`. `wakeup` is posted
// while that mutex is locked, so that the waiter cannot be destroyed during the call.
struct MemoryWaiter {
  enum class Standing : std::uint8_t {
    apart,
    queued,   // in the queue
    granted,  // it holds the lease, and has not been notified yet
    refused,  // its turn came, but there is no higher fence
  };

  AcquireRequest request;
  Signal& wakeup;
  std::uint64_t arrival{0};  // its place in the order, which never changes; 0: not queued yet
  Deadline since{};          // the time of its arrival
  Standing standing{Standing::apart};
  bool hinted{false};  // the lease ends earlier than it was told, so it should ask again
};

// One grant: a lease or a share.
struct MemoryHolder {
  Millis remaining(Deadline now) const noexcept { return std::chrono::ceil<Millis>(expires - now); }
  void extend(Deadline now, Millis ttl) noexcept { expires = std::max(expires, deadline_after(now, ttl)); }
  Granted granted(Deadline counted_from) const noexcept {
    return {.fence = fence, .counted_from = counted_from, .slot = slot.value_or(0)};
  }

  std::string token, holder, label;
  Share share;
  std::optional<std::uint32_t> slot;
  FencingToken fence;
  Deadline since, expires;
  bool released{false};  // released, but busy until its min_hold is over
};

// "host:pid label"
std::string shown(std::string_view holder, std::string_view label);

// What is stored under one name: holders and waiters, the fence of a former lease, or a fenced value.
struct Entry {
  bool held(Deadline now) const noexcept;
  // Null if the token holds nothing.
  MemoryHolder* holder_of(std::string_view token, Deadline now) noexcept;
  bool held_by(std::string_view token, Deadline now) noexcept { return holder_of(token, now) != nullptr; }
  // Whether the share may be held beside the holders that are left at this time.
  bool fits(const Share&, Deadline at) const noexcept;
  // Why the token gets nothing. The queue has just been served.
  Busy busy_for(std::string_view token, Deadline now) const;
  // Whether a server would have nothing left of the name. The memory is freed by a sweep, which may come sooner or
  // later.
  bool expired(Deadline now, Millis retention) const noexcept;

  std::vector<MemoryHolder> holders{};     // oldest first. Those that have expired stay until the queue is served
  Deadline freed{Deadline::min()};         // the latest end of a holder that was removed
  std::uint64_t fence{0};                  // of the last grant
  std::optional<FencingToken> resource{};  // the fence of a fenced value
  std::string value{};                     // that value
  std::vector<MemoryWaiter*> queue{};      // by arrival; empty if `resource` is set

  // Who got the last grant, and when. inspect() reports them once the name is free.
  std::string last_holder{};
  std::string last_label{};
  Deadline last_granted{};

  std::string record{};  // see backend/record.hpp
  Deadline record_expires{Deadline::min()};
};

// Leases and waiters by name. There is no timer for the end of a lease: the next request serves the queue.
class MemoryTable {
 public:
  explicit MemoryTable(const Clock& of) noexcept : clock(of) {}

  const Clock& clock;
  Mutex mutex;

  Entry* find(std::string_view key) REDLEASE_REQUIRES(mutex);
  Entry& at(std::string_view key, Deadline now) REDLEASE_REQUIRES(mutex);

  // Adds a holder that fits. False: there is no higher fence.
  bool grant(Entry&, const AcquireRequest&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Removes expired holders, and grants to the waiters at the head of the queue while they fit.
  void serve(Entry&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Ends all grants, or the one with this fence, and serves the queue. Returns whether there was one.
  bool free(Entry&, std::optional<FencingToken> only, Deadline now) REDLEASE_REQUIRES(mutex);
  // Why the token does not hold the lease; none if it does.
  static std::optional<LossCause> loss(Entry*, std::string_view token, Deadline now) noexcept;
  Released release(std::string_view key, std::string_view token, Deadline now, Millis min_hold = {})
      REDLEASE_REQUIRES(mutex);

  // Adds the waiter to the queue, at the place that it had before, or at the end.
  void join(Entry&, MemoryWaiter&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Serves those behind it.
  void leave(Entry&, MemoryWaiter&, Deadline now) REDLEASE_REQUIRES(mutex);
  static std::size_t ahead_of(const MemoryWaiter&, const Entry&) noexcept;

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const noexcept { return std::hash<std::string_view>{}(name); }
  };
  static constexpr std::size_t few_names = 1024;

  std::optional<std::uint64_t> next_fence(const Entry&, std::optional<FencingToken> floor) const
      REDLEASE_REQUIRES(mutex);
  void sweep(Deadline now) REDLEASE_REQUIRES(mutex);

  std::unordered_map<std::string, Entry, Hash, std::equal_to<>> entries_ REDLEASE_GUARDED_BY(mutex);
  std::uint64_t forgotten_ REDLEASE_GUARDED_BY(mutex){0};
  std::size_t sweep_at_ REDLEASE_GUARDED_BY(mutex){few_names};
  std::uint64_t arrivals_ REDLEASE_GUARDED_BY(mutex){0};
};

// Returns the table of this name in this process, or a new one for an empty name. It lives as long as somebody has a
// pointer to it. Throws std::invalid_argument if it has another clock.
std::shared_ptr<MemoryTable> table_called(const std::string& name, const Clock&);

}  // namespace redlease::inline v0::detail
