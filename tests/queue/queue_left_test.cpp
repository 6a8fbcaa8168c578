// What is left behind by those who waited.
#include "queue_support.hpp"
#include "support/in_time.hpp"
#include "support/process_memory.hpp"
#include "support/temp_dir.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class QueueLeaks : public QueueFaults {};

constexpr int crowd = sanitized ? 200 : 1'000, names = sanitized ? 400 : 2'500;

TEST_F(QueueLeaks, WaitersLeavingTogetherLeakNoEntryOrChannel) {
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  Client one(server.unix_url()), two(server.unix_url());
  std::stop_source source;
  std::atomic<int> acquired{0};
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < crowd; ++i) {
      threads.emplace_back([&, &client = i % 2 == 0 ? one : two] {
        const AcquireResult result = client.acquire(key, wait_options(30s, 600s), source.get_token());
        if (result.outcome() == AcquireOutcome::acquired) ++acquired;
      });
    }
    ASSERT_TRUE(await_queued(crowd, 30s)) << queued();
    source.request_stop();
  }
  EXPECT_EQ(acquired, 0);
  // The background has its share of them: not all can leave within 25 ms.
  expect_no_queue(8s);
  raw.del(key);
  expect_nothing_left(100ms);
}

TEST_F(QueueLeaks, WaiterGivingUpWhileWritesFailIsNotGrantedLater) {
  Client holder(server.unix_url()), client(server.unix_url());
  for (const bool stopped : {false, true}) {
    Lease held = taken(holder, key);
    std::stop_source source;
    std::optional<AcquireResult> result;
    {
      const std::jthread waiter([&] {
        result = client.acquire(key, wait_options(20s, stopped ? Millis(60s) : Millis(1'500)), source.get_token());
      });
      ASSERT_TRUE(await_queued(1));
      raw.command({"CONFIG", "SET", "min-replicas-to-write", "1"});
      if (stopped) source.request_stop();
    }
    EXPECT_EQ(result->outcome(), AcquireOutcome::unknown) << describe(*result);
    EXPECT_EQ(queued(), 1);
    raw.command({"CONFIG", "SET", "min-replicas-to-write", "0"});
    result.reset();  // withdraws it
    EXPECT_TRUE(eventually([&] { return queued() == 0; }, 6s));
    std::optional<AcquireResult> next;
    Deadline released{}, got{};
    {
      const std::jthread waiter([&] {
        next = client.acquire(key, wait_options(20s, 10s));
        got = LeaseClock::now();
      });
      ASSERT_TRUE(await_queued(1));
      released = LeaseClock::now();
      EXPECT_EQ(held.release(), ReleaseOutcome::released);
    }
    ASSERT_EQ(next->outcome(), AcquireOutcome::acquired) << describe(*next);
    EXPECT_IN_TIME(got - released, 1s);
  }
}

TEST_F(QueueLeaks, TimedOutWaitersLeakNoEntryOrChannel) {
  raw.command({"SET", key, "0123456789abcdef.0123456789abcdef0123456789abcdef", "PX", "600000"});
  Client one(server.unix_url()), two(server.unix_url());
  std::atomic<int> acquired{0};
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < crowd / 2; ++i) {
      threads.emplace_back([&, &client = i % 2 == 0 ? one : two] {
        const AcquireResult result = client.acquire(key, wait_options(30s, 2s));
        if (result.outcome() == AcquireOutcome::acquired) ++acquired;
      });
    }
  }
  EXPECT_EQ(acquired, 0);
  expect_no_queue(8s);
  raw.del(key);
  expect_nothing_left(100ms);
}

TEST_F(QueueLeaks, TenThousandNamesLeakNoChannelMemoryOrDescriptor) {
  constexpr int crew_size = 4;
  Client client(server.unix_url());
  std::atomic<int> failed{0};
  const auto go_through = [&](int from, int to) {
    std::vector<std::jthread> crew;
    for (int i = 0; i < crew_size; ++i) {
      crew.emplace_back([&, from, to] {
        for (int name = from; name < to; ++name) {
          auto lease = client.acquire("fresh:" + std::to_string(name), wait_options(30s, 30s)).lease();
          lease ? void(lease->release()) : void(++failed);
        }
      });
    }
  };
  const auto settle = [&] {
    EXPECT_TRUE(eventually([&] { return channels() == 0; }, 1'500ms)) << channels() << " channels";
  };
  go_through(0, names / 5);
  settle();
  [[maybe_unused]] const long resident = resident_kib();
  const auto open = entries("/proc/self/fd");
  go_through(names / 5, names);
  settle();
  EXPECT_EQ(failed, 0);
#ifndef REDLEASE_SANITIZED
  EXPECT_LE(resident_kib(), resident + 2'048);
#endif
  EXPECT_LE(entries("/proc/self/fd"), open + crew_size) << "more than one connection for each thread";
  int leases = 0, eternal = 0;
  for (const std::string& left : raw.keys()) {
    leases += !left.ends_with("lease:meta");
    eternal += raw.pttl(left) == -1;
  }
  EXPECT_EQ(leases, 0) << "keys other than fences";
  EXPECT_EQ(eternal, 0) << "without an expiry";
}

}  // namespace
}  // namespace redlease
