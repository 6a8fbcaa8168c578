// Threads increment counters by if_held, write and update, while connections stall and are cut, and while a cluster
// moves the slot or a primary is replaced. Each increment must count exactly once, and each result must agree with the
// server's data. A run lasts for 20 faults and 5,000 increments each way, or as many as REDLEASE_INCREMENTS says.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <optional>
#include <random>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "data_fixture.hpp"
#include "framework/servers/sentinel_group.hpp"
#include "framework/servers/test_cluster.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// What one thread has been told about a counter that only it increments.
class OwnCounter {
 public:
  explicit OwnCounter(std::string name) : key(std::move(name)) {}

  void on_read(const CommandReply& reply) {
    const std::int64_t stored = reply.integer_or(0);
    EXPECT_TRUE(stored == count_ || (is_in_doubt_ && stored == count_ + 1)) << key << ": " << stored << ", " << count_;
    count_ = stored;
    is_in_doubt_ = false;
  }
  // The counter's INCR must be the first command. Returns whether the write is done.
  bool on_result(const Result<Replies>& result) {
    if (result.has_value()) {
      EXPECT_EQ(result.value().at(0).integer(), ++count_) << key;
      return true;
    }
    const Error& error = result.error();
    EXPECT_TRUE(!error.is_final() || error.code == Errc::lost || error.may_have_written) << error.detail;
    if (error.code == Errc::unknown_outcome || error.code == Errc::unconfirmed) is_in_doubt_ = true;
    return false;
  }

  const std::string key;

 private:
  std::int64_t count_{0};
  bool is_in_doubt_{false};
};

// Has threads that increment by write and by update until check() is called.
class Incrementers {
 public:
  explicit Incrementers(const Client& client) : client_(client) {
    for (const char* const name : {"{a}write:1", "{a}write:2"})
      threads_.emplace_back([this, name](const std::stop_token& stop) { increment_by_write(name, stop); });
    for (const char* const name : {"{a}update:1", "{a}update:2"})
      threads_.emplace_back([this, name](const std::stop_token& stop) { increment_by_update(name, stop); });
  }

  int least() const { return std::min(writes_.load(), updates_.load()); }
  // Updates are the slowest. The other threads would otherwise take the processors, and pile up records to migrate.
  void keep_pace(int increments) const {
    if (increments > updates_ + 1'000) std::this_thread::sleep_for(10ms);
  }
  // Ends the threads, each of which compares its counter once more. The updates also share a counter.
  void check() {
    threads_.clear();
    const auto compare = [](const Replies& counts) {
      EXPECT_EQ(counts[0].integer(), counts[1].integer_or(0) + counts[2].integer_or(0));
      return Commands();
    };
    const Commands reads{{"GET", "{a}shared"}, {"GET", "{a}update:1"}, {"GET", "{a}update:2"}};
    client_.update("lock:{a}shared", reads, compare, unhurried).value();
    ::testing::Test::RecordProperty("writes", writes_);
    ::testing::Test::RecordProperty("updates", updates_);
    ::testing::Test::RecordProperty("not_done_or_unknown", others_);
  }

 private:
  void increment_by_write(const std::string& name, const std::stop_token& stop) {
    OwnCounter counter(name);
    const Commands increment{{"INCR", name}, {"DEL", name + ":list"}, {"RPUSH", name + ":list", "item"}};
    for (bool is_last = false; !is_last;) {
      const auto lease = client_.try_acquire("lock:" + name, options_);
      if (!lease) continue;
      const Result<Replies> stored = client_.read(*lease, {{"GET", name}});
      if (!stored.has_value()) continue;
      counter.on_read(stored.value()[0]);
      is_last = stop.stop_requested();
      while (!stop.stop_requested() && counter.on_result(client_.write(*lease, increment))) keep_pace(++writes_);
      if (!stop.stop_requested()) ++others_;
    }
  }

  void increment_by_update(const std::string& name, const std::stop_token& stop) {
    OwnCounter counter(name);
    bool is_last = false;
    const auto decide = [&](const Replies& old) -> Commands {
      counter.on_read(old[0]);
      is_last = stop.stop_requested();
      if (is_last) return {};
      return {{"INCR", name}, {"SET", "{a}shared", old[1].integer_or(0) + 1}};
    };
    for (;;) {
      const auto result = client_.update("lock:{a}shared", {{"GET", name}, {"GET", "{a}shared"}}, decide, options_);
      if (is_last) return;
      ++(counter.on_result(result) ? updates_ : others_);
    }
  }

  // Many faults outlast the op_timeout, so that requests are repeated.
  const LeaseOptions options_{.ttl = 3s, .wait = 5s, .op_timeout = 50ms};
  const Client client_;
  std::atomic<int> writes_{0}, updates_{0}, others_{0};
  std::vector<std::jthread> threads_;
};

class ExactlyOnce : public ::testing::Test {
 protected:
  // There is one proxy for each server, through which `client` connects. `disturb` is called after each fault. Returns
  // how many increments were made by if_held.
  int run(const Client& client, const std::vector<FaultProxy*>& proxies, const std::function<void()>& disturb) {
    const auto lease = client.acquire("lock:{a}", {.ttl = 1h, .op_timeout = 20s});
    Incrementers incrementers(client);
    std::vector<std::jthread> senders;
    senders.reserve(2);
    for (int i = 0; i < 2; ++i)
      senders.emplace_back([&](const std::stop_token& stop) { send_increments(lease, proxies, incrementers, stop); });

    std::mt19937 random(1);
    const char* const wanted = std::getenv("REDLEASE_INCREMENTS");
    const int increments = wanted ? std::stoi(wanted) : 5'000;
    for (int faults = 0; faults < 20 || std::min(begun_.load(), incrementers.least()) < increments; ++faults) {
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
      RecordProperty("faults", faults + 1);
    }
    senders.clear();
    incrementers.check();
    EXPECT_GT(unanswered_, 0);
    RecordProperty("unanswered", unanswered_);
    return begun_;
  }

