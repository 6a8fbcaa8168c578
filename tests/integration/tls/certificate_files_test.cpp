// Tests that certificate files are parsed when a Client is created, and again when they change. If they can no longer
// be loaded, the Client must keep using the certificates that it has.
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "framework/contains.hpp"
#include "framework/process/in_child.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/servers/lone_sentinel.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/test_kit.hpp"
#include "redlease/leader.hpp"

namespace redlease::testing_support::tls_files {

void overwrite(const std::string& file, const std::string& source, int copies = 1) {
  std::ofstream out(file);
  for (int i = 0; i < copies; ++i) out << std::ifstream(source).rdbuf();
}

// Replaces the file by a named pipe, to simulate a slow disk. A reader blocks until the test has written to the pipe
// and closed it.
void replace_by_pipe(const std::string& file) {
  std::filesystem::remove(file);
  ASSERT_EQ(::mkfifo(file.c_str(), 0600), 0);
}

// Writes a private key whose type does not match any test certificate, since a TestCertificate always has an EC key.
void write_ed25519_key(const std::string& file) {
  EVP_PKEY_CTX* const context = ::EVP_PKEY_CTX_new_id(EVP_PKEY_ED25519, nullptr);
  EVP_PKEY* key = nullptr;
  ASSERT_EQ(::EVP_PKEY_keygen_init(context), 1);
  ASSERT_EQ(::EVP_PKEY_keygen(context, &key), 1);
  BIO* const out = ::BIO_new_file(file.c_str(), "w");
  EXPECT_EQ(::PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  ::BIO_free(out);
  ::EVP_PKEY_free(key);
  ::EVP_PKEY_CTX_free(context);
}

class TlsEvents final : public Observer {
 public:
  void on_event(const Event& event) noexcept override {
    if (event.kind == Event::Kind::connect_failed) ++failed_connections;
    if (event.kind != Event::Kind::tls_reload_failed) return;
    const std::scoped_lock lock(mutex_);
    warnings_.push_back(event.error->detail);
  }
  std::vector<std::string> take_warnings() {
    const std::scoped_lock lock(mutex_);
    return std::exchange(warnings_, {});
  }

  std::atomic<int> failed_connections{0};

 private:
  std::mutex mutex_;
  std::vector<std::string> warnings_;
};

class TlsFiles : public ::testing::Test {
 protected:
  TlsFiles() {
    overwrite(tls.ca_file, trusted.cert_file);
    present(trusted);
  }
  void present(const TestCertificate& certificate) const {
    overwrite(tls.cert_file, certificate.cert_file);
    overwrite(tls.key_file, certificate.key_file);
  }
  bool reconnects() {
    disconnect_clients(server);
    // The timeout is long because parsing a large CA bundle takes seconds of CPU time.
    return acquires_at(client, server, 120s);
  }

  const TempDir dir;
  const TestCertificate trusted{dir.path() + "/trusted", {.name = "trusted", .san = "IP:127.0.0.1"}};
  const TestCertificate unknown{dir.path() + "/unknown", {.name = "unknown", .san = "IP:127.0.0.1"}};
  const std::string port = std::to_string(free_port());
  const RedisServer server{{"tls-port " + port, "tls-cert-file " + trusted.cert_file,
                            "tls-key-file " + trusted.key_file, "tls-ca-cert-file " + trusted.cert_file}};
  const TlsOptions tls{
      .ca_file = dir.path() + "/ca", .cert_file = dir.path() + "/cert", .key_file = dir.path() + "/key"};
  const std::string url = "rediss://127.0.0.1:" + port;
  const std::shared_ptr<TlsEvents> events = std::make_shared<TlsEvents>();
  Client client{url, {.observer = events, .tls = tls}};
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
  Client careless(url, {.tls = unverified});
  EXPECT_TRUE(acquires_at(careless, server));
  EXPECT_FALSE(reconnects());
}

TEST_F(TlsFiles, FilesThatCannotBeLoadedAgainAreKeptWithOneWarning) {
  struct Damage {
    std::string named_file;
    std::function<void()> apply;
  };
  const std::vector<Damage> damages{
      {tls.key_file, [&] { std::filesystem::remove(tls.key_file); }},
      {tls.key_file, [&] { overwrite(tls.cert_file, unknown.cert_file); }},  // the certificate is rotated first
      {tls.key_file, [&] { write_ed25519_key(tls.key_file); }},              // the key is rotated first
      {tls.ca_file, [&] { std::filesystem::resize_file(tls.ca_file, 100); }},
  };
  ASSERT_TRUE(reconnects());
  for (const Damage& damage : damages) {
    damage.apply();
    EXPECT_TRUE(reconnects());
    EXPECT_TRUE(reconnects());
    const std::vector<std::string> warnings = events->take_warnings();
    ASSERT_EQ(warnings.size(), 1U);
    EXPECT_TRUE(contains(warnings.front(), damage.named_file)) << warnings.front();

    overwrite(tls.ca_file, trusted.cert_file);
    present(trusted);
    EXPECT_TRUE(reconnects());
    EXPECT_TRUE(events->take_warnings().empty());
  }
}

TEST_F(TlsFiles, GuardIsRenewedWithoutTheKeyFile) {
  const LeaseOptions options{.ttl = 6s, .op_timeout = 2s};
  Lease lease = acquire_lease(client, "job", options);
  std::filesystem::remove(tls.key_file);
  const LeaseGuard guard(client, std::move(lease), options);
  const Deadline first = guard.deadline();
  disconnect_clients(server);
  EXPECT_TRUE(eventually([&] { return guard.deadline() > first; }, 20s));
  EXPECT_TRUE(eventually([&] { return !events->take_warnings().empty(); }, 20s));
}

// A daemon may create its Client, fork, and then drop the privileges that it needs to read its key file.
TEST_F(TlsFiles, ForkedChildKeepsTheFilesOfItsParent) {
  Client early(url, {.tls = tls});
  std::filesystem::remove(tls.key_file);
  expect_success_in_child([&] { require(acquires_at(early, server, 30s), "no lease"); });
}

// OpenSSL reports no error if the system's certificates are missing, as they are after a chroot.
TEST_F(TlsFiles, CertificatesOfTheSystemAreKeptToo) {
  expect_success_in_child([&] {
    ::setenv("SSL_CERT_FILE", tls.ca_file.c_str(), 1);
    Client trusting(url, {.tls = {.cert_file = tls.cert_file, .key_file = tls.key_file}});
    require(acquires_at(trusting, server, 30s), "no lease at first");
    std::filesystem::remove(tls.ca_file);
    disconnect_clients(server);
    require(acquires_at(trusting, server, 30s), "no lease without the file");
  });
}

// The new client certificate can be loaded, but the server rejects it until its own CA file has been rotated too.
TEST_F(TlsFiles, LeaderStaysACandidateWhileRotatedFilesAreRefused) {
  ASSERT_TRUE(reconnects());
  present(unknown);
  disconnect_clients(server);
  const Error error = error_of(client.try_acquire<Lease>("job", with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::not_ready) << error.detail;
  EXPECT_TRUE(contains(error.detail, "rotation")) << error.detail;

  const int failures = events->failed_connections;
  const std::jthread rotation([&] {
    EXPECT_TRUE(eventually([&] { return events->failed_connections >= failures + 2; }, 20s));
    RawClient(server.unix_url()).command({"CONFIG", "SET", "tls-ca-cert-file", unknown.cert_file});
  });
  bool has_led = false;
  EXPECT_NO_THROW(run_as_leader(client, "job", with_op_timeout(10s), {}, [&](const LeaseGuard&) { has_led = true; }));
  EXPECT_TRUE(has_led);
}

TEST_F(TlsFiles, RefusalOfUnchangedFilesIsFinal) {
  ASSERT_TRUE(reconnects());
  RawClient(server.unix_url()).command({"CONFIG", "SET", "tls-ca-cert-file", unknown.cert_file});
  disconnect_clients(server);
  EXPECT_EQ(error_of(client.try_acquire<Lease>("job", {.wait = 30s, .op_timeout = 10s})).code, Errc::tls_failed);
}

TEST_F(TlsFiles, SlowFirstLoadDoesNotCountAgainstTheTimeout) {
  const Millis op_timeout = 3s;
  replace_by_pipe(tls.ca_file);
  const std::jthread slow_disk([&] {
    std::ofstream pipe(tls.ca_file);
    std::this_thread::sleep_for(op_timeout + 100ms);
    pipe << std::ifstream(trusted.cert_file).rdbuf();
  });
  Client starting(url, {.tls = tls});
  EXPECT_TRUE(acquires_at(starting, server, op_timeout));
}

TEST_F(TlsFiles, SlowReloadDelaysAForkButNoCall) {
  ASSERT_TRUE(reconnects());
  replace_by_pipe(tls.ca_file);
  disconnect_clients(server);
  EXPECT_TRUE(acquires_at(client, server, 4s));

  // Opening the pipe blocks until it has a reader. So after this line, the reload is certain to be inside OpenSSL.
  std::ofstream pipe(tls.ca_file);
  std::atomic<bool> has_forked{false};
  // This calls fork() directly. run_children() would first flush all C streams, and so block on the one that OpenSSL is
  // reading.
  const std::jthread forking([&] {
    const pid_t child = ::fork();
    if (child == 0) ::_exit(0);
    has_forked = true;
    EXPECT_EQ(::waitpid(child, nullptr, 0), child);
  });
  std::this_thread::sleep_for(100ms);
  EXPECT_TRUE(acquires_at(client, server, 1'500ms));
  EXPECT_FALSE(has_forked);
  pipe << std::ifstream(trusted.cert_file).rdbuf();
  pipe.close();
}

TEST(TlsAtAQuorum, MissingFileEndsAWait) {
  const std::array<TlsRedisServer, 3> servers;
  Client client("quorum:" + servers[0].url() + "," + servers[1].url() + "," + servers[2].url(),
                {.quarantine = 0ms, .tls = {.ca_file = "/no/such/file"}});
  EXPECT_EQ(error_of(client.try_acquire<Lease>("job", {.wait = forever})).code, Errc::tls_failed);
  EXPECT_THROW(run_as_leader(client, "job", {}, {}, [](const LeaseGuard&) {}), AcquireError);
}

}  // namespace redlease::testing_support::tls_files
