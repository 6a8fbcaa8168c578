#include "deployment.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::sim {

Deployment::~Deployment() = default;

Deployment::Deployment(const Options& options) : topology_(options.topology), subnet_(options.subnet) {
  const bool cluster = topology_ == Topology::cluster, sentinel = topology_ == Topology::sentinel;
  shards_.resize(cluster || topology_ == Topology::quorum ? options.size : 1);
  for (std::size_t shard = 0; shard < shards(); ++shard) {
    const std::size_t size = cluster || sentinel ? 1 + options.replicas : 1;
    while (shards_[shard].size() < size) shards_[shard].push_back(add(nodes_, 6379, options.config));
    cluster_.ranges[static_cast<std::uint16_t>(shard * detail::slot_count / shards())] = shard;
  }
  while (sentinel && sentinels_.size() < options.size) add(sentinels_, 26379, {});
  inform_all();
}

Node* Deployment::add(std::deque<Node>& list, std::uint16_t port, const std::vector<std::string>& config) {
  Host& host = Host::add(subnet_ + std::to_string(nodes_.size() + sentinels_.size() + 1));
  Node* const node = &list.emplace_back(host, port, config);
  node->on_up_or_down = [this, node] {
    install_view(*node);
    for (Node& sentinel : sentinels_) install_view(sentinel);
  };
  return node;
}

std::vector<std::string> Deployment::urls(std::string_view login) const {
  std::vector<std::string> each;
  std::string all;
  for (const Node& node : sentinels_.empty() ? nodes_ : sentinels_) {
    each.push_back(fmt::format("redis://{}{}", login, node.address()));
    all += (all.empty() ? "" : ",") + node.address();
  }
  if (topology_ == Topology::sentinel) return {fmt::format("redis+sentinel://{}{}/mymaster", login, all)};
  if (topology_ == Topology::cluster) return {fmt::format("redis+cluster://{}{}", login, all)};
  return each;
}

std::size_t Deployment::shard_of(std::string_view key) const {
  return topology_ == Topology::cluster ? cluster_.shard_of(detail::slot_of(key)) : 0;
}

bool Deployment::has_hosted(std::size_t shard, std::string_view key) const {
  return topology_ != Topology::cluster || shard == shard_of(key) ||
         migrations_.contains({shard, detail::slot_of(key)});
}

bool Deployment::has_migrated(std::string_view key) const {
  return !migrations_.empty() && migrations_.contains({shard_of(key), detail::slot_of(key)});
}

std::size_t Deployment::shard_with(const Node& node) const {
  std::size_t shard = 0;
  while (shard < shards() && std::count(shards_[shard].begin(), shards_[shard].end(), &node) == 0) ++shard;
  return shard;
}

void Deployment::select(Node& sentinel, const Node& replica) {
  views_[&sentinel].selected = Peer{replica.host().ip, replica.port(), {}};
  install_view(sentinel);
}

void Deployment::promote(Node& replica) {
  const std::size_t shard = shard_with(replica);
  std::iter_swap(shards_[shard].begin(), std::find(shards_[shard].begin(), shards_[shard].end(), &replica));
  auto& migration = cluster_.migration;
  if (migration && (shard == migration->target || shard == cluster_.shard_of(migration->slot))) migration.reset();
  ++epoch_;
  inform(replica);
}

Node& Deployment::add_replica(std::size_t shard) {
  Node* const replica = add(nodes_, primary(shard).port(), primary(shard).config);
  shards_[shard].push_back(replica);
  inform(*replica);
  return *replica;
}

void Deployment::forget(Node& replica) {
  std::erase(shards_[shard_with(replica)], &replica);
  views_[&replica].is_forgotten = true;
}

