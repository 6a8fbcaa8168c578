// Tests how the library behaves when the process cannot start another thread or open another descriptor.
#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <latch>
#include <system_error>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/callback_threads.hpp"
#include "framework/process/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// While this object exists, no thread can be started, because the default stack size is far too large to allocate.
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
      for (int i = 0; i < 20; ++i)
        EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, options)), AcquireOutcome::acquired);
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
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ResourceExhaustion, ErrorSaysThatNoThreadCanBeStarted) {
  Client client(server.unix_url());
  const NoThreads no_threads;
  try {
    (void)LeaseGuard(client, key, options);
    ADD_FAILURE() << "the guard was created";
  } catch (const std::system_error& error) {
    EXPECT_EQ(error.code(), std::errc::resource_unavailable_try_again);
    EXPECT_TRUE(contains(error.what(), "could not start the thread redlease-renew")) << error.what();
  }
}

// The library keeps one thread ready for on_lost callbacks. The first callback blocks that thread, so the second has to
// wait until another thread can be started.
TEST_F(ResourceExhaustion, OnLostIsDeferredUntilThreadCanStart) {
  PolledClock clock;
  Client client("memory:", {.clock = &clock});
  std::atomic<int> losses{0}, misplaced{0};
  std::atomic<bool> busy{false}, resume{false};
  const auto take_long = [&](LossCause) {
    busy = true;
    EXPECT_TRUE(eventually([&] { return resume.load(); }));
  };
  const auto count = [&](LossCause) {
    misplaced += on_renewal_thread();
    ++losses;
  };
  const LeaseGuard first(client, "first", {.ttl = 5s, .renew = false, .on_lost = take_long});
  const LeaseGuard second(client, "second", {.ttl = 10s, .renew = false, .on_lost = count});
  {
    const NoThreads no_threads;
    clock.advance(5s);
    ASSERT_TRUE(eventually([&] { return busy.load(); }));
    clock.advance(5s);
    sleep_for(50ms);
    EXPECT_EQ(losses, 0);
  }
  EXPECT_TRUE(eventually([&] { return losses == 1; }));
  EXPECT_EQ(misplaced, 0);
  resume = true;
}

TEST_F(ResourceExhaustion, AllCallbacksRunIfNoFurtherThreadCanBeStarted) {
  PolledClock clock;
  Client client("memory:", {.clock = &clock});
  std::atomic<int> losses{0};
  const auto block_briefly = [&](LossCause) {
    sleep_for(2ms);
    ++losses;
  };
  const LeaseOptions watched{.ttl = 5s, .renew = false, .on_lost = block_briefly};
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 100; ++i) guards.push_back(client.acquire(std::to_string(i), watched));
  const NoThreads no_threads;
  clock.advance(5s);
  EXPECT_TRUE(eventually([&] { return losses == 100; }));
}

TEST_F(ResourceExhaustion, AsyncAcquireThrowsAndSendsNothingIfNoThreadCanBeStarted) {
  AsyncCaller caller{Client(server.unix_url())};
  const NoThreads no_threads;
  EXPECT_THROW((void)caller.acquire(key, {}), std::system_error);
  EXPECT_FALSE(caller.loop.has_work());
  EXPECT_FALSE(raw.exists(meta_key_of(key)));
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
  const LeaseGuard guard = acquire_guard(client, key, {.ttl = 1s, .on_lost = loss.recorder()});
  // We pause the server, since the guard could otherwise be renewed over a connection that is already open.
  const ServerPause stopped(server);
  EXPECT_TRUE(eventually([&] { return loss.times == 1; }));
  EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
}

}  // namespace
}  // namespace redlease
