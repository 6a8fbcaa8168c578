#pragma once
// A Node holds the connections to one server, and a Router chooses the Node for a key. They let execute() and the
// backends treat a single server, Sentinel and a cluster alike. Both belong to one loop, and are used under its lock.
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/ack_group.hpp"
#include "redlease/detail/backend/redis/subscriber.hpp"
#include "redlease/detail/backend/requests.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// The settings that all servers of a Client have in common. They come from ClientOptions.
struct NodeConfig {
  const Clock* clock{&Clock::real()};  // the clock that measures leases; timeouts always use the loop's clock
  Millis retention{};
  unsigned acks{0};  // how many replicas must confirm each grant and each renewal
  Link::Options link{};

  NodeConfig for_renewals() const {
    NodeConfig config = *this;
    config.link.repeats_requests = true;
    return config;
  }
};

// One loop's connections to one server. Each is opened when it is first needed.
struct Node {
  Node(std::unique_ptr<Dialer> to, const NodeConfig& config)
      : dialer(std::move(to)),
        commands(*dialer, config.link),
        bulk(*dialer, {.large_replies = true}),
        subscriber(*dialer),
        acks(*dialer, *config.clock, config.acks) {}

  // Updates the connection's estimate of the server's clock with a time that the response has reported.
  void on_server_time(const Response& response, std::int64_t micros) const noexcept {
    Connection* connection = commands.find(response.connection);
    if (connection == nullptr) connection = bulk.find(response.connection);
    if (connection != nullptr) connection->state().clock.on_sample(response.sent_at, response.received_at, micros);
  }
  // Returns how much time had certainly passed since this server time, when the response's request was sent.
  LeaseClock::duration time_since(const Response& response, std::int64_t micros) const noexcept {
    Connection* const connection = commands.find(response.connection);
    if (connection == nullptr) return {};
    return connection->state().clock.time_since(micros, response.sent_at);
  }

  // Gives up the connection for large values if that for commands was opened after it. Behind a load balancer or a host
  // name, the newer one may have reached a new primary, while the former one goes on answering.
  void retire_outdated_bulk() noexcept {
    Connection* const older = bulk.open_connection();
    Connection* const newer = commands.open_connection();
    if (older != nullptr && newer != nullptr && older->state().id < newer->state().id) older->retire();
  }

  const std::unique_ptr<Dialer> dialer;
  Link commands;
  // Large values have their own connection. On the connection that all calls share, they would delay the commands
  // behind them, and could make the server close that connection.
  Link bulk;
  Subscriber subscriber;
  AckGroup acks;
  // When the first of the early renewals was sent that this node has left unanswered or refused, or else max().
  Deadline failing_since{Deadline::max()};
};

inline bool uses_tls(const Node& node) noexcept { return node.commands.endpoint().kind == ServerConfig::Kind::tls; }

// Returns whether this early renewal has to wait for the Client's turn to connect: see plan/connect_turns.hpp.
inline bool connects_in_turns(const RenewRequest& request, const Node& node) noexcept {
  return !request.has_interval && uses_tls(node);
}

// Returns whether this early renewal may cause a connection to be opened.
inline bool may_connect_early(const RenewRequest& request, const Node& node) noexcept {
  return request.is_turn_to_connect || !connects_in_turns(request, node);
}

// Starts to connect for this early renewal, if it may. Returns whether it has started.
inline bool connect_if_allowed(const RenewRequest& request, Node& node) noexcept {
  if (!may_connect_early(request, node)) return false;
  return node.commands.connect_early(connects_in_turns(request, node) ? EarlyConnectPace::slow
                                                                      : EarlyConnectPace::fast);
}

// Chooses the node to which a command goes. The default implementations suit a single server.
class Router {
 public:
  Router(Loop& loop, NodeConfig config)
      : loop_(loop), config_(std::move(config)), real_clock_(config_.clock == &Clock::real()) {}
  virtual ~Router() = default;

  Loop& loop() const noexcept { return loop_; }
  const NodeConfig& config() const noexcept { return config_; }
  // Returns the time on the clock that measures leases. The reading may be slightly old. That is safe, because a ttl
  // counted from an earlier time only gives the holder an earlier deadline.
  Deadline lease_time() const noexcept { return real_clock_ ? loop_.cached_now() : config_.clock->now(); }

  virtual bool has_slots() const noexcept { return false; }
  // Returns the node that is responsible for the key, or null if discover() must be called first.
  virtual Node* node_for(std::string_view key) = 0;
  // Returns all nodes that are responsible for keys. discover() must have succeeded.
  virtual std::vector<Node*> nodes() { return {node_for({})}; }
  // Finds out which nodes there are, unless that is known already.
  virtual Task<std::optional<Error>> discover(const Cancellation&) { co_return std::nullopt; }
  // Returns an error if these servers cannot store a lease with this key.
  virtual std::optional<Error> validate(std::string_view /*key*/) const { return std::nullopt; }
  // Returns the node that the redirection names, or `from` if it names none. Returns null if the servers are not a
  // cluster.
  virtual Node* on_redirection(Node& /*from*/, const Redirection&) { return nullptr; }
  // Is called when a node cannot be reached or does not reply. Returns whether another node may take over its keys.
  virtual bool on_failure(Node&) { return false; }
  // Is called instead if only early renewals have failed. It looks for a failover with as few new connections as it
  // can.
  virtual void on_early_failure() {}

 private:
  Loop& loop_;
  const NodeConfig config_;
  const bool real_clock_;
};

// The Router for a single server, which may also be the primary that sentinels name, or one server of a quorum.
class SingleRouter final : public Router {
 public:
  SingleRouter(std::unique_ptr<Dialer> dialer, const NodeConfig& config)
      : Router(dialer->loop(), config), node(std::move(dialer), config) {}
  Node* node_for(std::string_view) override { return &node; }

  Node node;
};

}  // namespace redlease::inline v0::detail
