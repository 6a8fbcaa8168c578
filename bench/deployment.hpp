#pragma once
// Servers on 127.0.0.1 in each topology, and another client that keeps them busy.
#include <deque>
#include <string>
#include <vector>

#include "harness.hpp"

namespace bench {

enum class Topology { single, cluster, quorum };

// One server, a cluster of three primaries, or a quorum of three. The constructor returns when all of them serve.
class Deployment {
 public:
  explicit Deployment(Topology);

  std::string url() const;
  const std::deque<RedisServer>& servers() const { return servers_; }
  // Among how many servers the names are divided. Each server of a quorum has all names.
  std::size_t shards() const { return topology_ == Topology::cluster ? servers_.size() : 1; }

  // Stops all servers, and returns when they run again.
  void stall(Millis duration);
  // By all servers together, since their start.
  double bytes_received() const;

 private:
  void form_cluster();

  Topology topology_;
  std::deque<RedisServer> servers_;
};

// Runs slow commands back to back on each server. A server reads only one buffer from each connection between two of
// them, so its capacity is low enough to be exceeded from the same machine. The commands sleep, and so cost no CPU.
class NoisyNeighbour {
 public:
  NoisyNeighbour(const Deployment&, Millis command_time);

 private:
  std::vector<std::jthread> threads_;
};

}  // namespace bench
