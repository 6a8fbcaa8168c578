#pragma once
// What the tool needs besides a Client, as blocking calls. Each runs the library's own tasks on a private Loop.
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

// A connection for any commands, to one server or to the primary that its sentinels name. Not thread-safe.
class REDLEASE_EXPORT BlockingConnection {
 public:
  enum class ReplySize : std::uint8_t { normal, large };  // see ReplyReader::raise_cancellation()

  explicit BlockingConnection(const ServerConfig&, ReplySize = ReplySize::normal);
  ~BlockingConnection();

  // Connects, unless it is open. Returns the name of the server that was reached.
  Result<std::string> open(const Cancellation&);
  bool is_open() const noexcept;
  void close() noexcept;

  // Calls open(), sends the commands together, and returns a reply for each. A failure closes the connection.
  Result<std::vector<Reply>> call(FunctionRef<void(Encoder&)> encode, const Cancellation&);

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

// One endpoint for each address of the host, at least one. Errors: resolve_failed, timed_out, cancelled.
REDLEASE_EXPORT Result<std::vector<ServerConfig>> resolve_endpoint(const ServerConfig&, const Cancellation&);

// The nodes that have slots. An error if one of them has no address.
REDLEASE_EXPORT Result<std::vector<ServerConfig>> cluster_primaries(const ServerConfig& seeds, const Cancellation&);

}  // namespace redlease::inline v0::detail
