// Tests that the library's descriptors and threads are not affected by the program's setup, such as closed standard
// streams or the CPU affinity and scheduling policy of the calling thread.
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <thread>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/process/in_child.hpp"
#include "redlease/detail/lease/core.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST(ClosedStandardStreams, NoDescriptorTakesTheirPlace) {
  const RedisServer server;
  expect_success_in_child([&] {
    for (int fd = 0; fd <= STDERR_FILENO; ++fd) ::close(fd);
    Client client(server.url());
    const LeaseGuard guard(client, "job", {.ttl = 3s});
    const Deadline first = guard.deadline();
    require(eventually([&] { return guard.deadline() > first; }, 20s), "not renewed");
    // libc opens a file to name each new thread, and that file takes a standard descriptor for a moment.
    for (int fd = 0; fd <= STDERR_FILENO; ++fd) {
      require(eventually([&] { return ::fcntl(fd, F_GETFD) == -1; }, 20s), "a standard descriptor stays in use");
    }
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
  if (::prctl(PR_GET_SECCOMP, 0, 0, 0, 0) > 0) GTEST_SKIP() << "under a seccomp filter, the library changes neither";
  const RedisServer server;
  Client client(server.url());
  std::optional<LeaseGuard> guard;
  std::jthread([&] {
    cpu_set_t one{};
    CPU_SET(::sched_getcpu(), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    const sched_param parameters{};
    // We use SCHED_BATCH because, unlike a real-time policy, it needs no privileges.
    (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &parameters);
    guard.emplace(client, "job", long_lease);
  }).join();

  const pid_t renewals = thread_named("redlease-renew");
  cpu_set_t expected{}, found{};
  ASSERT_EQ(::sched_getaffinity(0, sizeof expected, &expected), 0);
  ASSERT_EQ(::sched_getaffinity(renewals, sizeof found, &found), 0);
  EXPECT_TRUE(CPU_EQUAL(&expected, &found));
  // We make the system call directly, because musl's sched_getscheduler() would return -1 for both threads.
  EXPECT_EQ(::syscall(SYS_sched_getscheduler, renewals), ::syscall(SYS_sched_getscheduler, 0));
}

// Installs a seccomp filter that kills the process if it tries to change a thread's scheduling. systemd does the same
// for a service with SystemCallFilter=~@resources.
void kill_process_on_scheduling_calls() {
  std::vector<sock_filter> rules{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
  for (const int call :
       {SYS_sched_setaffinity, SYS_sched_setattr, SYS_sched_setparam, SYS_sched_setscheduler, SYS_setpriority}) {
    rules.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<std::uint32_t>(call), 0, 1));
    rules.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS));
  }
  rules.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
  const sock_fprog program{static_cast<unsigned short>(rules.size()), rules.data()};
  require(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0, "PR_SET_NO_NEW_PRIVS");
  require(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0, "PR_SET_SECCOMP");
}

TEST(ThreadScheduling, GuardAfterAReniceSurvivesASystemCallFilter) {
  const RedisServer server;
  expect_success_in_child([&] {
    // We change the nice value and the scheduling policy, as renice and chrt would from outside. Changing the policy
    // has an effect even if the test already runs at the highest nice value, 19.
    require(::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + 1) == 0, "setpriority");
    const sched_param parameters{};
    (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &parameters);
    kill_process_on_scheduling_calls();
    Client client(server.url());
    const LeaseGuard guard(client, "job", long_lease);
    require(guard.held(), "not held");
    (void)thread_named("redlease-renew");
  });
}

// If checking a guard took the renewal loop's lock, a thread of low priority could be preempted while it holds the
// lock, and so delay the renewals.
TEST(ThreadScheduling, PollingAGuardDoesNotTakeTheLockOfTheRenewals) {
  Client client("memory:");
  const LeaseGuard guard(client, "job", long_lease);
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
