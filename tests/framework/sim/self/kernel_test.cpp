// Tests the simulated operating system: its scheduler, its hosts and their clocks, and its network.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <future>
#include <latch>
#include <mutex>
#include <redlease/redlease.hpp>
#include <redlease/testing/fault_proxy.hpp>
#include <redlease/testing/redis_server.hpp>

#include "framework/servers/raw_client.hpp"
#include "framework/sim/kernel/network.hpp"
#include "framework/stopwatch.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using sim::Host;
using std::this_thread::sleep_for;

// SeedDeterminesHistory runs this test in new processes and compares their output. Memory addresses differ between
// processes, so that also shows that addresses do not affect a run.
TEST(SimKernel, DISABLED_PrintsHistory) {
  const RedisServer server;
  const FaultProxy proxy(server.url());
  std::vector<std::jthread> workers;
  for (int worker = 0; worker < 4; ++worker) {
    workers.emplace_back([&, worker] {
      Client client(proxy.url());
      for (int round = 0; round < 5; ++round) {
        const LeaseGuard guard(client, "key", {.ttl = 1s, .wait = forever});
        fmt::print("grant {} {} {}\n", worker, sim::now().count(), guard.token().str());
        sleep_for(1s);
      }
    });
  }
}

std::string history_with_seed(int seed) {
  const std::string command = fmt::format(
      "REDLEASE_SIM_SEED={} '{}' --gtest_also_run_disabled_tests --gtest_filter='*PrintsHistory' | grep ^grant", seed,
      std::filesystem::read_symlink("/proc/self/exe").string());
  std::FILE* const output = ::popen(command.c_str(), "r");
  std::string text(1 << 16, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), output));
  ::pclose(output);
  return text;
}

TEST(SimKernel, SeedDeterminesHistory) {
  const std::string history = history_with_seed(7);
  EXPECT_EQ(std::ranges::count(history, '\n'), 20);
  EXPECT_EQ(history_with_seed(7), history);
  EXPECT_NE(history_with_seed(8), history);
}

TEST(SimKernel, WaitsAndSpinLoopsTakeVirtualTime) {
  const Stopwatch watch;
  auto sleeper = std::async(std::launch::async, [] { sleep_for(2h); });
  EXPECT_EQ(sleeper.wait_for(1h), std::future_status::timeout);
  EXPECT_EQ(watch.elapsed_ms(), 1h);
  sleeper.get();
  EXPECT_EQ(watch.elapsed_ms(), 2h);
  while (watch.elapsed_ms() == 2h) continue;
}

