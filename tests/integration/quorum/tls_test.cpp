// Tests a quorum whose servers are reached over TLS.
#include <gtest/gtest.h>

#include <array>
#include <fstream>
#include <string>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/tls_redis_server.hpp"

namespace redlease::inline v0 {
namespace {

TEST(QuorumOverTls, QuorumGrantsRenewsAndReleasesOverTls) {
  const std::array<testing_support::TlsRedisServer, 3> servers{};
  const TempDir dir;
  ClientOptions options = without_quarantine();
  options.tls.ca_file = dir.path() + "/all.crt";
  std::vector<std::string> urls;
  std::ofstream trusted(options.tls.ca_file);
  for (const auto& server : servers) {
    urls.push_back(server.url());
    trusted << std::ifstream(server.options().tls.ca_file).rdbuf();
  }
  trusted.close();
  Client client(quorum_url(urls), options);
  const LeaseOptions long_timeout{.wait = Millis(10'000), .op_timeout = Millis(5'000)};
  Lease lease = testing_support::lease_of(client.try_acquire<Lease>("job", long_timeout));
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);

  options.tls.server_name = "elsewhere.example";
  Client strict(quorum_url(urls), options);
  const auto refused = strict.try_acquire<Lease>("other", {.op_timeout = Millis(5'000)});
  EXPECT_NE(refused.outcome(), AcquireOutcome::acquired);
  options.tls.verify_name = false;
  Client lenient(quorum_url(urls), options);
  const auto granted = lenient.try_acquire<Lease>("other", long_timeout);
  EXPECT_EQ(granted.outcome(), AcquireOutcome::acquired);
}

}  // namespace
}  // namespace redlease::inline v0
