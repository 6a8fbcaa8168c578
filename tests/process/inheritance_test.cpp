// What the library's descriptors and threads must not inherit from the program.
#include <fcntl.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>

#include "lease/promise_support.hpp"
#include "process/in_child.hpp"
#include "redlease/detail/lease/core.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST(ClosedStandardStreams, NoDescriptorTakesTheirPlace) {
  const RedisServer server;
  expect_well_in_child([&] {
    for (int fd = 0; fd <= STDERR_FILENO; ++fd) ::close(fd);
    Client client(server.url());
    const LeaseGuard guard(client, "job", {.ttl = 3s});
    const Deadline first = guard.deadline();
    require(eventually([&] { return guard.deadline() > first; }, 20s), "not renewed");
    for (int fd = 0; fd <= STDERR_FILENO; ++fd) require(::fcntl(fd, F_GETFD) == -1, "a standard descriptor is in use");
  });
}

pid_t thread_named(const std::string& wanted) {
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    if (name == wanted) return std::stoi(task.path().filename());
  }
  throw std::runtime_error("no thread " + wanted);
}

TEST(ThreadScheduling, RenewalsInheritNeitherProcessorNorPolicyOfTheFirstGuardsThread) {
  const RedisServer server;
  Client client(server.url());
  std::optional<LeaseGuard> guard;
  std::jthread([&] {
    cpu_set_t one{};
    CPU_SET(::sched_getcpu(), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    const sched_param parameters{};
    (void)::sched_setscheduler(0, SCHED_BATCH, &parameters);  // unlike a real-time policy, it needs no privileges
    guard.emplace(client, "job", lasting);
  }).join();

  const pid_t renewals = thread_named("redlease-renew");
  cpu_set_t expected{}, found{};
  ASSERT_EQ(::sched_getaffinity(0, sizeof expected, &expected), 0);
  ASSERT_EQ(::sched_getaffinity(renewals, sizeof found, &found), 0);
  EXPECT_TRUE(CPU_EQUAL(&expected, &found));
  EXPECT_EQ(::sched_getscheduler(renewals), ::sched_getscheduler(0));
}

// A thread of low priority could be preempted while it holds that lock.
TEST(ThreadScheduling, PollingAGuardDoesNotTakeTheLockOfTheRenewals) {
  Client client("memory:");
  const LeaseGuard guard(client, "job", lasting);
  (void)guard.stop_token();
  const std::scoped_lock lock(detail::Core::of(client)->engine.get().renewal_loop);
  std::jthread([&] {
    EXPECT_FALSE(guard.stop_token().stop_requested());
    EXPECT_TRUE(guard.held());
    EXPECT_FALSE(guard.loss());
  }).join();
}

}  // namespace
}  // namespace redlease