 private:
  void send_increments(const Guard& lease, const std::vector<FaultProxy*>& proxies, const Incrementers& others,
                       const std::stop_token& stop) {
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
          EXPECT_EQ(reply.kind, RawReply::Kind::array) << reply.text;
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
      others.keep_pace(++begun_);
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
  const int increments = run(Client(proxy.url()), {&proxy}, [] {});
  EXPECT_EQ(RawClient(server.url()).get("{a}count"), std::to_string(increments));
}

TEST_F(ExactlyOnce, AtAClusterThatIsResharded) {
  TestCluster cluster(3, /*replicas=*/false, nullptr, {}, /*proxied=*/true);
  std::size_t owner = cluster.owner("a");
  // Nothing is written during a move, which takes longer as the records add up. So the writers get twice its time.
  Deadline next_move = Deadline::min();
  int moves = 0;
  const auto move_slot = [&] {
    if (LeaseClock::now() < next_move) return;
    const Stopwatch watch;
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
    next_move = LeaseClock::now() + 2 * watch.elapsed();
    RecordProperty("moves", ++moves);
  };
  const int increments =
      run(Client(cluster.url()), {&cluster.proxy(0), &cluster.proxy(1), &cluster.proxy(2)}, move_slot);
  EXPECT_EQ(RawClient(cluster.node(owner).url()).get("{a}count"), std::to_string(increments));
}

// The replica lags, so a write that the primary alone had confirmed would be lost.
TEST_F(ExactlyOnce, FailoverLosesNoConfirmedWrite) {
  SentinelGroup group(2, {}, /*proxied=*/true);
  Incrementers incrementers(Client(group.url(), {.acks = 2}));
  ASSERT_TRUE(eventually([&] { return incrementers.least() >= 100; }, 60s));
  const std::size_t former = group.primary();
  group.proxy(former).delay(5ms);
  const int before = incrementers.least();
  ASSERT_TRUE(eventually([&] { return incrementers.least() >= before + 3; }, 60s));
  group.server(former).kill();
  group.proxy(former).heal();
  ASSERT_TRUE(eventually([&] { return group.primary() != former; }, 60s));
  group.server(former).restart();
  const int after = incrementers.least();
  ASSERT_TRUE(eventually([&] { return incrementers.least() >= after + 100; }, 120s));
  incrementers.check();
}

}  // namespace
}  // namespace redlease
