// Tests HelperPool, which runs blocking jobs, such as host name lookups, on helper threads.
#include "redlease/detail/io/helper_pool.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

using namespace std::chrono_literals;

class HelperPoolTest : public ::testing::Test {
 protected:
  ~HelperPoolTest() override { pool.join_idle(); }

  // Runs one job and waits for it. Returns the /proc directory of the thread that ran it.
  std::string run_job() {
    const auto thread = std::make_shared<std::atomic<pid_t>>();
    pool.wait(pool.submit([thread] { *thread = ::gettid(); }), deadline_in(20s));
    EXPECT_NE(*thread, 0) << "the job has not run";
    return "/proc/self/task/" + std::to_string(*thread);
  }
  // Submits a job that blocks until the test sets `go_on`.
  HelperPool::JobId submit_hung_job() {
    return pool.submit([until = signal] { until.wait(); });
  }

  HelperPool& pool{HelperPool::get()};
  std::promise<void> go_on;
  const std::shared_future<void> signal{go_on.get_future()};
};

TEST_F(HelperPoolTest, HungJobsDelayNoOther) {
  // This leaves one idle thread. The pool must not assign all of the following jobs to that one thread.
  run_job();
  std::set<HelperPool::JobId> hung;
  for (int i = 0; i < 8; ++i) hung.insert(submit_hung_job());
  run_job();
  go_on.set_value();
  for (const auto id : hung) pool.wait(id, deadline_in(20s));
}

TEST_F(HelperPoolTest, IdleThreadIsReused) {
  std::set<std::string> threads;
  for (int i = 0; i < 50; ++i) threads.insert(run_job());
  EXPECT_LE(threads.size(), 2U) << "a second one only if this process stalls for a second";
}

TEST_F(HelperPoolTest, IdleThreadEndsByItselfAndThePoolGoesOn) {
  const std::string thread = run_job();
  EXPECT_TRUE(eventually([&] { return !std::filesystem::exists(thread); }, 20s));
  run_job();
}

TEST_F(HelperPoolTest, JoinIdleEndsIdleThreadsAndDoesNotWaitForHungOnes) {
  std::promise<void> started;
  const auto hung = pool.submit([&started, until = signal] {
    started.set_value();
    until.wait();
  });
  started.get_future().wait();
  // A thread_local object shows whether the idle thread has ended, since it is destroyed before a join returns. /proc
  // would be unreliable, because it may still list a thread that has been joined.
  const auto of_thread = std::make_shared<int>();
  pool.wait(pool.submit([&of_thread] { thread_local const std::shared_ptr<int> copy = of_thread; }), deadline_in(20s));
  pool.join_idle();
  EXPECT_EQ(of_thread.use_count(), 1);
  go_on.set_value();
  pool.wait(hung, deadline_in(20s));
}

TEST_F(HelperPoolTest, WaitEndsAtItsDeadlineOrWhenTheJobIsDestroyed) {
  const auto captured = std::make_shared<int>();
  const auto id = pool.submit([captured, until = signal] { until.wait(); });
  const Deadline deadline = deadline_in(30ms);
  pool.wait(id, deadline);
  EXPECT_GE(LeaseClock::now(), deadline);
  EXPECT_EQ(captured.use_count(), 2);
  go_on.set_value();
  pool.wait(id, Deadline::max());
  EXPECT_EQ(captured.use_count(), 1);
}

}  // namespace
}  // namespace redlease::inline v0
