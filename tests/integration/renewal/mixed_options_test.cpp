// Leases with very different options on one Client, and leases that are kept while the process exits.
#include <cstdlib>

#include "framework/fixtures/renewal.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/tls_redis_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class MixedTtlLeases : public OnItsOwnServer {};

// The first attempt to connect hangs, as one does whose first packet is dropped; it may take as long as the lease that
// is lost first can wait, not as the one that can wait longest.
TEST_F(MixedTtlLeases, ShortLeaseDoesNotInheritLongestConnectTimeout) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  const LeaseGuard long_timeout = acquire_guard(client, key + "patient", with_ttl(30s));
  const LeaseGuard hasty = acquire_guard(client, key + "hasty", with_ttl(900ms));
  ASSERT_TRUE(eventually([&] { return events->renewals > 0; }));
  proxy.on_next(black_hole());
  proxy.cut_all();
  sleep_for(2s);
  EXPECT_TRUE(hasty.held());
}

// A renewal fails, the next try is more than a second away.
TEST_F(MixedTtlLeases, LeasesCostNothingDuringReconnectBackoff) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  Lease lease = acquire_lease(client, key, with_ttl(4s));
  proxy.refuse();
  proxy.cut_all();
  const LeaseGuard guard(client, std::move(lease), with_ttl(60s));  // is renewed at once
  ASSERT_TRUE(eventually([&] { return events->failed_renewals > 0; }));
  const auto begun = process_cpu_time();
  sleep_for(1s);
  EXPECT_LT(process_cpu_time() - begun, 10ms);
}

// What OpenSSL cleans up at exit is still in use then.
TEST(LeasesOverTls, LeakedTlsLeasesDoNotDisturbProcessExit) {
#ifdef REDLEASE_SANITIZED
  GTEST_SKIP() << "a sanitizer takes exception to threads and memory that are left behind on purpose";
#endif
  const TlsRedisServer server;
  for (int i = 0; i < 5; ++i) {
    expect_success_in_child([&] {
      static auto* client = new Client(server.url(), server.options());
      static auto* guards = new std::vector<LeaseGuard>;
      require(reachable(*client), "no server");  // the handshake may take longer than such leases last
      for (int n = 0; n < 20; ++n)
        guards->push_back(acquire_guard(*client, std::to_string(20 * i + n), with_ttl(600ms)));
      std::thread([&] {  // so that the exit meets a handshake
        for (int n = 0; n < 10'000; ++n) (void)Client(server.url(), server.options()).ping();
      })
          .detach();
      sleep_for(Millis(400 + i));  // renewals are in flight
      std::exit(0);
    });
  }
}

}  // namespace
}  // namespace redlease
