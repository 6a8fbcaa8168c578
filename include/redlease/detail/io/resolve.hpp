#pragma once
// Resolves host names for tasks that open a connection, which get here through System::resolve(). getaddrinfo() blocks
// and has no timeout, so it runs on a helper thread while the task waits on its loop with a deadline.
#include <cstdint>
#include <string>
#include <vector>

#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {

// The result of one getaddrinfo() call.
struct Found {
  int code{0};          // what getaddrinfo() returned: 0 for success, or an EAI_ error
  int system_error{0};  // the value of errno, which matters only if `code` is EAI_SYSTEM
  std::vector<SocketAddress> addresses{};
};
using Lookup = Found (*)(const std::string& host);
Found system_lookup(const std::string& host);

// Returns the addresses of `host`, or fails with resolve_failed, timed_out or cancelled. A numeric address is returned
// at once. Tests pass their own `lookup` to replace getaddrinfo().
//
// If the name server fails, or has been silent for half of the time that this call has, the call returns the last known
// addresses of the name, if there are any. The lookup keeps running after the call has returned, and later calls
// benefit from its answer. Calls for the same name share a lookup that began less than a second ago, and at most 16
// lookups run in the process at a time.
Task<Result<Resolved>> resolve(Loop&, const std::string& host, std::uint16_t port, const Cancellation&,
                               Lookup lookup = system_lookup);

}  // namespace redlease::inline v0::detail
