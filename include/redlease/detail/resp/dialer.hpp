#pragma once
#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "redlease/detail/base/server_config.hpp"
#include "redlease/detail/resp/connection.hpp"

namespace redlease::inline v0::detail {

using Opened = Result<std::unique_ptr<Connection>>;

// Opens connections to one server on one loop. A topology overrides open() to find the server, or to verify it.
class Dialer {
 public:
  Dialer(Loop&, ServerConfig);
  virtual ~Dialer() = default;

  Loop& loop() const noexcept { return loop_; }
  const ServerConfig& endpoint() const noexcept { return endpoint_; }
  // The server's name for messages, without user and password.
  const std::string& server() const noexcept { return endpoint_.display; }

  // What the latest attempt waits for, in words, for a request that times out before the attempt ends.
  std::string_view step() const noexcept { return step_; }

  virtual Task<Opened> open(const Cancellation& cancellation) { return dial(endpoint_, cancellation); }
  // Whether a new connection may reach another server after this one has become a replica.
  virtual bool follows_failover() const noexcept { return false; }
  // How many addresses the server's host name had when the latest connection was made.
  std::size_t address_count() const noexcept { return address_count_; }
  // Tells the observers if the TLS files can no longer be loaded. A Link calls this, and open() does not, because
  // nobody may be collecting the events of the loop on which sentinels are watched.
  void report_tls_warning();

 protected:
  // Resolves, connects, and does the handshake in one round trip. A refused AUTH or SELECT is an error; a refused
  // SETNAME, TIME or INFO is not. If a proxy closes the connection on one of those, connects again without them.
  Task<Opened> dial(const ServerConfig&, const Cancellation&);
  // `text`: a literal.
  void begin_step(std::string_view text) noexcept { step_ = text; }

 private:
  Task<Opened> dial_with_tls(const ServerConfig&, const Cancellation&);
  Task<Opened> dial_with_credentials(const ServerConfig&, const Cancellation&);
  Task<Opened> dial_with_login(const ServerConfig&, const Cancellation&);

  Loop& loop_;
  const ServerConfig endpoint_;
  std::string_view step_;
  std::size_t address_count_{1};
  std::string checked_server_;               // the latest one that was asked whether it evicts keys
  Deadline minimal_until_{Deadline::min()};  // until then, handshakes have no optional commands
};

// Cancellation that also end when a server is replaced, so that no attempt goes on waiting for a hung one.
class UntilReplaced {
 public:
  UntilReplaced(const Cancellation& cancellation, const std::stop_source& primary)
      : cancellation_{cancellation.deadline, end_.get_token()},
        by_caller_(cancellation.stop, [this] { end_.request_stop(); }),
        by_failover_(primary.get_token(), [this] { end_.request_stop(); }) {}
  const Cancellation& cancellation() const noexcept { return cancellation_; }

 private:
  std::stop_source end_;
  const Cancellation cancellation_;
  const std::stop_callback<std::function<void()>> by_caller_, by_failover_;
};

}  // namespace redlease::inline v0::detail
