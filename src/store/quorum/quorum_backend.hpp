#pragma once
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "../redis/replies.hpp"
#include "fenced_round.hpp"
#include "local_queues.hpp"
#include "quorum_commands.hpp"

namespace redlease::inline v0::detail {

// What both loops of a QuorumStore share.
struct Quorum {
  Quorum(std::vector<Endpoint> servers, Millis quarantine) : nodes(std::move(servers), quarantine) {}
  QuorumNodes nodes;
  QuorumGrants grants;
};

// Leases that a majority of independent servers grants. Acquire, renew and release each have a source file.
class QuorumBackend final : public ServerBackend {
 public:
  QuorumBackend(Loop&, std::shared_ptr<Quorum>, const NodeConfig&, std::string_view name);

  Task<Acquisition> acquire(const AcquireRequest&, Doubt&, const Limits&) override;
  Task<Renewal> renew(const RenewRequest&, const Limits&) override;
  Task<Released> release(const ReleaseRequest&, const Limits&) override;
  void post_withdrawal(const AcquireRequest&, const Doubt&) override;
  Task<Result<LeaseInfo>> inspect(std::string_view key, const Limits&) override;
  struct Inspection {
    std::vector<Result<LeaseInfo>> each;  // by node
    std::optional<Error> error;           // unless a majority has answered
  };
  Task<Inspection> inspect_each(std::string_view key, const Limits&, VoteCount::Until);
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, const Limits&) override;
  Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) override;
  Task<Result<Unit>> ping(const Limits&) override;
  std::string_view refusal_of_records() const noexcept override {
    return "if one server of a quorum restarts empty, a majority may not know of a run and repeat it. Use one server, "
           "Sentinel or Cluster";
  }
  std::string_view refusal_of(Share::Kind) const noexcept override;

  bool attach(Waiter& waiter) override { return queues_.attach(waiter), false; }
  Deadline turn_of(const Waiter& waiter) override { return queues_.turn_of(waiter); }

 private:
  struct Release;
  // Releases that one server has not confirmed.
  struct Deferred {
    struct Entry {
      QuorumRelease release;
      Deadline due;
    };
    std::deque<Entry> entries;
    TaskGroup task;
  };

  // Why a call sends nothing. `ttl`: of the lease that it would create or renew.
  std::optional<Error> refusal(const Limits&, Millis ttl = {}) const;
  // Sends one request to all servers, and counts the votes.
  Task<void> vote(VoteCount&, FanOut::Encode, VoteCount::Judge, VoteCount::Until, const Limits&);

  Task<bool> take_back(const AcquireRequest&, const FencedRound&, const Limits&);
  Task<Renewal> adopt(const RenewRequest&, const Limits&);
  void post_release(QuorumRelease, ServerSet);
  Task<void> finish_release(std::unique_ptr<Release>);
  Task<void> send_deferred(std::size_t server);

  const std::shared_ptr<Quorum> quorum_;
  QuorumNodes& nodes_;
  QuorumGrants& grants_;
  const Millis retention_;
  QuorumServers servers_;
  LocalQueues queues_;
  std::vector<Deferred> deferred_;  // by server
  TaskGroup releases_;
};

}  // namespace redlease::inline v0::detail
