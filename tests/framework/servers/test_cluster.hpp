#pragma once
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

class TestCertificate;

/// Starts a cluster on 127.0.0.1 whose primaries share the slots evenly. The primaries are the first nodes, and node
/// `primaries + i` is the replica of node `i`. A node is considered dead after one second without a reply, or after
/// five seconds if there are no replicas.
class TestCluster {
 public:
  /// With a `certificate`, which must be valid for 127.0.0.1, all TCP connections of clients and nodes use TLS. `lines`
  /// are added to each node's redis.conf. With `proxied`, which requires that there is no certificate, each node is
  /// behind a FaultProxy and announces the proxy's address. Clients and replicas then connect through the proxy, but
  /// the cluster bus does not.
  explicit TestCluster(std::size_t primaries = 3, bool replicas = false, const TestCertificate* certificate = nullptr,
                       const std::vector<std::string>& lines = {}, bool proxied = false);

  /// Returns a cluster URL that lists the nodes from index `first` on.
  std::string url(std::size_t first = 0) const;
  std::size_t size() const { return nodes_.size(); }
  RedisServer& node(std::size_t i) { return nodes_[i]; }
  FaultProxy& proxy(std::size_t i) { return proxies_.at(i); }

  /// Returns the port at which clients and other nodes reach node `i`.
  std::uint16_t port(std::size_t i) const { return ports_[i]; }

  /// Returns the index of the node that owns the key's slot, according to the node with the index `asked`.
  std::size_t owner(const std::string& key, std::size_t asked = 0);
  /// Returns an unused key whose slot belongs to this node.
  std::string key_at(std::size_t node);

  /// Promotes this replica with CLUSTER FAILOVER, and returns when another node lists it as a primary.
  void fail_over(std::size_t replica);

  /// These are the three steps that migrate a key's slot to the node `to`.
  void begin_move(const std::string& key, std::size_t to);
  void move_keys(const std::string& key, std::size_t to);  ///< migrates all keys that are in the slot now
  void end_move(const std::string& key, std::size_t to);
  void move(const std::string& key, std::size_t to);  ///< runs all three steps

 private:
  /// Returns the port that CLUSTER SLOTS reports for node `i` on a connection without TLS.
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
