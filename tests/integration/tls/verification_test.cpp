// Tests the TLS handshake: how certificates and host names are verified, and what the error says when it fails.
#include <openssl/err.h>
#include <unistd.h>

#include <fstream>
#include <memory>
#include <string>

#include "framework/clients/blocking_connect.hpp"
#include "framework/contains.hpp"
#include "framework/test_kit.hpp"
#include "tls_server.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

using namespace std::chrono_literals;

class Tls : public testing::Test {
 protected:
  ServerConfig endpoint(const std::string& url) const {
    ServerConfig e = parse_server(url);
    e.tls.ca_file = ca_.cert_file;
    return e;
  }

  std::unique_ptr<Connection> connected(const ServerConfig& e) {
    auto result = connect_blocking(loop_, e, within(10s));
    EXPECT_EQ(::ERR_peek_error(), 0UL) << "OpenSSL's error queue is the whole thread's";
    if (result.has_value()) return std::move(result).value();
    ADD_FAILURE() << result.error().detail;
    return nullptr;
  }

  std::string refusal(const ServerConfig& e, Errc code = Errc::tls_failed, Millis limit = 10s) {
    auto result = connect_blocking(loop_, e, within(limit));
    EXPECT_EQ(::ERR_peek_error(), 0UL) << "OpenSSL's error queue is the whole thread's";
    if (result.has_value()) {
      ADD_FAILURE() << "connected to " << e.display;
      return {};
    }
    EXPECT_EQ(result.error().code, code) << result.error().detail;
    EXPECT_NE(result.error().detail.find(e.display), std::string::npos) << result.error().detail;
    return result.error().detail;
  }

  Loop loop_{"test-loop"};
  TempDir dir_;
  TestCertificate ca_{dir_.path() + "/ca", {.name = "test authority", .san = "", .authority = true}};
  TestCertificate good_{dir_.path() + "/good", {.name = "good", .san = "DNS:localhost,IP:127.0.0.1"}, &ca_};
};

TEST_F(Tls, BothTlsVersionsWorkAndVerifyUrlAddress) {
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    const TlsServer server(good_, {.version = version, .client_ca = ""});
    const auto connection = connected(endpoint(server.url()));
    ASSERT_NE(connection, nullptr);
    EXPECT_EQ(echoed(*connection, "PING"), "PING");
    EXPECT_EQ(server.name_asked_for(), "") << "an address is no server name";
  }
}

TEST_F(Tls, SniUsesHostOrConfiguredName) {
  const TlsServer server(good_);
  EXPECT_NE(connected(endpoint(server.url("localhost"))), nullptr);
  EXPECT_TRUE(eventually([&] { return server.name_asked_for() == "localhost"; }));

  const TestCertificate other(dir_.path() + "/other", {.name = "o", .san = "DNS:redis.example.org"}, &ca_);
  const TlsServer elsewhere(other);
  ServerConfig e = endpoint(elsewhere.url());
  e.tls.server_name = "redis.example.org";
  EXPECT_NE(connected(e), nullptr);
  EXPECT_TRUE(eventually([&] { return elsewhere.name_asked_for() == "redis.example.org"; }));
}

TEST_F(Tls, UnknownCertificateAuthorityIsRejected) {
  const TestCertificate stranger(dir_.path() + "/stranger", {.name = "stranger", .san = "", .authority = true});
  const TlsServer server(good_);
  ServerConfig e = endpoint(server.url());
  e.tls.ca_file = stranger.cert_file;
  const std::string says = refusal(e);
  EXPECT_TRUE(contains(says, "unable to get local issuer certificate")) << says;
  EXPECT_TRUE(contains(says, "'" + stranger.cert_file + "'")) << says;
  EXPECT_TRUE(contains(says, "no command was sent")) << says;
  EXPECT_TRUE(contains(says, "needs the root certificate")) << says;

  e.tls.ca_file.clear();
  EXPECT_TRUE(contains(refusal(e), "the system's store"));
  EXPECT_FALSE(contains(refusal(e), "CA file")) << "there is no such file";

  e.tls.verify = false;
  EXPECT_NE(connected(e), nullptr);
}

