// Tests what happens to leases in a fork(). The parent keeps all of them. The child holds none, but can go on using the
// Client to acquire its own.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "framework/clients/event_loop.hpp"
#include "framework/process/children.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/process/shared_page.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using testing_support::outcome_of;

constexpr const char* of_the_parent = "it belongs to the parent of this process";

std::string client_id(const Lease& lease) { return lease.token().str().substr(0, 16); }

class ForkedLease : public ::testing::Test {
 protected:
  RedisServer server;
  RawClient raw{server.unix_url()};
  Client client{server.url()};
};

TEST_F(ForkedLease, LeaseIsInertInChildAndUntouchedInParent) {
  Lease lease = acquire(client, "parents");
  LeaseGuard guard(client, "guarded", long_lease);
  Monitor monitor(server.unix_url());
  expect_success_in_child([&] {
    require(!lease.held() && lease.remaining() == Millis(0), "the child holds the lease");
    require(!lease.loss(), "the child has lost what it never had");
    require(lease.renew() == RenewOutcome::lost, "the child renewed");
    require(lease.release() == ReleaseOutcome::not_held, "the child released");
    lease.abandon();
    require(lease.last_error().detail.ends_with(of_the_parent), "the lease says: " + lease.last_error().detail);
    require(!guard.held(), "the child holds the guard's lease");
    try {
      guard.ensure_held();
      require(false, "the child's work goes on");
    } catch (const LeaseLost& lost) {
      require(std::string(lost.what()).find(of_the_parent) != std::string::npos, lost.what());
    }
    require(guard.stop_token().stop_requested(), "the child's work is not asked to stop");
    require(guard.release() == ReleaseOutcome::not_held, "the child released the guard");
    require(guard.last_error().detail.ends_with(of_the_parent), "the guard says: " + guard.last_error().detail);
    {
      const Lease gone = std::move(lease);
    }
    {
      const LeaseGuard gone = std::move(guard);
    }
  });
  EXPECT_TRUE(monitor.lines().empty()) << "the child sent " << monitor.lines()[0].line;
  EXPECT_EQ(raw.get("parents"), lease.token().str());
  EXPECT_EQ(raw.get("guarded"), guard.token().str());
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
  EXPECT_EQ(lease.release(), ReleaseOutcome::released) << lease.last_error().detail;
  guard.ensure_held();
  EXPECT_EQ(guard.release(), ReleaseOutcome::released) << guard.last_error().detail;
}

TEST_F(ForkedLease, ChildGuardCannotTakeOverInheritedLease) {
  Lease lease = acquire(client, "parents");
  expect_success_in_child([&] {
    try {
      const LeaseGuard guard(client, std::move(lease), long_lease);
      require(false, "the child took it over with the inherited Client");
    } catch (const LeaseLost& lost) {
      require(std::string(lost.what()).find(of_the_parent) != std::string::npos, lost.what());
    }
  });
  expect_success_in_child([&] {
    const Client own(server.url());
    try {
      const LeaseGuard guard(own, std::move(lease), long_lease);
      require(false, "the child took it over with a Client of its own");
    } catch (const std::invalid_argument& refusal) {
      require(std::string(refusal.what()).find("another Client's") != std::string::npos, refusal.what());
    }
  });
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << lease.last_error().detail;
}

TEST_F(ForkedLease, LeaseSurvivesChildExitWithStaticDestructors) {
  static std::optional<Client> parents;
  static std::optional<LeaseGuard> held;
  parents.emplace(server.unix_url());
  held.emplace(*parents, "static", long_lease);
  expect_success_in_child([] {
    // This object makes exit() destroy the guard and the Client that the child has inherited. It then calls _exit(),
    // which skips the sanitizers' check for leaks, because a child leaks its parent's state on purpose.
    static const struct Statics {
      ~Statics() {
        held.reset();
        parents.reset();
        ::_exit(0);
      }
    } destroyed_first;
    std::exit(1);
  });
  EXPECT_EQ(raw.get("static"), held->token().str());
  EXPECT_TRUE(held->held());
  EXPECT_EQ(held->release(), ReleaseOutcome::released) << held->last_error().detail;
  held.reset();
  parents.reset();
}

