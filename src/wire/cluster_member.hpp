#pragma once
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string_view>
#include <system_error>

#include "redlease/clock.hpp"
#include "redlease/error.hpp"

namespace redlease::inline v0::detail {

class Connection;

// A node of a cluster, as the connections to it see it. Thread-safe.
class ClusterMember {
 public:
  virtual ~ClusterMember() = default;
  // The code for an error reply that redirects a client to another node or asks it to wait.
  // None for any other error.
  virtual std::error_code redirection(std::string_view error_text) = 0;
  // Stopped when the node is no longer a primary. All connections to it are closed then.
  virtual std::stop_source primary() = 0;
  // Why there is no address to connect to. Empty if there is one.
  virtual std::optional<Error> address_error() const = 0;
  // Why a new connection must not be used: another server may have the node's address now.
  virtual std::optional<Error> verify(Connection&, const Limits&) = 0;
  // Connecting has failed. Returns the error to report.
  virtual Error on_connect_error(Error, const Limits&) = 0;
};

// Whether connections send ASKING before each script. While a slot moves, its new node answers only requests that
// follow an ASKING.
enum class Asking : bool { no, yes };

}  // namespace redlease::inline v0::detail
