#pragma once
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "sentinel_group.hpp"
#include "test_cluster.hpp"

namespace redlease::testing_support {

inline auto all_topologies() { return ::testing::Values("single", "sentinel", "cluster", "quorum"); }

/// Starts the real servers of the named topology, without replicas. Failure detection is slow, so that a short pause
/// does not mark a server as down.
struct Topology {
  explicit Topology(const std::string& name) {
    if (name == "sentinel") {
      url_ = group_.emplace(0U).url();
      servers_.push_back(&group_->server(0));
    } else if (name == "cluster") {
      url_ = cluster_.emplace(3, false, nullptr, std::vector<std::string>{"cluster-node-timeout 15000"}).url();
      for (std::size_t i = 0; i < 3; ++i) servers_.push_back(&cluster_->node(i));
    } else if (name == "quorum") {
      for (int i = 0; i < 3; ++i) servers_.push_back(&plain_.emplace_back());
      url_ = fmt::format("quorum:{},{},{}", plain_[0].url(), plain_[1].url(), plain_[2].url());
    } else {
      servers_.push_back(&plain_.emplace_back());
      url_ = plain_[0].url();
    }
  }

  std::optional<SentinelGroup> group_;
  std::optional<TestCluster> cluster_;
  std::deque<RedisServer> plain_;
  std::vector<RedisServer*> servers_;  ///< the servers that store leases, so not the sentinels
  std::string url_;
};

class TopologyTest : public ::testing::TestWithParam<std::string>, protected Topology {
 protected:
  TopologyTest() : Topology(GetParam()) {}
};

}  // namespace redlease::testing_support