void Deployment::inform(Node& node) {
  NodeView& view = views_[&node];
  if (view.is_forgotten) return;
  if (const std::size_t shard = shard_with(node); shard == shards()) {
    if (std::exchange(view.primary, &primary()) != &primary()) view.run_id.clear();
    view.epoch = epoch_;
    view.selected.reset();
  } else if (Node* const leader = &node == &primary(shard) ? nullptr : &primary(shard); node.primary() != leader) {
    node.follow(leader);
    // Sentinels disconnect the clients of each server that they reconfigure.
    if (topology_ == Topology::sentinel && node.is_up()) node.redis().command({"CLIENT", "KILL", "SKIPME", "yes"});
  }
  if (topology_ == Topology::cluster) {
    view.cluster = {view.id, {}, cluster_.ranges, cluster_.migration, view.cluster.down};
    for (const std::vector<Node*>& members : shards_) {
      std::vector<Peer>& peers = view.cluster.shards.emplace_back();
      for (const Node* const member : members) {
        const NodeView& peer = views_[member];
        peers.push_back({peer.host_name.value_or(member->host().ip), member->port(), peer.id});
      }
    }
  }
  install_view(node);
}

void Deployment::inform_all() {
  for (Node& node : nodes_) inform(node);
  for (Node& sentinel : sentinels_) inform(sentinel);
}

void Deployment::install_view(Node& node) {
  if (!node.is_up()) return;
  NodeView& view = views_[&node];
  if (topology_ == Topology::cluster) node.redis().set_view(view.cluster);
  if (view.primary == nullptr) return;
  Node& watched = *view.primary;
  if (watched.is_up()) view.run_id = watched.redis().run_id();
  node.redis().set_view(SentinelView{.my_id = view.id,
                                     .primary = {watched.host().ip, watched.port(), view.run_id},
                                     .epoch = view.epoch,
                                     .other_sentinels = sentinels_.size() - 1,
                                     .flags = watched.is_up() ? "master" : "master,disconnected",
                                     .selected = view.selected});
}

void Deployment::set_cluster_down(Node& node, bool down) {
  views_[&node].cluster.down = down;
  install_view(node);
}

void Deployment::begin_migration(std::string_view key, std::size_t target_shard) {
  if (is_migrating() || target_shard == shard_of(key)) return;
  cluster_.migration = {detail::slot_of(key), target_shard};
  for (const std::size_t shard : {shard_of(key), target_shard}) migrations_.emplace(shard, detail::slot_of(key));
  inform(primary(target_shard));
  inform(primary(shard_of(key)));
}

bool Deployment::can_migrate() const {
  const auto& migration = cluster_.migration;
  return migration && primary(migration->target).is_serving() &&
         primary(cluster_.shard_of(migration->slot)).is_serving();
}

bool Deployment::migrate_key(std::uint64_t choice) {
  if (!can_migrate()) return false;
  const std::uint16_t slot = cluster_.migration->slot;
  Node &source = primary(cluster_.shard_of(slot)), &target = primary(cluster_.migration->target);
  auto keys = source.redis().snapshot().keys;
  std::erase_if(keys, [&](const auto& each) { return detail::slot_of(each.first) != slot; });
  if (keys.empty()) return false;
  auto& [key, entry] = *std::next(keys.begin(), static_cast<std::ptrdiff_t>(choice % keys.size()));
  // MIGRATE transfers a key's remaining ttl, not its expiry time as replication does. So the expiry time must be
  // converted to the target's clock.
  const Duration skew = target.host().wall_time() - source.host().wall_time();
  if (entry->expires_at != 0) entry->expires_at += std::chrono::ceil<std::chrono::milliseconds>(skew).count();
  target.redis().apply({.keys = {{key, entry}}});
  source.redis().command({"DEL", key});
  return true;
}

bool Deployment::finish_migration() {
  if (!can_migrate()) return !is_migrating();
  while (migrate_key()) continue;
  const auto [slot, target] = *std::exchange(cluster_.migration, std::nullopt);
  const std::size_t source = cluster_.shard_of(slot);
  if (slot + 1 < detail::slot_count) cluster_.ranges.try_emplace(static_cast<std::uint16_t>(slot + 1), source);
  cluster_.ranges[slot] = target;
  inform(primary(target));
  inform(primary(source));
  return true;
}

}  // namespace redlease::sim
