#include "sentinel_group.hpp"

#include <stdexcept>

#include "framework/test_kit.hpp"
#include "raw_client.hpp"

namespace redlease::inline v0 {
namespace {

// This is long because a sentinel that gets no CPU time for 2 s enters TILT mode, and starts no failover for 30 s.
constexpr Millis settle_timeout{60'000};

// Returns the value of the field `name`, from a reply in which names and values alternate.
std::string field(const RawReply& reply, const std::string& name) {
  for (std::size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    if (reply.elements[i].text == name) return reply.elements[i + 1].text;
  }
  return {};
}

}  // namespace

SentinelGroup::SentinelGroup(std::size_t replicas, const Lines& lines, bool proxied) {
  for (std::size_t i = 0; i <= replicas; ++i) {
    std::vector<std::string> config = lines.data;
    config.emplace_back("repl-diskless-sync-delay 0");
    if (proxied) {
      const FaultProxy& proxy = proxies_.emplace_back("redis://127.0.0.1");
      config.emplace_back("replica-announce-ip 127.0.0.1");
      config.push_back("replica-announce-port " + std::to_string(proxy.port()));
    }
    if (i > 0) config.push_back("replicaof " + address(0));
    const RedisServer& server = servers_.emplace_back(std::move(config));
    if (proxied) proxies_.back().retarget(server.url());
  }
  // A sentinel asks the primary for its replicas at startup, and then only every ten seconds. So the replicas must be
  // connected before the sentinels start.
  const auto attached = [&] {
    RawClient primary(servers_.front().unix_url());
    return primary.info("connected_slaves") == std::to_string(replicas);
  };
  if (!eventually(attached, settle_timeout)) throw std::runtime_error("the replicas do not find their primary");
  for (int i = 0; i < 3; ++i) {
    std::vector<std::string> config{"sentinel monitor mymaster " + address(0) + " 2",
                                    "sentinel down-after-milliseconds mymaster 500",
                                    "sentinel failover-timeout mymaster 3000"};
    config.insert(config.end(), lines.sentinel.begin(), lines.sentinel.end());
    sentinels_.emplace_back(RedisServerOptions{.config = std::move(config), .arguments = {"--sentinel"}});
  }
  settle();
}

std::string SentinelGroup::url(const std::string& query) const {
  std::string hosts;
  for (const RedisServer& each : sentinels_) {
    hosts += (hosts.empty() ? "" : ",") + ("127.0.0.1:" + std::to_string(each.port()));
  }
  return "redis+sentinel://" + hosts + "/mymaster" + query;
}

std::size_t SentinelGroup::primary() {
  for (RedisServer& each : sentinels_) {
    if (each.pid() < 0) continue;
    try {
      RawClient sentinel(each.unix_url());
      const RawReply named = sentinel.command({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"});
      for (std::size_t i = 0; i < servers_.size(); ++i) {
        if (named.elements.at(1).text == std::to_string(port(i))) return i;
      }
    } catch (const std::exception&) {
      continue;  // this sentinel gave no usable answer, so ask the next one
    }
  }
  throw std::runtime_error("no sentinel names the primary");
}

void SentinelGroup::settle() {
  const auto is_healthy = [&](RedisServer& each) {
    if (each.pid() < 0) return true;
    RawClient sentinel(each.unix_url());
    const RawReply master = sentinel.command({"SENTINEL", "MASTER", "mymaster"});
    return field(master, "num-other-sentinels") == "2" && field(master, "flags") == "master" &&
           field(master, "num-slaves") == std::to_string(servers_.size() - 1) &&
           field(master, "port") == std::to_string(port(primary()));
  };
  for (RedisServer& each : sentinels_) {
    if (!eventually([&] { return is_healthy(each); }, settle_timeout))
      throw std::runtime_error("a sentinel sees a failure");
  }
}

void SentinelGroup::set_down_after(std::chrono::milliseconds limit) {
  for (const RedisServer& each : sentinels_) {
    RawClient(each.unix_url())
        .command({"SENTINEL", "SET", "mymaster", "down-after-milliseconds", std::to_string(limit.count())});
  }
}

void SentinelGroup::fail_over() {
  const std::size_t former = primary();
  // The sentinel refuses the command while another failover is in progress, or while no replica is suitable yet.
  const auto begun = [&] {
    RawClient sentinel(sentinels_.front().unix_url());
    return sentinel.command({"SENTINEL", "FAILOVER", "mymaster"}).text == "OK";
  };
  // On a busy machine the sentinel may abort a failover. We then start another one.
  const Deadline latest = deadline_in(settle_timeout);
  while (LeaseClock::now() < latest) {
    if (!eventually(begun, settle_timeout)) throw std::runtime_error("the sentinel refuses a failover");
    if (eventually([&] { return primary() != former; })) return;
  }
  throw std::runtime_error("the failover does not end");
}

}  // namespace redlease::inline v0
