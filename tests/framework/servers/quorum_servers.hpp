#pragma once
// Starts independent servers for a quorum test, five by default, and lets the test see what each of them stores.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "framework/test_kit.hpp"
#include "raw_client.hpp"
#include "redlease/lease.hpp"
#include "redlease/options.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {

inline std::string quorum_url(const std::vector<std::string>& urls) {
  std::string all = "quorum:";
  for (const std::string& url : urls) all += (all.back() == ':' ? "" : ",") + url;
  return all;
}

class QuorumServers {
 public:
  explicit QuorumServers(std::size_t count = 5, const std::vector<std::string>& config = {}) {
    for (std::size_t i = 0; i < count; ++i) servers_.push_back(std::make_unique<RedisServer>(config));
  }
  RedisServer& operator[](std::size_t i) { return *servers_[i]; }
  std::size_t size() const { return servers_.size(); }
  std::string url() const {
    std::vector<std::string> urls;
    for (const auto& server : servers_) urls.push_back(server->unix_url());
    return quorum_url(urls);
  }
  // Returns the key's value on each server, or an empty string where the key does not exist.
  std::vector<std::string> values(const std::string& key) {
    std::vector<std::string> all;
    for (const auto& server : servers_) all.push_back(RawClient(server->unix_url()).get(key).value_or(""));
    return all;
  }
  // Returns the number of servers on which the key has the value `token`.
  std::size_t holding(const std::string& key, const std::string& token) {
    const auto all = values(key);
    return static_cast<std::size_t>(std::count(all.begin(), all.end(), token));
  }
  // Returns how many servers have no keys at all.
  std::size_t count_empty() const {
    const auto is_empty = [](const auto& server) { return RawClient(server->unix_url()).keys().empty(); };
    return static_cast<std::size_t>(std::ranges::count_if(servers_, is_empty));
  }
  // Renews the lease until every server has it, and returns whether that happened in time. An acquire returns as soon
  // as a majority has granted the lease. The other servers execute it later, or get the lease only from a renewal.
  bool renew_until_all_hold(Lease& lease, const std::string& prefix = "") {
    const auto all_hold = [&] { return holding(prefix + lease.key().str(), lease.token().str()) == size(); };
    return eventually([&] { return all_hold() || (lease.renew() == RenewOutcome::renewed && all_hold()); });
  }

 private:
  std::vector<std::unique_ptr<RedisServer>> servers_;
};

// Turns the quarantine off, because it would keep a test's newly started servers from granting leases. That is safe
// here, since these servers have no earlier leases that they could have forgotten.
inline ClientOptions without_quarantine(ClientOptions options = {}) {
  options.quarantine = Millis(0);
  return options;
}

}  // namespace redlease::inline v0
