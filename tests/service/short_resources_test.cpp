// The process has no threads or descriptors left.
#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <latch>
#include <system_error>

#include "renewer_support.hpp"
#include "support/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class NoThreads {
 public:
  NoThreads() {
    ::pthread_getattr_default_np(&attributes_);
    ::pthread_attr_getstacksize(&attributes_, &usual_);
    set_stack_size(~std::size_t{0} / 8 * 7);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;
  ~NoThreads() { set_stack_size(usual_); }

 private:
  void set_stack_size(std::size_t size) {
    ::pthread_attr_setstacksize(&attributes_, size);
    ::pthread_setattr_default_np(&attributes_);
  }
  pthread_attr_t attributes_{};
  std::size_t usual_{0};
};

class ResourceExhaustion : public OnItsOwnServer {
 protected:
  void SetUp() override {
    if (sanitized) GTEST_SKIP() << "sanitizers need descriptors, and set the size of stacks";
  }
  const LeaseOptions options{.ttl = 60s, .wait = 30s, .op_timeout = 10s};
};

TEST_F(ResourceExhaustion, WaitersAreServedIfNoThreadCanBeStarted) {
  Client client(server.unix_url());
  std::latch start(1);
  std::vector<std::jthread> waiters(8);
  for (std::jthread& waiter : waiters) {
    waiter = std::jthread([&] {
      start.wait();
      for (int i = 0; i < 20; ++i) EXPECT_EQ(client.acquire(key, options).outcome(), AcquireOutcome::acquired);
    });
  }
  const NoThreads no_threads;
  start.count_down();
  waiters.clear();
}

TEST_F(ResourceExhaustion, GuardReleasesAndThrowsIfNoThreadCanBeStarted) {
  Client client(server.unix_url());
  const NoThreads no_threads;
  EXPECT_THROW((void)LeaseGuard(client, key, options), std::system_error);
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ResourceExhaustion, LossIsSignalledIfNoDescriptorIsLeft) {
  Client client(server.unix_url());
  ASSERT_TRUE(reachable(client));
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const int lowest_free = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  ::close(lowest_free);
  const rlimit none{static_cast<rlim_t>(lowest_free), usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  LossRecorder loss;
  const LeaseGuard guard = guarded(client, key, {.ttl = 1s, .on_lost = loss.recorder()});
  const Stopped stopped(server);  // else the guard is renewed over the connection that it has
  EXPECT_TRUE(eventually([&] { return loss.times == 1; }));
  EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
}

}  // namespace
}  // namespace redlease
