// Tests waiters that compete in real threads and processes, in real time and at a real server.
#include "framework/process/children.hpp"
#include "framework/process/resources.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/safety/aof_history.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/test_kit.hpp"
#include "integration/waiting/waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueThreads : public QueueFaults {
 protected:
  QueueThreads() : QueueFaults(aof_config()) {}
  const LeaseOptions patient{wait_options(60s, 60s, 20s)};
};

TEST_F(QueueThreads, MutualExclusionSurvivesCutsStopsForeignLocksAndQueueLoss) {
  Client one(server.unix_url(), {.name = "one"}), two(server.url(), {.name = "two"});
  const auto history = [&] { return check_history(read_history(server.dir()), key); };
  const auto has_seen_all = [](const History& seen) { return seen.handed_over >= 100 && seen.released > 0; };
  raw.command({"SET", key, "foreign", "PX", "50"});
  WorkerThreads workers(8, [&](int index) {
    LeaseOptions options = wait_options(500ms, index == 6 ? 25ms : 400ms);
    if (index == 7) options.min_hold = 30ms;
    std::stop_source source;
    const auto waiter = start_waiter(index % 2 == 0 ? one : two, options, source.get_token());
    if (index < 2 && waiter.wait_for(3ms) == std::future_status::timeout) source.request_stop();
  });
  for (int round = 0; round < 30 || (round < 1'000 && !has_seen_all(history())); ++round) {
    std::this_thread::sleep_for(50ms);
    raw.command({"SET", key, "foreign", "NX", "PX", "5"});
    kill_named(round % 2 == 0 ? "one" : "two", round % 3 == 0 ? "normal" : "pubsub");
    if (round % 10 == 9) raw.del(queue_key_of(key));
  }
  workers.end();
  EXPECT_EQ(history().violations, std::vector<std::string>{});
  EXPECT_TRUE(has_seen_all(history()));
}

// If the waiters were not notified, each turn would have to wait for a heartbeat, which takes seconds.
TEST_F(QueueThreads, WaitersTakeTurnsByNotificationOverTls) {
  const TlsRedisServer tls;
  Client secure(tls.url(), tls.options());
  work_time = 2ms;
  const WorkerThreads workers(6, [&](int) { EXPECT_EQ(take_turn(secure, patient).outcome, AcquireOutcome::acquired); });
  EXPECT_TRUE(eventually([&] { return workers.minimum() >= 20; }, 20s));
}

TEST_F(QueueThreads, ManyNamesLeakNoChannelMemoryOrDescriptor) {
  constexpr int worker_count = 4, names = sanitized ? 400 : 2'500;
  std::atomic<int> failed{0};
  const auto go_through = [&](int from, int to) {
    std::vector<std::jthread> workers;
    for (int i = 0; i < worker_count; ++i) {
      workers.emplace_back([&, from, to] {
        for (int name = from; name < to; ++name) {
          auto lease = client.try_acquire<Lease>("fresh:" + std::to_string(name), patient).lease();
          lease ? void(lease->release()) : void(++failed);
        }
      });
    }
  };
  const auto settle = [&] {
    EXPECT_TRUE(eventually([&] { return channels() == 0; }, 20s)) << channels() << " channels";
  };
  go_through(0, names / 5);
  settle();
  [[maybe_unused]] const long resident = resident_kib();
  const auto open = count_entries("/proc/self/fd");
  go_through(names / 5, names);
  settle();
  EXPECT_EQ(failed, 0);
#ifndef REDLEASE_SANITIZED
  EXPECT_LE(resident_kib(), resident + 2'048);
#endif
  EXPECT_LE(count_entries("/proc/self/fd"), open + worker_count) << "more than one connection for each thread";
  int leases = 0, eternal = 0;
  for (const std::string& left : raw.keys()) {
    leases += !left.ends_with("lease:meta");
    eternal += raw.pttl(left) == -1;
  }
  EXPECT_EQ(leases, 0) << "keys other than fences";
  EXPECT_EQ(eternal, 0) << "without an expiry";
}

#ifndef REDLEASE_THREAD_SANITIZED  // ThreadSanitizer allows no new threads after a multithreaded process forks.
TEST_F(QueueThreads, ForkDuringWaitKeepsParentWaitingAndResetsChild) {
  Lease lease = hold();
  auto waiter = enqueue(client, patient);
  Children child(1, [&](int) { lease_of(client.try_acquire<Lease>(key, patient)).release(); });
  ASSERT_TRUE(await_queued(2));
  EXPECT_EQ(channels(), 2U);
  EXPECT_EQ(std::ranges::count(raw.command({"CLIENT", "LIST", "TYPE", "pubsub"}).text, '\n'), 2)
      << "one for each process";
  lease.release();
  const std::uint64_t fence = expect_served(waiter, deadline_in(20s));
  EXPECT_EQ(child.wait(), std::vector<int>{0});
  EXPECT_GT(std::stoull(raw.get(meta_key_of(key)).value().substr(3)), fence) << "the child came first";
  expect_nothing_left(20s);
}
#endif

}  // namespace
}  // namespace redlease
