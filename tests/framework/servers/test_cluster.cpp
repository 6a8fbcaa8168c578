#include "test_cluster.hpp"

#include <algorithm>
#include <stdexcept>
#include <vector>

#include "certificates.hpp"
#include "cluster_node.hpp"
#include "framework/test_kit.hpp"
#include "raw_client.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis cluster_timeout{30'000};

RawReply throw_if_error(RawReply reply) {
  if (reply.kind == RawReply::Kind::error) throw std::runtime_error("the cluster's node refuses: " + reply.text);
  return reply;
}

// Returns whether the CLUSTER SLOTS reply of `server` lists the node with this port. `position` is the index to look at
// in each slot range, where 2 is the primary and 3 is its first replica.
bool slot_map_has_node(RedisServer& server, std::uint16_t port, std::size_t position) {
  const RawReply ranges = RawClient(server.unix_url()).command({"CLUSTER", "SLOTS"});
  return std::ranges::any_of(ranges.elements, [&](const RawReply& range) {
    return range.elements.size() > position && range.elements[position].elements.at(1).integer == port;
  });
}

}  // namespace

TestCluster::TestCluster(std::size_t primaries, bool replicas, const TestCertificate* certificate,
                         const std::vector<std::string>& lines, bool proxied)
    : primaries_(primaries), tls_(certificate != nullptr) {
  for (std::size_t i = 0; i < primaries * (replicas ? 2 : 1); ++i) {
    // CLUSTER SLOTS lists a replica only after it has received replication data, which may be the primary's first ping.
    // By default that takes 10 s, so we shorten repl-ping-replica-period.
    std::vector<std::string> config = cluster_node(
        {replicas ? "cluster-node-timeout 1000" : "cluster-node-timeout 5000", "cluster-require-full-coverage no",
         "cluster-replica-validity-factor 0", "repl-diskless-sync-delay 0", "repl-ping-replica-period 1"});
    config.insert(config.end(), lines.begin(), lines.end());
    if (proxied) {
      const FaultProxy& proxy = proxies_.emplace_back("redis://127.0.0.1");
      config.push_back("cluster-announce-port " + std::to_string(proxy.port()));
    }
    // A node also listens on its port plus 10,000, for the cluster bus. That port may be in use, so we retry.
    for (int attempt = 1; ports_.size() == i; ++attempt) {
      std::vector<std::string> all = config;
      const std::uint16_t tls_port = tls_ ? free_port() : std::uint16_t{0};
      if (tls_) {
        all.insert(all.end(), {"tls-port " + std::to_string(tls_port), "tls-cert-file " + certificate->cert_file,
                               "tls-key-file " + certificate->key_file, "tls-ca-cert-file " + certificate->cert_file,
                               "tls-auth-clients no", "tls-cluster yes", "tls-replication yes"});
      }
      try {
        nodes_.emplace_back(all);
        ports_.push_back(tls_ ? tls_port : proxied ? proxies_.back().port() : nodes_.back().port());
      } catch (const std::runtime_error&) {
        if (attempt == 5) throw;
      }
    }
  }
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (proxied) proxies_[i].retarget(nodes_[i].url());
    RawClient node(nodes_[i].unix_url());
    throw_if_error(node.command({"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)}));
    if (i >= primaries) continue;
    std::vector<std::string> slots{"CLUSTER", "ADDSLOTS"};
    for (std::size_t slot = i * detail::slot_count / primaries; slot < (i + 1) * detail::slot_count / primaries;
         ++slot) {
      slots.push_back(std::to_string(slot));
    }
    throw_if_error(node.command(slots));
  }
  introduce_nodes();
  for (std::size_t i = primaries; i < nodes_.size(); ++i) {
    RawClient replica(nodes_[i].unix_url());
    throw_if_error(replica.command({"CLUSTER", "REPLICATE", id(i - primaries)}));
    RedisServer& primary = nodes_[i - primaries];
    const auto attached = [&] {
      return replica.info("master_link_status") == "up" && slot_map_has_node(primary, plain_port(i), 3) &&
             RawClient(primary.unix_url()).info("slave0").find("state=online") != std::string::npos;
    };
    if (!eventually(attached, cluster_timeout))
      throw std::runtime_error("a replica and its primary do not find each other");
  }
}

// Sends CLUSTER MEET, and returns when all nodes know each other and report a healthy cluster. A node abandons the
// handshake after its node timeout, which a busy machine can exceed. So the command is repeated if the cluster does not
// come up.
void TestCluster::introduce_nodes() {
  const std::string all = "cluster_known_nodes:" + std::to_string(nodes_.size());
  const auto is_ready = [&](RedisServer& node) {
    const std::string info = RawClient(node.unix_url()).command({"CLUSTER", "INFO"}).text;
    return info.find("cluster_state:ok") != info.npos && info.find(all) != info.npos;
  };
  for (int attempt = 0; attempt < 6; ++attempt) {
    RawClient first(nodes_[0].unix_url());
    for (std::size_t i = 1; i < nodes_.size(); ++i) {
      const int bus_port = 10'000 + (tls_ ? ports_[i] : nodes_[i].port());
      throw_if_error(
          first.command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(ports_[i]), std::to_string(bus_port)}));
    }
    if (eventually([&] { return std::ranges::all_of(nodes_, is_ready); }, cluster_timeout / 3)) return;
  }
  throw std::runtime_error("the cluster does not come up");
}

