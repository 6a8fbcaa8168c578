#pragma once
// One node of a cluster, and its redirections to other nodes.
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>
#include <system_error>

#include "../../base/mutex.hpp"
#include "../../wire/cluster_member.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/options.hpp"
#include "redlease/store/redis_store.hpp"
#include "slots.hpp"

namespace redlease::inline v0::detail {

class ClusterNodes;

struct ClusterTerms {
  Endpoint seeds;  // see Endpoint::cluster
  std::size_t max_connections;
  std::shared_ptr<Observer> observer;
  const Clock* clock;
  std::size_t max_inboxes;
  unsigned acks{0};
  bool on_disk{false};
  Millis retention{ClientOptions{}.fence_retention};
};

// Asks a server for CLUSTER SLOTS. The map is empty if the user lacks that permission. An error if the server is in no
// cluster.
Result<SlotMap> read_slot_map(Connection&, const Limits&);

// One node, with a store for its leases. Exists as long as the ClusterNodes, even if the node leaves the cluster.
class ClusterNode final : public ClusterMember {
 public:
  ClusterNode(ClusterNodes&, std::size_t number, const Endpoint&, const ClusterTerms&);
  ClusterNode(const ClusterNode&) = delete;
  ClusterNode& operator=(const ClusterNode&) = delete;

  // If the cluster lists no usable address, the port is 0 and the host is the node ID.
  const Endpoint& endpoint() const noexcept { return endpoint_; }
  std::size_t number() const noexcept { return number_; }
  // `yes`: for a key that has already moved here, while the rest of its slot has not.
  RedisStore& store(Asking asking = Asking::no) noexcept { return asking == Asking::yes ? asking_ : store_; }
  RedisNode& server(Asking asking = Asking::no) noexcept { return (asking == Asking::yes ? asking_ : store_).node(); }

  std::error_code redirection(std::string_view error_text) override;
  std::stop_source primary() override;
  std::optional<Error> address_error() const override;
  std::optional<Error> verify(Connection&, const Limits&) override;
  Error on_connect_error(Error, const Limits&) override;
  // Another node has taken its place: closes all connections to it.
  void retire() noexcept;
  // Whether its connections were closed and nobody has connected to it since.
  bool retired() noexcept;

 private:
  ClusterNodes& all_;
  const std::size_t number_;
  const Endpoint endpoint_;
  std::atomic<bool> verified_{false};  // at least one connection was
  Mutex mutex_;
  std::stop_source primary_ REDLEASE_GUARDED_BY(mutex_);
  RedisStore store_, asking_;  // the last members: their connections use the others
};

// A Redirection as the code of an Error. Callers of the ClusterStore never see it.
struct RedirectionCode {
  Redirection::Kind kind{};
  std::size_t node{0};  // of moved and ask: the number of the node to go to

  std::error_code code() const noexcept;
  bool slot_is_moving() const noexcept {
    return kind == Redirection::Kind::ask || kind == Redirection::Kind::try_again;
  }
  static std::optional<RedirectionCode> of(const std::error_code&) noexcept;
};

}  // namespace redlease::inline v0::detail
