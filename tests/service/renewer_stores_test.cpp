// Keeping on a store of the program's own, and leases of very different options on one Client.
#include <cstdlib>

#include "handed_in.hpp"
#include "process/in_child.hpp"
#include "redlease/store/memory_store.hpp"
#include "renewer_support.hpp"
#include "store/tls_redis_server.hpp"
#include "support/sanitized.hpp"

namespace redlease {
namespace {

using namespace testing_support;

TEST(CustomStoreRenewal, StoreExceptionCountsAsFailure) {
  const auto store = std::make_shared<SpyStore>(std::make_shared<MemoryStore>());
  const auto events = std::make_shared<RenewerEvents>();
  std::atomic<int> thrown{0};
  store->before = [&](std::string_view verb) {
    if (verb == "renew" && thrown < 2) {
      ++thrown;
      throw std::runtime_error("the store's own");
    }
  };
  Client client(store, {.observer = events});
  const LeaseGuard guard = guarded(client, "lease", with_ttl(1s));
  EXPECT_TRUE(eventually([&] { return events->renewals > 1; }));
  EXPECT_EQ(thrown, 2);
  EXPECT_EQ(events->failed_renewals, 2);
}

// Ten renewals take it longer than anybody would wait for one.
class PonderousStore final : public SpyStore {
 public:
  static constexpr Millis each{30};
  PonderousStore() : SpyStore(std::make_shared<MemoryStore>()) {}
  Renewal renew(std::string_view key, std::string_view token, Millis ttl, const Limits& limits) override {
    misplaced += on_the_thread_that_renews();
    if (deadline_in(each) > limits.deadline) return {.outcome = RenewOutcome::unavailable};
    pause_for(each);
    return SpyStore::renew(key, token, ttl, limits);
  }
  std::atomic<int> misplaced{0};
};

TEST(CustomStoreRenewal, CustomStoreMayBeSlowOnEveryCall) {
  const auto store = std::make_shared<PonderousStore>();
  Client client(store);
  std::vector<LeaseGuard> guards;
  for (int i = 0; i < 10; ++i) guards.push_back(guarded(client, "lease " + std::to_string(i), with_ttl(2s)));
  pause_for(3s);
  EXPECT_EQ(store->misplaced, 0);
  for (const LeaseGuard& guard : guards) EXPECT_TRUE(guard.held());
}

TEST(CustomStoreRenewal, BlockedStoreDelaysNoSignalAndRenewalsResume) {
  const auto store = std::make_shared<SpyStore>(std::make_shared<MemoryStore>());
  std::atomic<bool> still{false};
  store->before = [&](std::string_view verb) {
    while (still && verb == "renew") pause_for(1ms);
  };
  Client client(store);
  const LeaseGuard lost = guarded(client, "lost", with_ttl(900ms));
  const LeaseGuard other = guarded(client, "other", with_ttl(6s));
  const StopTime stop(lost.stop_token());
  still = true;
  const bool stopped = eventually([&] { return stop.stopped(); }, 4s);
  pause_for(500ms);
  still = false;
  ASSERT_TRUE(stopped);
  const Deadline deadline = other.deadline();
  ASSERT_TRUE(eventually([&] { return other.deadline() > deadline; }, 4s));
  EXPECT_EQ(fault_of("the stop", stop.at(), lost.deadline()), "");
}

class MixedTtlLeases : public OnItsOwnServer {};

// The first attempt to connect hangs, as one does whose first packet is dropped; it may take as long as the lease that
// is lost first can wait, not as the one that can wait longest.
TEST_F(MixedTtlLeases, ShortLeaseDoesNotInheritLongestConnectTimeout) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  const LeaseGuard long_timeout = guarded(client, key + "patient", with_ttl(30s));
  const LeaseGuard hasty = guarded(client, key + "hasty", with_ttl(900ms));
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  proxy.on_next(black_hole());
  proxy.cut_all();
  pause_for(2s);
  EXPECT_TRUE(hasty.held());
}

// A renewal fails, the next try is more than a second away.
TEST_F(MixedTtlLeases, LeasesCostNothingDuringReconnectBackoff) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  Lease lease = taken(client, key, with_ttl(4s));
  proxy.refuse();
  proxy.cut_all();
  const LeaseGuard guard(client, std::move(lease), with_ttl(60s));  // is renewed at once
  ASSERT_TRUE(eventually([&] { return events->failed_renewals > 0; }));
  const auto begun = process_cpu_time();
  pause_for(1s);
  EXPECT_LT(process_cpu_time() - begun, 10ms);
}

// What OpenSSL cleans up at exit is still in use then.
TEST(LeasesOverTls, LeakedTlsLeasesDoNotDisturbProcessExit) {
#ifdef REDLEASE_SANITIZED
  GTEST_SKIP() << "a sanitizer takes exception to threads and memory that are left behind on purpose";
#endif
  const TlsRedisServer server;
  for (int i = 0; i < 5; ++i) {
    expect_well_in_child([&] {
      static auto* client = new Client(server.url(), server.options());
      static auto* guards = new std::vector<LeaseGuard>;
      require(reachable(*client), "no server");  // the handshake may take longer than such leases last
      for (int n = 0; n < 20; ++n) guards->push_back(guarded(*client, std::to_string(20 * i + n), with_ttl(600ms)));
      std::thread([&] {  // so that the exit meets a handshake
        for (int n = 0; n < 10'000; ++n) (void)Client(server.url(), server.options()).ping();
      })
          .detach();
      pause_for(Millis(400 + i));  // renewals are in flight
      std::exit(0);
    });
  }
}

}  // namespace
}  // namespace redlease
