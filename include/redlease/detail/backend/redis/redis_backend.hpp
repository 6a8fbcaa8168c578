#pragma once
// RedisBackend is the Backend for all setups in which one server decides about a lease: a single server, the primary
// that sentinels name, or the cluster node that owns the key's slot. Its Router finds that server. Each of a Client's
// two loops has one RedisBackend, which is used under that loop's lock.
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "redlease/detail/backend/redis/commands.hpp"
#include "redlease/detail/backend/redis/execute.hpp"
#include "redlease/detail/backend/redis/replies.hpp"

namespace redlease::inline v0::detail {

class RedisBackend final : public Backend {
 public:
  RedisBackend(std::unique_ptr<Router> router, std::string_view server)
      : Backend(router->loop(), server), router_(std::move(router)), config_(router_->config()) {}

  Task<Renewal> renew(const RenewRequest&, const Cancellation&) override;
  void connect_early(const RenewRequest&) override;
  Task<Released> release(const ReleaseRequest&, const Cancellation&) override;
  bool has_slots() const noexcept override { return router_->has_slots(); }
  ServerId server_of(std::string_view key) override { return router_->node_for(key); }
  Task<Result<LeaseInfo>> inspect(std::string_view key, InspectScope, const Cancellation&) override;
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, BreakMode,
                                 const Cancellation&) override;
  Task<Result<Unit>> fenced_set(std::string_view key, std::string_view value, FencingToken,
                                const Cancellation&) override;
  Task<Result<std::optional<std::string>>> fenced_get(std::string_view key, std::optional<FencingToken>,
                                                      const Cancellation&) override;
  Task<Result<Unit>> ping(const Cancellation&) override;

  // These functions are defined in redis_guarded.ipp.
  Task<GuardedReply> run_guarded(const GuardedRequest&, const Cancellation&, Deadline give_up_at) override;
  Task<void> delete_records(std::span<const std::string> keys, Deadline wait_until) override;

  // This function is defined in redis_record.ipp.
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Cancellation&) override;

  // These functions are defined in redis_queue.ipp. A waiter keeps its token, its time of arrival and its channel's
  // name for the whole wait, even if a cluster moves the key to another node.
  bool attach(Waiter&) override;
  Task<WaitReply> acquire(Waiter&, QueueMode, Millis lifetime, const Cancellation&) override;
  Task<Subscribed> subscribe(Waiter&, const Cancellation&) override;

 private:
  // One request for the lease, which may take several scripts.
  struct Attempt {
    bool is_plain{false};  // whether to try a plain SET NX, which issues no fence, before any script
    ScriptKind script{};   // the script to send first; send_acquire() changes it to the last one that it sent
    QueueRequest queue{};
    Link::Priority priority{};
    // If an earlier request is in doubt, this is the ID of its connection. The attempt is sent on that connection, so
    // that the server executes it after that request. With 0, any connection may be used.
    std::uint64_t behind{0};

    // send_acquire() reports its result in the following members.
    AcquireReply reply{};
    Node* node{nullptr};
    LeaseClock::duration holder_age{};  // see Waiter::holder_age
    bool was_sent{false};        // the request was passed to a connection, whether or not it then reached the server
    bool unacknowledged{false};  // the server granted the lease, but replicas did not confirm it
  };

  Attempt prepare_attempt(Waiter&, QueueMode, Millis lifetime);
  Task<void> send_acquire(Attempt&, AcquireRequest&, InDoubtRequests&, const Cancellation&);
  void on_early_renewal(const RenewRequest&, const Execution&, Deadline begun, Renewal&);
  bool has_replied_since(std::string_view key, Deadline) override;
  void on_queued(Waiter&, const Attempt&);
  // Tells the observer, only once, that waiters have to poll because the server cannot notify them.
  void report_polling(const Node&, const Error&) noexcept;
  void report_unannounced_release(const Execution&, std::string_view key);

  const std::unique_ptr<Router> router_;
  const NodeConfig& config_;
  Deadline acquired_at_{Deadline::min()};  // when the program has last asked this backend for a lease
  Deadline next_probe_{Deadline::min()};   // when a waiter should next test whether scripts may call PUBLISH
  // Whether waiters subscribe with SSUBSCRIBE. They do so in a cluster, until a node refuses that command.
  bool shard_channels_{router_->has_slots()};
};

}  // namespace redlease::inline v0::detail
