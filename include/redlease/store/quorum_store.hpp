#pragma once
#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0 {

class Observer;

/// Leases that a majority of independent Redis or Valkey servers grants, so that they outlast the failure of the
/// others. docs/quorum.md says what this buys and what it does not.
///
/// There is no queue: waiters ask again after random pauses, and when a server tells them of a release. Thread-safe;
/// makes no connection before it needs one; a forked child starts afresh.
class REDLEASE_EXPORT QuorumStore final : public LeaseStore {
 public:
  /// The servers must not replicate each other. std::invalid_argument: fewer than 3, more than 15, an even number, the
  /// same one twice, or an Endpoint with `sentinels` or a `cluster`. `quarantine`: see ClientOptions; the other
  /// arguments are those of RedisStore, for each server.
  explicit QuorumStore(std::vector<Endpoint>, Millis quarantine = Millis(60'000), std::size_t max_connections = 16,
                       std::shared_ptr<Observer> observer = nullptr, const Clock& clock = Clock::real(),
                       std::size_t max_inboxes = 64, Millis fence_retention = Millis(600'000));
  ~QuorumStore() override;

  Acquisition acquire(const AcquireRequest&, const Limits&) override;
  /// Also puts the lease back at servers that have lost it.
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Released release(std::string_view key, std::string_view token, const Limits&) override;
  Released release_after(std::string_view key, std::string_view token, Millis min_hold, const Limits&) override;
  /// What a majority says.
  Result<LeaseInfo> inspect(std::string_view key, const Limits&) override;
  /// What each server says, in the order in which they were given. Waits for the slow ones too, until the limit.
  std::vector<Result<LeaseInfo>> inspect_each(std::string_view key, const Limits&);
  Result<bool> break_lease(std::string_view key, const Limits&) override;
  Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) override;
  Result<Unit> ping(const Limits&) override;
  /// Over connections of its own.
  std::unique_ptr<BatchExecutor> batch_executor() override;
  std::unique_ptr<WaitSession> wait_session(const AcquireRequest&) override;
  std::string_view server() const noexcept override;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0
