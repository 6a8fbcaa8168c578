#pragma once
#include <cstdint>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace redlease::sim {

/// The value and the expiry time of one key in the simulated Redis.
struct Entry {
  enum class Type : std::uint8_t { string, hash, zset };
  Type type{Type::string};
  std::int64_t expires_at{0};  ///< the last wall-clock millisecond in which the key exists, or 0 for no expiry
  std::string text{};
  std::map<std::string, std::string> fields{};
  std::vector<std::pair<double, std::string>> members{};  ///< a sorted set's scores and members, in order
};

/// The effects of one command or script. A replica applies them atomically.
struct Changes {
  std::uint64_t offset{0};  ///< the primary's replication offset after these changes
  bool flush{false};        ///< whether all keys are deleted before `keys` is applied
  std::map<std::string, std::optional<Entry>> keys{};
  std::vector<std::pair<std::string, std::string>> messages{};  ///< published messages, as channel and payload
};

/// Compares keys by their length first. That keeps lookups fast even in builds without optimization.
struct KeyOrder {
  using is_transparent = void;
  bool operator()(const auto& left, const auto& right) const noexcept {
    const std::size_t size = left.size(), other = right.size();
    return size != other ? size < other : std::memcmp(left.data(), right.data(), size) < 0;
  }
};
using Keyspace = std::map<std::string, Entry, KeyOrder>;

}  // namespace redlease::sim
