// Tests how the library behaves towards the process that uses it. exit() releases the leases of static guards, signals
// break no calls, SIGPIPE is never raised, and nothing is written to stdout or stderr.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <thread>

#include "framework/process/in_child.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using testing_support::outcome_of;

class ProcessEnd : public ::testing::Test {
 protected:
  RedisServer server;
  RawClient raw{server.unix_url()};
};

TEST_F(ProcessEnd, ExitReleasesStaticGuardDestroyedBeforeClient) {
  expect_success_in_child([&] {
    static Client client(server.unix_url());
    static const LeaseGuard guard(client, "static", long_lease);
    require(guard.held(), "not held");
    std::exit(0);
  });
  EXPECT_FALSE(raw.exists("static"));
  EXPECT_TRUE(raw.exists("static:{static}lease:meta")) << "nobody ever held it";
}

TEST_F(ProcessEnd, ExitReleasesThoughStaticClientIsDestroyedFirst) {
  expect_success_in_child([&] {
    static std::optional<LeaseGuard> guard;
    static std::optional<Lease> lease;
    static Client client(server.unix_url());
    guard.emplace(client, "static", long_lease);
    lease.emplace(acquire(client, "bare"));
    std::exit(0);
  });
  EXPECT_FALSE(raw.exists("static"));
  EXPECT_FALSE(raw.exists("bare"));
  EXPECT_TRUE(raw.exists("static:{static}lease:meta")) << "nobody ever held it";
}

TEST_F(ProcessEnd, QuickExitLeavesLeaseToExpire) {
  expect_success_in_child([&] {
    static Client client(server.unix_url());
    static const LeaseGuard guard(client, "static", long_lease);
    std::quick_exit(0);
  });
  const auto remaining = raw.pttl("static");
  EXPECT_GT(remaining, 0);
  EXPECT_LE(remaining, long_lease.ttl.count());
}

TEST_F(ProcessEnd, ExitDoesNotBlockOnWaitingThread) {
  raw.set("held for ever", "another's");
  expect_success_in_child([&] {
    // This Client is leaked on purpose, because the waiting thread still uses it during exit().
    auto* client = new Client(server.unix_url());
    LeaseOptions waiting = long_lease;
    waiting.wait = forever;
    std::thread([client, waiting] { (void)client->try_acquire<Lease>("held for ever", waiting); }).detach();
    RawClient own(server.unix_url());
    require(eventually([&] { return std::stoi(own.info("connected_clients")) >= 3; }), "the thread does not wait");
    static Client other(server.url());
    static const LeaseGuard guard(other, "static", long_lease);
    std::exit(0);
  });
  EXPECT_FALSE(raw.exists("static"));
}

TEST_F(ProcessEnd, SigpipeIsNeverRaised) {
  for (const std::string& url : {server.url(), server.unix_url()}) {
    expect_success_in_child([&] {
      ::signal(SIGPIPE, SIG_DFL);
      Client client(url);
      Lease lease = acquire(client, "piped");
      RawClient own(server.unix_url());
      for (int i = 0; i < 50; ++i) {
        // The server closes our connection, so that the next renewal may write to a socket whose peer is gone.
        own.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
        require(lease.renew() == RenewOutcome::renewed, "renew: " + lease.last_error().detail);
      }
    });
  }
  FaultProxy proxy(server.url());
  ::signal(SIGPIPE, SIG_DFL);
  Client client(proxy.url());
  Lease lease = acquire(client, "reset");
  for (int i = 0; i < 50; ++i) {
    proxy.cut_after(static_cast<std::uint64_t>(i), 0, true);
    EXPECT_NE(lease.renew(), RenewOutcome::lost);
  }
}

volatile ::sig_atomic_t alarms = 0;

