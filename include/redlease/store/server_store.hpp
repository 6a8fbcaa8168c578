#pragma once
#include <memory>
#include <string_view>

#include "redlease/export.hpp"
#include "redlease/store/lease_store.hpp"

namespace redlease::inline v0 {

class Observer;
namespace detail {
struct StoreSetup;
}

/// What RedisStore, ClusterStore and QuorumStore have in common. Thread-safe: the calls of all threads share one
/// connection to each server, and are pipelined. Makes no connection before it needs one. A forked child starts afresh.
class REDLEASE_EXPORT ServerStore : public LeaseStore {
 public:
  ~ServerStore() override;

  Acquisition acquire(const AcquireRequest&, const Limits&) override;
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Renewal adopt(std::string_view key, std::string_view token, Millis ttl, const Limits&) override;
  Released release(std::string_view key, std::string_view token, const Limits&) override;
  Released hand_over(std::string_view key, std::string_view token, const Limits&) override;
  Released release_after(std::string_view key, std::string_view token, Millis min_hold, const Limits&) override;
  Result<LeaseInfo> inspect(std::string_view key, const Limits&) override;
  Result<bool> break_lease(std::string_view key, const Limits&) override;
  Result<bool> break_holder(std::string_view key, FencingToken, const Limits&) override;
  Result<Fenced> fenced_set(std::string_view key, std::string_view value, FencingToken, const Limits&) override;
  /// Whether the server replies. At a cluster: all nodes that have slots. At a quorum: a majority.
  Result<Unit> ping(const Limits&) override;
  std::string_view server() const noexcept override;

 private:
  friend class ClusterStore;
  friend class QuorumStore;
  friend class RedisStore;
  explicit ServerStore(const detail::StoreSetup&);
  detail::Engine* engine() override;

  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace redlease::inline v0
