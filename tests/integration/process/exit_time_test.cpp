// Tests how long exit() waits for releases that are still queued in the background. The tests that call exit() do so in
// a forked child, which simulates its own server.
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>
#include <thread>

#include "framework/clients/event_loop.hpp"
#include "framework/servers/simulated_servers.hpp"

namespace redlease::testing_support::exit_time {

constexpr Millis round_trip{100};
constexpr Millis one_timeout{1'050};  // the op_timeout of 1 s, plus some slack
const LeaseOptions queued{.op_timeout = 1s, .await_release = false};

// These variables are set only in the forked child.
SimulatedServers* servers = nullptr;
Deadline exit_began;
std::function<void()> final_check;

[[noreturn]] void exit_now() {
  exit_began = LeaseClock::now();
  std::exit(1);
}

Millis exit_took() { return std::chrono::ceil<Millis>(LeaseClock::now() - exit_began); }

bool is_held(const std::string& name) { return servers->primary().redis().find(name) != nullptr; }

void expect_success_of_child(const std::function<void()>& child) {
  std::fflush(nullptr);
  const pid_t pid = ::fork();
  if (pid == 0) {
    child();
    ::_exit(2);
  }
  int status = -1;
  ::waitpid(pid, &status, 0);
  EXPECT_EQ(status, 0);
}

// Runs `program` in a forked child, where it must end by calling exit_now(). The child runs `check` during exit(),
// after the program's static objects have been destroyed.
void after_exit_of(const std::function<void()>& program, const std::function<void()>& check) {
  expect_success_of_child([&] {
    servers = new SimulatedServers(sim::Topology::single);
    servers->primary().host().latency = round_trip / 2;
    final_check = check;
    (void)std::atexit([] {
      final_check();
      std::fflush(nullptr);
      ::_exit(::testing::Test::HasFailure() ? 1 : 0);
    });
    program();
  });
}

void expect_prompt_release() {
  EXPECT_FALSE(is_held("job"));
  EXPECT_LE(exit_took(), 4 * round_trip);
}

void expect_release_within_one_timeout() {
  EXPECT_FALSE(is_held("job"));
  EXPECT_LE(exit_took(), one_timeout);
}

void expect_one_timeout() { EXPECT_LE(exit_took(), one_timeout); }

TEST(ExitTime, PendingWaitIsNotAwaited) {
  const auto program = [] {
    static const Client client(servers->url());
    const LeaseGuard holder = client.acquire("busy");
    AsyncCaller caller(client);
    caller.leases->try_acquire("busy", {.wait = forever}, [](const AsyncResult&) {});
    (void)caller.hold("job", {});
    exit_now();
  };
  after_exit_of(program, expect_prompt_release);
}

TEST(ExitTime, ReleaseThatAStaticDestructorQueuesIsAwaitedToo) {
  const auto program = [] {
    const Client client(servers->url());
    static const LeaseGuard guard = client.acquire("job", queued);
    (void)client.acquire("earlier", queued);
    exit_now();
  };
  after_exit_of(program, expect_prompt_release);
}

TEST(ExitTime, HungServerCostsOneTimeoutWithAStaticClient) {
  const auto program = [] {
    static const Client client(servers->url());
    (void)client.acquire("job", queued);
    servers->primary().host().pause();
    exit_now();
  };
  after_exit_of(program, expect_one_timeout);
}

TEST(ExitTime, HungServerCostsOneTimeoutWithSeveralClients) {
  const auto program = [] {
    const Client first(servers->url());
    const Client second(servers->url());
    static const LeaseGuard of_first = first.acquire("first", queued);
    static const LeaseGuard of_second = second.acquire("second", queued);
    servers->primary().host().pause();
    exit_now();
  };
  after_exit_of(program, expect_one_timeout);
}

TEST(ExitTime, HungServerCostsOneTimeoutWithALocalClient) {
  const SimulatedServers hung(sim::Topology::single);
  std::optional<Client> client(std::in_place, hung.url());
  std::optional<LeaseGuard> guard = client->acquire("job", queued);
  hung.primary().host().pause();
  const Stopwatch watch;
  guard.reset();
  client.reset();
  EXPECT_LE(watch.elapsed(), one_timeout);
}

TEST(ExitTime, ThreadThatKeepsReleasingDoesNotHoldItUp) {
  const auto program = [] {
    const Client client(servers->url());
    const auto work = [&] {
      for (;;) (void)client.acquire(fresh_key(), queued);
    };
    for (int i = 0; i < 3; ++i) {
      std::thread(work).detach();
      std::this_thread::sleep_for(5 * round_trip / 3);
    }
    (void)client.acquire("job", queued);
    exit_now();
  };
  after_exit_of(program, expect_release_within_one_timeout);
}

TEST(ExitTime, ObserverMayExitOnTheThreadThatSendsTheReleases) {
  struct ExitsAtRelease final : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind != Event::Kind::released || event.key != "earlier") return;
      guard.reset();
      exit_now();
    }
    std::optional<LeaseGuard> guard;
  };
  const auto program = [] {
    const auto observer = std::make_shared<ExitsAtRelease>();
    static const Client client(servers->url(), {.observer = observer});
    observer->guard = client.acquire("job", queued);
    (void)client.acquire("earlier", queued);
    std::this_thread::sleep_for(1min);
  };
  after_exit_of(program, expect_release_within_one_timeout);
}

TEST(ExitTime, OnLostMayExit) {
  const auto program = [] {
    const Client client(servers->url());
    static const LeaseGuard guard = client.acquire("job", queued);
    LeaseOptions exits = queued;
    exits.on_lost = [](const auto&...) { exit_now(); };
    static const LeaseGuard lost = client.acquire("lost", exits);
    servers->primary().redis().command({"DEL", "lost"});
    std::this_thread::sleep_for(1min);
  };
  after_exit_of(program, expect_prompt_release);
}

TEST(ExitTime, ForkedChildDoesNotWaitForTheReleasesOfItsParent) {
  const auto program = [] {
    const Client client(servers->url());
    (void)client.acquire("job", queued);
    expect_success_of_child([] {
      final_check = [] { EXPECT_LT(exit_took(), round_trip / 10); };
      exit_now();
    });
    exit_now();
  };
  after_exit_of(program, expect_prompt_release);
}

}  // namespace redlease::testing_support::exit_time
