#pragma once
// The internal state of the simulated Redis, which is shared by the files that implement its commands.
#include <fmt/core.h>
#include <strings.h>

#include <set>

#include "redis.hpp"

namespace redlease::sim {

using Words = std::span<const std::string_view>;

namespace resp {
constexpr const char *ok = "+OK\r\n", *nil = "$-1\r\n";
std::string header(char type, std::int64_t);
std::string integer(auto number) { return header(':', static_cast<std::int64_t>(number)); }
inline std::string array(std::size_t size) { return header('*', static_cast<std::int64_t>(size)); }
std::string bulk(std::string_view);
std::string bulks(const std::vector<std::string>&);
std::string error(std::string_view);
}  // namespace resp

/// A command's implementation throws this to reply with an error.
struct CommandError {
  std::string text;
};
[[noreturn]] void not_simulated(Words);
std::int64_t to_integer(std::string_view);
std::string to_text(double);
bool matches(std::string_view glob, const std::string& text);
inline bool is_word(std::string_view word, std::string_view name) noexcept {
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the sizes are equal
  return word.size() == name.size() && ::strncasecmp(word.data(), name.data(), name.size()) == 0;
}

struct User {
  bool enabled{false}, no_password{false}, all_channels{false};
  std::set<std::string, std::less<>> passwords{}, denied{};
};

struct Session {
  struct Wait {
    std::int64_t replicas;
    std::uint64_t serial;  // identifies this WAIT, so that the timer of an earlier one does not end it
  };
  ClientId id{0};
  std::string address{}, name{}, input{}, output{};
  const User* user{nullptr};  // null until the client has logged in
  std::set<std::string, std::less<>> channels{};
  std::string_view last_command{"NULL"};
  std::uint64_t offset{0};  // the replication offset after this client's last command
  std::optional<Wait> wait{};
  bool asking{false}, closed{false};
};

struct Command {
  enum Flags : std::uint16_t {
    keyed = 1,  // the command's first argument is a key
    writes = 2,
    grows = 4,  // the command is refused when maxmemory is exceeded
    script = 8,
    while_loading = 16,
    while_subscribed = 32,
    at_sentinel = 64,
    admin = 128,    // MONITOR does not show the command
    sharded = 256,  // the command's first argument is a shard channel
    anywhere = while_loading | at_sentinel,
  };
  std::string_view name;
  int arity;  // the number of words, including the name; -n means at least n
  int flags;
  std::string (*run)(ServerState&, Session&, Words);
};
extern const std::span<const Command> data_commands, script_commands, connection_commands, server_commands;

struct ServerState {
  /// Reads the clock into now_us and now_ms. Commands use those values, so time stands still while they run.
  void read_clock();
  /// Runs the complete commands in the session's input.
  void process(Session&);
  std::string execute(Session&, Words, bool in_script = false);
  /// Finishes a command by sending its changes to the replicas.
  void commit();
  void write(Session&, std::string_view bytes);
  void disconnect(Session&);
  /// Sends the clients' pending output, and closes the sessions that were disconnected. This is called at the end of
  /// each event, such as input or a timer.
  void flush();
  void after(std::chrono::milliseconds, std::function<void()>);

  Entry* find(std::string_view key);
  std::vector<std::string> live_keys(std::string_view glob = "*");
  void mark_changed(std::string_view key) { changes.keys.try_emplace(std::string(key)); }
  std::size_t deliver(std::string_view channel, std::string_view message);
  void unsubscribe(Session&, const std::string& channel);
  /// Ends the subscriptions to shard channels whose slot is now in another shard.
  void end_moved_subscriptions();
  std::int64_t acknowledged(const Session&) const;
  void end_wait(Session&, std::string_view reply);
  /// Returns the error with which a cluster node refuses these keys or shard channels, such as MOVED. Returns an empty
  /// string if the node serves them.
  std::string redirection(const Session&, Words names, bool are_channels);

  Redis::Environment& environment;
  const std::string run_id;
  std::int64_t now_us{0}, now_ms{0}, started_ms{0};
  int pauses{0};  // the number of CLIENT PAUSE commands that are still in effect
  bool pauses_reads{false}, loading{false}, out_of_memory{false}, link_up{false};
  std::size_t min_replicas{0};
  // Real Redis has no setting "wrongtype-prefix". Tests use it to imitate Kvrocks, whose WRONGTYPE errors begin with
  // other words.
  std::map<std::string, std::string> settings{
      {"appendfsync", "everysec"}, {"appendonly", "no"},           {"maxclients", "10000"},
      {"maxmemory", "0"},          {"min-replicas-to-write", "0"}, {"repl-diskless-sync-delay", "0"},
      {"requirepass", ""},         {"wrongtype-prefix", ""}};
  std::map<std::string, User, std::less<>> users{{"default", User{true, true, true}}};

  std::uint64_t serial{0};
  std::map<ClientId, Session> sessions{};
  std::vector<ClientId> unflushed{}, monitors{};
  std::map<std::string, std::set<ClientId>, std::less<>> subscribers{};
  std::set<std::string, std::less<>> shard_channels{};  // the shard channels among the keys of `subscribers`
  Redis::Observer observer{};
  Redis::ErrorInjector error_injector{};
  Words running_command{};  // set only while a client command's changes are being committed
  struct Statistics {
    std::uint64_t calls{0}, failed{0};
  };
  std::map<const Command*, Statistics> statistics{};

  Keyspace keys{};
  std::map<std::string, int, KeyOrder> scripts{};  // maps a script's SHA-1 to its function in Lua's registry
  Changes changes{};                               // what the running command has changed so far
  bool has_written{false};                         // whether the running command or script has written
  std::uint64_t offset{0};
  std::optional<Peer> primary{};
  std::vector<std::uint64_t> replica_offsets{};
  std::optional<ClusterView> cluster{};
  std::optional<SentinelView> sentinel{};
};

}  // namespace redlease::sim
