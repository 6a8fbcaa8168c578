#pragma once
// What a cluster's nodes say about their slots, and which slot a key is in. No I/O.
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

// Whether the lease's helper keys are in its slot. Some names with braces make that impossible.
REDLEASE_EXPORT bool fits_one_slot(std::string_view lease_key);

struct NodeAddress {
  std::string host;  // empty: that of the node which said this
  std::uint16_t port{0};
  bool operator==(const NodeAddress&) const = default;
  // False for the placeholders that servers list if they do not know a node's address or host name.
  bool usable() const noexcept { return port != 0 && host != "?"; }
};

// For NodeAddress and ServerConfig.
bool same_address(const auto& one, const auto& other) noexcept {
  return one.host == other.host && one.port == other.port;
}

// Why the slots of a primary without a usable address are unavailable.
REDLEASE_EXPORT Error no_address(std::string_view node_id);

// Slots that follow each other, and the primary that has them.
struct SlotRange {
  std::uint16_t first{0}, last{0};
  NodeAddress primary;
  std::string primary_id{};
};

struct SlotMap {
  std::vector<SlotRange> ranges;
  std::map<std::string, NodeAddress> nodes;  // primaries and replicas, by node ID
};

// Reads the reply to CLUSTER SLOTS. Nothing if it is none.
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
  std::uint16_t slot{0};  // of moved and ask
  NodeAddress to{};       // of moved and ask
};

std::optional<Redirection> redirection_in(std::string_view error_text);

}  // namespace redlease::inline v0::detail
