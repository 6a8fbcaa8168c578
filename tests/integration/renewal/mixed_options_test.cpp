// Tests leases with very different options on one Client, and leases that are still being renewed when the process
// exits.
#include <cstdlib>

#include "framework/fixtures/renewal.hpp"
#include "framework/process/in_child.hpp"
#include "framework/process/sanitized.hpp"
#include "framework/servers/tls_redis_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class MixedTtlLeases : public OnItsOwnServer {};

// The first attempt to reconnect hangs, as if its first packet had been dropped. The timeout of that attempt must suit
// the lease with the short ttl, which would be lost if the Client waited as long as the other lease allows.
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

// After the failed renewal, the Client waits for more than a second before it retries. It must not spin meanwhile.
TEST_F(MixedTtlLeases, LeasesCostNothingDuringReconnectBackoff) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = events});
  Lease lease = acquire_lease(client, key, with_ttl(4s));
  proxy.refuse();
  proxy.cut_all();
  // The lease has far less time left than its new ttl, so the guard's first renewal is due at once.
  const LeaseGuard guard(client, std::move(lease), with_ttl(60s));
  ASSERT_TRUE(eventually([&] { return events->failed_renewals > 0; }));
  const auto begun = process_cpu_time();
  sleep_for(1s);
  EXPECT_LT(process_cpu_time() - begun, 10ms);
}

// OpenSSL cleans up its global state at exit, while the threads of the leaked Clients are still using it.
TEST(LeasesOverTls, LeakedTlsLeasesDoNotDisturbProcessExit) {
#ifdef REDLEASE_SANITIZED
  GTEST_SKIP() << "a sanitizer takes exception to threads and memory that are left behind on purpose";
#endif
  const TlsRedisServer server;
  for (int i = 0; i < 5; ++i) {
    expect_success_in_child([&] {
      static auto* client = new Client(server.url(), server.options());
      static auto* guards = new std::vector<LeaseGuard>;
      // Connect first, because a TLS handshake may take longer than the short ttl of these leases.
      require(reachable(*client), "no server");
      for (int n = 0; n < 20; ++n)
        guards->push_back(acquire_guard(*client, std::to_string(20 * i + n), with_ttl(600ms)));
      // This thread keeps connecting, so that the process exits in the middle of a handshake.
      std::thread([&] {
        for (int n = 0; n < 10'000; ++n) (void)Client(server.url(), server.options()).ping();
      }).detach();
      sleep_for(Millis(400 + i));  // Exit while renewals are in flight.
      std::exit(0);
    });
  }
}

}  // namespace
}  // namespace redlease
