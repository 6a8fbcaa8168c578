#pragma once
// A MemoryTable plays the part of the server for `memory:` URLs. It stores leases, waiters, fenced values and the
// records of jobs, by the same rules as the Lua scripts. Only MemoryBackend works on it. Several loops and Clients can
// share a table, so every access needs its mutex.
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

#include "redlease/detail/backend/memory/memory_holders.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/io/signal.hpp"

namespace redlease::inline v0::detail {

// The table's view of one waiter, which the waiter's Mailbox owns. The table's mutex guards all members but `request`.
// `wakeup` is posted while that mutex is locked, so that the waiter cannot be destroyed during the call.
struct MemoryWaiter {
  enum class State : std::uint8_t {
    idle,     // the waiter is not in the queue, and has no result to collect
    queued,   // the waiter is in the queue
    granted,  // the waiter holds the lease, but does not know it yet
    refused,  // the waiter's turn came, but the name has run out of fencing tokens
  };

  AcquireRequest request;
  Signal& wakeup;
  std::uint64_t arrival{0};  // the sequence number that orders the queue; 0 until the waiter first joins
  Deadline since{};          // when the waiter first joined the queue
  State state{State::idle};
  bool hinted{false};  // the lease may be free earlier than the waiter was told, so it should ask again
};

// Returns the text that describes a holder to users: "host:pid label", or "host:pid" if there is no label.
std::string holder_with_label(std::string_view holder, std::string_view label);

// What is stored under one name: holders and waiters, the fence of a former lease, or a fenced value.
struct Entry {
  bool held(Deadline now) const noexcept { return now < holders.last_expiry(); }
  // Returns the holder with this owner token, or null if the token holds nothing now.
  MemoryHolder* holder_of(std::string_view token, Deadline now) noexcept;
  bool held_by(std::string_view token, Deadline now) noexcept { return holder_of(token, now) != nullptr; }
  // Describes the holders that keep this token from getting the lease. MemoryTable::serve() must have run just before,
  // so that there is a holder and none has expired.
  Busy busy_for(std::string_view token, Deadline now) const;
  // Returns whether a real server would have forgotten the name by now. This is independent of when
  // MemoryTable::sweep() frees the entry's memory.
  bool expired(Deadline now, Millis retention) const noexcept;

  MemoryHolders holders{};                    // expired holders stay until MemoryTable::serve() runs
  Deadline freed{Deadline::min()};            // the latest time at which a former holder's lease ended
  std::uint64_t fence{0};                     // the fence of the last grant
  std::optional<FencingToken> value_fence{};  // if the name stores a fenced value, the highest fence that it has seen
  std::optional<std::string> value{};         // the text that fenced_set has stored
  std::vector<MemoryWaiter*> queue{};         // the waiters in order of arrival; a fenced value has none

  // Who got the last grant, and when. inspect() reports them once the name is free.
  std::string last_holder{};
  std::string last_label{};
  Deadline last_granted{};

  std::string record{};  // the record of a job's last run, which backend/record.hpp describes
  Deadline record_expires{Deadline::min()};
};

// Maps names to their entries. No timer runs when a lease expires: the next request for the name notices the expiry,
// and grants the lease to the first waiter.
class MemoryTable {
 public:
  explicit MemoryTable(const Clock& of) noexcept : clock(of) {}

  const Clock& clock;
  Mutex mutex;

  Entry* find(std::string_view key) REDLEASE_REQUIRES(mutex);
  Entry& at(std::string_view key, Deadline now) REDLEASE_REQUIRES(mutex);

  // Adds a holder. The caller must have checked with MemoryHolders::fits() that the other holders allow it. Returns
  // false if the name has run out of fencing tokens.
  bool grant(Entry&, const AcquireRequest&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Takes a free name as a server's plain SET NX does: without a fence, and without a record of who holds it.
  static void take_without_fence(Entry&, const AcquireRequest&, Deadline now);
  // Gives a fence to a holder that has none, as adopt.lua does. Returns false if the name has run out of fencing
  // tokens.
  bool add_fence(Entry&, MemoryHolder&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Removes expired holders. It then grants the lease to the waiters in order, until it reaches one that must go on
  // waiting.
  void serve(Entry&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Ends all grants of the name, or only the one with the given fence, and then calls serve(). Returns whether it has
  // ended any.
  bool free(Entry&, std::optional<FencingToken> only, Deadline now) REDLEASE_REQUIRES(mutex);
  // Returns why the token does not hold the lease, or nothing if it does hold it.
  static std::optional<LossCause> loss(Entry*, std::string_view token, Deadline now) noexcept;
  Released release(std::string_view key, std::string_view token, Deadline now, Millis min_hold = {})
      REDLEASE_REQUIRES(mutex);

  // Adds the waiter to the queue, at the place that it had before, or at the end.
  void join(Entry&, MemoryWaiter&, Deadline now) REDLEASE_REQUIRES(mutex);
  // Removes the waiter from the queue, and grants the lease to any waiters that it was holding up.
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

// Returns the table of `memory:NAME`, which all Clients of that URL in this process share. An empty name always gets a
// new table. A table lives as long as somebody has a pointer to it. Throws std::invalid_argument if the table exists
// and uses another clock.
std::shared_ptr<MemoryTable> table_called(const std::string& name, const Clock&);

}  // namespace redlease::inline v0::detail
