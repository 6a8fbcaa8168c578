#pragma once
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

// What the bytes of a request may depend on.
struct ConnectionState {
  std::uint64_t id{0};  // unique in the process. Requests are executed in order only if they have the same
  Deadline opened_at{};
  ServerClock clock{};
  // Script::bit() of those that the server has asked for, and of those that it has run or been sent.
  std::uint32_t missing_scripts{0}, cached_scripts{0};
  // Commands are numbered as they are sent, and a script's number is its request ID: see request_id.hpp.
  std::uint64_t next_command{0};
  Fifo<std::uint64_t> script_ids{};  // of those that have no reply yet
};

// Writes the commands of one request straight into a connection's output buffer.
struct REDLEASE_EXPORT Encoder {
  void command(std::initializer_list<std::string_view> words);
  // Appends a call of the script: EVALSHA, or EVAL if the server may lack the script. The first `keys` words are the
  // script's keys, and the others its arguments. A request ID is added as the last argument (see request_id.hpp).
  void script(const Script&, std::size_t keys, std::initializer_list<std::string_view> words);
  // Returns the server's time, in microseconds, after which a script must refuse this request. Returns nothing if the
  // server's clock is unknown. Sets `refused_after`.
  std::optional<std::int64_t> not_after(Deadline deadline) noexcept;

  std::string& output;
  ConnectionState& connection;

  bool by_text{false};     // use EVAL in any case
  bool must_run{false};    // NOSCRIPT would do harm, so use EVAL unless this connection has sent the script before
  bool asking{false};      // put ASKING before each script, for a slot that is moving to this node
  bool single_key{false};  // a moving slot's nodes refuse scripts with several keys

  std::uint32_t replies{0};
  bool ends_shard_channel{false};           // the command is SUNSUBSCRIBE, whose reply the server may also send unasked
  std::uint32_t scripts{0}, texts{0};       // the bits of all scripts, and of those that were sent with EVAL
  std::string_view script_source{};         // of the last script
  Deadline refused_after{Deadline::min()};  // see InDoubtRequests
  std::optional<Error> refusal{};           // set it instead of writing, if the request must not use this connection
};

}  // namespace redlease::inline v0::detail
