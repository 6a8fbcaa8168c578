#pragma once
// The command-line tool needs a few things that Client does not offer, such as sending any command to a server for
// `doctor`. This file provides them as blocking calls. Each runs the library's coroutines on a private Loop, which the
// calling thread drives.
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "redlease/clock.hpp"
#include "redlease/detail/base/cancellation.hpp"
#include "redlease/detail/base/function_ref.hpp"
#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/encoder.hpp"
#include "redlease/error.hpp"
#include "redlease/export.hpp"

namespace redlease::inline v0::detail {

// A connection that can send any command, to a single server or to the primary that sentinels name. It is not
// thread-safe.
class REDLEASE_EXPORT BlockingConnection {
 public:
  // With `large`, the connection accepts much larger replies than a ReplyReader normally does.
  enum class ReplySize : std::uint8_t { normal, large };

  explicit BlockingConnection(const ServerConfig&, ReplySize = ReplySize::normal);
  ~BlockingConnection();

  // Connects, unless the connection is open already. Returns the name of the server that was reached.
  Result<std::string> open(const Cancellation&);
  bool is_open() const noexcept;
  void close() noexcept;

  // Calls open(), sends the commands together, and returns a reply for each. A failure closes the connection.
  Result<std::vector<Reply>> call(FunctionRef<void(Encoder&)> encode, const Cancellation&);

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

// Resolves the server's host name, and returns a ServerConfig for each of its addresses, at least one. It can fail with
// `resolve_failed`, `timed_out` or `cancelled`.
REDLEASE_EXPORT Result<std::vector<ServerConfig>> resolve_endpoint(const ServerConfig&, const Cancellation&);

// Returns the nodes of the cluster that own slots. It fails if the cluster lists no address for one of them.
REDLEASE_EXPORT Result<std::vector<ServerConfig>> cluster_primaries(const ServerConfig& seeds, const Cancellation&);

}  // namespace redlease::inline v0::detail
