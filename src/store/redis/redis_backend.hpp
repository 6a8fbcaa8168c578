#pragma once
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "commands.hpp"
#include "execute.hpp"
#include "replies.hpp"

namespace redlease::inline v0::detail {

// Leases that one server decides about: a single one, the primary that sentinels name, or the owner of a cluster's
// slot. The router says which.
class RedisBackend final : public ServerBackend {
 public:
  RedisBackend(std::unique_ptr<Router> router, std::string_view server)
      : ServerBackend(router->loop(), server), router_(std::move(router)), config_(router_->config()) {}

  Task<Acquisition> acquire(const AcquireRequest&, Doubt&, const Limits&) override;
  Task<Renewal> renew(const RenewRequest&, const Limits&) override;
  Task<Released> release(const ReleaseRequest&, const Limits&) override;
  bool can_follow(std::string_view key, const Doubt&) override;
  ServerId server_of(std::string_view key) override { return router_->node_for(key); }
  Task<Result<LeaseInfo>> inspect(std::string_view key, const Limits&) override;
  Task<Result<bool>> break_lease(std::string_view key, std::optional<FencingToken> only, const Limits&) override;
  Task<Result<Fenced>> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) override;
  Task<Result<Unit>> ping(const Limits&) override;
  std::string_view refusal_of(Share::Kind) const noexcept override { return {}; }

  // In redis_record.cpp.
  std::string_view refusal_of_records() const noexcept override { return {}; }
  Task<Result<RecordReply>> swap_record(const RecordRequest&, const Limits&) override;

  // In redis_queue.cpp. A waiter keeps its token, its arrival and its channel's name, also when its slot moves.
  bool has_queue() const noexcept override { return true; }
  bool attach(Waiter&) override;
  Task<WaitReply> request(Waiter&, QueueMode, Millis lifetime, const Limits&) override;
  Task<Subscribed> subscribe(Waiter&, const Limits&) override;

 private:
  struct Attempt {
    AcquireReply reply;
    Node* node;
    bool unacknowledged{false};  // it was granted, but the outcome is the error of AckGroup
  };

  Task<Attempt> try_acquire(const AcquireRequest&, const WaiterWords*, Doubt&, std::uint64_t behind, Link::Priority,
                            const Limits&);
  bool has_replied_since(std::string_view key, Deadline) override;
  void on_queued(Waiter&, const Attempt&, bool probed);
  // Notifies the observer, once, that waiters cannot be notified, and why.
  void report_polling(const Node&, const Error&) noexcept;

  const std::unique_ptr<Router> router_;
  const NodeConfig& config_;
  Deadline next_probe_{Deadline::min()};
  bool polling_reported_{false};
};

}  // namespace redlease::inline v0::detail
