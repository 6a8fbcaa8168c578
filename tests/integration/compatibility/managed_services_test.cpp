// Tests leases under the restrictions of managed services, such as eviction and disabled commands, as far as a local
// server can imitate them. See docs/managed.md.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "framework/servers/monitor.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::managed_test {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

const LeaseOptions patient{.ttl = 1min, .wait = 1min, .op_timeout = 20s};
const Lines evicting{"maxmemory 100mb", "maxmemory-policy volatile-lru"};

class EvictionReports final : public Observer {
 public:
  void on_event(const Event& event) noexcept override {
    const std::scoped_lock lock(mutex_);
    if (event.kind == Event::Kind::eviction_risk) texts_.push_back(event.error->detail);
  }
  Lines texts() {
    const std::scoped_lock lock(mutex_);
    return texts_;
  }

 private:
  std::mutex mutex_;
  Lines texts_;
};

class ManagedServer : public ::testing::Test {
 protected:
  Client observed(const std::string& url) { return Client(url, {.quarantine = 0ms, .observer = reports}); }
  static void cycle(const Client& client) { const LeaseGuard guard(client, "job", patient); }
  static auto count_infos(Monitor& monitor) { return std::ranges::count(monitor.lines(), "INFO", &MonitorLine::name); }

  const std::shared_ptr<EvictionReports> reports = std::make_shared<EvictionReports>();
};

TEST_F(ManagedServer, EvictionIsReportedOnceWithServerAndPolicy) {
  RedisServer server(evicting);
  const Client client = observed(server.url());
  cycle(client);
  server.restart();
  cycle(client);
  const Lines texts = reports->texts();
  ASSERT_EQ(texts.size(), 1U);
  EXPECT_TRUE(texts[0].starts_with(server.url() + "/0 has maxmemory-policy \"volatile-lru\"")) << texts[0];
}

TEST_F(ManagedServer, EvictionInAQuorumIsReportedOnce) {
  const RedisServer safe, first(evicting), second(evicting);
  cycle(observed("quorum:" + safe.url() + "," + first.url() + "," + second.url()));
  ASSERT_EQ(reports->texts().size(), 1U);
  EXPECT_FALSE(reports->texts()[0].starts_with(safe.url()));
}

TEST_F(ManagedServer, ServerThatCannotEvictIsNotReported) {
  for (const char* const setting : {"maxmemory 100mb", "maxmemory-policy allkeys-lru"}) {
    const RedisServer server(Lines{setting});
    cycle(observed(server.url()));
    EXPECT_EQ(reports->texts(), Lines{}) << setting;
  }
}

TEST_F(ManagedServer, ServerIsAskedOnceAndOnlyForAnObserver) {
  const RedisServer server;
  Monitor monitor(server.url());
  cycle(Client(server.url()));
  EXPECT_EQ(count_infos(monitor), 0);

  FaultProxy proxy(server.url());
  const Client client = observed(proxy.url());
  for (int connection = 0; connection < 3; ++connection) {
    cycle(client);
    proxy.cut_all();
  }
  EXPECT_EQ(count_infos(monitor), 1);
}

TEST_F(ManagedServer, LeasesNeedNeitherConfigNorWaitNorInfo) {
  Lines config = evicting;
  for (const std::string command : {"CONFIG", "WAIT", "INFO"}) config.push_back("rename-command " + command + " \"\"");
  const RedisServer server(config);
  cycle(observed(server.url()));
  EXPECT_EQ(reports->texts(), Lines{});
}

TEST_F(ManagedServer, AcksWithoutWaitAreRefusedAndLeaveNoLease) {
  const RedisServer server(Lines{"rename-command WAIT \"\""});
  const Client client(server.url(), {.acks = 1});
  const auto result = client.try_acquire<Lease>("job", patient);
  ASSERT_EQ(result.outcome(), AcquireOutcome::unavailable);
  EXPECT_EQ(result.error().code, Errc::unsupported) << result.error().detail;
  EXPECT_FALSE(RawClient(server.url()).exists("job"));
}

TEST_F(ManagedServer, WaiterGetsItsTurnIfPublishIsRefused) {
  const RedisServer server(Lines{"rename-command PUBLISH \"\""});
  const Client client(server.url());
  auto holder = client.try_acquire<Lease>("job", patient);
  auto waiter = std::async(std::launch::async, [&] { return client.try_acquire<Lease>("job", patient); });
  ASSERT_TRUE(eventually([&] { return client.inspect("job").value().waiters == 1; }, 20s));
  EXPECT_EQ(holder->release(), ReleaseOutcome::released);
  const BasicAcquireResult<Lease> next = waiter.get();
  ASSERT_EQ(next.outcome(), AcquireOutcome::acquired);
  EXPECT_GT(next->fencing_token(), holder->fencing_token());
}

}  // namespace redlease::managed_test
