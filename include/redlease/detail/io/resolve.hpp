#pragma once
// Resolves host names within a deadline, which getaddrinfo cannot do.
#include <cstdint>
#include <string>
#include <vector>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

struct Found {
  int code{0};          // 0 or an EAI_ code
  int system_error{0};  // errno if the code is EAI_SYSTEM
  std::vector<SocketAddress> addresses{};
};
using Lookup = Found (*)(const std::string& host);
Found system_lookup(const std::string& host);

// Returns literal addresses at once. Looks up a name on a detached thread, which keeps running if it exceeds the
// limits; its reply then serves later calls. If the name server fails, or is silent for half of the limit, returns
// the last addresses that it gave. Calls for the same name share a recent lookup. At most 16 lookups run in the
// process. `lookup` is for tests. Errors: resolve_failed, timed_out, cancelled.
Task<Result<Resolved>> resolve(Loop&, const std::string& host, std::uint16_t port, const Cancellation&,
                               Lookup lookup = system_lookup);

}  // namespace redlease::inline v0::detail
