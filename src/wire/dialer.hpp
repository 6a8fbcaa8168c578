#pragma once
#include <atomic>
#include <memory>
#include <string>

#include "../os/fork.hpp"
#include "connection.hpp"
#include "redlease/clock.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/export.hpp"
#include "redlease/observer.hpp"

namespace redlease::inline v0::detail {

struct Primary;
class Sentinels;

/// Makes connections to one server, and remembers whether optional commands get them closed. Thread-safe.
///
/// With sentinels, the server is the primary that they name, if it confirms that it is one. Until it does, an attempt
/// continues within its limits. After a failover, all connections to the former primary are closed.
class REDLEASE_EXPORT Dialer {
 public:
  explicit Dialer(Endpoint);
  ~Dialer();

  const Endpoint& endpoint() const noexcept { return endpoint_; }
  /// The server's name for messages, without user and password.
  const std::string& server() const noexcept { return endpoint_.display; }

  /// Connects and does the handshake in one round trip. A refused AUTH or SELECT is an error; a refused SETNAME or TIME
  /// is not. If a proxy closes the connection on SETNAME or TIME, connects again without them, within the same limits.
  /// If it closes on AUTH or SELECT, the error is `unsupported` and names the command. Tells the observer, if there is
  /// one, about the attempt.
  Result<std::unique_ptr<Connection>> open(const Limits&, Observer* = nullptr);

  /// The server is this node of a cluster, which must outlive all connections. Call it before the first open().
  void join(ClusterMember& node, Asking asking) noexcept { node_ = &node, asking_ = asking; }

  /// Until this time new connections send no optional commands, because a proxy closed a connection on one.
  Deadline plain_until() const noexcept { return plain_until_; }
  void set_plain_until(Deadline until) noexcept { plain_until_ = until; }

 private:
  Result<std::unique_ptr<Connection>> dial_with_login(const Endpoint&, const Limits&);  // asks no provider
  Result<std::unique_ptr<Connection>> dial(const Endpoint&, const Limits&);
  Result<std::unique_ptr<Connection>> dial_node(const Limits&);
  Result<Primary> find_primary(const Limits&);
  Result<std::unique_ptr<Connection>> dial_primary(const Limits&);

  const Endpoint endpoint_;
  PerProcess<Sentinels> sentinels_;
  std::atomic<Deadline> plain_until_{Deadline::min()};
  ClusterMember* node_{nullptr};
  Asking asking_{Asking::no};
};

}  // namespace redlease::inline v0::detail
