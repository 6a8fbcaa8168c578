#pragma once
// One attempt to run an application's commands under its leases, and the answer to it. The layer `data` makes the
// request and decides about further attempts. Both are plain data.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/commands.hpp"
#include "redlease/detail/backend/requests.hpp"

namespace redlease::inline v0::detail {

// Commands and replies are measured as src/lua/lib/exact_replies.lua does it: each word or element counts this much
// more than its text. So a limit of the size also limits the number of elements.
inline constexpr std::size_t element_overhead = 32;
// From this size on, a value travels on a connection of its own: see Node::bulk.
inline constexpr std::size_t min_bulk_size = std::size_t{64} * 1024;
// A reply may have 16 MiB (ReplyReader::raise_size_limits), so a larger value could be written but never read.
inline constexpr std::size_t max_value_size = std::size_t{15} << 20;

struct GuardedLease {
  std::string_view key, token;
  FencingToken fence{};  // with 0, only the token is compared
};

// What only a write has. All its attempts share one.
struct GuardedWrite {
  Deadline give_up_at{};
  // The same moment on the server's clock, after which the server refuses the write. The first attempt that is sent
  // sets it from what its connection knows. Repeats must keep it, since the write's record lasts only a little longer.
  std::optional<Millis> deadline{};
  std::vector<const ReleaseRequest*> releases{};  // one for each lease if they are to end with the write, or else none
};

// src/lua/lib/guarded.lua describes how this is sent.
struct GuardedRequest {
  std::span<const GuardedLease> leases{};
  std::span<const std::string_view> keys{};   // those of the commands
  std::span<const std::string_view> words{};  // for each command, its number of words and those words
  std::size_t command_count{0};
  // A read finds out whether this many of the first `keys` exist, and a write is refused unless they do.
  std::size_t watched_count{0};
  std::string_view own_key{};  // the key of a write's record. For a read, it is a key that never exists
  bool is_bulk{false};
  GuardedWrite* write{nullptr};
};

struct GuardedReply {
  // Except for the first, these are the words of the scripts.
  enum class Outcome : std::uint8_t {
    no_answer,  // the script's outcome is not known, or it has not run; `error` says why
    done,
    large,      // the commands have run, and their replies must be fetched on the connection for large values
    too_large,  // the commands have run, and no connection can take their replies
    failed,     // the command with the position `number` has failed
    refused,    // a command is malformed or forbidden
    gone,       // the lease with the position `number` is not held, and its key is missing
    taken,      // the same, but its key exists
    expired,    // the watched key with the position `number` is missing
    too_old,    // the write's deadline has passed
    started,    // an attempt has ended halfway
  };

  Outcome outcome{Outcome::no_answer};
  Replies replies{};
  // For a read that is `done`, the positions of the watched keys that are missing, with spaces between them. For
  // `failed` and `refused`, the server's explanation.
  std::string text{};
  std::int64_t number{0};
  std::vector<Released> released{};  // the results of GuardedWrite::releases, if the script has got that far
  // Why there is no answer. If there is one, this says why too few replicas have confirmed the write, or has no code.
  Error error{};
  bool is_in_doubt{false};  // a request got no reply, so the server may have run it, or may still do so
};

// A read that runs in the script which grants a lease. Its request names only the other leases of the same guard.
struct ReadWithAcquire {
  GuardedRequest request;
  // Each attempt to acquire replaces this, so an answer is always from the step that has made the latest grant.
  GuardedReply reply{};
};

}  // namespace redlease::inline v0::detail
