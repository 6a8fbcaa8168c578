// Follows the advice of "Guarded writes" in docs/protecting-data.md under faults: threads send each guarded increment
// until it has a reply, while connections stall and are cut, and while a cluster moves the slot. Each must count
// exactly once. A run lasts for 20 faults and 5,000 increments, or for as many increments as REDLEASE_INCREMENTS says.
#include <atomic>
#include <cstdlib>
#include <functional>
#include <optional>
#include <random>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/test_cluster.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class ExactlyOnce : public ::testing::Test {
 protected:
  // There is one proxy for each server. `disturb` is called after each fault. Returns how many increments were made.
  int run(const Client& client, const std::vector<FaultProxy*>& proxies, const std::function<void()>& disturb) {
    const auto lease = client.acquire("lock:{a}", {.ttl = 10min, .op_timeout = 20s});
    std::vector<std::jthread> senders;
    senders.reserve(4);
    for (int i = 0; i < 4; ++i)
      senders.emplace_back([&](const std::stop_token& stop) { send_increments(lease, proxies, stop); });

    std::mt19937 random(1);
    const char* const wanted = std::getenv("REDLEASE_INCREMENTS");
    const int increments = wanted ? std::stoi(wanted) : 5'000;
    for (int faults = 0; faults < 20 || begun_ < increments; ++faults) {
      std::this_thread::sleep_for(Millis(100 + random() % 800));
      const auto fault = random() % 3;
      for (FaultProxy* const proxy : proxies) {
        if (fault == 0) proxy->cut_all();
        if (fault == 1) proxy->stall();
        if (fault == 2) proxy->withhold_replies();
      }
      std::this_thread::sleep_for(Millis(random() % 150));
      for (FaultProxy* const proxy : proxies) proxy->heal();
      disturb();
    }
    senders.clear();
    EXPECT_GT(unanswered_, 0);
    RecordProperty("unanswered", unanswered_);
    return begun_;
  }

 private:
  void send_increments(const Guard& lease, const std::vector<FaultProxy*>& proxies, const std::stop_token& stop) {
    std::size_t server = 0;
    std::optional<RawClient> connection;
    const auto is_answered = [&](const GuardedCommand& write) {
      try {
        if (!connection) connection.emplace(proxies[server]->url());
        connection->send({write.begin(), write.end()});
        const RawReply reply = connection->receive(50ms);
        const std::string word = reply.text.substr(0, reply.text.find(' '));
        // A node answers CLUSTERDOWN while it has heard that the slot has left one node, but not where it has gone.
        if (word != "MOVED" && word != "ASK" && word != "TRYAGAIN" && word != "CLUSTERDOWN") {
          EXPECT_TRUE(reply.kind == RawReply::Kind::array || word == "ALREADYDONE") << reply.text;
          return true;
        }
        server = (server + 1) % proxies.size();
        std::this_thread::sleep_for(1ms);
      } catch (const std::runtime_error&) {
        ++unanswered_;
      }
      connection.reset();
      return false;
    };
    while (!stop.stop_requested()) {
      ++begun_;
      const auto write = if_held(lease, {{"INCR", "{a}count"}, {"DEL", "{a}list"}, {"RPUSH", "{a}list", "item"}});
      while (!is_answered(write)) {
      }
    }
  }

  std::atomic<int> begun_{0};
  std::atomic<int> unanswered_{0};
};

TEST_F(ExactlyOnce, AtOneServer) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  const int increments = run(Client(server.url()), {&proxy}, [] {});
  EXPECT_EQ(RawClient(server.url()).get("{a}count"), std::to_string(increments));
}

TEST_F(ExactlyOnce, AtAClusterThatIsResharded) {
  TestCluster cluster;
  FaultProxy first(cluster.node(0).url()), second(cluster.node(1).url()), third(cluster.node(2).url());
  std::size_t owner = cluster.owner("a");
  const auto move_slot = [&] {
    const std::size_t to = (owner + 1) % 3;
    cluster.begin_move("a", to);
    std::this_thread::sleep_for(20ms);
    cluster.move_keys("a", to);
    cluster.end_move("a", to);
    owner = to;
    const auto all_agree = [&] {
      return cluster.owner("a", 0) == to && cluster.owner("a", 1) == to && cluster.owner("a", 2) == to;
    };
    EXPECT_TRUE(eventually(all_agree, 30s));
  };
  const int increments = run(Client(cluster.url()), {&first, &second, &third}, move_slot);
  EXPECT_EQ(RawClient(cluster.node(owner).url()).get("{a}count"), std::to_string(increments));
}

}  // namespace
}  // namespace redlease
