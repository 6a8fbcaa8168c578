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

/// A primary, replicas of it, and three sentinels that watch them. They see a dead primary after 500 ms, and need about
/// a second more for the failover.
class SentinelGroup {
 public:
  struct Lines {
    std::vector<std::string> data{}, sentinel{};  // for the redis.conf of each
  };
  /// These sentinels wait a minute instead, so that a stalled machine causes no failover.
  explicit SentinelGroup(std::size_t replicas)
      : SentinelGroup(replicas, {.sentinel = {"sentinel down-after-milliseconds mymaster 60000"}}) {}
  /// With `proxied`, each server announces the address of a FaultProxy before it. Not only clients use that address:
  /// the sentinels and the replicas do too.
  SentinelGroup(std::size_t replicas, const Lines&, bool proxied = false);

  std::string url(const std::string& query = "") const;
  std::size_t size() const { return servers_.size(); }
  RedisServer& server(std::size_t i) { return servers_[i]; }
  RedisServer& sentinel(std::size_t i) { return sentinels_[i]; }
  FaultProxy& proxy(std::size_t i) { return proxies_.at(i); }
  /// By which the sentinels know the server.
  std::uint16_t port(std::size_t i) const { return proxies_.empty() ? servers_[i].port() : proxies_[i].port(); }

  /// The server that the first sentinel which answers names now.
  std::size_t primary();
  /// SENTINEL FAILOVER: the primary becomes a replica in good order. Returns when another one is named.
  void fail_over();
  /// Waits until the sentinels have seen that all is well, so that the next failover can begin.
  void settle();
  /// How long a server or a sentinel may be silent before the others take it for dead.
  void set_down_after(std::chrono::milliseconds);

 private:
  std::string address(std::size_t i) const { return "127.0.0.1 " + std::to_string(port(i)); }

  std::deque<FaultProxy> proxies_;
  std::deque<RedisServer> servers_, sentinels_;
};

}  // namespace redlease::inline v0
