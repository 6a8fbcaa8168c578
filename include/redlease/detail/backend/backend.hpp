#pragma once
// Backend is the interface through which leases are acquired, renewed and released, wherever they are stored. The
// layers `lease` and `background` call it. Each backend belongs to one Loop, and is used only under that loop's lock,
// by whichever thread drives the loop.
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "redlease/detail/backend/guarded_request.hpp"
#include "redlease/detail/backend/record.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/backend/waiter.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// Puts the name of the call and its key in front of the error's text, as in `acquire "invoices": …`.
Error named(std::string_view verb, std::string_view key, Error);

// Returns the error of a call that ended before it sent anything, because its deadline had passed or, if `stopped` is
// true, because a stop was requested.
Error not_sent(std::string_view server, bool stopped);

// Returns the error of a fenced_get or fenced_set whose fence is below the highest that the value has seen.
Error stale_fence(std::string_view server, FencingToken highest);

class Suspension;

// Identifies one of a backend's servers, for as long as the backend exists.
using ServerId = const void*;

// The implementations are RedisBackend, QuorumBackend and MemoryBackend. The arguments of an operation must outlive its
// task. Every backend keeps these rules:
//
// - An acquire is idempotent: the same token gets the same lease and the same fence again.
// - A renewal and a release compare the token and act in one atomic step.
// - A repeated acquire or a renewal never shortens the time that a key has left, and a renewal never creates a lease.
// - Each grant of a name has a higher fence than the one before.
class Backend {
 public:
  // `server` is the name that error messages use for the backend's servers.
  Backend(Loop& loop, std::string_view server) : loop_(loop), server_(server) {}
  virtual ~Backend() = default;

  Loop& loop() const noexcept { return loop_; }
  const std::string& server() const noexcept { return server_; }
  // Returns the state by which a failover holds this backend's requests back. It is null unless this is the renewal
  // loop's backend for Sentinel.
  Suspension* suspension() const noexcept { return suspension_; }
  void set_suspension(Suspension& suspension) noexcept { suspension_ = &suspension; }

  // Sends one request for the waiter's lease. If the lease is busy, the QueueMode says whether the waiter joins the
  // queue. The server drops it from the queue again unless it sends another request within `lifetime`.
  virtual Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) = 0;
  virtual Task<Renewal> renew(const RenewRequest&, const Cancellation&) = 0;
  // Starts to connect to the key's servers, because this early renewal has found that the Client has no connection.
  virtual void connect_early(const RenewRequest&) {}
  virtual Task<Released> release(const ReleaseRequest&, const Cancellation&) = 0;
  // Returns whether a release at the key's server has recently kept its caller waiting and then failed, and the server
  // has not replied since. A lease's destructor then leaves its release to the background. Otherwise a program with
  // many leases would wait for one timeout after another when it ends.
  bool is_silent(std::string_view key);
  // Records for is_silent() that a release has failed. The release began at `begun`, and was allowed `timeout`.
  void on_release_failed(std::string_view key, Deadline begun, Millis timeout);

  // Returns whether the server keeps a queue of waiters. A quorum does not.
  virtual bool has_queue() const noexcept { return true; }
  // Gives the waiter a Mailbox, which receives the notifications about its turn, if that is possible without a request.
  // Returns true if the waiter can now be notified, and so need not call subscribe().
  virtual bool attach(Waiter&) = 0;
  // Returns when the waiter may send its first request. Deadline::max() means that other waiters of this process come
  // first, and that the waiter should call this again when it is woken.
  virtual Deadline turn_of(const Waiter&) { return Deadline::min(); }
  // Subscribes the waiter to the notifications about its turn. By default, a backend refuses that.
  virtual Task<Subscribed> subscribe(Waiter&, const Cancellation&);
  // Takes the waiter out of the queue, and releases the lease if it was granted meanwhile. The waiter must send no
  // request afterwards.
  Task<Released> leave(Waiter&, const Cancellation&);

  // These implement the public functions of the same names, which client.hpp and fenced.hpp document. If `only` is set,
  // break_lease() ends only the grant that has this fence.
  virtual Task<Result<LeaseInfo>> inspect(std::string_view key, InspectScope, const Cancellation&) = 0;
  virtual Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                         const Cancellation&) = 0;
  virtual Task<Result<Unit>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                        const Cancellation&) = 0;
  virtual Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, std::optional<FencingToken>,
                                                              const Cancellation&) = 0;
  virtual Task<Result<Unit>> ping(const Cancellation&) = 0;
  // Reads or replaces the record of a job's last run. It fails with `unknown_outcome` if the record may have changed.
  virtual Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) = 0;
  // Makes one attempt to run an application's commands under its leases. The attempt outlasts its deadline while its
  // connection makes progress, and with large values even `give_up_at`. With ClientOptions::acks, a write then waits
  // for the replicas. Call this and the next only if the backend supports guarded calls, and is not in this process.
  virtual Task<GuardedReply> run_guarded(const GuardedRequest&, const Cancellation&, Deadline give_up_at);
  // Tries once to delete these records of writes, which are all at one server.
  virtual Task<void> delete_records(std::span<const std::string> keys, Deadline wait_until);

  // These return why the backend cannot grant this kind of lease (exclusive, semaphore or reader), or cannot store the
  // record of a job's last run. An empty text means that the backend supports it.
  virtual std::string_view why_unsupported(Share::Kind) const noexcept { return {}; }
  virtual std::string_view why_records_unsupported() const noexcept { return {}; }
  // Returns why no single server can run guarded reads and writes, or else an empty text.
  virtual std::string_view why_guarded_calls_unsupported() const noexcept { return {}; }
  // Returns whether the leases are kept in this process. Only then may loss_in_process() be called, which any thread
  // may do without the loop's lock. It returns why the token does not hold the lease, or nothing if it does.
  virtual bool is_in_process() const noexcept { return false; }
  virtual std::optional<LossCause> loss_in_process(std::string_view /*key*/, std::string_view /*token*/) const {
    return std::nullopt;
  }
  // Returns whether the keys of one script must be in the same slot of a cluster.
  virtual bool has_slots() const noexcept { return false; }

  // Returns the server that is responsible for this key now. A whole quorum counts as one server.
  virtual ServerId server_of(std::string_view /*key*/) { return nullptr; }

 protected:
  // Waits until a break that got no reply can no longer run, so that it cannot remove the holder after the next one.
  Task<void> wait_out_break(const Cancellation&);

 private:
  // Returns whether the key's server has sent any reply since the given time.
  virtual bool has_replied_since(std::string_view /*key*/, Deadline) { return false; }

  struct Silence {
    Deadline since, until;
  };
  Loop& loop_;
  const std::string server_;
  Suspension* suspension_{nullptr};
  std::map<ServerId, Silence> silent_servers_;  // the servers at which a release has just failed slowly
};

}  // namespace redlease::inline v0::detail
