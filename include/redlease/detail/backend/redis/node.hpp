#pragma once
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "redlease/detail/backend/redis/ack_group.hpp"
#include "redlease/detail/backend/redis/subscriber.hpp"
#include "redlease/detail/route/cluster/slots.hpp"

namespace redlease::inline v0::detail {

// What all servers of a Client have in common. See ClientOptions.
struct NodeConfig {
  const Clock* clock{&Clock::real()};  // of leases. Cancellation always use the loop's
  Millis retention{};
  Acks acks{};
  Link::Options link{};

  NodeConfig for_renewals() const {
    NodeConfig config = *this;
    config.link.repeats_requests = true;
    return config;
  }
};

// One server, as one loop uses it. Each connection is opened when it is first needed.
struct Node {
  Node(std::unique_ptr<Dialer> to, const NodeConfig& config)
      : dialer(std::move(to)),
        commands(*dialer, config.link),
        bulk(*dialer, {.large_replies = true}),
        subscriber(*dialer),
        acks(*dialer, *config.clock, config.acks) {}

  // The response's reply has told the server's time.
  void on_server_time(const Response& response, std::int64_t micros) const noexcept {
    if (Connection* const connection = commands.find(response.connection))
      connection->state().clock.on_sample(response.sent_at, response.received_at, micros);
  }

  const std::unique_ptr<Dialer> dialer;
  Link commands;
  Link bulk;  // for large values, which would delay all commands behind them, or make the server close the connection
  Subscriber subscriber;
  AckGroup acks;
};

// Says where a command goes. The defaults are those of a single server.
class Router {
 public:
  Router(Loop& loop, NodeConfig config)
      : loop_(loop), config_(std::move(config)), real_clock_(config_.clock == &Clock::real()) {}
  virtual ~Router() = default;

  Loop& loop() const noexcept { return loop_; }
  const NodeConfig& config() const noexcept { return config_; }
  // By the clock of leases, and not later than now.
  Deadline lease_time() const noexcept { return real_clock_ ? loop_.cached_now() : config_.clock->now(); }

  virtual bool has_slots() const noexcept { return false; }
  // Null: call discover() first.
  virtual Node* node_for(std::string_view key) = 0;
  // All that have keys, once they are known.
  virtual std::vector<Node*> nodes() { return {node_for({})}; }
  virtual Task<std::optional<Error>> discover(const Cancellation&) { co_return std::nullopt; }
  // Why no lease can have this key.
  virtual std::optional<Error> validate(std::string_view /*key*/) const { return std::nullopt; }
  // Returns the node that it names, or `from` if it names none. Null: this topology has no redirections.
  virtual Node* on_redirection(Node& /*from*/, const Redirection&) { return nullptr; }
  // The node did not reply. Returns whether another may take over its keys.
  virtual bool on_failure(Node&) { return false; }

 private:
  Loop& loop_;
  const NodeConfig config_;
  const bool real_clock_;
};

// For one server, also one that sentinels name or that is part of a quorum.
class SingleRouter final : public Router {
 public:
  SingleRouter(std::unique_ptr<Dialer> dialer, const NodeConfig& config)
      : Router(dialer->loop(), config), node(std::move(dialer), config) {}
  Node* node_for(std::string_view) override { return &node; }

  Node node;
};

}  // namespace redlease::inline v0::detail
