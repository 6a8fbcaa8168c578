#pragma once
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

class Identity;

/// A cluster on 127.0.0.1 whose primaries share the slots evenly. The first nodes are the primaries; node p + i is a
/// replica of node i. A node is taken for dead after a second without a reply, or five if there are no replicas.
class TestCluster {
 public:
  /// With a certificate, which must be for 127.0.0.1, clients and nodes use TLS. Unix sockets stay as they are. `lines`
  /// are for the redis.conf of each node. With `proxied`, and without a certificate, each node announces the address of
  /// a FaultProxy before it. Clients and replicas use that address. What nodes tell each other goes past the proxy.
  explicit TestCluster(std::size_t primaries = 3, bool replicas = false, const Identity* certificate = nullptr,
                       const std::vector<std::string>& lines = {}, bool proxied = false);

  /// Names the nodes from `first` on.
  std::string url(std::size_t first = 0) const;
  std::size_t size() const { return nodes_.size(); }
  RedisServer& node(std::size_t i) { return nodes_[i]; }
  FaultProxy& proxy(std::size_t i) { return proxies_.at(i); }

  /// The port for clients and other nodes.
  std::uint16_t port(std::size_t i) const { return ports_[i]; }

  /// The node that has the key's slot, as node `asked` says.
  std::size_t owner(const std::string& key, std::size_t asked = 0);
  /// A name in a slot that this node has.
  std::string key_at(std::size_t node);

  /// CLUSTER FAILOVER: this replica takes the place of its primary in good order. Returns when another node says so.
  void fail_over(std::size_t replica);

  /// Moving the slot of a key to another node has three steps.
  void begin_move(const std::string& key, std::size_t to);
  void move_keys(const std::string& key, std::size_t to);  ///< all keys that are in the slot now
  void end_move(const std::string& key, std::size_t to);
  void move(const std::string& key, std::size_t to);  ///< all of them

 private:
  /// The port in answers to connections without TLS.
  std::uint16_t plain_port(std::size_t i) const { return tls_ ? nodes_[i].port() : ports_[i]; }
  std::string id(std::size_t node);
  void introduce_nodes();

  std::deque<FaultProxy> proxies_;
  std::deque<RedisServer> nodes_;
  std::vector<std::uint16_t> ports_;
  const std::size_t primaries_;
  const bool tls_;
};

}  // namespace redlease::inline v0
