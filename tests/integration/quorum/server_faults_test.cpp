// Tests a quorum in which some servers hang, are down, reject requests, or are behind slow links.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "framework/failure_text.hpp"
#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/stopwatch.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/fault_proxy.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis op_timeout{500};

struct Fault {
  std::string name;
  std::function<void(RedisServer&)> begin, end;
  // The text that the error must contain if a majority has this fault. It is empty if such a server still grants
  // leases.
  std::string reason;

  friend void PrintTo(const Fault& fault, std::ostream* out) { *out << fault.name; }
};

void configure(RedisServer& server, const std::string& name, const std::string& value) {
  RawClient(server.unix_url()).config_set(name, value);
}

void replicate(RedisServer& server, const std::string& host, const std::string& port) {
  RawClient(server.unix_url()).command({"REPLICAOF", host, port});
}

std::vector<Fault> all_faults() {
  return {
      {"Hung", [](RedisServer& s) { s.pause(); }, [](RedisServer& s) { s.resume(); }, "did not reply"},
      {"Killed", [](RedisServer& s) { s.kill(); }, [](RedisServer& s) { s.restart(); }, "Connection refused"},
      {"RestartedEmpty", [](RedisServer& s) { s.restart(); }, [](RedisServer&) {}, ""},
      {"WantsAPassword",
       [](RedisServer& s) {
         configure(s, "requirepass", "secret");
         RawClient raw(s.unix_url());
         raw.auth("secret");
         raw.command({"CLIENT", "KILL", "TYPE", "normal"});
       },
       [](RedisServer& s) {
         RawClient raw(s.unix_url());
         raw.auth("secret");
         raw.config_set("requirepass", "");
       },
       "NOAUTH"},
      {"OutOfMemory", [](RedisServer& s) { configure(s, "maxmemory", "1"); },
       [](RedisServer& s) { configure(s, "maxmemory", "0"); }, "OOM"},
      {"MissesReplicas", [](RedisServer& s) { configure(s, "min-replicas-to-write", "1"); },
       [](RedisServer& s) { configure(s, "min-replicas-to-write", "0"); }, "NOREPLICAS"},
      {"Replica", [](RedisServer& s) { replicate(s, "127.0.0.1", "1"); },
       [](RedisServer& s) { replicate(s, "NO", "ONE"); }, "repl"},
  };
}

