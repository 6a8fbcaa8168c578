#include "redlease/detail/resp/server_errors.hpp"

#include <array>

#include "redlease/detail/base/helper_names.hpp"
#include "redlease/detail/base/number.hpp"

namespace redlease::inline v0::detail {

namespace {

struct Row {
  std::string_view word;
  ErrorReply meaning;
  std::string_view advice;
};

// The first words of error replies, as Redis 6.0 to 8 and Valkey 7.2 to 9 send them.
constexpr std::array<Row, 20> error_table{{
    {"NOSCRIPT", {Errc::server_error, Proof::needs_eval}, ""},
    {"NOAUTH", {Errc::denied, Proof::not_executed}, "Put the password into the URL"},
    {"WRONGPASS", {Errc::denied, Proof::not_executed}, "Check user and password of the URL"},
    {"NOPERM", {Errc::denied, Proof::not_executed}, ""},
    {"DENIED",
     {Errc::denied, Proof::not_executed},
     "The server runs in protected mode: give it a password, and put that into the URL"},
    {"LOADING", {Errc::not_ready, Proof::not_executed}, "The server is loading its data: try again"},
    {"READONLY", {Errc::not_ready, Proof::not_executed}, "This is a replica: use the URL of its primary"},
    {"OOM",
     {Errc::not_ready, Proof::not_executed},
     "The server's memory is used up: add memory, or move other data elsewhere"},
    {"NOREPLICAS",
     {Errc::not_ready, Proof::not_executed},
     "The server has fewer replicas than it must have: check first whether a failover has replaced it"},
    {"UNBLOCKED", {Errc::not_ready, Proof::may_have_run}, "The server has just become a replica: try again"},
    {"MASTERDOWN",
     {Errc::not_ready, Proof::not_executed},
     "This is a replica that has lost its primary: use the URL of the primary"},
    {"CLUSTERDOWN",
     {Errc::not_ready, Proof::not_executed},
     "The cluster does not serve all slots: CLUSTER INFO and CLUSTER NODES say which node is missing"},
    {"MISCONF",
     {Errc::not_ready, Proof::not_executed},
     "The server can not save its data and refuses writes until it can: its log says why; is the disk full?"},
    {"BUSY",
     {Errc::not_ready, Proof::not_executed},
     "A script or function has occupied the server for long. Wait until it ends, or end it with SCRIPT KILL (a "
     "function with FUNCTION KILL), which the server refuses once it has written"},
    {"TRYAGAIN", {Errc::not_ready, Proof::not_executed}, "The key is on its way to another node: try again"},
    {"MOVED",
     {Errc::unsupported, Proof::not_executed},
     "This is a cluster node: it needs a redis+cluster:// URL, or rediss+cluster:// with TLS"},
    {"ASK",
     {Errc::unsupported, Proof::not_executed},
     "This is a cluster node: it needs a redis+cluster:// URL, or rediss+cluster:// with TLS"},
    {"CROSSSLOT", {Errc::unsupported, Proof::not_executed}, "Names with these braces can not be leased on a cluster"},
    {"WRONGTYPE",
     {Errc::not_a_lease, Proof::not_executed},
     "That key is used for something else, and may be data. Find out which program writes it"},
    {"NOPROTO", {Errc::unsupported, Proof::not_executed}, ""},
}};

const Row* find(std::string_view text) noexcept {
  // Kvrocks puts other words first: "ERR Invalid argument: WRONGTYPE Operation against…", and inside a script the same
  // without "ERR".
  for (const std::string_view prefix : {"ERR Invalid argument: ", "Invalid argument: "}) {
    if (text.starts_with(prefix)) text.remove_prefix(prefix.size());
  }
  const std::string_view word = text.substr(0, text.find(' '));
  for (const Row& row : error_table) {
    if (row.word == word) return &row;
  }
  return nullptr;
}

// Removes what servers up to Redis 6.2 put in front: "@user_script: 12: -OOM command…" becomes "OOM command…".
std::string_view bare(std::string_view text) noexcept {
  if (text.starts_with('@')) {
    for (int colons = 0; colons < 2; ++colons) {
      if (const auto at = text.find(": "); at != std::string_view::npos) text.remove_prefix(at + 2);
    }
  }
  if (text.starts_with('-')) text.remove_prefix(1);
  return text;
}

// A command that is renamed, disabled or unknown to a proxy gets only a generic error, which must be recognized by its
// wording. Outside of scripts servers say "ERR unknown command 'TIME'". Inside they say "Unknown Redis command called
// from Lua script" (6.0), "ERR Unknown Redis command called from script" (7 and 8) or "ERR Unknown command called from
// script" (Valkey).
constexpr std::string_view unknown_outside = "ERR unknown command";

bool unknown_inside(std::string_view text) noexcept {
  return text.contains("nknown command") || text.contains("nknown Redis command");
}

// Returns the command that an "ERR unknown command" error names, without its quotes. The result is empty if the error
// names none, as with some proxies.
std::string_view unknown_command(std::string_view text) noexcept {
  text.remove_prefix(unknown_outside.size());
  if (!text.starts_with(" '") && !text.starts_with(" `")) return {};
  return text.substr(2, text.find(text[1], 2) - 2);
}

// Valkey 9.1 has Lua in a module, and can run without it.
bool lacks_lua(std::string_view text) noexcept { return text.starts_with("ERR Could not find scripting engine"); }

// A cluster checks the key of each command in a script again. It refuses a key that the script has just deleted from a
// migrating slot. Source: scriptVerifyClusterState() in Redis 7.0, which says "Script attempted to access a non local
// key". Valkey 9.1 says "Attempted to access a non local key".
bool refused_by_cluster(std::string_view text) noexcept {
  return text.contains("ttempted to access a ") || text.contains("while the cluster is down");
}

// Removes a line number such as ":12" from the start of the text, and returns it, or 0 if there is none.
std::size_t take_line_number(std::string_view& text) noexcept {
  take_char(text, ':');
  return static_cast<std::size_t>(take_digits(text).value_or(0));
}

// Separates an error inside a script from its position. Servers write that in one of two ways:
//   Redis 7 and Valkey   "REASON script: SHA, on @user_script:12."
//   Redis 6              "ERR Error running script (call to f_SHA): @user_script:12: REASON"
std::optional<ScriptRefusal> split_position(std::string_view text) noexcept {
  constexpr std::string_view script_name = "user_script";
  if (const std::size_t on = text.rfind(" on @user_script:"); on != text.npos) {
    std::string_view position = text.substr(text.find(':', on));
    return ScriptRefusal{text.substr(0, text.rfind(" script:", on)), take_line_number(position)};
  }
  const std::size_t name = text.find(script_name);
  if (name == text.npos) return std::nullopt;
  text.remove_prefix(name + script_name.size());
  const std::size_t line = take_line_number(text);
  if (text.starts_with(": ")) text.remove_prefix(2);
  return ScriptRefusal{bare(text), line};
}

}  // namespace

// The first wording is that of Redis up to 7.0, the second that of later servers.
bool refused_by_acl(std::string_view text) noexcept {
  return text.contains("The user executing the script can't") || text.contains("ACL failure");
}

std::optional<ScriptRefusal> script_refusal_in(const Reply& reply) noexcept {
  if (!reply.is_error()) return std::nullopt;
  const std::optional<ScriptRefusal> refusal = split_position(reply.text);
  if (!refusal) return std::nullopt;
  const std::string_view reason = refusal->reason;
  const bool is_known =
      find(reason) != nullptr || refused_by_acl(reason) || unknown_inside(reason) || refused_by_cluster(reason);
  return is_known ? refusal : std::nullopt;
}

std::string_view quotable(std::string_view error_text) noexcept {
  return error_text.substr(0, error_text.find(", with args"));
}

ErrorReply classify(std::string_view error_text) noexcept {
  if (const Row* row = find(error_text)) return row->meaning;
  if (error_text.starts_with(unknown_outside) || lacks_lua(error_text)) return {Errc::unsupported, Proof::not_executed};
  if (is_server_full(error_text)) return {Errc::not_ready, Proof::not_executed};
  return {Errc::server_error, Proof::may_have_run};
}

bool may_answer_script(std::string_view error_text) noexcept {
  if (!error_text.starts_with(unknown_outside)) return true;
  const std::string_view command = unknown_command(error_text);
  return command.empty() || command.starts_with("EVAL") || command.starts_with("eval");
}

bool is_server_full(std::string_view error_text) noexcept {
  return error_text.starts_with("ERR max number of clients");
}

Errc classify_refusal(std::string_view error_text) noexcept {
  if (const Row* row = find(bare(error_text))) return row->meaning.code;
  if (refused_by_cluster(error_text)) return Errc::not_ready;
  return unknown_inside(error_text) ? Errc::unsupported : Errc::denied;
}

bool is_from_replica(std::string_view error_text) noexcept {
  const std::string_view text = bare(error_text);
  return text.starts_with("READONLY ") || text.starts_with("MASTERDOWN ");
}

// A node that has been removed from its cluster and reset says "CLUSTERDOWN Hash slot not served" instead.
bool is_recovering(std::string_view error_text) noexcept {
  const std::string_view text = bare(error_text);
  return text.starts_with("LOADING ") || text.starts_with("OOM ") ||
         text.starts_with("CLUSTERDOWN The cluster is down");
}

bool is_logged_out(std::string_view error_text) noexcept {
  // Without a login, a server does not even parse a command of more than ten words, such as an acquire.
  return error_text.starts_with("NOAUTH") || error_text.starts_with("WRONGPASS") ||
         error_text.starts_with("ERR Protocol error: unauthenticated");
}

std::string_view advice(Errc code, std::string_view error_text) noexcept {
  const Row* row = find(bare(error_text));
  if (row != nullptr && !row->advice.empty()) return row->advice;
  if (is_server_full(error_text)) return "Raise the server's maxclients, or close connections that nobody uses";
  if (lacks_lua(error_text)) return "Leases need Lua scripts. Use a server that has its Lua module loaded";
  if (code == Errc::unsupported && unknown_inside(error_text)) {
    return "The server has this command renamed or disabled (rename-command), or it is a proxy or a sentinel that does "
           "not know it. Leases need it under its own name";
  }
  if (code == Errc::denied && error_text.contains("'eval")) {
    return "Leases need Lua scripts. Allow them with `ACL SETUSER <user> +eval +evalsha`";
  }
  if (code != Errc::denied) return "";
  return "The user needs +eval +evalsha +get +set +del +exists +pttl +pexpire +pexpireat +time on keys that begin with "
         "the lease's name; for the queue &redlease:notify:* (unless it may use all channels, as on Redis 6.0) +zadd "
         "+zcard +zpopmin +zrange +zrank +zrem +zscore +hget +hset +hdel +publish +subscribe +unsubscribe "
         "+pubsub|numsub +pubsub|shardnumsub +ping; +hmget +hgetall too for semaphores and readers; +hget +hset "
         "+exists for fenced_set, +ping for ping";
}

Error advised(Error error, std::string_view error_text) {
  if (const auto what_to_do = advice(static_cast<Errc>(error.code.value()), error_text); !what_to_do.empty()) {
    error.detail = with_sentence(error.detail, what_to_do);
  }
  return error;
}

}  // namespace redlease::inline v0::detail
