#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "../io/loop.hpp"
#include "record.hpp"
#include "waiter.hpp"

namespace redlease::inline v0::detail {

// Whether a release or withdrawal with this outcome leaves nothing on the server.
constexpr bool nothing_left(ReleaseOutcome outcome) noexcept {
  return outcome == ReleaseOutcome::released || outcome == ReleaseOutcome::not_held;
}

// "acquire "invoices": …"
Error named(std::string_view verb, std::string_view key, Error);

// The error of a call whose limits were reached before it sent anything.
Error not_sent(std::string_view server, bool stopped);

// Why the lease is neither granted nor busy. Null if it is.
Error* error_in(Acquisition&) noexcept;

struct RenewRequest {
  std::string_view key, token;
  Millis ttl{};
  bool adopt{false};  // see LeaseStore::adopt
  // A request that was sent within the limits waits for its reply until then.
  Deadline late_until{Deadline::min()};
  // If set, a quorum passes its result here first, and goes on until the slower servers have replied.
  FunctionRef<void(const Renewal&)> on_majority{};
};

enum class ReleaseKind : std::uint8_t {
  release,
  hand_over,  // see LeaseStore::hand_over
  withdraw,   // takes back a lease or a queue entry that nobody wants any more
};

struct ReleaseRequest {
  std::string_view key, token;
  ReleaseKind kind{};
  std::optional<Millis> min_hold{};  // see LeaseStore::release_after
  std::string_view queue_entry{};
  Doubt* doubt{nullptr};  // the requests to go behind; updated by the reply
  // A request that was sent waits for its reply until then, unless its connection is replaced. So a server that has
  // stalled is not sent it again.
  Deadline late_until{Deadline::min()};
};

// Stands for one of a backend's servers, as long as the backend exists.
using ServerId = const void*;

// One algorithm for leases, on one loop. LeaseStore documents the operations. Their arguments must outlive the tasks.
class Backend {
 public:
  // `server`: for messages.
  Backend(Loop& loop, std::string_view server) : loop_(loop), server_(server) {}
  virtual ~Backend() = default;

  Loop& loop() const noexcept { return loop_; }
  const std::string& server() const noexcept { return server_; }

  // `doubt`: the token's unanswered requests, before and after this one.
  virtual Task<Acquisition> acquire(const AcquireRequest&, Doubt& doubt, const Limits&) = 0;
  virtual Task<Renewal> renew(const RenewRequest&, const Limits&) = 0;
  virtual Task<Released> release(const ReleaseRequest&, const Limits&) = 0;

  // Takes back what the requests in doubt may have got. If some may still be executed afterwards, `doubt` says so.
  Task<Released> withdraw(std::string_view key, std::string_view token, Doubt& doubt, const Limits&);
  // Whether another request would be executed after those in doubt, so that their token may be used again.
  virtual bool can_follow(std::string_view /*key*/, const Doubt&) { return false; }

  // The server that decides about this key now. A quorum counts as one.
  virtual ServerId server_of(std::string_view /*key*/) { return nullptr; }
  // Releases a lease within one op_timeout. `may_defer`: if its server has just left another release unanswered,
  // nothing is sent, and the caller leaves it to the background. So a program with many leases ends in time.
  Task<Released> release_within(const ReleaseRequest&, Millis op_timeout, bool may_defer);

  // Whether the Renewer has work. A thread that renewals need is started now, since that may be impossible when one is
  // due. Throws only for `true`.
  virtual void stand_by(bool) {}

  // Why it cannot grant this kind of share. Empty: it can.
  virtual std::string_view refusal_of(Share::Kind) const noexcept {
    return "a LeaseStore of your own has exclusive leases only. Use a server, Sentinel, Cluster or memory:";
  }

  // Why it keeps no records of runs. Empty: it does.
  virtual std::string_view refusal_of_records() const noexcept {
    return "a LeaseStore of your own keeps no record of runs. Use a server, Sentinel, Cluster or memory:";
  }
  // The error is unknown_outcome if the record may have changed.
  virtual Task<Result<RecordReply>> swap_record(const RecordRequest&, const Limits&);

  // The steps of a wait. By default there is no queue, and the waiter polls.
  virtual bool has_queue() const noexcept { return false; }
  // Returns whether the waiter is subscribed from the start.
  virtual bool attach(Waiter&) { return false; }
  // When the waiter may send its first request. Deadline::max(): call this again after a wake-up.
  virtual Deadline turn_of(const Waiter&) { return Deadline::min(); }
  // The store drops the queue entry unless another request comes within `lifetime`.
  virtual Task<WaitReply> request(Waiter&, QueueMode, Millis lifetime, const Limits&);
  virtual Task<Subscribed> subscribe(Waiter&, const Limits&);
  // Leaves the queue, and releases the lease if it was granted meanwhile. No other step may follow.
  Task<Released> leave(Waiter&, const Limits&);

 private:
  // Whether the key's server has sent any reply since then.
  virtual bool has_replied_since(std::string_view /*key*/, Deadline) { return false; }

  struct Silence {
    Deadline since, until;
  };
  Loop& loop_;
  const std::string server_;
  std::map<ServerId, Silence> silent_servers_;  // whose latest release has timed out
};

// The backend of a ServerStore, whose other calls need the loop too.
class ServerBackend : public Backend {
 public:
  using Backend::Backend;
  virtual Task<Result<LeaseInfo>> inspect(std::string_view key, const Limits&) = 0;
  virtual Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, const Limits&) = 0;
  virtual Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                          const Limits&) = 0;
  virtual Task<Result<Unit>> ping(const Limits&) = 0;
};

}  // namespace redlease::inline v0::detail