TEST_F(Tls, CaFileWithOnlyAnIntermediateIsRejectedUntilItHasTheRoot) {
  const TestCertificate issuer(dir_.path() + "/issuer", {.name = "intermediate", .san = "", .authority = true}, &ca_);
  const TestCertificate leaf(dir_.path() + "/leaf", {.name = "leaf", .san = "IP:127.0.0.1"}, &issuer);
  const TlsServer server(leaf);
  ServerConfig config = endpoint(server.url());
  config.tls.ca_file = issuer.cert_file;
  const std::string says = refusal(config);
  EXPECT_TRUE(contains(says, "'" + issuer.cert_file + "'")) << says;
  EXPECT_TRUE(contains(says, "needs the root certificate")) << says;

  std::ofstream(issuer.cert_file, std::ios::app) << std::ifstream(ca_.cert_file).rdbuf();
  EXPECT_NE(connected(config), nullptr);
}

TEST_F(Tls, CertificateForAnotherNameIsRejected) {
  const TestCertificate other(dir_.path() + "/other", {.name = "127.0.0.1", .san = "DNS:redis.example.org"}, &ca_);
  const TlsServer server(other);
  std::string says = refusal(endpoint(server.url()));
  EXPECT_TRUE(contains(says, "IP address mismatch") && contains(says, "does not name '127.0.0.1'")) << says;
  says = refusal(endpoint(server.url("localhost")));
  EXPECT_TRUE(contains(says, "ostname mismatch") && contains(says, "does not name 'localhost'")) << says;
}

TEST_F(Tls, WrongNameErrorListsHarmlessNamesAndSaysWhatToDo) {
  const std::string names = "IP:10.0.0.3,DNS:a.example,DNS:\x1b[2J,DNS:*.b.example,DNS:c.example,DNS:d.example";
  const TestCertificate other(dir_.path() + "/other", {.name = "other", .san = names}, &ca_);
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    const TlsServer server(other, {.version = version, .client_ca = ""});
    const std::string says = refusal(endpoint(server.url()));
    EXPECT_TRUE(contains(says, "Its names include 'a.example', '*.b.example', 'c.example'. ")) << says;
    EXPECT_TRUE(contains(says, "set TlsOptions::server_name")) << says;
    EXPECT_TRUE(contains(says, "with a label such as 'redis' in place of the star")) << says;
    EXPECT_TRUE(contains(says, "use TlsOptions::verify_name = false")) << says;
  }
}

TEST_F(Tls, WrongNameErrorGivesTheCommonNameIfThereIsNoOther) {
  const TestCertificate other(dir_.path() + "/other", {.name = "redis.internal", .san = ""}, &ca_);
  const TlsServer server(other);
  const std::string says = refusal(endpoint(server.url()));
  EXPECT_TRUE(contains(says, "only the common name 'redis.internal', which OpenSSL ignores from version 4.1")) << says;
  EXPECT_TRUE(contains(says, "subjectAltName")) << says;
  EXPECT_FALSE(contains(says, "Its names include")) << says;
}

TEST_F(Tls, WrongNameErrorGivesNoCommonNameBesideADnsName) {
  const TestCertificate other(dir_.path() + "/other", {.name = "redis.internal", .san = "DNS:\x1b[2J"}, &ca_);
  const TlsServer server(other);
  const std::string says = refusal(endpoint(server.url()));
  EXPECT_FALSE(contains(says, "redis.internal")) << "no version of OpenSSL would accept that name: " << says;
}

TEST_F(Tls, WithoutNameCheckSniIsStillSent) {
  const TlsServer server(good_);
  ServerConfig e = endpoint(server.url());
  e.tls.server_name = "elsewhere.example";
  e.tls.verify_name = false;
  EXPECT_NE(connected(e), nullptr);
  EXPECT_TRUE(eventually([&] { return server.name_asked_for() == "elsewhere.example"; }));
}

