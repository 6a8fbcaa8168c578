#pragma once
// Provides the fixture and helpers for tests that run waiting Clients in threads, usually while faults are injected.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/client_list.hpp"

namespace redlease::testing_support {

// The longest delay that the tests still count as immediate. It can be this short because they run in virtual time.
inline constexpr Millis at_once{10};

inline LeaseOptions wait_options(Millis ttl, Millis wait, std::optional<Millis> op_timeout = {}) {
  return {.ttl = ttl, .wait = wait, .op_timeout = op_timeout};
}

inline Millis since(Deadline begun) { return std::chrono::duration_cast<Millis>(LeaseClock::now() - begun); }

// Starts `count` threads, each of which calls `turn` with its index again and again, until end() is called or this
// object is destroyed. minimum() and maximum() return the fewest and the most turns that a thread has completed.
class WorkerThreads {
 public:
  using Turn = std::function<void(int index)>;

  WorkerThreads(int count, const Turn& turn) : turns_(static_cast<std::size_t>(count)) {
    for (int index = 0; index < count; ++index) {
      threads_.emplace_back([this, index, turn] {
        while (!over_) {
          turn(index);
          ++turns_[static_cast<std::size_t>(index)];
        }
      });
    }
  }
  ~WorkerThreads() { end(); }
  WorkerThreads(const WorkerThreads&) = delete;
  WorkerThreads& operator=(const WorkerThreads&) = delete;

  void end() {
    over_ = true;
    threads_.clear();
  }
  int minimum() const { return *std::min_element(turns_.begin(), turns_.end()); }
  int maximum() const { return *std::max_element(turns_.begin(), turns_.end()); }

 private:
  std::atomic<bool> over_{false};
  std::vector<std::atomic<int>> turns_;
  std::vector<std::jthread> threads_;
};

struct WaitResult {
  AcquireOutcome outcome{};
  Deadline at{};
  bool cancelled{false};
  std::uint64_t fence{0};
};

// A fixture with a server of its own. It has helpers that start waiters, check that they get the lease in time and one
// at a time, and check that they leave nothing behind on the server.
class QueueFaults : public ::testing::Test {
 protected:
  using Waiters = std::vector<std::future<WaitResult>>;

  explicit QueueFaults(std::vector<std::string> config = {}) : server(std::move(config)) {}

  // Simulates work under the lease, and checks that no two holders overlap and that fences grow. The work counts as
  // protected only until `deadline`. Pass the fence 0 for another library's lock, which has none.
  void critical_section(Deadline deadline, std::uint64_t fence, LeaseClock::duration work) {
    std::unique_lock lock(mutex_);
    const Deadline now = LeaseClock::now();
    if (now >= deadline) return;
    EXPECT_LE(held_until_, now) << "two holders at once";
    EXPECT_TRUE(fence == 0 || fence > last_fence_) << "a fence did not grow";
    last_fence_ = std::max(last_fence_, fence);
    held_until_ = std::min(deadline, now + work);
    lock.unlock();
    std::this_thread::sleep_for(work);
  }

  // Waits for the lease, works, and releases it.
  WaitResult take_turn(const Client& of, const LeaseOptions& options = long_wait, std::stop_token stop = {}) {
    auto result = of.try_acquire<Lease>(key, options, std::move(stop));
    WaitResult end{result.outcome(), LeaseClock::now()};
    if (const auto* unavailable = result.unavailable()) end.cancelled = unavailable->error.code == Errc::cancelled;
    if (const auto lease = std::move(result).lease()) {
      end.fence = fence_of(*lease);
      critical_section(lease->deadline(), end.fence, work_time);
    }
    return end;
  }
  std::future<WaitResult> start_waiter(const Client& of, const LeaseOptions& options = long_wait,
                                       std::stop_token stop = {}) {
    return std::async(std::launch::async, [=, this, &of] { return take_turn(of, options, stop); });
  }
  // Starts a waiter in another thread, and returns once it has joined the queue.
  std::future<WaitResult> enqueue(const Client& of, const LeaseOptions& options = long_wait,
                                  std::stop_token stop = {}) {
    const long long before = queued();
    auto waiter = start_waiter(of, options, std::move(stop));
    EXPECT_TRUE(await_queued(before + 1));
    return waiter;
  }
  Waiters enqueue_many(std::size_t count, const Client& of, const LeaseOptions& options = long_wait) {
    Waiters waiters(count);
    for (auto& waiter : waiters) waiter = enqueue(of, options);
    return waiters;
  }

