#pragma once
#include <deque>
#include <set>

#include "node.hpp"

namespace redlease::sim {

enum class Topology : std::uint8_t { single, sentinel, cluster, quorum };

/// The simulated servers of one topology, each on its own host. They hold no elections. Instead, the caller decides
/// when a failover happens, and when each server learns of it. Until then, a sentinel or a cluster node answers from
/// its outdated view.
class Deployment {
 public:
  struct Options {
    Topology topology{Topology::single};
    std::size_t size{3};                ///< the number of sentinels, cluster shards or quorum servers
    std::size_t replicas{1};            ///< replicas per primary, with Sentinel or in a cluster
    std::vector<std::string> config{};  ///< lines of redis.conf for all servers except sentinels
    std::string subnet{"10.0.1."};      ///< a host's address is this prefix and a number from 1 up
  };
  explicit Deployment(const Options&);
  ~Deployment();
  Deployment(const Deployment&) = delete;
  Deployment& operator=(const Deployment&) = delete;

  /// Returns the deployment's URL, or for a quorum one URL per server. `login` is empty or "user:password@".
  std::vector<std::string> urls(std::string_view login = "") const;

  std::deque<Node>& nodes() { return nodes_; }  ///< all servers except the sentinels
  std::deque<Node>& sentinels() { return sentinels_; }
  /// Returns the number of shards. A shard is a primary with its replicas, and each server of a quorum counts as one.
  std::size_t shards() const { return shards_.size(); }
  std::size_t shard_of(std::string_view key) const;  ///< always 0 unless the topology is a cluster
  std::size_t shard_with(const Node&) const;         ///< the node's shard, or shards() for a sentinel
  /// Returns whether the key belongs to that shard now, or has ever migrated from or to it. Only a cluster divides the
  /// keys among its shards, so this is always true in other topologies.
  bool has_hosted(std::size_t shard, std::string_view key) const;
  bool has_migrated(std::string_view key) const;  ///< whether a migration of the key's slot has ever begun
  Node& primary(std::size_t shard = 0) const { return *shards_[shard].front(); }
  std::span<Node* const> replicas(std::size_t shard = 0) const { return std::span(shards_[shard]).subspan(1); }

  /// Makes a sentinel announce that it is about to promote this replica. It reports that until it is informed.
  void select(Node& sentinel, const Node& replica);
  /// Makes a replica the primary, in a new epoch. No other server learns of that until inform() is called, so the
  /// former primary still accepts writes.
  void promote(Node& replica);
  /// Tells a node or a sentinel the current state, even if it is down. A former primary becomes a replica.
  void inform(Node&);
  void inform_all();
  /// Makes a node reply CLUSTERDOWN, as a real one does when it has lost contact with most primaries.
  void set_cluster_down(Node&, bool);

  // The other nodes of a cluster learn of the next three changes when they are informed.
  /// Starts a further replica on a new host.
  Node& add_replica(std::size_t shard);
  /// Removes a replica from the cluster, like CLUSTER FORGET. It keeps running, and answers from its last view.
  void forget(Node& replica);
  /// Makes the cluster list the node by a host name instead of its address. This does not change the name's DNS record.
  void announce(const Node& node, const std::string& host_name) { views_[&node].host_name = host_name; }

  /// Starts to migrate the key's slot to another shard. Only one slot migrates at a time. A promotion in either shard
  /// aborts the migration and leaves the keys where they are. As in real Redis, a lease can then get two holders.
  void begin_migration(std::string_view key, std::size_t target_shard);
  bool is_migrating() const { return cluster_.migration.has_value(); }
  /// Moves one key of the migrating slot, which `choice` selects. Returns false if no key is left, or if one of the two
  /// primaries is not serving.
  bool migrate_key(std::uint64_t choice = 0);
  /// Moves the slot's remaining keys, and informs the two primaries. Returns false if one of them is not serving, in
  /// which case the caller should try again later.
  bool finish_migration();

 private:
  struct NodeView {
    std::string id{random_id()};
    ClusterView cluster{};
    Node* primary{nullptr};  // the server that a sentinel considers the primary
    std::optional<Peer> selected{};
    std::uint64_t epoch{0};
    std::string run_id{};
    std::optional<std::string> host_name{};
    bool is_forgotten{false};
  };
  Node* add(std::deque<Node>& list, std::uint16_t port, const std::vector<std::string>& config);
  bool can_migrate() const;
  void install_view(Node&);

  const Topology topology_;
  const std::string subnet_;
  std::vector<std::vector<Node*>> shards_;
  ClusterView cluster_;
  // Each migration that has begun adds two pairs of shard and slot, one for its source and one for its target.
  std::set<std::pair<std::size_t, std::uint16_t>> migrations_;
  std::uint64_t epoch_{0};
  std::map<const Node*, NodeView> views_;
  std::deque<Node> nodes_, sentinels_;
};

}  // namespace redlease::sim
