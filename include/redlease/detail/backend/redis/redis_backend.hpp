#pragma once
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/execute.hpp"
#include "redlease/detail/backend/redis/replies.hpp"

namespace redlease::inline v0::detail {

// Leases that one server decides about: a single one, the primary that sentinels name, or the owner of a cluster's
// slot. The router says which.
class RedisBackend final : public Backend {
 public:
  RedisBackend(std::unique_ptr<Router> router, std::string_view server)
      : Backend(router->loop(), server), router_(std::move(router)), config_(router_->config()) {}

  Task<Renewal> renew(const RenewRequest&, const Cancellation&) override;
  Task<Released> release(const ReleaseRequest&, const Cancellation&) override;
  ServerId server_of(std::string_view key) override { return router_->node_for(key); }
  Task<Result<LeaseInfo>> inspect(std::string_view key, const Cancellation&) override;
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                 const Cancellation&) override;
  Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                  const Cancellation&) override;
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, const Cancellation&) override;
  Task<Result<Unit>> ping(const Cancellation&) override;

  // In redis_record.ipp.
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) override;

  // In redis_queue.ipp. A waiter keeps its token, its arrival and its channel's name, also when its slot moves.
  bool attach(Waiter&) override;
  Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) override;
  Task<Subscribed> subscribe(Waiter&, const Cancellation&) override;

 private:
  // One request for the lease, which may take several scripts.
  struct Attempt {
    bool is_plain{false};  // SET NX is tried before any script
    ScriptKind script{};   // the first one to send, and afterwards the last one that was sent
    QueueRequest queue{};
    Link::Priority priority{};
    std::uint64_t behind{0};  // see Link::submit

    AcquireReply reply{};
    Node* node{nullptr};
    bool was_sent{false};        // a connection has taken the request, whatever became of it then
    bool unacknowledged{false};  // it was granted, but the outcome is the error of AckGroup
  };

  Attempt prepare_attempt(Waiter&, QueueMode, Millis lifetime);
  Task<void> send_acquire(Attempt&, const AcquireRequest&, InDoubtRequests&, const Cancellation&);
  bool has_replied_since(std::string_view key, Deadline) override;
  void on_queued(Waiter&, const Attempt&);
  // Notifies the observer, once, that waiters cannot be notified, and why.
  void report_polling(const Node&, const Error&) noexcept;

  const std::unique_ptr<Router> router_;
  const NodeConfig& config_;
  Deadline next_probe_{Deadline::min()};
  bool shard_channels_{router_->has_slots()};  // until a server refuses them
};

}  // namespace redlease::inline v0::detail
