#pragma once
// The data of a MemoryStore: leases and their waiters.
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

#include "../../io/signal.hpp"
#include "redlease/store/lease_store.hpp"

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

// What is stored under one name: a lease and its waiters, the fence of a former lease, or the fence of a fenced value.
// The value itself is not stored, since no function reads it.
struct Entry {
  bool held(Deadline now) const noexcept { return now < expires; }
  bool held_by(std::string_view who, Deadline now) const noexcept { return held(now) && !given_back && token == who; }
  Millis remaining(Deadline now) const noexcept { return std::chrono::ceil<Millis>(expires - now); }
  // Whether a server would have nothing left of the name. The memory is freed by a sweep, which may come sooner or
  // later.
  bool expired(Deadline now, Millis retention) const noexcept;

  Deadline expires{Deadline::min()};
  Deadline since{}, freed{Deadline::min()};
  bool given_back{false};  // released, but busy until its min_hold is over
  std::string token, holder, label;
  std::uint64_t fence{0};
  std::optional<FencingToken> resource{};
  std::vector<MemoryWaiter*> queue{};  // by arrival; empty if `resource` is set

  std::string record{};  // see store/record.hpp
  Deadline record_expires{Deadline::min()};
};

// Leases and waiters by name. There is no timer for the end of a lease: the next request serves the queue.
class MemoryTable {
 public:
  Mutex mutex;

  Entry* find(std::string_view key) REDLEASE_REQUIRES(mutex);
  Entry& at(std::string_view key, Deadline now) REDLEASE_REQUIRES(mutex);

  // Grants a free key. False: there is no higher fence.
  bool grant(Entry&, const AcquireRequest&, Deadline now) REDLEASE_REQUIRES(mutex);
  // If the key is free, grants it to the first waiter.
  void serve(Entry&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Ends the lease, and serves the queue.
  void free(Entry&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Why the token does not hold the lease; none if it does.
  static std::optional<LossCause> loss(const Entry*, std::string_view token, Deadline now) noexcept;
  Released release(std::string_view key, std::string_view token, Deadline now, Millis min_hold = {})
      REDLEASE_REQUIRES(mutex);

  // Adds the waiter to the queue, at the place that it had before, or at the end.
  void join(Entry&, MemoryWaiter&, Deadline now) REDLEASE_REQUIRES(mutex);
  void leave(Entry&, MemoryWaiter&) REDLEASE_REQUIRES(mutex);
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

// The table of this name in this process. It lives as long as somebody has a pointer to it.
std::shared_ptr<MemoryTable> table_called(const std::string& name);

}  // namespace redlease::inline v0::detail
