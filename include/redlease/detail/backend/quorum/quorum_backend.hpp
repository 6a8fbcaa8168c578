#pragma once
// The Backend for a `quorum:` URL, where a lease is held if a majority of independent servers has granted it (the
// Redlock algorithm, with fencing tokens added). docs/quorum.md describes it for users.
//
// A Client has two event loops, one for the program's calls and one for background renewals. Each loop has its own
// QuorumBackend, which is used only under that loop's lock. Acquiring, renewing and releasing are in
// quorum_acquire.ipp, quorum_renew.ipp and quorum_release.ipp, and the other operations are in quorum_backend.ipp.
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/quorum/fenced_round.hpp"
#include "redlease/detail/backend/quorum/local_queues.hpp"
#include "redlease/detail/backend/quorum/quorum_commands.hpp"
#include "redlease/detail/backend/redis/replies.hpp"
#include "redlease/detail/backend/withdrawal_queue.hpp"

namespace redlease::inline v0::detail {

// What a Client knows about the quorum's servers and its own leases there. The backends of the Client's two event loops
// share this object, so it is thread-safe.
struct Quorum {
  Quorum(std::vector<ServerConfig> servers, Millis quarantine) : nodes(std::move(servers), quarantine) {}
  QuorumNodes nodes;
  QuorumGrants grants;
};

class QuorumBackend final : public Backend {
 public:
  QuorumBackend(Loop&, std::shared_ptr<Quorum>, const NodeConfig&, std::string_view name);

  Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) override;
  Task<Renewal> renew(const RenewRequest&, const Cancellation&) override;
  void connect_early(const RenewRequest&) override;
  Task<Released> release(const ReleaseRequest&, const Cancellation&) override;
  Task<Result<LeaseInfo>> inspect(std::string_view key, InspectScope, const Cancellation&) override;
  struct Inspection {
    std::vector<Result<LeaseInfo>> each;  // each server's reply or error, in the order of the URL
    std::optional<Error> error;           // set if fewer than a majority of the servers have replied
  };
  // Inspects the lease at every server, without merging the replies as inspect() does.
  Task<Inspection> inspect_each(std::string_view key, const Cancellation&, VoteCount::Until);
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                 const Cancellation&) override;
  Task<Result<Unit>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                const Cancellation&) override;
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, std::optional<FencingToken>,
                                                      const Cancellation&) override;
  Task<Result<Unit>> ping(const Cancellation&) override;
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) override;
  std::string_view why_guarded_calls_unsupported() const noexcept override {
    return "no single server of a quorum knows who holds a lease. Keep the data on one Redis, and pass the lease's "
           "fence to fenced_get and fenced_set with a Client of that Redis";
  }
  std::string_view why_records_unsupported() const noexcept override {
    return "if one server of a quorum restarts empty, a majority may not know of a run and repeat it. Use one server, "
           "Sentinel or Cluster";
  }
  std::string_view why_unsupported(Share::Kind) const noexcept override;

  // The servers keep no queue. The waiters for a name queue in this process, and the first of them polls.
  bool has_queue() const noexcept override { return false; }
  bool attach(Waiter& waiter) override {
    queues_.attach(waiter);
    return false;
  }
  Deadline turn_of(const Waiter& waiter) override { return queues_.turn_of(waiter); }

 private:
  struct Release;
  class RenewalInFlight;
  // Retries, at one server, the releases that this server has not confirmed. A key that remained there would keep the
  // server from voting for the next holder until the ttl ends.
  class DeferredReleases final : private WithdrawalQueue::Handler {
   public:
    DeferredReleases(QuorumBackend& backend, std::size_t server)
        : queue(backend.loop(), *this), router_(backend.servers_[server]) {}
    WithdrawalQueue queue;

   private:
    Task<Released> withdraw(PendingWithdrawal&, const Cancellation&) override;
    Router& router_;
  };

  // Returns an error if a call must send nothing: its deadline has passed, a stop was requested, or the `ttl` that it
  // would give a lease is longer than the quarantine. The quarantine is how long a restarted server grants nothing, so
  // it protects only leases that expire within that time.
  std::optional<Error> reason_not_to_send(const Cancellation&, Millis ttl = {}) const;
  // Sends one request to all servers, and counts the votes.
  Task<void> vote(VoteCount&, Link::Priority, FanOut::Encode, VoteCount::Judge, VoteCount::Until, const Cancellation&);
  // Asks the servers for their time, and updates our estimates of it. Returns an error unless a majority replies.
  Task<std::optional<Error>> read_clocks(const Cancellation&, VoteCount::Until);

  Task<Acquisition> win_majority(Waiter&, const Cancellation&);
  Task<bool> release_for_retry(const AcquireRequest&, const FencedRound&, const Cancellation&);
  Task<Renewal> adopt(const RenewRequest&, const Cancellation&);
  // Releases a lease at these servers in the background. `expires_by` is when the keys expire at the latest, which
  // limits how long the release is retried.
  void post_release(QuorumRelease, ServerSet, Deadline expires_by);
  Task<void> finish_release(std::unique_ptr<Release>, Deadline expires_by);
  void queue_retries(Release&, Deadline expires_by);
  bool has_replied_since(std::string_view key, Deadline) override;

  const std::shared_ptr<Quorum> quorum_;
  QuorumNodes& nodes_;
  QuorumGrants& grants_;
  const Millis retention_;
  QuorumServers servers_;
  LocalQueues queues_;
  std::deque<DeferredReleases> deferred_;  // one for each server
  TaskGroup releases_;
};

}  // namespace redlease::inline v0::detail
