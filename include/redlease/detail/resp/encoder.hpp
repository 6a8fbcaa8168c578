#pragma once
// The Encoder turns the commands of a request into bytes, and chooses between EVALSHA and EVAL for each script.
// Connection::send creates one and passes it to the request's encode function, under the lock of the event loop.
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "redlease/detail/base/fifo.hpp"
#include "redlease/detail/resp/resp.hpp"
#include "redlease/detail/resp/script.hpp"
#include "redlease/detail/resp/server_clock.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// The facts about a connection that are needed to encode a request for it.
struct ConnectionState {
  // Identifies the connection within the process. Only requests on the same connection are sure to be executed in
  // order.
  std::uint64_t id{0};
  Deadline opened_at{};
  // Whether only an early renewal has asked for this connection: see Link::connect_early().
  bool is_provisional{false};
  // The server has just said that it is loading, so no best-effort command is sent before this time.
  Deadline rests_until{Deadline::min()};
  // Until this time, a regular renewal keeps the connection although the server replies that it is loading. A new TLS
  // connection has just cost that server a handshake, and another one would prolong the loading.
  Deadline kept_until{Deadline::min()};
  ServerClock clock{};
  // The Script::bit() of each script whose next call must carry its text, usually because it has got NOSCRIPT. This
  // outranks cached_scripts, since a good reply to one script of a request puts all scripts of that request there.
  std::uint32_t missing_scripts{0};
  // The Script::bit() of each script that the server has run, or whose text was sent on this connection.
  std::uint32_t cached_scripts{0};
  // The Script::bit() of each script whose text was sent since all scripts had last been answered.
  std::uint32_t texts_since_idle{0};
  // Commands are numbered as they are sent, and a script's number is its request ID: see request_id.hpp.
  std::uint64_t next_command{0};
  Fifo<std::uint64_t> script_ids{};  // the request IDs of the scripts that have not been answered yet
};

// Identifies the confirmation with which a server answers a command such as SUBSCRIBE. Only a hash is kept, so that a
// request in flight needs no copy of its channel's name.
class Confirmation {
 public:
  // The command may be in upper or lower case.
  Confirmation(std::string_view command, std::string_view channel) noexcept;
  bool matches(const Reply&) const noexcept;

 private:
  std::size_t hash_;
};

// Writes the commands of one request straight into a connection's output buffer.
struct REDLEASE_EXPORT Encoder {
  void command(std::span<const std::string_view> words);
  void command(std::initializer_list<std::string_view> words) { command(std::span(words.begin(), words.size())); }
  // Appends a command that begins or ends a subscription, such as SUBSCRIBE. It must be the request's only command.
  void change_subscription(std::string_view name, std::string_view channel);
  // Appends a call of the script: EVALSHA, or EVAL if the server may lack the script. The first `keys` words are the
  // script's keys, and the others its arguments. A request ID is added as the last argument (see request_id.hpp).
  void script(const Script&, std::size_t keys, std::initializer_list<std::string_view> words);
  void script(const Script&, std::span<const std::string_view> keys, std::span<const std::string_view> arguments);
  // Converts the caller's deadline to the server's clock, in microseconds, so that a script can refuse a request that
  // arrives too late. Returns nothing if the server's clock is unknown. Also sets `refused_after`, the local time after
  // which the script is sure to refuse the request.
  std::optional<std::int64_t> not_after(Deadline deadline) noexcept;

  std::string& output;
  ConnectionState& connection;

  // Set this to send scripts with EVAL even if the server has them.
  bool by_text{false};
  // Set this if the request cannot afford a NOSCRIPT reply. A script is then sent with EVAL unless the connection knows
  // that the server has it.
  bool must_run{false};
  // Set this if nobody may be there to repeat the request. Servers drop scripts from their cache when it is full, so a
  // script is then sent with EVAL unless it is in `texts_since_idle`. So a server that stalls or is overloaded gets
  // the text only once.
  bool distrusts_cache{false};
  // Set this to put ASKING before each script, which a cluster node requires for a slot that is moving to it.
  bool asking{false};
  // Tells the encode function to choose a script with only one key. While a cluster slot is moving, its nodes may
  // refuse scripts with several.
  bool single_key{false};
  // Tells the encode function that the server is a cluster's node, whose slot may be migrating.
  bool in_cluster{false};

  // The remaining members describe what was encoded. The Connection reads them afterwards.

  std::uint32_t replies{0};  // how many commands were written, and so how many replies will come
  std::uint32_t scripts{0};  // the Script::bit() of each script that is called
  std::uint32_t texts{0};    // the Script::bit() of each script that is sent with EVAL
  // The reply that the command must get, unless it is refused. It is set only by change_subscription().
  std::optional<Confirmation> confirmation{};
  // The Lua text of the request's last script. If the server reports an error in a line of it, that line is read here.
  std::string_view script_source{};
  // The size that `output` had after the request's first command was written.
  std::size_t first_command_end{std::string::npos};
  // The local time after which the server is sure to refuse the request as too late.
  Deadline refused_after{Deadline::min()};
  // If the request must not use this connection, the encode function writes nothing and sets this error instead.
  std::optional<Error> refusal{};
};

}  // namespace redlease::inline v0::detail