TEST_F(Tls, WithoutNameCheckTheChainIsStillVerified) {
  const auto refusal_of = [&](const TestCertificate& certificate) {
    const TlsServer server(certificate);
    ServerConfig e = endpoint(server.url());
    e.tls.verify_name = false;
    return refusal(e);
  };
  const TestCertificate namesake(dir_.path() + "/namesake", {.name = "test authority", .san = "", .authority = true});
  const TestCertificate forged(dir_.path() + "/forged", {.name = "forged", .san = ""}, &namesake);
  const TestCertificate self_signed(dir_.path() + "/self", {.name = "self", .san = ""});
  const TestCertificate old(dir_.path() + "/old", {.name = "old", .san = "", .valid_days = -1}, &ca_);
  EXPECT_TRUE(contains(refusal_of(forged), "certificate was refused"));
  EXPECT_TRUE(contains(refusal_of(self_signed), "signed certificate"));
  EXPECT_TRUE(contains(refusal_of(old), "certificate has expired"));
}

TEST_F(Tls, ExpiredCertificateIsRejected) {
  const TestCertificate old(dir_.path() + "/old", {.name = "old", .san = "IP:127.0.0.1", .valid_days = -1}, &ca_);
  const TlsServer server(old);
  const std::string says = refusal(endpoint(server.url()));
  EXPECT_TRUE(contains(says, "certificate has expired") && contains(says, "clock")) << says;
  EXPECT_FALSE(contains(says, "ca_file")) << "another authority would not help: " << says;
}

TEST_F(Tls, ClientCertificateIsSentIfRequired) {
  const TestCertificate client(dir_.path() + "/client", {.name = "client", .san = ""}, &ca_);
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    const TlsServer server(good_, {.version = version, .client_ca = ca_.cert_file});
    ServerConfig e = endpoint(server.url());
    e.tls.cert_file = client.cert_file;
    e.tls.key_file = client.key_file;
    const auto connection = connected(e);
    ASSERT_NE(connection, nullptr);
    EXPECT_EQ(echoed(*connection, "PING"), "PING");
  }
}

// The server knows only the root authority, so it needs the intermediate certificate from the client.
TEST_F(Tls, ClientCertificateIsSentWithItsChain) {
  const TestCertificate issuer(dir_.path() + "/issuer", {.name = "intermediate", .san = "", .authority = true}, &ca_);
  const TestCertificate client(dir_.path() + "/client", {.name = "client", .san = ""}, &issuer);
  std::ofstream(client.cert_file, std::ios::app) << std::ifstream(issuer.cert_file).rdbuf();
  const TlsServer server(good_, {.client_ca = ca_.cert_file});
  ServerConfig config = endpoint(server.url());
  config.tls.cert_file = client.cert_file;
  config.tls.key_file = client.key_file;
  const auto connection = connected(config);
  ASSERT_NE(connection, nullptr);
  EXPECT_EQ(echoed(*connection, "PING"), "PING");
}

TEST_F(Tls, MissingClientCertificateIsReported) {
  const TlsServer old(good_, {.version = TLS1_2_VERSION, .client_ca = ca_.cert_file});
  const std::string says = refusal(endpoint(old.url()));
  EXPECT_TRUE(contains(says, "handshake failed") && contains(says, "alert")) << says;

  // With TLS 1.3, the client's handshake succeeds before the server checks the certificate, so the error appears only
  // with the first request.
  const TlsServer server(good_, {.version = TLS1_3_VERSION, .client_ca = ca_.cert_file});
  const auto connection = connected(endpoint(server.url()));
  ASSERT_NE(connection, nullptr);
  const std::string error = echoed(*connection, "PING");
  EXPECT_TRUE(contains(error, "certificate required")) << error;
  EXPECT_EQ(connection->error().code, Errc::tls_failed);
  EXPECT_EQ(::ERR_peek_error(), 0UL);
}

