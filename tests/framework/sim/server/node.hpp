#pragma once
#include "redis.hpp"
#include "server_loop.hpp"

namespace redlease::sim {

/// Runs a simulated Redis as the only program of a simulated host, and connects it to the network and to its replicas.
/// A Node lasts across restarts of its server. To pause the server, change its clock or partition it, use host().
class Node final : Redis::Environment {
 public:
  enum class Data : bool { lost, kept };

  /// Starts the server. `lines` are its lines of redis.conf.
  explicit Node(Host&, std::uint16_t port = 6379, std::vector<std::string> lines = {}, std::string unix_path = {});
  ~Node() override;

  Host& host() const { return host_; }
  std::uint16_t port() const { return port_; }
  std::string address() const;  ///< ip:port
  bool is_up() const { return redis_.has_value(); }
  bool is_serving() const { return is_up() && !loading_ && !host_.is_paused(); }
  Redis& redis() { return redis_.value(); }  ///< call this only while the server is up

  void kill(Host::Peers = Host::Peers::notified);  ///< does nothing if the server is already down
  /// Kills the server, and starts it again with a new run_id and an empty script cache. A replica stays a replica. The
  /// server replies LOADING for the time `loading`.
  void restart(Data, Duration loading = {});

  /// Makes this node a replica, which starts with a full copy of the primary's data. Passing null makes it a primary.
  /// Replication stalls while either server is paused, or while they are partitioned.
  void follow(Node* primary);
  Node* primary() const { return primary_; }
  bool is_synced() const;  ///< whether this is a replica that has all of its primary's writes

  std::vector<std::string> config;  ///< the lines of redis.conf for the next start
  Capacity capacity;
  Usage usage;  ///< not reset by a restart
  Redis::Observer observer;
  Redis::ErrorInjector error_injector;
  /// Called whenever the server's data changes, including changes by replication and migration.
  std::function<void(const Changes&)> on_changes;
  std::function<void()> on_up_or_down;
  /// The delay with which this node receives its primary's changes. A new value affects only later changes.
  Duration replication_lag{200'000};
  /// The percentage of the server's writes to clients that are sent twice, as a faulty proxy might do.
  unsigned duplicate_percent{0};

 private:
  struct Link;

  std::chrono::microseconds wall_time() override;
  void send(ClientId, std::string_view) override;
  void close(ClientId) override;
  void set_timer(std::chrono::milliseconds, std::function<void()>) override;
  void propagate(Changes) override;
  void on_replicaof(const std::optional<Peer>&) override;

  void on_accept(const std::shared_ptr<Socket>&);
  void notify_up_or_down();
  void reset_link(Node* primary);
  void replicate_after(Duration);
  void replicate();
  void update_replication_state();

  Host& host_;
  const std::uint16_t port_;
  const std::string unix_path_;
  std::optional<Redis> redis_;
  std::optional<ServerLoop> loop_;
  Changes disk_;
  bool loading_{false};
  ClientId last_client_{0};
  std::map<ClientId, std::shared_ptr<Socket>> sockets_;
  Node* primary_{nullptr};
  std::vector<Node*> replicas_;
  std::shared_ptr<Link> link_;  // the replication link from the primary, or null while either server is down
};

std::string random_id();  ///< returns 40 hexadecimal digits, for a run_id or a node ID

}  // namespace redlease::sim
