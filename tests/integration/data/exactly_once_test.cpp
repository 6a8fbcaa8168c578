// Threads increment counters by write and by both kinds of update, while connections stall and are cut, and while a
// cluster moves the slot or a primary is replaced. Each increment must count exactly once, and each result must agree
// with the server's data. A run lasts for 20 faults and 5,000 increments each way, or as many as REDLEASE_INCREMENTS
// says.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <functional>
#include <optional>
#include <random>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "data_fixture.hpp"
#include "framework/clients/event_loop.hpp"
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
  // Many faults outlast the default op_timeout, so that requests are repeated.
  explicit Incrementers(const Client& client, Millis op_timeout = 50ms)
      : options_{.ttl = 3s, .wait = 5s, .op_timeout = op_timeout}, client_(client) {
    for (const char* const name : {"{a}write:1", "{a}write:2"})
      threads_.emplace_back([this, name](const std::stop_token& stop) { increment_by_write(name, stop); });
    for (const char* const name : {"{a}update:1", "{a}update:2"})
      threads_.emplace_back([this, name](const std::stop_token& stop) { increment_by_update(name, stop); });
    threads_.emplace_back([this](const std::stop_token& stop) { increment_asynchronously(stop); });
  }

  int least() const { return std::min({writes_.load(), updates_.load(), async_updates_.load()}); }
  // Updates are the slowest. The other threads would otherwise take the processors.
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
    ::testing::Test::RecordProperty("async_updates", async_updates_);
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

  // Each counter has one update in flight at a time, and some are cancelled at a random step.
  void increment_asynchronously(const std::stop_token& stop) {
    struct Lane {
      OwnCounter counter;
      std::stop_source cancel{};
      bool is_compared{false};
    };
    AsyncCaller caller(client_);
    std::vector<Lane> lanes;
    for (const char* const name : {"{a}async:1", "{a}async:2", "{a}async:3", "{a}async:4"})
      lanes.push_back({OwnCounter(name)});
    std::size_t running = lanes.size();
    const std::function<void(Lane&)> start = [&](Lane& lane) {
      const auto decide = [&](const Replies& old) -> Commands {
        lane.counter.on_read(old[0]);
        lane.is_compared = stop.stop_requested();
        return lane.is_compared ? Commands() : Commands{{"INCR", lane.counter.key}};
      };
      const auto on_result = [&](const std::exception_ptr& exception, const Result<Replies>& result) {
        EXPECT_FALSE(exception);
        if (lane.is_compared) {
          --running;
          return;
        }
        ++(lane.counter.on_result(result) ? async_updates_ : others_);
        start(lane);
      };
      lane.cancel = {};
      caller.leases->update("lock:" + lane.counter.key, {{"GET", lane.counter.key}}, decide, options_,
                            lane.cancel.get_token(), on_result);
    };
    for (Lane& lane : lanes) start(lane);
    std::mt19937 random(1);
    while (running > 0) {
      if (random() % 200 == 0) lanes[random() % lanes.size()].cancel.request_stop();
      if (!stop.stop_requested()) keep_pace(async_updates_);
      caller.loop.run_one();
    }
  }

  const LeaseOptions options_;
  const Client client_;
  std::atomic<int> writes_{0}, updates_{0}, async_updates_{0}, others_{0};
  std::vector<std::jthread> threads_;
};

class ExactlyOnce : public ::testing::Test {
 protected:
  static int wanted_increments() {
    const char* const wanted = std::getenv("REDLEASE_INCREMENTS");
    return wanted != nullptr ? std::stoi(wanted) : 5'000;
  }
  // There is one proxy for each server. `go_on` is called after each fault, of which there are at least 20.
  static void cause_faults(const std::vector<FaultProxy*>& proxies, Millis max_pause,
                           const std::function<bool()>& go_on) {
    std::mt19937 random(1);
    for (int faults = 1;; ++faults) {
      std::this_thread::sleep_for(max_pause / 9 + Millis(random() % static_cast<unsigned>(max_pause.count())));
      const auto fault = random() % 3;
      for (FaultProxy* const proxy : proxies) {
        if (fault == 0) proxy->cut_all();
        if (fault == 1) proxy->stall();
        if (fault == 2) proxy->withhold_replies();
      }
      std::this_thread::sleep_for(Millis(random() % 150));
      for (FaultProxy* const proxy : proxies) proxy->heal();
      RecordProperty("faults", faults);
      if (!go_on() && faults >= 20) return;
    }
  }
  static void run(const Client& client, const std::vector<FaultProxy*>& proxies, const std::function<void()>& disturb) {
    Incrementers incrementers(client);
    cause_faults(proxies, 800ms, [&] {
      disturb();
      return incrementers.least() < wanted_increments();
    });
    incrementers.check();
  }
};

TEST_F(ExactlyOnce, AtOneServer) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  run(Client(proxy.url()), {&proxy}, [] {});
}

TEST_F(ExactlyOnce, PoppedItemsOfAnySizeArrive) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  const Client client(proxy.url());
  int popped = 0;
  std::jthread consumer([&](const std::stop_token& stop) {
    RawClient data(server.url());
    const auto pop = [](const Replies&) -> Commands { return {{"LPOP", "jobs"}}; };
    for (std::size_t size = 100; !stop.stop_requested(); size = size < 1'000'000 ? size * 10 : 100) {
      const std::string job = std::to_string(popped) + std::string(size, 'a');
      data.command({"RPUSH", "jobs", job});
      Result<Replies> result = Replies();
      do {
        result = client.update("lock", {{"LLEN", "jobs"}}, pop, {.wait = 30s, .op_timeout = 50ms});
      } while (!result.has_value() && !result.error().is_final());
      ASSERT_TRUE(result.has_value()) << result.error().detail;
      ASSERT_TRUE(result.value() == Replies{job}) << size;
      ++popped;
    }
  });
  cause_faults({&proxy}, 100ms, [] { return false; });
  consumer = {};
  EXPECT_GT(popped, 5);
  RecordProperty("popped", popped);
}

TEST_F(ExactlyOnce, AtAClusterThatIsResharded) {
  TestCluster cluster(3, /*replicas=*/false, nullptr, {}, /*proxied=*/true);
  std::size_t owner = cluster.owner("a");
  // Nothing is written during a move, so the writers get twice its time.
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
  run(Client(cluster.url()), {&cluster.proxy(0), &cluster.proxy(1), &cluster.proxy(2)}, move_slot);
}

// The replica lags, so a write that the primary alone had confirmed would be lost.
TEST_F(ExactlyOnce, FailoverLosesNoConfirmedWrite) {
  SentinelGroup group(2, {}, /*proxied=*/true);
  // On a busy machine, two replicas seldom confirm within the default op_timeout.
  Incrementers incrementers(Client(group.url(), {.acks = 2}), /*op_timeout=*/1s);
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