std::string TestCluster::url(std::size_t first) const {
  std::string hosts;
  for (std::size_t i = first; i < nodes_.size(); ++i) {
    hosts += (hosts.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(ports_[i]);
  }
  return (tls_ ? "rediss+cluster://" : "redis+cluster://") + hosts;
}

std::size_t TestCluster::owner(const std::string& key, std::size_t asked) {
  RawClient node(nodes_[asked].unix_url());
  const long long slot = detail::slot_of(key);
  std::size_t found = 0;
  const auto is_listed = [&] {
    for (const RawReply& range : node.command({"CLUSTER", "SLOTS"}).elements) {
      if (slot < range.elements.at(0).integer || slot > range.elements.at(1).integer) continue;
      for (found = 0; found < nodes_.size(); ++found) {
        if (range.elements.at(2).elements.at(1).integer == plain_port(found)) return true;
      }
    }
    return false;
  };
  // During a failover, a node may list no owner for a moment.
  if (!eventually(is_listed, cluster_timeout)) throw std::runtime_error("no node has the slot");
  return found;
}

void TestCluster::fail_over(std::size_t replica) {
  RedisServer& primary = nodes_[(replica + primaries_) % nodes_.size()];
  RawClient node(nodes_[replica].unix_url());
  // The primary ignores a failover request from a node that it does not yet know as its replica.
  const auto ready = [&] {
    return node.info("master_link_status") == "up" && slot_map_has_node(primary, plain_port(replica), 3);
  };
  if (!eventually(ready, cluster_timeout)) throw std::runtime_error("the replica is not ready");
  throw_if_error(node.command({"CLUSTER", "FAILOVER"}));
  RedisServer& other = nodes_[(replica + 1) % nodes_.size()];
  if (!eventually([&] { return slot_map_has_node(other, plain_port(replica), 2); }, cluster_timeout))
    throw std::runtime_error("the failover does not end");
}

std::string TestCluster::key_at(std::size_t node) {
  static int keys = 0;
  for (;;) {
    std::string key = "at:" + std::to_string(++keys);
    if (owner(key) == node) return key;
  }
}

std::string TestCluster::id(std::size_t node) {
  return RawClient(nodes_[node].unix_url()).command({"CLUSTER", "MYID"}).text;
}

void TestCluster::begin_move(const std::string& key, std::size_t to) {
  const std::size_t from = owner(key);
  const std::string slot = std::to_string(detail::slot_of(key));
  throw_if_error(RawClient(nodes_[to].unix_url()).command({"CLUSTER", "SETSLOT", slot, "IMPORTING", id(from)}));
  throw_if_error(RawClient(nodes_[from].unix_url()).command({"CLUSTER", "SETSLOT", slot, "MIGRATING", id(to)}));
}

void TestCluster::move_keys(const std::string& key, std::size_t to) {
  RawClient from(nodes_[owner(key)].unix_url());
  const std::string slot = std::to_string(detail::slot_of(key));
  for (;;) {
    const RawReply keys = throw_if_error(from.command({"CLUSTER", "GETKEYSINSLOT", slot, "1000"}));
    if (keys.elements.empty()) return;
    std::vector<std::string> migrate{"MIGRATE", "127.0.0.1", std::to_string(ports_[to]), "", "0", "5000",
                                     "REPLACE", "KEYS"};
    for (const RawReply& each : keys.elements) migrate.push_back(each.text);
    throw_if_error(from.command(migrate));
  }
}

void TestCluster::end_move(const std::string& key, std::size_t to) {
  const std::size_t from = owner(key);
  const std::string slot = std::to_string(detail::slot_of(key));
  const std::string owner_id = id(to);
  for (const std::size_t node : {to, from}) {  // the new owner first, so that the slot always has an owner
    throw_if_error(RawClient(nodes_[node].unix_url()).command({"CLUSTER", "SETSLOT", slot, "NODE", owner_id}));
  }
}

void TestCluster::move(const std::string& key, std::size_t to) {
  begin_move(key, to);
  move_keys(key, to);
  end_move(key, to);
}

}  // namespace redlease::inline v0
