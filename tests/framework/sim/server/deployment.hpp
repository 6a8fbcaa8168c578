#pragma once
#include <deque>
#include <set>

#include "node.hpp"

namespace redlease::sim {

enum class Topology : std::uint8_t { single, sentinel, cluster, quorum };

/// The servers of one backend, each on a host of its own. They hold no elections: the caller decides when a failover
/// happens, and when each server learns of it. Until then a sentinel or a cluster node answers from its stale view.
class Deployment {
 public:
  struct Options {
    Topology topology{Topology::single};
    std::size_t size{3};                ///< sentinels, shards of a cluster, or servers of a quorum
    std::size_t replicas{1};            ///< of each primary, with Sentinel and in a cluster
    std::vector<std::string> config{};  ///< of all but the sentinels
    std::string subnet{"10.0.1."};      ///< the hosts are numbered from 1
  };
  explicit Deployment(const Options&);
  Deployment(const Deployment&) = delete;
  Deployment& operator=(const Deployment&) = delete;

  /// One URL, or one for each server of a quorum. `login`: "user:password@".
  std::vector<std::string> urls(std::string_view login = "") const;

  std::deque<Node>& nodes() { return nodes_; }  ///< all that hold data
  std::deque<Node>& sentinels() { return sentinels_; }
  /// A shard is a primary and its replicas. Each server of a quorum is one.
  std::size_t shards() const { return shards_.size(); }
  std::size_t shard_of(std::string_view key) const;  ///< 0 outside of a cluster
  std::size_t shard_with(const Node&) const;         ///< shards() for a sentinel
  /// Whether the key can be at that shard, or could at any earlier time. Only a cluster divides its keys.
  bool has_hosted(std::size_t shard, std::string_view key) const;
  bool has_migrated(std::string_view key) const;  ///< its slot has ever begun to move
  Node& primary(std::size_t shard = 0) const { return *shards_[shard].front(); }
  std::span<Node* const> replicas(std::size_t shard = 0) const { return std::span(shards_[shard]).subspan(1); }

  /// Makes a replica the primary, in a new epoch. Only it knows: the former primary still accepts writes.
  void promote(Node& replica);
  /// Tells a node or a sentinel the current state, even if it is down. A former primary becomes a replica.
  void inform(Node&);
  void inform_all();
  void set_cluster_down(Node&, bool);  ///< as when it has not reached most primaries for the node timeout

  /// Starts to move the key's slot. One slot moves at a time. A promotion in either shard ends it with the keys where
  /// they are, which can give two holders, as in Redis.
  void begin_migration(std::string_view key, std::size_t target_shard);
  bool is_migrating() const { return cluster_.migration.has_value(); }
  /// Moves one of the slot's keys, which `choice` selects. False: none is left, or one of the primaries is not serving.
  bool migrate_key(std::uint64_t choice = 0);
  /// Moves the rest, and informs the two primaries. False: one of them is not serving, so try again.
  bool finish_migration();

 private:
  struct Belief {
    std::string id{random_id()};
    ClusterView cluster{};
    Node* primary{nullptr};  // of a sentinel
    std::uint64_t epoch{0};
    std::string run_id{};
  };
  bool can_migrate() const;
  void install_view(Node&);

  const Topology topology_;
  std::vector<std::vector<Node*>> shards_;
  ClusterView cluster_;
  std::set<std::pair<std::size_t, std::uint16_t>> migrations_;  // the source and the target of each, with its slot
  std::uint64_t epoch_{0};
  std::map<const Node*, Belief> beliefs_;
  std::deque<Node> nodes_, sentinels_;
};

}  // namespace redlease::sim
