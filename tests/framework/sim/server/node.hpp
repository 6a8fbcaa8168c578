#pragma once
#include "redis.hpp"
#include "server_loop.hpp"

namespace redlease::sim {

/// A Redis as the only program of a simulated host, through all its restarts. Pauses, clocks and partitions are the
/// host's.
class Node final : Redis::Environment {
 public:
  enum class Data : bool { lost, kept };

  /// Starts it with these lines of redis.conf.
  explicit Node(Host&, std::uint16_t port = 6379, std::vector<std::string> lines = {}, std::string unix_path = {});
  ~Node() override;

  Host& host() const { return host_; }
  std::uint16_t port() const { return port_; }
  std::string address() const;  ///< ip:port
  bool is_up() const { return redis_.has_value(); }
  bool is_serving() const { return is_up() && !loading_ && !host_.is_paused(); }
  Redis& redis() { return redis_.value(); }  ///< only while it is up

  void kill(Host::Peers = Host::Peers::notified);  ///< nothing happens if it is down
  /// Kills it, and starts it with a new run_id and no scripts. It keeps its role, and replies LOADING at first.
  void restart(Data, Duration loading = {});

  /// Becomes a replica, with a full copy of the data; null: a primary. The link stalls during pauses and partitions.
  void follow(Node* primary);
  Node* primary() const { return primary_; }
  bool is_synced() const;  ///< it is a replica that has all that its primary has written

  std::vector<std::string> config;  ///< for the next start
  Capacity capacity;
  Usage usage;  ///< through all restarts
  Redis::Observer observer;
  Redis::Interference interference;
  std::function<void(const Changes&)> on_changes;  ///< of its data, also by replication and migration
  std::function<void()> on_up_or_down;
  Duration replication_lag{200'000};  ///< of what is sent to this node from now on
  unsigned duplicate_percent{0};      ///< of its writes to clients are sent twice, as by a faulty proxy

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
  std::shared_ptr<Link> link_;  // from the primary, while both are up
};

std::string random_id();  ///< 40 hexadecimal digits

}  // namespace redlease::sim
