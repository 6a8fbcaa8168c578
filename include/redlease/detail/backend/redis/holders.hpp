#pragma once
// These functions interpret what the scripts report about a name's holders. The scripts return the stored values as
// they are, because interpreting them in Lua would keep the server from serving its other clients. One of those values
// is the helper key `meta`, which describes the name's last grant. The decoders of replies call these functions, which
// keep no state and can run on any thread.
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/resp/resp.hpp"

namespace redlease::inline v0::detail {

// What is known about the holder of an exclusive lease. `holder_name` points into the text of the helper key `meta`.
struct StoredOwner {
  std::string_view holder_name{};            // "host:pid label"; empty if meta describes another grant
  std::optional<std::int64_t> granted_us{};  // when the lease was granted, by the server's clock, if meta tells it
  bool is_revoked{false};                    // the lease was released, and its key remains only for its min_hold
  bool is_foreign{false};                    // the key's value is not an owner token of redlease
};

// Identifies the holder from the value of the lease's key and the text of its helper key `meta`. docs/protocol.md has
// their formats.
StoredOwner read_owner(std::string_view value, std::string_view meta) noexcept;

// Returns the fence of the last grant, from the text of the helper key `meta`. Returns 0 if that text is empty or has
// an unknown format.
FencingToken last_fence_in(std::string_view meta) noexcept;

// Returns the client that got the last grant, if the text of `meta` names one.
std::optional<LeaseInfo::LastHolder> last_holder_in(std::string_view meta, std::int64_t now_us);

// Reads the list of a name's readers or semaphore holders, as list_shares in src/lua/lib/shares.lua returns it. The
// holders are sorted by their fences.
std::vector<LeaseInfo::Holder> read_shares(const Reply& shares, std::int64_t now_us);

struct BusyState {
  Busy busy;
  bool is_foreign{false};    // another library holds the name, so its release will wake no waiter
  std::string_view value{};  // the beginning of the key's value, if it is a string
  // The latest time at which the holder may have got the lease, in microseconds on the server's clock. It is 0 unless
  // the holder is an exclusive lease of redlease that has not been released.
  std::int64_t granted_by_us{0};
  // That of the name's last grant. It is 0 if another library holds the name, and empty if the server does not tell it,
  // for example because it has evicted the helper key `meta`.
  std::optional<FencingToken> fence{};
};

// Reads the part of a busy reply that describes the holders, which the scripts call STATE. `token` is the owner token
// of the request. Returns nothing if the reply has another form.
std::optional<BusyState> read_busy_state(const Reply& state, std::string_view token);

}  // namespace redlease::inline v0::detail