TEST_F(ForkedLease, OnlyParentWithdrawsWhatItHasLeft) {
  if (sanitized) GTEST_SKIP() << "the sanitizers do not support a fork among running threads";
  FaultProxy proxy(server.url());
  std::optional<Client> proxied(proxy.url());
  Lease lease = acquire(*proxied, "doubtful");
  proxy.stall();
  proxy.refuse();
  proxy.cut_all();
  ASSERT_NE(lease.release(), ReleaseOutcome::released);
  const Stopwatch watch;
  expect_success_in_child([&] {
    {
      const Lease gone = std::move(lease);
    }
    proxied.reset();
  });
  EXPECT_LT(watch.elapsed_ms(), *long_lease.op_timeout) << "the child waited for the parent's withdrawal";
  EXPECT_TRUE(raw.exists("doubtful"));
  proxy.heal();
  proxy.refuse(false);
  EXPECT_TRUE(eventually([&] { return !raw.exists("doubtful"); }, Millis(60'000)));
}

TEST_F(ForkedLease, ChildAndGrandchildStartFreshOnSameClient) {
  Lease mine = acquire(client, "parents");
  expect_success_in_child([&] {
    Lease childs = acquire(client, "childs");
    require(client_id(childs) != client_id(mine), "the child goes by its parent's id");
    require(outcome_of(client.try_acquire<Lease>("parents", long_lease)) == AcquireOutcome::busy,
            "the child got the parent's lease");
    const auto statuses = run_children(1, [&](int) {
      require(!mine.held() && !childs.held(), "the grandchild holds what its elders do");
      Lease own = acquire(client, "grandchilds");
      require(client_id(own) != client_id(childs) && client_id(own) != client_id(mine), "the id is an elder's");
      require(own.renew() == RenewOutcome::renewed, "the grandchild cannot renew");
    });
    require(statuses[0] == 0, "the grandchild failed");
    require(childs.renew() == RenewOutcome::renewed && childs.release() == ReleaseOutcome::released,
            "the grandchild disturbed the child: " + childs.last_error().detail);
  });
  EXPECT_FALSE(raw.exists("childs"));
  EXPECT_FALSE(raw.exists("grandchilds")) << "a lease is released when its scope ends, in a grandchild too";
  EXPECT_EQ(mine.release(), ReleaseOutcome::released) << mine.last_error().detail;
}

TEST_F(ForkedLease, ParentsConnectionLivesUntilTheParentClosesItAndNotLonger) {
  const auto connections = [&] { return std::stoi(raw.info("connected_clients")); };
  const int without = connections();
  auto parents = std::make_unique<Client>(server.url());
  ASSERT_EQ(acquire(*parents, "any").release(), ReleaseOutcome::released);
  ASSERT_EQ(connections(), without + 1);
  SharedPage page;
  Children child(1, [&](int) {
    page.counter(0) = 1;
    require(eventually([&] { return page.counter(1) == 1; }, Millis(60'000)), "nobody says that it is over");
  });
  ASSERT_TRUE(eventually([&] { return page.counter(0) == 1; }));
  EXPECT_EQ(acquire(*parents, "any").release(), ReleaseOutcome::released);
  EXPECT_EQ(connections(), without + 1);
  parents.reset();
  EXPECT_TRUE(eventually([&] { return connections() == without; })) << "the child keeps the connection alive";
  page.counter(1) = 1;
  EXPECT_EQ(child.wait(), std::vector<int>{0});
}

TEST_F(ForkedLease, NoDescriptorLeaksThroughExec) {
  // popen(), posix_spawn() and system() may start a process without running the library's fork handlers. Then only the
  // close-on-exec flag keeps our sockets out of that process.
  const auto sockets_after_exec = [] {
    std::FILE* listing = ::popen("ls -l /proc/self/fd | grep -c socket:", "r");
    int count = -1;
    if (listing == nullptr || std::fscanf(listing, "%d", &count) != 1) count = -1;
    if (listing != nullptr) ::pclose(listing);
    return count;
  };
  const int before = sockets_after_exec();
  Lease lease = acquire(client, "parents");
  Client more(server.unix_url());
  Lease another = acquire(more, "another");
  std::size_t ours = 0;
  for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code ignored;
    if (std::filesystem::read_symlink(fd, ignored).string().starts_with("socket:")) ++ours;
  }
  EXPECT_GE(ours, 2U) << "the test looks at nothing";
  EXPECT_EQ(sockets_after_exec(), before);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST_F(ForkedLease, NamedMemoryBackendIsEmptyInTheChild) {
  Client memory("memory:fork-test");
  Lease lease = acquire(memory, "parents");
  expect_success_in_child([&] {
    Client again("memory:fork-test");
    for (Client* one : {&memory, &again}) {
      Lease own = acquire(*one, "parents");
      require(own.release() == ReleaseOutcome::released, "the child's own backend does not work");
    }
  });
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(outcome_of(memory.try_acquire<Lease>("parents", long_lease)), AcquireOutcome::busy);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
}

TEST(ForkAsync, ChildLeavesTheParentsLeaseAndTakesItsOwn) {
  if (sanitized) GTEST_SKIP() << "the sanitizers do not support a fork among running threads";
  const LeaseOptions options{.ttl = long_lease.ttl, .op_timeout = long_lease.op_timeout};
  const RedisServer server;
  std::optional<Client> client(server.url());
  testing_support::AsyncCaller parent(*client);
  std::optional<AsyncGuard> guard = parent.hold("parent", options);
  expect_success_in_child([&] {
    guard.reset();
    parent.leases.reset();
    testing_support::AsyncCaller child(*client);
    require(child.release(child.hold("child", options)) == ReleaseOutcome::released, "not released");
    client.reset();
  });
  EXPECT_EQ(parent.release(*std::move(guard)), ReleaseOutcome::released);
}

}  // namespace
}  // namespace redlease::inline v0