TEST_F(Tls, UnusableTlsFileIsNamed) {
  const TlsServer server(good_);
  const std::string none = dir_.path() + "/none.pem";
  ServerConfig e = endpoint(server.url());
  e.tls.ca_file = none;
  std::string says = refusal(e);
  EXPECT_TRUE(contains(says, "the CA file '" + none + "'") && contains(says, "No such file")) << says;

  e = endpoint(server.url());
  e.tls.cert_file = none;
  e.tls.key_file = good_.key_file;
  says = refusal(e);
  EXPECT_TRUE(contains(says, "the certificate file '" + none + "'") && contains(says, "No such file")) << says;

  e.tls.cert_file = good_.cert_file;
  e.tls.key_file = ca_.key_file;
  says = refusal(e);
  EXPECT_TRUE(contains(says, "'" + ca_.key_file + "'") && contains(says, "mismatch")) << says;

  e.tls.key_file = dir_.path() + "/locked.key";
  good_.save_key_encrypted(e.tls.key_file, "secret");
  // The encrypted key must cause an error, and not a password prompt on the terminal.
  says = refusal(e);
  EXPECT_TRUE(contains(says, "'" + e.tls.key_file + "'") && contains(says, "unencrypted")) << says;
}

TEST_F(Tls, ServerWithoutTlsIsReported) {
  const Listener listener;
  const std::string url = "rediss://127.0.0.1:" + std::to_string(listener.port());
  for (const std::string_view reply : {"-ERR unknown command\r\n", ""}) {
    std::jthread plain([&] {
      const OwnedFd peer = listener.accept();
      char bytes[4096];
      (void)::recv(peer.get(), bytes, sizeof bytes, 0);
      (void)::send(peer.get(), reply.data(), reply.size(), MSG_NOSIGNAL);
    });
    // A server that just closes the connection may be full or restarting, so it gets an error after which a waiter
    // retries. A server that replies in plain text certainly does not speak TLS.
    const std::string says = refusal(endpoint(url), reply.empty() ? Errc::connection_closed : Errc::tls_failed);
    EXPECT_TRUE(contains(says, reply.empty() ? "maxclients" : "does not seem to speak TLS on this port")) << says;
    EXPECT_TRUE(contains(says, "redis://") != reply.empty() && contains(says, "does not seem to") != reply.empty())
        << says;
  }
}

TEST_F(Tls, StalledHandshakeEndsAtDeadlineOrStop) {
  const Listener listener;
  const ServerConfig silent = endpoint("rediss://127.0.0.1:" + std::to_string(listener.port()));
  expect_times_out(100ms, [&] { refusal(silent, Errc::timed_out, 100ms); });
  // On a busy machine the time may run out while the certificates are loaded.
  EXPECT_TRUE(
      eventually([&] { return contains(refusal(silent, Errc::timed_out, 100ms), "is this not its TLS port?"); }));
  std::stop_source source;
  Result<std::unique_ptr<Connection>> result = Error{};
  std::jthread waiting([&] { result = connect_blocking(loop_, silent, within(30s, source.get_token())); });
  const OwnedFd peer = listener.accept();
  source.request_stop();
  waiting.join();
  ASSERT_FALSE(result.has_value());
  EXPECT_EQ(result.error().code, Errc::cancelled);
}

TEST_F(Tls, TlsFailsWithoutCrashAfterOpenSslCleanup) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto use_it_too_late = [this] {
    auto server = std::make_unique<TlsServer>(good_);
    const ServerConfig e = endpoint(server->url());
    auto connection = connected(e);
    server.reset();  // The server's thread uses OpenSSL too, so stop it before the cleanup.
    const Listener silent;
    ::OPENSSL_cleanup();  // This is what OpenSSL's exit handler does.
    const ServerConfig other = endpoint("rediss://127.0.0.1:" + std::to_string(silent.port()));
    const bool succeeded = contains(echoed(*connection, "x"), "exiting") &&
                           contains(connect_blocking(loop_, other, within(10s)).error().detail, "exiting");
    connection.reset();
    ::_exit(succeeded ? 0 : 1);
  };
  EXPECT_EXIT(use_it_too_late(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace redlease::inline v0
