#pragma once
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "redlease/detail/backend/record.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/backend/waiter.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Puts the call and its key before the error's text: `acquire "invoices": …`.
Error named(std::string_view verb, std::string_view key, Error);

// The error of a call whose limits were reached before it sent anything.
Error not_sent(std::string_view server, bool stopped);

// Stands for one of a backend's servers, as long as the backend exists.
using ServerId = const void*;

// One algorithm for leases, on one loop: RedisBackend, QuorumBackend or MemoryBackend. The arguments of an operation
// must outlive its task. Every backend keeps these rules:
//
// - An acquire is idempotent: the same token gets the same lease and the same fence again.
// - A renewal and a release compare the token and act in one atomic step.
// - Neither shortens the time that a key has left, and a renewal never creates a lease.
// - Each grant of a name has a higher fence than the one before.
class Backend {
 public:
  // `server`: for messages.
  Backend(Loop& loop, std::string_view server) : loop_(loop), server_(server) {}
  virtual ~Backend() = default;

  Loop& loop() const noexcept { return loop_; }
  const std::string& server() const noexcept { return server_; }

  // Sends one request for the waiter's lease. The server drops the waiter's queue entry, if the mode makes one, unless
  // another request comes within `lifetime`.
  virtual Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) = 0;
  virtual Task<Renewal> renew(const RenewRequest&, const Cancellation&) = 0;
  virtual Task<Released> release(const ReleaseRequest&, const Cancellation&) = 0;
  // Whether the key's server has just left a release unanswered. A destructor then leaves its own to the background, so
  // that a program with many leases ends in time.
  bool is_silent(std::string_view key);
  // A release that began at this time, with this timeout, has left the lease on its server.
  void on_release_failed(std::string_view key, Deadline begun, Millis timeout);

  // The further steps of a wait. A waiter that tries only once takes none of them, except for leave().
  virtual bool has_queue() const noexcept { return true; }
  // Gives the waiter a mailbox if that needs no request. Returns whether the waiter is subscribed from the start.
  virtual bool attach(Waiter&) = 0;
  // When the waiter may send its first request. Deadline::max(): call this again after a wake-up.
  virtual Deadline turn_of(const Waiter&) { return Deadline::min(); }
  virtual Task<Subscribed> subscribe(Waiter&, const Cancellation&) { co_return Subscribed::refused; }
  // Leaves the queue, and releases the lease if it was granted meanwhile. No other step may follow.
  Task<Released> leave(Waiter&, const Cancellation&);

  // Client and fenced.hpp document these. `only`: the fence of the one grant that is to end.
  virtual Task<Result<LeaseInfo>> inspect(std::string_view key, const Cancellation&) = 0;
  virtual Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                         const Cancellation&) = 0;
  virtual Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                          const Cancellation&) = 0;
  virtual Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, const Cancellation&) = 0;
  virtual Task<Result<Unit>> ping(const Cancellation&) = 0;
  // The error is unknown_outcome if the record may have changed.
  virtual Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) = 0;

  // Why the backend cannot grant this kind of share, or keep records of runs. Empty: it can.
  virtual std::string_view refusal_of(Share::Kind) const noexcept { return {}; }
  virtual std::string_view refusal_of_records() const noexcept { return {}; }

  // The server that decides about this key now. A quorum counts as one.
  virtual ServerId server_of(std::string_view /*key*/) { return nullptr; }

 private:
  // Whether the key's server has sent any reply since then.
  virtual bool has_replied_since(std::string_view /*key*/, Deadline) { return false; }

  struct Silence {
    Deadline since, until;
  };
  Loop& loop_;
  const std::string server_;
  std::map<ServerId, Silence> silent_servers_;  // whose latest release has failed slowly
};

}  // namespace redlease::inline v0::detail
