// Measures how long a cluster takes to replace a failed primary, and how long a ttl must be for a guard to survive
// that.
#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <map>
#include <stdexcept>
#include <thread>

#include "campaign.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/test_cluster.hpp"
#include "framework/stopwatch.hpp"
#include "redlease/redlease.hpp"

namespace redlease::inline v0 {
namespace {

constexpr int guards_per_ttl = 100;

double in_seconds(Millis time) { return std::chrono::duration<double>(time).count(); }

void measure_once(bool hang, Millis node_timeout) {
  TestCluster cluster(3, true);
  // The node timeout is set only after the cluster has formed, because nodes with a long timeout are slow to find each
  // other.
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    RawClient(cluster.node(i).unix_url()).config_set("cluster-node-timeout", std::to_string(node_timeout.count()));
  }
  const std::string tag = cluster.key_at(0);
  Client client(cluster.url());
  std::map<Millis, std::deque<LeaseGuard>> guards;
  // The guards are created over the length of the longest renewal interval, so that the failure hits them at every
  // point of their renewal cycle.
  for (int i = 0; i < guards_per_ttl; ++i) {
    for (const int percent : {180, 200, 240, 300, 400}) {
      const Millis ttl = node_timeout * percent / 100;
      guards[ttl].emplace_back(client, fmt::format("{{{}}}:{}:{}", tag, percent, i),
                               LeaseOptions{.ttl = ttl, .wait = ttl});
    }
    std::this_thread::sleep_for(node_timeout * 4 / 3 / guards_per_ttl);
  }

  RawClient replica(cluster.node(3).unix_url());
  const Stopwatch watch;
  hang ? cluster.node(0).pause() : cluster.node(0).kill();
  while (replica.info("role") != "master") {
    if (watch.elapsed() > 20 * node_timeout) throw std::runtime_error("the replica does not take over");
    std::this_thread::sleep_for(Millis(100));
  }
  const Millis promotion = watch.elapsed_ms();
  // Wait until the longest ttl has passed since the failure. By then each guard has been either renewed or lost.
  std::this_thread::sleep_for(guards.rbegin()->first - promotion);

  fmt::print("{}: promoted after {:.1f} s; lost of {} guards, by ttl:", hang ? "SIGSTOP" : "SIGKILL",
             in_seconds(promotion), guards_per_ttl);
  for (const auto& [ttl, group] : guards) {
    fmt::print("  {:g} s: {}", in_seconds(ttl),
               std::ranges::count_if(group, [](const LeaseGuard& guard) { return !guard.held(); }));
  }
  fmt::print("\n");
  std::fflush(stdout);
}

}  // namespace

void measure_failover(int runs, Millis node_timeout) {
  for (int run = 0; run < runs; ++run) measure_once(run % 2 == 1, node_timeout);
}

}  // namespace redlease::inline v0
