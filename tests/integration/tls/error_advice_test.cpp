// Tests that errors give useful advice when the URL's scheme does not match the server's port, or when the server
// requires a client certificate.
#include "framework/fixtures/leases.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/test_kit.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class TlsAdvice : public ::testing::Test {
 protected:
  // Starts a TLS server that requires a client certificate signed by `ca_`.
  RedisServer strict(const std::string& protocols) const {
    return RedisServer({"tls-port " + std::to_string(port_), "tls-cert-file " + server_.cert_file,
                        "tls-key-file " + server_.key_file, "tls-ca-cert-file " + ca_.cert_file, "tls-auth-clients yes",
                        "tls-protocols " + protocols});
  }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  const TempDir dir_;
  const TestCertificate ca_{dir_.path() + "/ca", {.name = "test authority", .san = "", .authority = true}};
  const TestCertificate server_{dir_.path() + "/server", {.name = "localhost", .san = "IP:127.0.0.1"}, &ca_};
  const std::uint16_t port_{free_port()};
  const std::string key{fresh_key()};
};

TEST_F(TlsAdvice, PlainUrlToTlsPortSuggestsRediss) {
  const RedisServer server = strict("TLSv1.3");
  Client client("redis://" + address());
  for (int i = 0; i < 10; ++i) {
    const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
    EXPECT_TRUE(contains(error.detail, "rediss://")) << error.detail;
    expect_helpful_error(error, key, address());
  }
}

// A plain Redis server does not answer a TLS handshake, but neither does a TLS server that hangs. Valkey 9.2 does
// answer with an error, so the server is paused.
TEST_F(TlsAdvice, SilenceQuestionsThePortButDoesNotAdviseAgainstEncryption) {
  RedisServer silent;
  silent.pause();
  const std::string plain = "127.0.0.1:" + std::to_string(silent.port());
  // The CA file is given only because the system's certificates would take long to load.
  Client client("rediss://" + plain, {.tls = {.ca_file = ca_.cert_file}});
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(3s)));
  EXPECT_TRUE(contains(error.detail, "TLS port")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "redis://")) << error.detail;
  expect_helpful_error(error, key, plain);
  // This call times out before its attempt to connect does, and so gets a different error message.
  const Error early = error_of(client.try_acquire<Lease>(key, with_op_timeout(500ms)));
  EXPECT_FALSE(contains(early.detail, "redis://")) << early.detail;
}

// With TLS 1.3, the server checks the client's certificate only after the client has finished its handshake. So the
// server may or may not have closed the connection by the time the first command is sent.
TEST_F(TlsAdvice, ClientCertificateErrorNamesOptions) {
  const TestCertificate stranger(dir_.path() + "/stranger", {.name = "stranger", .san = ""});
  for (const std::string protocols : {"TLSv1.2", "TLSv1.3"}) {
    const RedisServer server = strict(protocols);
    ClientOptions options;
    options.tls.ca_file = ca_.cert_file;
    for (int i = 0; i < 20; ++i) {
      options.tls.cert_file = i % 2 == 0 ? "" : stranger.cert_file;
      options.tls.key_file = i % 2 == 0 ? "" : stranger.key_file;
      Client client("rediss://" + address(), options);
      const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
      EXPECT_EQ(error.code, Errc::tls_failed) << error.detail;
      EXPECT_TRUE(contains(error.detail, "client certificate")) << error.detail;
      EXPECT_TRUE(contains(error.detail, "TlsOptions::cert_file")) << error.detail;
      expect_helpful_error(error, key, address());
    }
  }
}

}  // namespace
}  // namespace redlease
