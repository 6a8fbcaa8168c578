#pragma once
#include <chrono>
#include <deque>

#include "redis.hpp"

namespace redlease::sim {

class Host;

/// A Redis on a port of a simulated host, through all its restarts. Pauses, clocks and partitions are the host's.
class Node {
 public:
  enum class Data : bool { lost, kept };

  /// Starts it. `config`: lines of redis.conf.
  Node(Host&, std::uint16_t port = 6379, std::vector<std::string> config = {});
  ~Node();

  Host& host() const;
  std::string address() const;  ///< ip:port
  bool is_up() const;
  Redis& redis();  ///< only while it is up

  void kill();  ///< frees the port. Nothing happens if it is down
  /// Kills it, and starts it with a new run_id and no scripts. It keeps its role, and replies LOADING at first.
  void restart(Data, std::chrono::nanoseconds loading = {});

  /// Becomes a replica, with a full copy of the data; null: a primary. The link stalls during pauses and partitions.
  void follow(Node* primary);
  bool is_synced() const;  ///< it is a replica that has all that its primary has written

  std::vector<std::string> config;  ///< for the next start
  Redis::Observer observer;
  std::chrono::nanoseconds replication_lag{200'000};  ///< of what is sent to this node from now on
};

}  // namespace redlease::sim
