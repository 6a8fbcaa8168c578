// Tests a Metrics object that is given a function which maps lease names to groups, and that counts each group
// separately.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "redlease/redlease.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;
using ByGroup = std::map<std::string, std::uint64_t>;

std::string_view before_colon(std::string_view name) { return name.substr(0, name.find(':')); }

ByGroup by_group(const Metrics& metrics, std::uint64_t LeaseMetrics::* member) {
  ByGroup numbers;
  for (const MetricsSnapshot::Group& group : metrics.snapshot().groups) numbers[group.name] = group.*member;
  return numbers;
}

TEST(MetricsGroups, CallsAndBackgroundEventsCountInTheGroupOfTheNameWithoutItsPrefix) {
  const auto metrics = std::make_shared<Metrics>(before_colon);
  ManualClock clock;
  const Client client("memory:", {.key_prefix = "app:", .observer = metrics, .clock = &clock});
  const LeaseGuard first(client, "order:1");
  const LeaseGuard second(client, "order:2");
  const LeaseGuard report(client, "report", {.ttl = 5s, .renew = false});
  (void)client.try_acquire("order:1");
  clock.advance(12s);

  EXPECT_EQ(by_group(*metrics, &LeaseMetrics::acquired), (ByGroup{{"order", 2}, {"other", 0}, {"report", 1}}));
  EXPECT_EQ(by_group(*metrics, &LeaseMetrics::busy), (ByGroup{{"order", 1}, {"other", 0}, {"report", 0}}));
  EXPECT_EQ(by_group(*metrics, &LeaseMetrics::held), (ByGroup{{"order", 2}, {"other", 0}, {"report", 0}}));
  EXPECT_EQ(by_group(*metrics, &LeaseMetrics::lost_by_deadline), (ByGroup{{"order", 0}, {"other", 0}, {"report", 1}}));
  EXPECT_EQ(metrics->snapshot().acquired, 3U);
}

TEST(MetricsGroups, GroupsBeyondTheLimitAreCountedAsOther) {
  Metrics metrics(before_colon, 2);
  for (const char* name : {"a:1", "other:1", "b:1", "c:1", "d:1", "a:2"})
    metrics.on_event({.kind = Event::Kind::acquired, .key = name});
  for (const char* name : {"b:1", "c:1"}) metrics.on_event({.kind = Event::Kind::released, .key = name});
  EXPECT_EQ(by_group(metrics, &LeaseMetrics::held), (ByGroup{{"a", 2}, {"b", 0}, {"other", 2}}));
}

TEST(MetricsGroups, EmptyGroupAndExceptionAreCountedAsOther) {
  Metrics metrics([](std::string_view name) {
    if (name == "throws") throw std::runtime_error("no group");
    return "";
  });
  for (const char* name : {"throws", "empty"}) metrics.on_event({.kind = Event::Kind::busy, .key = name});
  EXPECT_EQ(by_group(metrics, &LeaseMetrics::busy), (ByGroup{{"other", 2}}));
}

TEST(MetricsGroups, ThreadsThatRaceForTheLastPlacesLoseNoEvent) {
  Metrics metrics([](std::string_view name) { return "a temporary string for " + std::string(name); });
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 100; ++i) {
        metrics.on_event({.kind = Event::Kind::busy, .key = std::to_string(i)});
        (void)metrics.snapshot();
      }
    });
  }
  threads.clear();
  const ByGroup counted = by_group(metrics, &LeaseMetrics::busy);
  EXPECT_EQ(counted.size(), 33U);
  EXPECT_EQ(counted.at("a temporary string for 31"), 4U);
  EXPECT_EQ(counted.at("other"), 4U * 68);
}

TEST(MetricsGroups, OnlyTheSeriesOfLeasesHaveTheLabel) {
  Metrics metrics(before_colon);
  for (const char* name : {"order:1", "\"\\\n\xff:1", "%FF:1"})
    metrics.on_event({.kind = Event::Kind::acquired, .key = name});
  metrics.on_event({.kind = Event::Kind::eviction_risk});
  const std::string text = metrics.to_prometheus(R"(task="a")");
  for (const char* line : {
           R"(redlease_acquires_total{task="a",group="order",outcome="acquired"} 1)",
           R"(redlease_acquire_duration_seconds_bucket{task="a",group="order",le="+Inf"} 1)",
           R"(redlease_leases_held{task="a",group="other"} 0)",
           R"(redlease_leases_held{task="a",group="%22%5C%0A%FF"} 1)",
           R"(redlease_leases_held{task="a",group="%25FF"} 1)",
           R"(redlease_eviction_risks_total{task="a"} 1)",
       }) {
    EXPECT_NE(text.find(line), text.npos) << line;
  }
  EXPECT_EQ(text.find(R"(redlease_leases_held{task="a"})"), text.npos) << "sum() would count each lease twice";
}

}  // namespace
}  // namespace redlease
