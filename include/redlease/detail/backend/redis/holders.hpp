#pragma once
// Explains what the scripts report about a name's holders. The scripts return the stored values as they are, because
// working out their meaning costs the client little, and would cost the server time that all its clients share.
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::inline v0::detail {

// What is known about the value of an exclusive lease's key. The views point into the text of meta.
struct StoredOwner {
  std::string_view holder_name{};            // "host:pid label"; empty if meta describes another grant
  std::optional<std::int64_t> granted_us{};  // by the server's clock, if meta describes this grant
  bool is_revoked{false};                    // it was released, and the key remains only for its min_hold
  bool is_foreign{false};                    // the value is not one of our tokens
};

// `value` is that of the lease's key, and `meta` that of its helper key: see docs/protocol.md.
StoredOwner read_owner(std::string_view value, std::string_view meta) noexcept;

// The fence of the last grant, or 0 if meta has none that this version can read.
FencingToken last_fence_in(std::string_view meta) noexcept;

// The client that got the last grant, if meta names one.
std::optional<LeaseInfo::LastHolder> last_holder_in(std::string_view meta, std::int64_t now_us);

// Reads the result of list_shares in src/lua/lib/shares.lua. The holders are sorted by their fences.
std::vector<LeaseInfo::Holder> read_shares(const Reply& shares, std::int64_t now_us);

struct BusyState {
  Busy busy;
  bool is_foreign{false};    // another library holds the name, so its release will wake no waiter
  std::string_view value{};  // the beginning of the key's value, if it is a string
};

// Reads the STATE in a busy reply to a request with this token. Returns nothing if the reply is no such state.
std::optional<BusyState> read_busy_state(const Reply& state, std::string_view token);

}  // namespace redlease::inline v0::detail
