// Tests how many threads and descriptors a Client uses, and that it leaves none behind.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include "framework/process/in_child.hpp"
#include "framework/process/resources.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/detail/os/config.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using testing_support::outcome_of;

class Lifetime : public ::testing::Test {
 protected:
  // ThreadSanitizer starts a thread of its own along with the program's first one, so we start one before any test
  // counts threads. We then sleep, because a thread stays listed in /proc for a moment after it was joined.
  static void SetUpTestSuite() {
    std::thread([] {}).join();
    std::this_thread::sleep_for(Millis(50));
  }

  RedisServer server;
  Client client{server.url()};
};

TEST_F(Lifetime, ManualRenewalNeedsNoThreadAndWaitLeavesNone) {
  const auto before = count_entries("/proc/self/task");
  Lease lease = acquire(client, "held");
  LeaseOptions waiting = long_lease;
  waiting.wait = Millis(100);
  EXPECT_NE(outcome_of(client.try_acquire<Lease>("held", waiting)), AcquireOutcome::acquired);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_TRUE(eventually([&] { return count_entries("/proc/self/task") == before; }));
}

TEST_F(Lifetime, GuardsShareThreadsThatEndWithTheLastGuard) {
  const auto before = count_entries("/proc/self/task");
  {
    std::vector<LeaseGuard> guards;
    for (int i = 0; i < 50; ++i) guards.emplace_back(client, "guarded" + std::to_string(i), long_lease);
    // One thread renews. If the loop above is slow, the first early renewal is due, which connects through two more.
    const auto added = count_entries("/proc/self/task") - before;
    EXPECT_GE(added, 1);
    EXPECT_LE(added, 3);
  }
  EXPECT_TRUE(eventually([&] { return count_entries("/proc/self/task") == before; }));
}

TEST_F(Lifetime, FailedCallsLeaveNoDescriptor) {
  const LeaseOptions brisk{.ttl = Millis(600'000), .op_timeout = Millis(20)};
  const auto before = open_file_count();
  {
    Client short_lived(server.url());
    ASSERT_TRUE(eventually([&] { return short_lived.ping().has_value(); }));
    server.pause();
    for (int i = 0; i < 100; ++i) (void)short_lived.try_acquire<Lease>("doubtful", brisk);
    server.resume();
    // The Client keeps a connection that it has replaced until the outstanding replies have arrived, so the number of
    // descriptors takes a moment to fall.
    constexpr int per_loop = REDLEASE_LINUX_CALLS ? 2 : 3;  // a connection, and an eventfd or a pipe
    ASSERT_TRUE(eventually([&] {
      return short_lived.ping().has_value() && open_file_count() <= before + 2L * per_loop;
    })) << open_file_count() - before
        << " descriptors";
  }
  EXPECT_EQ(open_file_count(), before);
}

}  // namespace
}  // namespace redlease::inline v0
