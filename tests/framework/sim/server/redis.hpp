#pragma once
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "keyspace.hpp"

namespace redlease::sim {

struct ServerState;

using ClientId = std::uint64_t;

/// A server, as the others describe it.
struct Peer {
  std::string ip{};
  std::uint16_t port{0};
  std::string id{};  ///< the node ID in a cluster, else the run_id
};

/// What one node believes about its cluster.
struct ClusterView {
  struct Migration {
    std::uint16_t slot;
    std::size_t target;  ///< a shard
  };
  std::size_t shard_of(std::uint16_t slot) const { return std::prev(ranges.upper_bound(slot))->second; }

  std::string my_id{};
  std::vector<std::vector<Peer>> shards{};        ///< the primary, then its replicas
  std::map<std::uint16_t, std::size_t> ranges{};  ///< first slot and shard. A range ends where the next begins
  std::optional<Migration> migration{};
  bool down{false};  ///< CLUSTERDOWN
};

/// What one sentinel believes about its primary.
struct SentinelView {
  std::string my_id{}, name{"mymaster"};
  Peer primary{};
  std::uint64_t epoch{0};
  std::size_t other_sentinels{0};
  std::string flags{"master"};
};

/// One run of a Redis 7.0 server, as a state machine without I/O. It has one database, and the commands that the
/// library and its tests send. Anything else gets an error reply.
class Redis {
 public:
  /// The world around it. These functions may call only the const members of the server.
  class Environment {
   public:
    virtual ~Environment() = default;
    virtual std::chrono::microseconds wall_time() = 0;
    virtual void send(ClientId, std::string_view bytes) = 0;
    virtual void close(ClientId) = 0;
    /// The timer must not fire after the server is destroyed.
    virtual void set_timer(std::chrono::milliseconds, std::function<void()>) = 0;
    /// For the replicas.
    virtual void propagate(Changes) = 0;
    /// REPLICAOF. Empty: NO ONE.
    virtual void on_replicaof(const std::optional<Peer>&) = 0;
  };

  /// `config`: lines of redis.conf. Throws std::invalid_argument for a setting that is not simulated.
  Redis(Environment&, std::string run_id, const std::vector<std::string>& config = {});
  ~Redis();

  void on_connect(ClientId, std::string address);  ///< the id is not 0
  void on_bytes(ClientId, std::string_view);
  void on_disconnect(ClientId);

  /// Runs a command as an administrator, even while loading, and returns its reply in RESP.
  std::string command(const std::vector<std::string>& words);
  /// Is told of each client command and its reply in RESP, for traces and checks.
  using Observer = std::function<void(std::string_view client, std::span<const std::string_view>, std::string_view)>;
  void observe(Observer);
  /// An error that a command gets in place of its reply.
  struct InjectedError {
    std::string text;
    bool command_runs;  ///< as when a proxy has passed the command on, and then lost the server's reply
  };
  /// Is asked before each client command that has keys, and is given its name in lower case.
  using Interference = std::function<std::optional<InjectedError>(std::string_view command)>;
  void set_interference(Interference);
  /// The words of the client's command whose changes Environment::propagate is being given. Empty for other changes.
  std::span<const std::string_view> running_command() const;

  const std::string& run_id() const;
  std::string setting(const std::string& name) const;
  std::size_t connections() const;
  std::vector<std::string> channels() const;  ///< that have subscribers
  const Entry* find(std::string_view key);    ///< null if it is missing or has expired
  Changes snapshot();                         ///< all keys that have not expired
  /// Loads a snapshot, what the primary has sent, or a migrated key.
  void apply(const Changes&);

  void set_loading(bool);
  void set_link_up(bool);  ///< of a replica to its primary
  /// How far each connected replica has acknowledged, for WAIT.
  void set_replica_offsets(std::vector<std::uint64_t>);
  void set_view(ClusterView);   ///< makes it a cluster node
  void set_view(SentinelView);  ///< makes it a sentinel. Publishes +switch-master if the address has changed

 private:
  const std::unique_ptr<ServerState> state_;
};

/// Compiles the library's scripts for all servers of this process. Optional: it saves each forked run that work.
void precompile_scripts();

}  // namespace redlease::sim
