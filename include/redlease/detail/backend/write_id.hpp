#pragma once
// Numbers the fenced_set() calls of a process, so that a server can skip a write that arrives after a later one
// (src/lua/fenced/set.lua). Any thread may use it.
#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "redlease/detail/base/process_wide.hpp"
#include "redlease/types.hpp"

namespace redlease::inline v0::detail {

struct WriteId {
  std::string_view writer;  // identifies the process
  std::int64_t sequence{};  // is higher than that of each earlier write of the process
};

// Returns the ID for a new write. All Clients of a process share one counter, because a program may send its writes
// through any of them. A forked child is another writer.
inline WriteId next_write_id() {
  struct Writer {
    // The ID is random, since containers often have equal PIDs. We keep only the 32 digits that follow the token's dot,
    // because a server stores a hash compactly only if no field exceeds 64 bytes.
    const std::string id{OwnerToken::generate().str().substr(17)};
    std::atomic<std::int64_t> writes{0};
  };
  auto& writer = process_wide<Writer>();
  return {writer.id, ++writer.writes};
}

}  // namespace redlease::inline v0::detail
