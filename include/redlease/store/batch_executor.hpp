#pragma once
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0 {

class LeaseStore;

/// Renews and releases many leases at a store in batches. All tasks that were added leave together, and each gets an
/// answer of its own. Used by one thread, except for wake(). Only flush() and wait() may block.
class REDLEASE_EXPORT BatchExecutor {
 public:
  /// What to do with a lease.
  enum class Verb : std::uint8_t {
    renew,    ///< LeaseStore::renew
    release,  ///< LeaseStore::release, or release_after if there is a min_hold
    adopt,    ///< LeaseStore::adopt
  };

  /// One lease to renew or release.
  struct Task {
    Verb verb{};                        ///< what to do
    std::string_view key{};             ///< needs to live only as long as add(), as do the other views
    std::string_view token{};           ///< of the holder
    std::string_view queue_entry{};     ///< of release: see Doubt::queue_entry
    std::optional<Millis> min_hold{};   ///< of release: LeaseStore::release_after
    Millis ttl{};                       ///< of renew and adopt
    LeaseClock::duration op_timeout{};  ///< how long to wait for the answer
    std::uint64_t ticket{};             ///< returned with the answer
    std::uint32_t number{};             ///< returned with the answer
  };

  /// What became of a task.
  enum class Said : std::uint8_t {
    done,         ///< renewed or released
    not_ours,     ///< the store has no such lease, or another's; see `cause`
    late,         ///< no answer within op_timeout; one may still come
    unknown,      ///< it may have been executed, and no answer will come
    unavailable,  ///< it was not executed
    again,        ///< it was not executed, and may be added again at once
  };

  /// The answer to one task.
  struct Answer {
    std::uint64_t ticket{};  ///< of the task
    std::uint32_t number{};  ///< of the task
    Said said{};             ///< what became of it
    LossCause cause{};       ///< of not_ours: gone or taken
    Deadline sent{};         ///< of done: read, by the store's clock, before the request's first byte left
    std::shared_ptr<const Error> error{};  ///< of late, unknown and unavailable
  };

  /// What has come since the last wait().
  struct News {
    std::vector<Answer> answers;                       ///< in any order
    std::optional<Error> no_connection;                ///< why an attempt to connect failed
    std::optional<LeaseClock::duration> connect_time;  ///< how long an attempt to connect took, if one has ended
    std::string server;             ///< of a store with several servers: the one that the attempt was for
    std::optional<Error> one_down;  ///< why that attempt failed, if the other servers are enough
    /// Tickets of renewals that are done, but not at every server that is up. See Granted::partial.
    std::vector<std::uint64_t> partial{};
  };

  virtual ~BatchExecutor() = default;

  /// Whether a task may be added now. Without a connection it starts an attempt to connect, and ends one that has taken
  /// longer than `limit`. wait() returns when an attempt has ended.
  virtual bool ready(LeaseClock::duration limit) = 0;
  /// Adds a task to the next batch. Sends nothing.
  virtual void add(const Task&) = 0;
  /// Sends the batch.
  virtual void flush(const Limits&) = 0;
  /// Waits for news, until the time given or until wake() is called.
  virtual void wait(Deadline until, News&) = 0;
  /// Ends the current wait(), or the next one. May be called from any thread.
  virtual void wake() noexcept = 0;
};

/// For a store whose calls return at once: flush() calls renew, adopt or release for each task.
REDLEASE_EXPORT std::unique_ptr<BatchExecutor> inline_batch_executor(LeaseStore&);

/// For a store whose calls may take long: calls them one after the other on a thread of its own, each with the task's
/// op_timeout. Throws std::system_error if no thread can be started.
REDLEASE_EXPORT std::unique_ptr<BatchExecutor> threaded_batch_executor(LeaseStore&);

}  // namespace redlease::inline v0
