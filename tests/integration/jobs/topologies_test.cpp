// Tests that run_once() does not repeat a job after a failover or a slot migration, because the job's record moves to
// the new server together with its lease.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>

#include "framework/servers/sentinel_group.hpp"
#include "framework/servers/test_cluster.hpp"
#include "redlease/once.hpp"

namespace redlease {
namespace {

void expect_one_run_across(Client& client, const std::string& key, const std::function<void()>& move) {
  using namespace std::chrono_literals;
  for (const OnceOutcome outcome : {OnceOutcome::succeeded, OnceOutcome::succeeded_earlier}) {
    const OnceResult result = run_once(client, key, {.period_id = "1"}, {.ttl = 5min, .wait = 1min, .op_timeout = 10s},
                                       [&](auto&&...) { return move(), 0; });
    EXPECT_EQ(result.outcome, outcome) << result.message;
  }
}

TEST(OnceTopologies, RunSurvivesFailoverWithAcks) {
  SentinelGroup group(1);
  Client client(group.url(), {.acks = 1});
  expect_one_run_across(client, "job", [&] {
    group.fail_over();
    group.settle();
  });
}

TEST(OnceTopologies, RunSurvivesSlotMigration) {
  TestCluster cluster;
  Client client(cluster.url());
  const std::string key = cluster.key_at(0);
  expect_one_run_across(client, key, [&] { cluster.move(key, 1); });
}

}  // namespace
}  // namespace redlease