TEST(SimKernel, PreemptionExposesRaceAndMutexPreventsIt) {
  std::mutex mutex;
  int unguarded = 0, guarded = 0;
  const auto increment = [](int& counter) {
    const int before = counter;
    (void)LeaseClock::now();
    counter = before + 1;
  };
  const auto work = [&] {
    for (int i = 0; i < 1'000; ++i) {
      increment(unguarded);
      const std::scoped_lock lock(mutex);
      increment(guarded);
    }
  };
  {
    const std::jthread one(work), other(work);
  }
  EXPECT_LT(unguarded, 2'000);
  EXPECT_EQ(guarded, 2'000);
}

TEST(SimKernel, EachThreadHasItsOwnExceptionAndErrno) {
  const auto work = [](int number) {
    try {
      throw auto(number);
    } catch (int) {
      const auto own = std::current_exception();
      errno = number;
      sleep_for(number * 1s);
      EXPECT_EQ(errno, number);
      EXPECT_TRUE(std::current_exception() == own);
    }
  };
  const std::jthread one(work, 1);
  sleep_for(1ms);
  work(2);
}

TEST(SimKernel, DeadlockIsReported) { EXPECT_DEATH(std::latch(1).wait(), "deadlock.*main.*futex"); }

TEST(SimKernel, PriorityOfTheRealThreadIsHidden) { EXPECT_EQ(::syscall(SYS_sched_getscheduler, 0), -1); }

TEST(SimKernel, HostHasOwnClocks) {
  Host& host = Host::add("10.0.0.1");
  host.set_clock_rate(2);
  host.step_wall_clock(1h);
  const Stopwatch watch;
  std::chrono::system_clock::time_point there;
  host.spawn([&] {
        sleep_for(10s);
        there = std::chrono::system_clock::now();
      })
      .join();
  EXPECT_EQ(watch.elapsed_ms(), 5s);
  EXPECT_EQ(std::chrono::round<Millis>(there - std::chrono::system_clock::now()), 1h + 5s);
}

TEST(SimKernel, PauseDefersThreadsAndTimersAndKillEndsThem) {
  Host& host = Host::add("10.0.0.1");
  int ticks = 0;
  const std::jthread ticker = host.spawn([&] {
    for (;; sleep_for(1s)) ++ticks;
  });
  for (const auto delay : {1s, 15s}) host.after(delay, [&] { ticks += 100; });
  host.pause();
  sleep_for(10s);
  EXPECT_EQ(ticks, 0);
  host.resume();
  sleep_for(1'500ms);
  EXPECT_EQ(ticks, 102);
  host.kill();
  sleep_for(10s);
  EXPECT_EQ(ticks, 102);
}

TEST(SimKernel, KilledHostDoesNotKeepMutexOfOtherHosts) {
  Host& host = Host::add("10.0.0.1");
  std::mutex mutex;
  const std::jthread holder = host.spawn([&] {
    mutex.lock();
    host.kill();
    mutex.unlock();
    ADD_FAILURE() << "it runs on";
  });
  sleep_for(1s);
  const std::scoped_lock lock(mutex);
}

// Provides an echo server on a host with a latency of 5 ms in each direction.
class SimNetwork : public ::testing::Test {
 protected:
  SimNetwork() {
    server.latency = 5ms;
    sim::listen(server, 6379, [this](const std::shared_ptr<sim::Socket>& socket) {
      socket->on_bytes = [this, socket](std::string_view bytes) {
        received += bytes;
        socket->send(bytes);
      };
    });
  }
  void TearDown() override { server.kill(); }

  const std::string url{"redis://10.0.1.1"};
  Host& server{Host::add("10.0.1.1")};
  std::string received;
};

TEST_F(SimNetwork, LookupConnectAndRoundTripTakeTheirTime) {
  sim::dns("echo") = {server.ip, 1s};
  const Stopwatch watch;
  EXPECT_EQ(RawClient(std::string("redis://echo")).command({"hello"}).elements.at(0).text, "hello");
  EXPECT_EQ(watch.elapsed_ms(), 1'020ms);
}

TEST_F(SimNetwork, ConnectIsRefusedOrUnanswered) {
  EXPECT_EQ(Client(url + ":1").ping().error().code, Errc::connect_failed);
  EXPECT_EQ(Client("redis://10.9.9.9").ping().error().code, Errc::timed_out);
}

TEST_F(SimNetwork, PartitionDelaysBytesEvenPastClose) {
  {
    RawClient client(url);
    sim::block(Host::current(), server);
    EXPECT_THROW(client.command({"late"}), std::runtime_error);
  }
  EXPECT_EQ(received, "");
  sim::unblock(Host::current(), server);
  sleep_for(1s);
  EXPECT_EQ(received, raw_command({"late"}));
  EXPECT_TRUE(sim::connections(server).empty());
}

TEST_F(SimNetwork, CutDeliversExactPrefix) {
  for (const auto how : {sim::Socket::Cut::close, sim::Socket::Cut::reset, sim::Socket::Cut::silence}) {
    RawClient client(url);
    sim::connections(Host::current()).back()->cut(how, 5);
    const Stopwatch watch;
    client.send({"hello"});
    EXPECT_THROW(client.receive(1h), std::runtime_error);
    EXPECT_EQ(watch.elapsed_ms(), how == sim::Socket::Cut::silence ? 1min + 5ms : 5ms);
    sleep_for(1ms);
    EXPECT_EQ(std::exchange(received, ""), "*1\r\n$");
  }
}

TEST_F(SimNetwork, PowerFailureIsNoticedAtNextSend) {
  RawClient client(url);
  server.kill(Host::Peers::unaware);
  const Stopwatch watch;
  EXPECT_THROW(client.receive(1s), std::runtime_error);
  EXPECT_THROW(client.command({"hello"}), std::system_error);
  EXPECT_EQ(watch.elapsed_ms(), 1'010ms);
}

}  // namespace
}  // namespace redlease
