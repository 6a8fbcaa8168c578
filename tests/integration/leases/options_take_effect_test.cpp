// Tests that no option is silently ignored: it either takes effect or is refused. The cases are a guard that takes over
// a Lease, an adopted lease, and the longest possible durations.
#include <atomic>
#include <chrono>
#include <stdexcept>

#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

struct TakeOverOptions : OneServer {
  std::invalid_argument refusal(const LeaseOptions& of_lease, const LeaseOptions& of_guard) {
    return thrown_by<std::invalid_argument>(
        [&] { (void)LeaseGuard(client, client.acquire<Lease>("job", of_lease), of_guard); });
  }
};

TEST_F(TakeOverOptions, ThoseOfTheAcquireAreAccepted) {
  const LeaseOptions many{.ttl = 3s, .wait = 1s, .min_hold = 1s, .fence_floor = FencingToken{1ULL << 51}, .label = "a"};
  for (const LeaseOptions& options : {LeaseOptions{}, LeaseOptions{.fenced = false}, many}) {
    const LeaseGuard guard{client, client.acquire<Lease>("job", options), options};
    sleep_for(1min);
    EXPECT_TRUE(guard.held());
  }
}

TEST_F(TakeOverOptions, TtlOf30SecondsReplacesAnother) {
  const LeaseGuard guard{client, client.acquire<Lease>("job", {.ttl = 3s}), {.ttl = 30s}};
  EXPECT_GT(info("job").remaining, 29s);
}

TEST_F(TakeOverOptions, FenceCannotBeChanged) {
  EXPECT_TRUE(contains(refusal({}, {.fence_floor = FencingToken{(1ULL << 52) - 1}}).what(), "fence_floor"));
  EXPECT_TRUE(contains(refusal({.fenced = false}, {.fence_floor = FencingToken{1}}).what(), "fence_floor"));
  EXPECT_TRUE(contains(refusal({}, {.fenced = false}).what(), "fenced = false"));
}

TEST_F(TakeOverOptions, HeldLeaseCannotBecomeLongLived) {
  EXPECT_TRUE(contains(refusal({}, {.long_lived = true}).what(), "Pass long_lived to the acquire"));
}

TEST_F(TakeOverOptions, LeaseKeepsItsOpTimeout) {
  LeaseGuard guard{client, client.acquire<Lease>("job", {.op_timeout = 100ms}), {.max_hold = 1h}};
  sim::block(servers.primary().host(), sim::Host::current());
  const auto begin = sim::now();
  EXPECT_EQ(guard.release(), ReleaseOutcome::unknown);
  EXPECT_LT(sim::now() - begin, 200ms);
  sim::unblock(servers.primary().host(), sim::Host::current());
}

using AdoptOptions = OneServer;

TEST_F(AdoptOptions, ThoseThatCannotApplyAreRefused) {
  const auto writer = client.acquire<Lease>("a");
  EXPECT_THROW((void)other.adopt("a", writer.token(), {.fence_floor = FencingToken{1}}), std::invalid_argument);
  const auto reader = client.acquire<Lease>(shared_lease("b"));
  EXPECT_THROW((void)other.adopt("b", reader.token(), {.min_hold = 1s}), std::invalid_argument);
  EXPECT_THROW((void)other.adopt("b", reader.token(), {.fenced = false}), std::invalid_argument);
}

using LongestDuration = OneServer;

TEST_F(LongestDuration, LoginDoesNotExpire) {
  const auto calls_of_the_provider = [&](auto valid_for) {
    std::atomic<int> calls{0};
    const auto provider = [&](const Endpoint&) {
      ++calls;
      return Credentials{.valid_for = valid_for};
    };
    const Client with_login(url, {.credentials = provider});
    const auto guard = with_login.acquire("job");
    sleep_for(1min);  // the renewals open a second connection
    return calls.load();
  };
  EXPECT_GT(calls_of_the_provider(-1s), 1);
  EXPECT_EQ(calls_of_the_provider(Millis::max()), 1);
  EXPECT_EQ(calls_of_the_provider(std::chrono::seconds::max()), 1);
  EXPECT_EQ(calls_of_the_provider(std::chrono::hours::max()), 1);
}

TEST_F(LongestDuration, BoundedOptionsRefuseIt) {
  // The negative values are what seconds::max() and hours::max() wrap around to when the program converts them.
  for (const Millis max : {Millis::max(), Millis(-1s), Millis(-1h)}) {
    SCOPED_TRACE(max.count());
    EXPECT_TRUE(validate(LeaseOptions{.ttl = max}));
    EXPECT_TRUE(validate(LeaseOptions{.op_timeout = max}));
    EXPECT_TRUE(validate(LeaseOptions{.min_hold = max}));
    EXPECT_TRUE(validate(LeaseOptions{.stop_before = max}));
    EXPECT_TRUE(validate(ClientOptions{.fence_retention = max}));
    EXPECT_TRUE(validate(ClientOptions{.call_timeout = max}));
    EXPECT_TRUE(validate(OnceOptions{.period = max}));
    EXPECT_TRUE(validate(OnceOptions{.period = 1h, .offset = max}));
    EXPECT_TRUE(validate(OnceOptions{.period = 1h, .tolerance = max}));
    EXPECT_TRUE(validate(OnceOptions{.period = 1h, .retry_delay = max}));
    EXPECT_TRUE(validate(OnceOptions{.period = 1h, .retention = max}));
  }
}

}  // namespace
}  // namespace redlease::each_backend
