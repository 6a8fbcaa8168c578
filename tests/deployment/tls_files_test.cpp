// Certificate files are parsed once, and again when they change.
#include <array>
#include <ctime>
#include <fstream>

#include "backend/tls_redis_server.hpp"
#include "deployment/lone_sentinel.hpp"
#include "redlease/leader.hpp"
#include "resp/certificates.hpp"
#include "support/sockets.hpp"
#include "support/temp_dir.hpp"

namespace redlease::testing_support::tls_files {

void overwrite(const std::string& file, const std::string& source, int copies = 1) {
  std::ofstream out(file);
  for (int i = 0; i < copies; ++i) out << std::ifstream(source).rdbuf();
}

class TlsFiles : public ::testing::Test {
 protected:
  TlsFiles() {
    overwrite(tls.ca_file, trusted.cert_file);
    present(trusted);
  }
  void present(const Identity& identity) const {
    overwrite(tls.cert_file, identity.cert_file);
    overwrite(tls.key_file, identity.key_file);
  }
  bool reconnects() {
    disconnect_clients(server);
    return acquires_at(client, server, 120s);  // a large bundle takes seconds of CPU time
  }

  const TempDir dir;
  const Identity trusted{dir.path() + "/trusted", {.name = "trusted", .san = "IP:127.0.0.1"}};
  const Identity unknown{dir.path() + "/unknown", {.name = "unknown", .san = "IP:127.0.0.1"}};
  const std::string port = std::to_string(free_port());
  const RedisServer server{{"tls-port " + port, "tls-cert-file " + trusted.cert_file,
                            "tls-key-file " + trusted.key_file, "tls-ca-cert-file " + trusted.cert_file}};
  const TlsOptions tls{
      .ca_file = dir.path() + "/ca", .cert_file = dir.path() + "/cert", .key_file = dir.path() + "/key"};
  Client client{"rediss://127.0.0.1:" + port, {.tls = tls}};
};

TEST_F(TlsFiles, LargeBundleIsParsedOnce) {
  overwrite(tls.ca_file, trusted.cert_file, 1'000);
  const auto cpu_time = [&](int connections) {
    const std::clock_t before = std::clock();
    for (int i = 0; i < connections; ++i) EXPECT_TRUE(reconnects());
    return std::clock() - before;
  };
  const std::clock_t first = cpu_time(1), next_ten = cpu_time(10);
  std::cout << "CPU time in microseconds: first connection " << first << ", next ten " << next_ten << '\n';
  EXPECT_LT(next_ten, 4 * first);
}

TEST_F(TlsFiles, NextConnectionUsesRotatedFiles) {
  EXPECT_TRUE(reconnects());
  overwrite(tls.ca_file, unknown.cert_file);
  EXPECT_FALSE(reconnects());
  overwrite(tls.ca_file, trusted.cert_file);
  EXPECT_TRUE(reconnects());
  present(unknown);
  EXPECT_FALSE(reconnects());
  present(trusted);
  EXPECT_TRUE(reconnects());
}

TEST_F(TlsFiles, ClientWithoutVerificationWeakensNoOther) {
  overwrite(tls.ca_file, unknown.cert_file);
  TlsOptions unverified = tls;
  unverified.verify = false;
  Client careless("rediss://127.0.0.1:" + port, {.tls = unverified});
  EXPECT_TRUE(acquires_at(careless, server));
  EXPECT_FALSE(reconnects());
}

TEST(TlsAtAQuorum, MissingFileEndsAWait) {
  const std::array<TlsRedisServer, 3> servers;
  Client client("quorum:" + servers[0].url() + "," + servers[1].url() + "," + servers[2].url(),
                {.quarantine = 0ms, .tls = {.ca_file = "/no/such/file"}});
  EXPECT_EQ(error_of(client.acquire("job", {.wait = forever})).code, Errc::tls_failed);
  EXPECT_THROW(run_as_leader(client, "job", {}, {}, [](const LeaseGuard&) {}), AcquireError);
}

}  // namespace redlease::testing_support::tls_files