// Checks that the Client can acquire, renew and release a lease, all within `limit`.
void expect_cycle(Client& client, Millis limit = op_timeout) {
  const Stopwatch watch;
  Lease lease =
      testing_support::lease_of(client.try_acquire<Lease>("job", {.ttl = Millis(10'000), .op_timeout = op_timeout}));
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed) << text_of(lease.last_error());
  EXPECT_EQ(lease.release(), ReleaseOutcome::released) << text_of(lease.last_error());
  EXPECT_LE(watch.elapsed_ms(), limit);
}

void expect_no_cost(Client& client) {
  for (int i = 0; i < 20; ++i) expect_cycle(client, Millis(5));
}

class QuorumServerFaults : public ::testing::TestWithParam<Fault> {
 protected:
  QuorumServers servers;
  Client client{servers.url(), without_quarantine()};
};

TEST_P(QuorumServerFaults, KnownFaultyMinorityAddsNoDelay) {
  expect_cycle(client);
  for (const std::size_t bad : {4U, 1U}) {
    GetParam().begin(servers[bad]);
    for (int i = 0; i < 3; ++i) expect_cycle(client);
    expect_no_cost(client);
  }
}

TEST_P(QuorumServerFaults, FaultyMajorityIsReportedWithReasonsAndServiceResumes) {
  const Fault& fault = GetParam();
  expect_cycle(client);
  for (const std::size_t bad : {0U, 2U, 3U}) fault.begin(servers[bad]);
  if (fault.reason.empty()) return expect_cycle(client);
  // Each attempt uses a new name, because a request that was sent before the Client knew of the fault may have been
  // executed.
  for (int i = 0; i < 3; ++i) {
    const Stopwatch watch;
    const std::string failure =
        failure_of(client.try_acquire<Lease>("job-" + std::to_string(i), {.op_timeout = op_timeout}));
    EXPECT_LE(watch.elapsed_ms(), op_timeout + Millis(5));
    for (const std::size_t bad : {0U, 2U, 3U}) {
      const auto named = failure.find(servers[bad].socket_path());
      EXPECT_NE(named, std::string::npos) << failure;
      // The first attempt may only report a broken connection, so we expect the real reason from the second on.
      if (i > 0 && named != std::string::npos) {
        EXPECT_NE(failure.find(fault.reason, named), std::string::npos) << failure;
      }
    }
    if (failure.find("2 of 5 servers granted it") != std::string::npos) {
      EXPECT_EQ(failure.find(servers[1].socket_path(), failure.find("are needed")), std::string::npos) << failure;
    }
  }
  for (const std::size_t bad : {0U, 2U, 3U}) fault.end(servers[bad]);
  EXPECT_TRUE(eventually([&] {
    return testing_support::outcome_of(client.try_acquire<Lease>("job", {.op_timeout = op_timeout})) ==
           AcquireOutcome::acquired;
  }));
}

INSTANTIATE_TEST_SUITE_P(All, QuorumServerFaults, ::testing::ValuesIn(all_faults()),
                         [](const auto& each) { return each.param.name; });

// Requests to a hung server wait in its sockets, and the server executes them when it resumes. The ttl is longer than
// the test, so the keys that these late requests create disappear only if the Client releases them.
TEST(QuorumHungServer, LateRequestsToHungServerLeaveNothingBehind) {
  QuorumServers servers;
  Client client(servers.url(), without_quarantine());
  const LeaseOptions options{.ttl = Millis(60'000), .op_timeout = Millis(60)};
  const auto contend = [&](Millis time) {
    const Deadline end = deadline_in(time);
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i) {
      threads.emplace_back([&, i] {
        while (LeaseClock::now() < end) {
          auto lease = client.try_acquire<Lease>("job-" + std::to_string(i % 2), options).lease();
          if (lease) (void)lease->renew();
          std::this_thread::sleep_for(Millis(5));
        }
      });
    }
  };
  contend(Millis(100));
  for (std::size_t i = 0; i < 2 * servers.size(); ++i) {
    servers[i % servers.size()].pause();
    contend(Millis(20 + 20 * static_cast<int>(i)));
    servers[i % servers.size()].resume();
    contend(Millis(10));
  }
  for (const std::string key : {"job-0", "job-1"}) {
    EXPECT_TRUE(eventually([&] { return servers.holding(key, "") == servers.size(); }, Millis(15'000)))
        << key << " is left at " << servers.size() - servers.holding(key, "") << " servers";
  }
}

// Returns the proxy settings for a link with a round trip of 200 ms.
Faults slow_link() {
  Faults faults;
  faults.up.delay = faults.down.delay = Millis(100);
  return faults;
}

TEST(QuorumOnSlowLinks, OnlyASlowMajorityAddsDelay) {
  QuorumServers servers;
  std::vector<std::unique_ptr<FaultProxy>> links;
  std::vector<std::string> urls;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (i < 2) {
      urls.push_back(servers[i].unix_url());
      continue;
    }
    links.push_back(std::make_unique<FaultProxy>(servers[i].unix_url()));
    if (i > 2) links.back()->on_new(slow_link());
    urls.push_back(links.back()->url());
  }
  {
    Client client(quorum_url(urls), without_quarantine());
    for (int i = 0; i < 3; ++i) expect_cycle(client);
    expect_no_cost(client);
  }
  links[0]->on_new(slow_link());
  Client client(quorum_url(urls), without_quarantine());
  ASSERT_TRUE(eventually([&] { return client.ping().has_value(); }));
  const Stopwatch watch;
  EXPECT_EQ(failure_of(client.try_acquire<Lease>("slow", {.ttl = Millis(20'000), .op_timeout = Millis(5'000)})), "");
  EXPECT_GE(watch.elapsed_ms(), Millis(200));
}

// One of the three servers has lost the lease, so the renewal needs the slow server's reply for its majority.
TEST(QuorumOnSlowLinks, AdoptedLeaseIsRenewedDespiteSlowDecidingReply) {
  QuorumServers servers(3);
  FaultProxy slow(servers[1].unix_url());
  const std::string url = quorum_url({servers[0].unix_url(), slow.url(), servers[2].unix_url()});
  Client client(url, without_quarantine());
  auto lease = client.try_acquire<Lease>("job").lease();
  ASSERT_TRUE(lease);
  ASSERT_TRUE(servers.renew_until_all_hold(*lease));
  slow.delay(Millis(30));
  RawClient(servers[2].unix_url()).del("job");
  const Client other(url, without_quarantine());
  Lease adopted = other.adopt("job", lease->token());
  EXPECT_EQ(adopted.renew(), RenewOutcome::renewed) << text_of(adopted.last_error());
}

}  // namespace
}  // namespace redlease::inline v0
