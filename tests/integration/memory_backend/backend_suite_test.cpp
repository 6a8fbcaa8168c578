// Runs the test suite that all backends share against the `memory:` backend. Further tests cover what is special to
// that backend, such as exact expiry and Clients that share a backend by its name.
#include <gtest/gtest.h>

#include <chrono>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string>

#include "framework/backend_suite/backend_suite.hpp"
#include "framework/outcome.hpp"
#include "framework/process/in_child.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

class MemoryEnv {
 public:
  static constexpr bool never_waits = true;

  BlockingBackend& backend() { return backend_; }
  std::string key() { return "key-" + std::to_string(++keys_); }
  void advance(Millis by) { clock_.advance(by); }
  Deadline now() { return clock_.now(); }

 private:
  ManualClock clock_;
  BlockingBackend backend_{"memory:", {.clock = &clock_}};
  int keys_{0};
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Memory, BackendSuite, MemoryEnv);

namespace {

constexpr std::uint64_t highest = (std::uint64_t{1} << 53) - 2;

Acquisition take(const BlockingBackend& backend, std::string_view key, std::string_view token, Millis ttl = 1min,
                 std::optional<FencingToken> floor = {}) {
  return backend.acquire({.key = key, .token = token, .ttl = ttl, .floor = floor, .holder = "h:1", .label = {}}, {});
}
bool takes(const BlockingBackend& backend, std::string_view key, std::string_view token) {
  return std::holds_alternative<Granted>(take(backend, key, token));
}
std::uint64_t granted_fence(const Acquisition& acquisition) {
  return static_cast<std::uint64_t>(std::get<Granted>(acquisition).fence);
}

TEST(MemoryBackend, ALeaseEndsExactlyWithItsTtl) {
  ManualClock clock;
  BlockingBackend backend("memory:", {.clock = &clock});
  const auto granted = take(backend, "k", "a", 10s);
  EXPECT_EQ(std::get<Granted>(granted).counted_from, clock.now());
  clock.advance(10s - 1ns);
  const auto busy = take(backend, "k", "b");
  ASSERT_TRUE(std::holds_alternative<Busy>(busy));
  EXPECT_EQ(std::get<Busy>(busy).remaining, 1ms) << "never 0 while it is held";
  EXPECT_EQ(backend.inspect("k", {}).value().holders.at(0).held_for, 9'999ms);
  clock.advance(1ns);
  EXPECT_FALSE(backend.inspect("k", {}).value().held);
  EXPECT_TRUE(takes(backend, "k", "b"));
}

TEST(MemoryBackend, ARenewalCountsFromNow) {
  ManualClock clock;
  BlockingBackend backend("memory:", {.clock = &clock});
  take(backend, "k", "a", 10s);
  clock.advance(4s);
  EXPECT_EQ(backend.renew("k", "a", 10s, {}).counted_from, clock.now());
  EXPECT_EQ(backend.inspect("k", {}).value().remaining, 10s);
  EXPECT_EQ(backend.inspect("k", {}).value().holders.at(0).held_for, 4s) << "since the grant, not the renewal";
}

TEST(MemoryBackend, InfiniteTtlDoesNotOverflow) {
  ManualClock clock;
  BlockingBackend backend("memory:", {.clock = &clock});
  take(backend, "k", "a", forever);
  clock.advance(24h);
  EXPECT_TRUE(backend.inspect("k", {}).value().held);
  EXPECT_EQ(backend.renew("k", "a", forever, {}).outcome, RenewOutcome::renewed);
}

TEST(MemoryBackend, AFirstFenceIsTheWallClock) {
  using std::chrono::system_clock;
  BlockingBackend backend("memory:");
  const auto before = std::chrono::floor<std::chrono::seconds>(system_clock::now().time_since_epoch()).count();
  const auto fence = granted_fence(take(backend, "k", "a"));
  const auto after = std::chrono::floor<std::chrono::seconds>(system_clock::now().time_since_epoch()).count();
  EXPECT_GE(fence >> 20, static_cast<std::uint64_t>(before));
  EXPECT_LE(fence >> 20, static_cast<std::uint64_t>(after));
}

TEST(MemoryBackend, AFenceThatCannotGrowIsRefusedAndNothingGranted) {
  ManualClock clock;
  BlockingBackend backend("memory:", {.clock = &clock});
  EXPECT_EQ(granted_fence(take(backend, "k", "a", 1min, FencingToken{highest - 1})), highest);
  EXPECT_EQ(granted_fence(take(backend, "k", "a")), highest) << "ours already needs no new fence";
  backend.release("k", "a", {});
  const auto refused = take(backend, "k", "b");
  ASSERT_TRUE(std::holds_alternative<Error>(refused));
  EXPECT_EQ(std::get<Error>(refused).code, Errc::server_error);
  EXPECT_EQ(std::get<Error>(refused).detail,
            "the fence of \"k\" in memory: cannot grow beyond 2^53 - 2; nothing was granted. Choose another name");
  EXPECT_FALSE(backend.inspect("k", {}).value().held);
  for (const std::uint64_t floor : {highest, std::numeric_limits<std::uint64_t>::max()}) {
    EXPECT_TRUE(std::holds_alternative<Error>(take(backend, "other", "a", 1min, FencingToken{floor}))) << floor;
  }
}

TEST(MemoryBackend, FreeNamesAreForgottenButFencesStillGrow) {
  ManualClock clock;
  BlockingBackend backend("memory:", {.clock = &clock});
  const std::uint64_t raised = highest - 100;
  take(backend, "held", "a", 24h);
  take(backend, "raised", "a", 1s, FencingToken{raised});
  ASSERT_TRUE(backend.fenced_set("resource", "v", FencingToken{7}, {}).has_value());
  const auto first = granted_fence(take(backend, "free", "a", 1s));
  clock.advance(2s);
  for (int i = 0; i < 3'000; ++i) {
    const std::string name = "name-" + std::to_string(i);
    take(backend, name, "a");
    backend.release(name, "a", {});
  }
  EXPECT_EQ(backend.inspect("free", {}).value().fence, FencingToken{0}) << "forgotten";
  const auto again = granted_fence(take(backend, "free", "b"));
  EXPECT_GT(again, first);
  EXPECT_LT(again, raised) << "a floor of one name must not raise the others";
  EXPECT_GT(granted_fence(take(backend, "raised", "b")), raised);
  EXPECT_TRUE(backend.inspect("held", {}).value().held);
  EXPECT_EQ(backend.fenced_set("resource", "v", FencingToken{6}, {}).error().code, Errc::lost);
}

TEST(MemoryBackend, ErrorsNameTheKeyTheBackendAndWhatToDo) {
  BlockingBackend backend("memory:");
  ASSERT_TRUE(backend.fenced_set("k\n", "v", FencingToken{1}, {}).has_value());
  EXPECT_EQ(
      std::get<Error>(take(backend, "k\n", "a")).detail,
      "the key \"k\\x0a\" in memory: holds a fenced value, not a lease; nothing was changed. Choose another name");
  const auto late =
      backend.acquire({.key = "k", .token = "a", .ttl = 1min}, {.deadline = deadline_in(-1ms), .stop = {}});
  EXPECT_EQ(std::get<Error>(late).detail, "the timeout had passed before anything was sent to memory:");
}

TEST(MemoryBackend, AForkedChildStartsEmptyAndLeavesTheParentAlone) {
  BlockingBackend backend("memory:");
  ASSERT_TRUE(takes(backend, "k", "a"));
  expect_success_in_child([&] { require(takes(backend, "k", "b"), "the parent holds it"); });
  EXPECT_EQ(backend.renew("k", "a", 1min, {}).outcome, RenewOutcome::renewed);
}

TEST(NamedMemoryBackend, OneNameIsOneBackend) {
  const BlockingBackend one("memory:jobs");
  const BlockingBackend same("memory:jobs");
  const BlockingBackend other("memory:mail");
  ASSERT_TRUE(takes(one, "k", "a"));
  EXPECT_FALSE(takes(same, "k", "b"));
  EXPECT_TRUE(takes(other, "k", "b"));
  const BlockingBackend own("memory:");
  EXPECT_TRUE(takes(own, "k", "b"));
}

TEST(NamedMemoryBackend, SharedBackendLivesWhileReferenced) {
  std::optional<BlockingBackend> first("memory:passing"), second("memory:passing");
  ASSERT_TRUE(takes(*first, "k", "a"));
  first.reset();
  EXPECT_FALSE(takes(*second, "k", "b"));
  second.reset();
  EXPECT_TRUE(takes(BlockingBackend("memory:passing"), "k", "b"));
}

TEST(NamedMemoryBackend, InAForkedChildOneNameIsStillOneBackend) {
  const BlockingBackend inherited("memory:forked");
  ASSERT_TRUE(takes(inherited, "k", "a"));
  expect_success_in_child([&] {
    require(takes(inherited, "k", "b"), "the parent holds it");
    require(!takes(BlockingBackend("memory:forked"), "k", "c"), "there are two backends");
  });
}

TEST(NamedMemoryBackend, ClientsOfOneNameShareOneClock) {
  ManualClock clock;
  const Client one("memory:timed", {.clock = &clock}), other("memory:timed", {.clock = &clock});
  const auto lease = one.try_acquire<Lease>("k", {.ttl = 1h});
  clock.advance(59min);
  EXPECT_TRUE(lease->held());
  EXPECT_EQ(other.inspect("k").value().remaining, 1min);
  EXPECT_EQ(outcome_of(other.try_acquire<Lease>("k")), AcquireOutcome::busy);
  clock.advance(1min);
  EXPECT_FALSE(lease->held());
  EXPECT_EQ(outcome_of(other.try_acquire<Lease>("k")), AcquireOutcome::acquired);
}

TEST(NamedMemoryBackend, AnotherClockIsRefusedWhileTheNameIsInUse) {
  ManualClock clock, another;
  {
    const Client first("memory:timed", {.clock = &clock});
    EXPECT_THROW(Client("memory:timed", {.clock = &another}), std::invalid_argument);
    EXPECT_THROW(Client{"memory:timed"}, std::invalid_argument) << "the real clock is another one too";
    EXPECT_NO_THROW(Client("memory:elsewhere", {.clock = &another}));
    EXPECT_NO_THROW(Client("memory:", {.clock = &another}));
  }
  EXPECT_NO_THROW(Client("memory:timed", {.clock = &another}));
}

TEST(MemoryUrl, MemoryUrlWithMoreThanANameIsRejected) {
  for (const char* url : {"memory:/jobs", "memory://jobs", "memory:jobs?ttl=1"}) {
    EXPECT_THROW(Client{url}, std::invalid_argument) << url;
  }
  EXPECT_NO_THROW(Client{"memory:jobs"});
}

TEST(MemoryBackend, BackendReportsItsLocation) {
  EXPECT_EQ(Client("memory:").server(), "memory:");
  EXPECT_EQ(Client("memory:jobs").server(), "memory:jobs");
}

}  // namespace
}  // namespace redlease