  // Expects the waiter to get the lease no later than `by`, and returns the fence that it got.
  static std::uint64_t expect_served(std::future<WaitResult>& waiter, Deadline by = deadline_in(at_once)) {
    const WaitResult end = waiter.get();
    EXPECT_EQ(end.outcome, AcquireOutcome::acquired);
    EXPECT_LE(end.at, by) << (end.at - by) / 1ms << " ms late";
    return end.fence;
  }
  static std::vector<std::uint64_t> expect_all_served(Waiters& waiters, Millis limit) {
    const Deadline by = deadline_in(limit);
    std::vector<std::uint64_t> fences;
    for (auto& waiter : waiters) fences.push_back(expect_served(waiter, by));
    return fences;
  }
  static void expect_served_in_order(Waiters& waiters, Millis limit) {
    EXPECT_TRUE(std::ranges::is_sorted(expect_all_served(waiters, limit)));
  }

  // Lets `threads` threads compete for the lease until each has had it `turns` times, and expects every wait to
  // succeed. Meanwhile it calls `fault` every 7 ms.
  void take_turns(const Client& of, int threads, int turns, const std::function<void()>& fault = [] {}) {
    const WorkerThreads workers(threads, [&](int) { EXPECT_EQ(take_turn(of).outcome, AcquireOutcome::acquired); });
    while (workers.minimum() < turns && !HasFailure()) {
      std::this_thread::sleep_for(7ms);
      fault();
    }
  }

  Lease hold() { return acquire_lease(holder, key, with_op_timeout(10s, 10min)); }
  long long queued() { return raw.command({"ZCARD", queue_key_of(key)}).integer; }
  bool await_queued(long long count) {
    return eventually([&] { return queued() == count; }, 10s);
  }
  // Kills the connections with this client name and type ("normal" or "pubsub"), and returns how many there were.
  long long kill_named(const std::string& name, const char* type) {
    return kill_clients(raw, [&](const std::string& line) { return contains(line, " name=" + name + " "); }, {type});
  }
  std::size_t channels() { return raw.command({"PUBSUB", "CHANNELS", "redlease:notify:*"}).elements.size(); }
  // Returns how many waiters in the queue have no subscription, and therefore poll.
  std::ptrdiff_t polling() {
    return std::ranges::count_if(raw.command({"ZRANGE", queue_key_of(key), "0", "-1"}).elements,
                                 [](const RawReply& entry) { return contains(entry.text, " - "); });
  }
  // Creates the user "limited", who may do everything except what the ACL rule forbids, and returns a URL for that
  // user.
  std::string url_with_rule(const std::string& rule) {
    EXPECT_EQ(raw.command({"ACL", "SETUSER", "limited", "on", ">pw", "~*", "&*", "+@all", rule}).text, "OK");
    return "redis://limited:pw@127.0.0.1:" + std::to_string(server.port());
  }

  void expect_nothing_left(Millis limit = 2s) {
    EXPECT_TRUE(eventually([&] { return channels() == 0 && queued() == 0 && !raw.exists(key); }, limit))
        << channels() << " channels, " << queued() << " entries, held by " << raw.get(key).value_or("nobody");
    for (const std::string& left : raw.keys()) EXPECT_NE(raw.pttl(left), -1) << left << " never expires";
  }

  static inline const LeaseOptions long_wait = wait_options(30s, 60s);      // sends a heartbeat every 5 s
  static inline const LeaseOptions fast_heartbeat = wait_options(6s, 60s);  // sends a heartbeat every second

  RedisServer server;
  RawClient raw{server.unix_url()};
  const std::string key{"turn"};
  Client holder{server.unix_url()}, client{server.url()};
  LeaseClock::duration work_time{200us};

 private:
  std::mutex mutex_;
  Deadline held_until_{};
  std::uint64_t last_fence_{0};
};

}  // namespace redlease::testing_support
