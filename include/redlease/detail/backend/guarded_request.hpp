#pragma once
// One attempt to run an application's commands under its leases, and the answer to it. The layer `data` makes the
// request and decides about further attempts. Both are plain data.
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "redlease/commands.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

// Commands and replies are measured as src/lua/if_held.lua does it: each word or element counts this much more than its
// text. So a limit of the size also limits the number of elements.
inline constexpr std::size_t element_overhead = 32;
// From this size on, a value travels on a connection of its own: see Node::bulk.
inline constexpr std::size_t min_bulk_size = std::size_t{64} * 1024;
// A reply may have 16 MiB (ReplyReader::raise_size_limits), so a larger value could be written but never read.
inline constexpr std::size_t max_value_size = std::size_t{15} << 20;

struct GuardedRequest {
  enum class Kind : std::uint8_t {
    write,
    read,
    early_read,  // a read that follows the acquire of its leases without waiting for the reply
  };

  Kind kind{};
  // The keys and arguments of src/lua/if_held.lua. The first key is a lease's, and the last is that of the record.
  std::span<const std::string_view> keys, arguments;
  std::size_t command_count{0};
  bool is_bulk{false};
};

struct GuardedReply {
  // Except for the first, these are the words of the script.
  enum class Outcome : std::uint8_t {
    no_answer,  // the script's outcome is not known, or it has not run; `error` says why
    done,
    not_kept,  // the write is done, and its replies cannot be had
    large,     // the commands have run, and their replies must be fetched on the connection for large values
    failed,    // the command with the position `number` has failed
    refused,   // a command is malformed or forbidden
    gone,      // the lease with the position `number` is not held, and its key is missing
    taken,     // the same, but its key exists
    too_old,   // the write's deadline has passed; `number` is the server's time in milliseconds
    started,   // an attempt has ended halfway
  };

  Outcome outcome{Outcome::no_answer};
  Replies replies{};
  // For `done`, the fences that the server has for the leases whose fence was sent as "none", with spaces between them.
  // For `failed`, `refused` and `started`, the server's explanation.
  std::string text{};
  std::int64_t number{0};
  // Why there is no answer. If there is one, this says why too few replicas have confirmed the write, or has no code.
  Error error{};
  bool is_in_doubt{false};  // a request got no reply, so the server may have run it, or may still do so
};

}  // namespace redlease::inline v0::detail
