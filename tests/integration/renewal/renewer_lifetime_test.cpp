// Tests when the renewal thread starts and stops, that it leaks nothing, and how long it takes to destroy guards and
// their Client.
#include <filesystem>
#include <fstream>

#include "framework/fixtures/renewal.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Returns how many threads of this process have the given name.
int threads_named(std::string_view name) {
  int count = 0;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string line;
    std::ifstream comm(task.path() / "comm");
    if (std::getline(comm, line) && line == name) ++count;
  }
  return count;
}
int renewers() { return threads_named("redlease-renew"); }

class RenewerLifecycle : public OnItsOwnServer {};

TEST_F(RenewerLifecycle, GuardDestructorsShareOneTimeoutOnHungServer) {
  Client client(server.url());
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 50; ++i) {
    guards.push_back(acquire_guard(client, key + std::to_string(i), {.ttl = 60s, .op_timeout = 500ms}));
  }
  {
    const ServerPause stopped(server);
    const Stopwatch watch;
    guards.clear();
    EXPECT_LE(watch.elapsed_ms(), 1'000ms);
  }
  EXPECT_TRUE(eventually([&] {
    return std::ranges::none_of(raw.keys(), [](const std::string& name) { return name.find("lease:") == name.npos; });
  })) << "they were not released in the background";
}

TEST_F(RenewerLifecycle, RenewerStartsWithFirstLeaseAndStopsASecondAfterLast) {
  const auto before = thread_count();
  Client client(server.url(), {.observer = events});
  ASSERT_TRUE(reachable(client));
  {
    const Lease unkept = acquire_lease(client, key);
  }
  EXPECT_EQ(renewers(), 0);
  std::optional<LeaseGuard> one(acquire_guard(client, key + "1", with_ttl(60s)));
  EXPECT_TRUE(eventually([] { return renewers() == 1; }));
  std::optional<LeaseGuard> two(acquire_guard(client, key + "2", with_ttl(60s)));
  one.reset();
  sleep_for(1'300ms);
  EXPECT_EQ(renewers(), 1);
  const Stopwatch watch;
  two.reset();
  EXPECT_TRUE(eventually([] { return renewers() == 0; }, 10s));
  EXPECT_GT(watch.elapsed_ms(), 700ms) << "the next lease would have to start another";
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
  const LeaseGuard again = acquire_guard(client, key + "1", with_ttl(5s));
  const int renewals = events->renewals;
  // The Renewer starts a thread to report its first renewal, and that thread has the Renewer's name for a moment. By
  // the second renewal, it has got its own.
  EXPECT_TRUE(eventually([&] { return events->renewals > renewals + 1; }));
  EXPECT_EQ(renewers(), 1);
}

TEST_F(RenewerLifecycle, RenewerRestartsLeakNoThreadsOrDescriptors) {
  const auto before_threads = thread_count();
  const auto before_files = open_file_count();
  {
    std::atomic<int> cycles{0};
    std::vector<std::jthread> workers;
    for (int t = 0; t < 4; ++t) {
      workers.emplace_back([&, t] {
        const std::string mine = key + std::to_string(t);
        while (++cycles < 500) {
          Client client(t % 2 == 0 ? server.unix_url() : server.url());
          try {
            std::optional<LeaseGuard> guard(acquire_guard(client, mine, with_ttl(cycles % 2 == 0 ? 12ms : 600ms)));
            if (cycles % 3 == 0) (void)guard->stop_token();
            if (cycles % 16 == 0) sleep_for(15ms);
            if (cycles % 5 == 0) guard.emplace(acquire_guard(client, mine + "too", with_ttl(600ms)));
          } catch (const AcquireError&) {
            // A lease with a ttl of 12 ms may expire before the reply to its acquire arrives.
          }
        }
      });
    }
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before_threads; })) << thread_count();
  EXPECT_EQ(open_file_count(), before_files);
  EXPECT_TRUE(eventually([&] { return raw.keys(key + "?").empty(); }));
}

enum class Server { up, stands_still, gone };

class ClientShutdown : public RenewerLifecycle, public ::testing::WithParamInterface<Server> {
 protected:
  static constexpr Millis op_timeout = 300ms, ttl = 1s;
};
INSTANTIATE_TEST_SUITE_P(Where, ClientShutdown, ::testing::Values(Server::up, Server::stands_still, Server::gone),
                         [](const auto& of) {
                           return of.param == Server::up ? "Up" : of.param == Server::gone ? "Gone" : "StandsStill";
                         });

TEST_P(ClientShutdown, LastGuardEndsItsClientPromptly) {
  FaultProxy proxy(server.url());
  std::optional<Client> client(std::in_place, proxy.url());
  ASSERT_TRUE(reachable(*client));
  std::vector<LeaseGuard> guards;
  LeaseOptions options{.ttl = ttl, .op_timeout = op_timeout};
  LossRecorder loss;
  options.on_lost = loss.recorder();
  for (int n = 0; n < 100; ++n) guards.push_back(acquire_guard(*client, key + std::to_string(n), options));
  std::optional<ServerPause> stopped;
  if (GetParam() == Server::stands_still) stopped.emplace(server);
  if (GetParam() == Server::gone) {
    proxy.refuse();
    proxy.cut_all();
  }
  if (GetParam() != Server::up) sleep_for(400ms);  // Wait until renewals are failing.
  const Stopwatch watch;
  client.reset();
  EXPECT_LE(watch.elapsed_ms(), 1ms) << "the guards keep it alive";
  while (guards.size() > 1) guards.pop_back();
  const Stopwatch last;
  guards.clear();
  EXPECT_LE(last.elapsed_ms(), op_timeout + 50ms);
  if (GetParam() != Server::up) return;
  EXPECT_EQ(loss.times, 0);
  for (int n = 0; n < 100; ++n) EXPECT_FALSE(raw.exists(key + std::to_string(n)));
}

}  // namespace
}  // namespace redlease
