// An option takes effect, or is refused.
#include <chrono>
#include <stdexcept>

#include "kinds/fixture.hpp"

namespace redlease::kinds_test {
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

TEST_F(TakeOverOptions, DefaultTtlDoesNotReplaceAnother) {
  EXPECT_TRUE(says(refusal({.ttl = 10min}, {.max_hold = 1h}), "its ttl of 600000 ms"));
  EXPECT_FALSE(info("job").held);
}

TEST_F(TakeOverOptions, FenceCannotBeChanged) {
  EXPECT_TRUE(says(refusal({}, {.fence_floor = FencingToken{(1ULL << 52) - 1}}), "fence_floor"));
  EXPECT_TRUE(says(refusal({.fenced = false}, {.fence_floor = FencingToken{1}}), "fence_floor"));
  EXPECT_TRUE(says(refusal({}, {.fenced = false}), "fenced = false"));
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

}  // namespace
}  // namespace redlease::kinds_test
