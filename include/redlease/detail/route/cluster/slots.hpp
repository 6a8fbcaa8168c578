#pragma once
// Redis Cluster divides its keys into slots, each of which belongs to one primary. This file computes a key's slot, and
// parses the slot maps and redirections that nodes send. The routing code and the tool use it. It does no I/O and keeps
// no state, so any thread may call it.
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redlease/detail/resp/resp.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

inline constexpr std::uint16_t slot_count = 16'384;

// The part of the key that decides its slot: its hash tag, or the whole key if it has none.
std::string_view hashed_part(std::string_view key) noexcept;

REDLEASE_EXPORT std::uint16_t slot_of(std::string_view key) noexcept;

// Returns whether the lease's helper keys are in the same slot as its own key, which the scripts require. Some names
// with braces make that impossible.
REDLEASE_EXPORT bool fits_one_slot(std::string_view lease_key);

struct NodeAddress {
  std::string host;  // if this is empty, the host is that of the node which sent the address
  std::uint16_t port{0};
  bool operator==(const NodeAddress&) const = default;
  // False for the placeholders that servers list if they do not know a node's address or host name.
  bool usable() const noexcept { return port != 0 && host != "?"; }
};

// Compares the host and the port. Each argument may be a NodeAddress or a ServerConfig.
bool same_address(const auto& one, const auto& other) noexcept {
  return one.host == other.host && one.port == other.port;
}

// Returns the error for a request to a primary for which the cluster lists no usable address.
REDLEASE_EXPORT Error no_address(std::string_view node_id);

// A range of consecutive slots, and the primary that owns them.
struct SlotRange {
  std::uint16_t first{0}, last{0};
  NodeAddress primary;
  std::string primary_id{};
  bool operator==(const SlotRange&) const = default;
};

struct SlotMap {
  std::vector<SlotRange> ranges;
  std::map<std::string, NodeAddress> nodes;  // primaries and replicas, by node ID
};

// Parses the reply to CLUSTER SLOTS. Returns nothing if the reply is an error or is malformed.
REDLEASE_EXPORT std::optional<SlotMap> slot_map(const Reply&);

// An error reply by which a node sends the client elsewhere, or asks it to wait.
struct Redirection {
  enum class Kind : std::uint8_t {
    moved,      // another node has the slot
    ask,        // the slot is moving to another node, and the key is already there
    try_again,  // the slot is moving, and only some of the keys have arrived
    down,       // the cluster does not serve this slot now
  };
  Kind kind{};
  std::uint16_t slot{0};  // the key's slot; only MOVED and ASK tell it
  NodeAddress to{};       // the node to ask instead; only MOVED and ASK name one
};

std::optional<Redirection> redirection_in(std::string_view error_text);

}  // namespace redlease::inline v0::detail
