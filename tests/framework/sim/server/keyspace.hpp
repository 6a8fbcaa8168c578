#pragma once
#include <cstdint>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace redlease::sim {

/// What a key holds.
struct Entry {
  enum class Type : std::uint8_t { string, hash, zset };
  Type type{Type::string};
  std::int64_t expires_at{0};  ///< its last millisecond on the wall clock; 0: never
  std::string text{};
  std::map<std::string, std::string> fields{};
  std::vector<std::pair<double, std::string>> members{};  ///< sorted
};

/// The effects of one command or script, which a replica applies at once.
struct Changes {
  std::uint64_t offset{0};  ///< in the primary's history
  bool flush{false};        ///< first delete all keys
  std::map<std::string, std::optional<Entry>> keys{};
  std::vector<std::pair<std::string, std::string>> messages{};  ///< channel and payload
};

/// Orders by length first, which makes lookups cheap without the optimizer.
struct KeyOrder {
  using is_transparent = void;
  bool operator()(const auto& left, const auto& right) const noexcept {
    const std::size_t size = left.size(), other = right.size();
    return size != other ? size < other : std::memcmp(left.data(), right.data(), size) < 0;
  }
};
using Keyspace = std::map<std::string, Entry, KeyOrder>;

}  // namespace redlease::sim
