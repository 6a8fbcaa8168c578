#pragma once
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

/// Starts a primary, its replicas, and three sentinels that monitor them. By default the sentinels notice a dead
/// primary after 500 ms, and need about one more second for the failover.
class SentinelGroup {
 public:
  struct Lines {
    std::vector<std::string> data{}, sentinel{};  // extra configuration lines for the data servers and the sentinels
  };
  /// With this constructor, the sentinels consider a server dead only after a minute, so that a stalled machine causes
  /// no failover.
  explicit SentinelGroup(std::size_t replicas)
      : SentinelGroup(replicas, {.sentinel = {"sentinel down-after-milliseconds mymaster 60000"}}) {}
  /// With `proxied`, each server is behind a FaultProxy and announces the proxy's address. Clients, sentinels and
  /// replicas then all connect through the proxy.
  SentinelGroup(std::size_t replicas, const Lines&, bool proxied = false);

  std::string url(const std::string& query = "") const;
  std::size_t size() const { return servers_.size(); }
  RedisServer& server(std::size_t i) { return servers_[i]; }
  RedisServer& sentinel(std::size_t i) { return sentinels_[i]; }
  FaultProxy& proxy(std::size_t i) { return proxies_.at(i); }
  /// Returns the port under which the sentinels know server `i`. That is the port of its proxy, if it has one.
  std::uint16_t port(std::size_t i) const { return proxies_.empty() ? servers_[i].port() : proxies_[i].port(); }

  /// Returns the index of the current primary, according to the first sentinel that answers.
  std::size_t primary();
  /// Forces a failover with SENTINEL FAILOVER, and returns when a sentinel names another primary.
  void fail_over();
  /// Waits until all running sentinels agree on a healthy primary, so that the next failover can begin.
  void settle();
  /// Sets how long a server or a sentinel may be silent before the sentinels consider it dead.
  void set_down_after(std::chrono::milliseconds);

 private:
  std::string address(std::size_t i) const { return "127.0.0.1 " + std::to_string(port(i)); }

  std::deque<FaultProxy> proxies_;
  std::deque<RedisServer> servers_, sentinels_;
};

}  // namespace redlease::inline v0
