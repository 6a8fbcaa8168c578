#pragma once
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

// What both loops of a quorum's Client share.
struct Quorum {
  Quorum(std::vector<ServerConfig> servers, Millis quarantine) : nodes(std::move(servers), quarantine) {}
  QuorumNodes nodes;
  QuorumGrants grants;
};

// Leases that a majority of independent servers grants. Acquire, renew and release each have a source file.
class QuorumBackend final : public Backend {
 public:
  QuorumBackend(Loop&, std::shared_ptr<Quorum>, const NodeConfig&, std::string_view name);

  Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) override;
  Task<Renewal> renew(const RenewRequest&, const Cancellation&) override;
  Task<Released> release(const ReleaseRequest&, const Cancellation&) override;
  Task<Result<LeaseInfo>> inspect(std::string_view key, const Cancellation&) override;
  struct Inspection {
    std::vector<Result<LeaseInfo>> each;  // by node
    std::optional<Error> error;           // unless a majority has answered
  };
  Task<Inspection> inspect_each(std::string_view key, const Cancellation&, VoteCount::Until);
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                 const Cancellation&) override;
  Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                  const Cancellation&) override;
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, const Cancellation&) override;
  Task<Result<Unit>> ping(const Cancellation&) override;
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) override;
  std::string_view refusal_of_records() const noexcept override {
    return "if one server of a quorum restarts empty, a majority may not know of a run and repeat it. Use one server, "
           "Sentinel or Cluster";
  }
  std::string_view refusal_of(Share::Kind) const noexcept override;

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
  // The releases that a majority has confirmed, but one server has not.
  class DeferredReleases final : private WithdrawalQueue::Handler {
   public:
    DeferredReleases(QuorumBackend& backend, std::size_t server)
        : queue(backend.loop(), *this), router_(backend.servers_[server]) {}
    WithdrawalQueue queue;

   private:
    Task<Released> withdraw(PendingWithdrawal&, const Cancellation&) override;
    Router& router_;
  };

  // Why a call sends nothing. `ttl`: of the lease that it would create or renew.
  std::optional<Error> refusal(const Cancellation&, Millis ttl = {}) const;
  // Sends one request to all servers, and counts the votes.
  Task<void> vote(VoteCount&, Link::Priority, FanOut::Encode, VoteCount::Judge, VoteCount::Until, const Cancellation&);

  Task<Acquisition> win_majority(const AcquireRequest&, InDoubtRequests&, const Cancellation&);
  Task<bool> take_back(const AcquireRequest&, const FencedRound&, const Cancellation&);
  Task<Renewal> adopt(const RenewRequest&, const Cancellation&);
  // `expires_by`: when the lease ends at the latest.
  void post_release(QuorumRelease, ServerSet, Deadline expires_by);
  Task<void> finish_release(std::unique_ptr<Release>, Deadline expires_by);
  bool has_replied_since(std::string_view key, Deadline) override;

  const std::shared_ptr<Quorum> quorum_;
  QuorumNodes& nodes_;
  QuorumGrants& grants_;
  const Millis retention_;
  QuorumServers servers_;
  LocalQueues queues_;
  std::deque<DeferredReleases> deferred_;  // by server
  TaskGroup releases_;
};

}  // namespace redlease::inline v0::detail
