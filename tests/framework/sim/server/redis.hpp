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

/// The address and identity of a server, as cluster nodes and sentinels report them.
struct Peer {
  std::string ip{};
  std::uint16_t port{0};
  std::string id{};  ///< the node ID in a cluster, and otherwise the run_id
};

/// What one node believes about its cluster.
struct ClusterView {
  struct Migration {
    std::uint16_t slot;
    std::size_t target;  ///< the index of the shard that the slot moves to
  };
  std::size_t shard_of(std::uint16_t slot) const { return std::prev(ranges.upper_bound(slot))->second; }

  std::string my_id{};
  std::vector<std::vector<Peer>> shards{};  ///< for each shard, the primary and then its replicas
  /// Maps the first slot of each range to its shard. A range ends where the next one begins.
  std::map<std::uint16_t, std::size_t> ranges{};
  std::optional<Migration> migration{};
  bool down{false};  ///< whether the node replies CLUSTERDOWN
};

/// What one sentinel believes about its primary.
struct SentinelView {
  std::string my_id{}, name{"mymaster"};
  Peer primary{};
  std::uint64_t epoch{0};
  std::size_t other_sentinels{0};
  std::string flags{"master"};
  std::optional<Peer> selected{};  ///< the replica that this sentinel is promoting
};

/// A simulated Redis 7.0 server from its start to its end, as a state machine without I/O. It has one database, and
/// supports only the commands that the library and its tests send. Any other command gets an error reply.
class Redis {
 public:
  /// Provides the server with a clock, timers, its connections and replication. The implementations of these functions
  /// may call only const members of the server.
  class Environment {
   public:
    virtual ~Environment() = default;
    virtual std::chrono::microseconds wall_time() = 0;
    virtual void send(ClientId, std::string_view bytes) = 0;
    virtual void close(ClientId) = 0;
    /// The timer must not fire after the server is destroyed.
    virtual void set_timer(std::chrono::milliseconds, std::function<void()>) = 0;
    /// Passes on the changes of a command, so that they can be sent to the replicas.
    virtual void propagate(Changes) = 0;
    /// Called for REPLICAOF with the new primary, or with nullopt for REPLICAOF NO ONE.
    virtual void on_replicaof(const std::optional<Peer>&) = 0;
  };

  /// `config` contains lines of redis.conf. Throws std::invalid_argument for a setting that is not simulated.
  Redis(Environment&, std::string run_id, const std::vector<std::string>& config = {});
  ~Redis();

  void on_connect(ClientId, std::string address);  ///< the id must not be 0
  void on_bytes(ClientId, std::string_view);
  void on_disconnect(ClientId);

  /// Runs a command directly, and returns its reply in RESP. The command is exempt from the checks that a client's
  /// command must pass, so it needs no login and works even while the server is loading.
  std::string command(const std::vector<std::string>& words);
  /// Called after each client command, with the command's words and its reply in RESP. Traces and checks use it.
  using Observer = std::function<void(std::string_view client, std::span<const std::string_view>, std::string_view)>;
  void observe(Observer);
  /// An error that the client receives instead of a command's real reply.
  struct InjectedError {
    std::string text;
    /// If set, the command is still executed, as when a proxy has forwarded it and then lost the server's reply.
    bool command_runs;
  };
  /// Called before each client command that has keys, with the command's name in lower case. It may return an error to
  /// inject.
  using ErrorInjector = std::function<std::optional<InjectedError>(std::string_view command)>;
  void set_error_injector(ErrorInjector);
  /// During Environment::propagate, returns the words of the client command that made the changes. The result is empty
  /// if the changes did not come from a client.
  std::span<const std::string_view> running_command() const;

  const std::string& run_id() const;
  std::string setting(const std::string& name) const;
  std::size_t connections() const;
  std::vector<std::string> channels() const;  ///< the channels that have subscribers
  const Entry* find(std::string_view key);    ///< null if the key is missing or has expired
  Changes snapshot();                         ///< all keys that have not expired
  /// Applies changes from outside, which may be a snapshot, replicated writes or a migrated key.
  void apply(const Changes&);

  void set_loading(bool);
  void set_link_up(bool);  ///< sets whether a replica reports the link to its primary as up
  /// Sets the replication offset that each connected replica has acknowledged. WAIT uses these offsets.
  void set_replica_offsets(std::vector<std::uint64_t>);
  /// Makes the server a cluster node with this view.
  void set_view(ClusterView);
  /// Makes the server a sentinel with this view. It publishes +selected-slave if the view has gained a selected
  /// replica, and +switch-master if the primary's address has changed.
  void set_view(SentinelView);

 private:
  const std::unique_ptr<ServerState> state_;
};

/// Compiles the library's Lua scripts for all servers of this process. This is optional. A program that forks for each
/// run calls it first, so that the runs need not compile the scripts again.
void precompile_scripts();

}  // namespace redlease::sim