TEST_F(ProcessEnd, AStormOfSignalsBreaksNoCallAndNoReconnect) {
  for (const std::string& url : {server.url(), server.unix_url()}) {
    expect_success_in_child([&] {
      RawClient own(server.unix_url());
      struct sigaction action{};
      // We do not set SA_RESTART, so each signal makes a blocking system call fail with EINTR.
      action.sa_handler = [](int) { alarms = alarms + 1; };
      require(::sigaction(SIGALRM, &action, nullptr) == 0, "sigaction");
      const itimerval every{{0, 2'000}, {0, 2'000}};
      require(::setitimer(ITIMER_REAL, &every, nullptr) == 0, "setitimer");
      sigset_t alarm;
      ::sigemptyset(&alarm);
      ::sigaddset(&alarm, SIGALRM);
      Client client(url);
      for (int i = 0; i < 1'000 || alarms < 500; ++i) {
        Lease lease = acquire(client, "stormy");
        if (i % 100 == 0) {
          // The test's own RawClient is not under test, so we block the signal while it runs.
          ::sigprocmask(SIG_BLOCK, &alarm, nullptr);
          own.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
          ::sigprocmask(SIG_UNBLOCK, &alarm, nullptr);
        }
        require(lease.renew() == RenewOutcome::renewed, "renew: " + lease.last_error().detail);
        require(lease.release() == ReleaseOutcome::released, "release: " + lease.last_error().detail);
      }
      // The signals must not end a wait before its time limit either.
      Lease held = acquire(client, "stormy");
      LeaseOptions waiting = long_lease;
      waiting.wait = Millis(300);
      const Stopwatch watch;
      require(outcome_of(client.try_acquire<Lease>("stormy", waiting)) != AcquireOutcome::acquired,
              "acquired though held");
      require(watch.elapsed_ms() >= Millis(270), "gave up too early");
    });
    if (HasFailure()) break;
    raw = RawClient(server.unix_url());
  }
}

TEST_F(ProcessEnd, NothingIsEverWrittenToStdoutOrStderr) {
  const std::string file = server.dir() + "/output";
  const std::uint16_t port = free_port();
  expect_success_in_child([&] {
    const int fd = ::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    require(fd >= 0 && ::dup2(fd, STDOUT_FILENO) >= 0 && ::dup2(fd, STDERR_FILENO) >= 0, "redirect");
    const LeaseOptions brisk{.ttl = Millis(600'000), .op_timeout = Millis(30)};
    const auto try_all = [&](const std::string& url) {
      Client client(url);
      (void)client.try_acquire<Lease>("silent", brisk);
      (void)client.inspect("silent");
      (void)client.break_lease("silent");
      (void)fenced_set(client, "silent", "value", FencingToken{7});
      (void)client.ping();
      try {
        const LeaseGuard guard(client, "silent", brisk);
      } catch (const AcquireError&) {
      }
    };
    const std::string closed = "127.0.0.1:" + std::to_string(port);
    const std::string open = "127.0.0.1:" + std::to_string(server.port());
    for (const std::string& url : {"redis://" + closed, "rediss://" + closed, "redis://wrong:secret@" + open,
                                   "rediss://" + open, std::string("unix:///no/such/socket")}) {
      try_all(url);
    }
    (void)Client("redis://no-such-host.invalid").try_acquire<Lease>("silent", brisk);
    Client client(server.url());
    Lease lost = acquire(client, "lost");
    const Lease held = acquire(client, "doubtful");
    Lease doubtful = client.adopt("doubtful", held.token(), brisk);
    RawClient own(server.unix_url());
    own.set("lost", "another's");
    (void)lost.renew();
    own.command({"HSET", "hash", "a", "b"});
    (void)client.try_acquire<Lease>("hash", brisk);
    ::kill(server.pid(), SIGSTOP);
    (void)doubtful.renew();
    (void)doubtful.release();
    (void)client.try_acquire<Lease>("silent", brisk);
    ::kill(server.pid(), SIGCONT);
    require(std::fflush(nullptr) == 0, "flush");
  });
  std::ifstream in(file);
  ASSERT_TRUE(in) << "the child did not get as far";
  const std::string written{std::istreambuf_iterator<char>(in), {}};
  EXPECT_EQ(written, "");
}

}  // namespace
}  // namespace redlease::inline v0
