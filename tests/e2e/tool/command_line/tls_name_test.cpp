// Tests the library and the tool with a server whose certificate comes from a private authority and does not name the
// host.
#include <gtest/gtest.h>

#include <fstream>
#include <stdexcept>
#include <string>

#include "framework/servers/certificates.hpp"
#include "framework/test_kit.hpp"
#include "framework/tool/doctor.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"

namespace redlease {
namespace {

class UnnamedServer : public ::testing::Test {
 protected:
  static void expect_error(const ToolResult& result, int exit, const std::string& text) {
    EXPECT_EQ(result.exit, exit) << result.err;
    EXPECT_NE(result.err.find(text), std::string::npos) << result.err;
  }

  const TempDir dir_;
  const TestCertificate ca_{dir_.path() + "/ca", {.name = "private authority", .san = "", .authority = true}};
  // An address in the subject does not count as a name, so no server_name can match this certificate.
  const TestCertificate certificate_{dir_.path() + "/server", {.name = "127.0.0.1", .san = ""}, &ca_};
  const std::string port_{std::to_string(free_port())};
  const RedisServer server_{{"tls-port " + port_, "tls-cert-file " + certificate_.cert_file,
                             "tls-key-file " + certificate_.key_file, "tls-ca-cert-file " + ca_.cert_file,
                             "tls-auth-clients no"}};
  const std::string url_{"rediss://127.0.0.1:" + port_};
  // With this setup, the tool trusts the server's authority as if it were one of the system's.
  const ToolSetup publicly_trusted_{.url = url_, .env = {{"SSL_CERT_FILE", ca_.cert_file}}};
};

TEST_F(UnnamedServer, ClientsThatShareACaFileKeepTheirOwnMode) {
  for (const bool verify_name : {false, true, false}) {
    Client client(url_,
                  {.call_timeout = Millis(10'000), .tls = {.ca_file = ca_.cert_file, .verify_name = verify_name}});
    const auto seen = client.inspect("job");
    ASSERT_EQ(seen.has_value(), !verify_name);
    if (verify_name) {
      EXPECT_EQ(seen.error().code, Errc::tls_failed);
    }
  }
}

TEST_F(UnnamedServer, AnyNameIsRefusedWithoutACaFile) {
  EXPECT_THROW(Client(url_, {.tls = {.verify_name = false}}), std::invalid_argument);
  for (const std::string command : {"acquire job", "ls", "doctor"}) {
    expect_error(run_tool(words(command + " --tls-any-name"), publicly_trusted_), 64, "--tls-any-name needs --tls-ca");
  }
  const std::string commands = RawClient(server_.unix_url()).command({"INFO", "commandstats"}).text;
  EXPECT_EQ(commands.find("cmdstat_client"), std::string::npos) << "the tool has connected: " << commands;
}

TEST_F(UnnamedServer, TlsOptionsWithAPlainUrlSendNoPassword) {
  const std::string flag = " --tls-ca " + ca_.cert_file;
  const ToolSetup plain{.url = server_.url(), .env = {{"REDLEASE_PASSWORD", "secret"}}};
  ToolSetup with_variable = plain;
  with_variable.env["REDLEASE_TLS_NAME"] = "db";
  for (const std::string command : {"acquire job", "ls", "doctor"}) {
    expect_error(run_tool(words(command + flag), plain), 64, "Use a URL with rediss://");
    expect_error(run_tool(words(command), with_variable), 64, "REDLEASE_TLS_* variable is set");
  }
  // A --node gets the password and the TLS options of --url.
  expect_error(run_tool(words("doctor --url " + url_ + " --node " + server_.url() + flag), plain), 64,
               "Use a URL with rediss://");
  const std::string commands = RawClient(server_.unix_url()).command({"INFO", "commandstats"}).text;
  EXPECT_EQ(commands.find("cmdstat_auth"), std::string::npos) << commands;
}

TEST_F(UnnamedServer, PasswordForTlsIsNotSentInClearToAnotherServer) {
  const TestCertificate named(dir_.path() + "/named", {.name = "server", .san = "IP:127.0.0.1"}, &ca_);
  const std::string port = std::to_string(free_port());
  const RedisServer secure({"tls-port " + port, "tls-cert-file " + named.cert_file, "tls-key-file " + named.key_file,
                            "tls-auth-clients no", "user app on >secret ~* +@all"});
  const std::string url = "rediss://app@127.0.0.1:" + port;
  ToolSetup setup = publicly_trusted_;
  setup.env["REDLEASE_PASSWORD"] = "secret";
  expect_error(run_tool({"doctor", "--url", url, "--node", server_.url()}, setup), 64, "Use a URL with rediss://");
  const std::string quorum = "quorum:" + url + "," + server_.url() + ",rediss://127.0.0.1:1";
  expect_error(run_tool({"show", "job", "--url", quorum}, setup), 64, "Use a URL with rediss://");
  const std::string commands = RawClient(server_.unix_url()).command({"INFO", "commandstats"}).text;
  EXPECT_EQ(commands.find("cmdstat_auth"), std::string::npos) << commands;
}

TEST_F(UnnamedServer, QuorumWithTlsMayIncludeUnixSockets) {
  const RedisServer second, third;
  const ToolSetup setup{.url = "quorum:" + url_ + "," + second.unix_url() + "," + third.unix_url(),
                        .env = {{"REDLEASE_TLS_CA", ca_.cert_file}, {"REDLEASE_TLS_ANY_NAME", "1"}}};
  for (const std::string command : {"acquire job --ttl 10m", "show job", "ls --all"}) {
    const auto result = run_tool(words(command + " --quarantine 0 --op-timeout 10s"), setup);
    EXPECT_EQ(result.exit, 0) << command;
    EXPECT_EQ(result.err, "") << command;
  }
}

TEST_F(UnnamedServer, AnyNameDoesNotTrustTheSystemBesideTheCaFile) {
  const TestCertificate other(dir_.path() + "/other", {.name = "another authority", .san = "", .authority = true});
  const auto result = run_tool({"acquire", "job", "--tls-ca", other.cert_file, "--tls-any-name"}, publicly_trusted_);
  expect_error(result, 69, "certificate was refused");
}

TEST_F(UnnamedServer, SystemsLowestVersionOfTlsIsNotLowered) {
  RawClient(server_.unix_url()).config_set("tls-protocols", "TLSv1.2");
  const auto show_with_minimum = [&](const std::string& version) {
    const std::string file = dir_.path() + "/openssl.cnf";
    std::ofstream(file) << "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\n"
                        << "MinProtocol = " << version << '\n';
    return run_tool({"show", "job", "--tls-ca", ca_.cert_file, "--tls-any-name", "--op-timeout", "10s"},
                    {.url = url_, .env = {{"OPENSSL_CONF", file}}});
  };
  expect_error(show_with_minimum("TLSv1.3"), 69, "protocol version");
  EXPECT_EQ(show_with_minimum("TLSv1.2").exit, 0);
}

TEST_F(UnnamedServer, AnyNameIsAdvisedOnlyWithACaFile) {
  expect_error(run_tool({"acquire", "job", "--tls-ca", ca_.cert_file}, {.url = url_}), 69, "use --tls-any-name");
  const auto result = run_tool({"acquire", "job"}, publicly_trusted_);
  expect_error(result, 69, "set --tls-name");
  EXPECT_EQ(result.err.find("--tls-any-name"), std::string::npos) << result.err;
}

TEST_F(UnnamedServer, RunPassesAnyNameOnToItsCommand) {
  const auto result = run_tool(
      {"run", "job", "--tls-ca", ca_.cert_file, "--tls-any-name", "--", REDLEASE_TOOL, "ls", "--op-timeout", "10s"},
      {.url = url_});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_NE(result.out.find("job"), std::string::npos) << result.out;
}

TEST_F(UnnamedServer, DoctorConnectsWithAnyName) {
  expect_finding(run_doctor(url_, {"--tls-ca", ca_.cert_file, "--tls-any-name"}), "lease.cycle", "ok", "acquired");
}

TEST_F(UnnamedServer, FalseAndInvalidValuesDoNotTurnTheNameCheckOff) {
  ToolSetup setup{.url = url_, .env = {{"REDLEASE_TLS_CA", ca_.cert_file}}};
  for (const char* value : {"", "0", "false", "no"}) {
    setup.env["REDLEASE_TLS_ANY_NAME"] = value;
    expect_error(run_tool({"acquire", "job"}, setup), 69, "does not name");
  }
  setup.env["REDLEASE_TLS_ANY_NAME"] = "perhaps";
  expect_error(run_tool({"acquire", "job"}, setup), 64, "--tls-any-name");
  setup.env["REDLEASE_TLS_ANY_NAME"] = "1";
  expect_error(run_tool({"acquire", "job", "--tls-any-name=false"}, setup), 69, "does not name");
}

TEST_F(UnnamedServer, SuggestedCommandsRepeatTheMode) {
  const ToolSetup setup{.url = url_, .env = {{"REDLEASE_TLS_CA", ca_.cert_file}, {"REDLEASE_TLS_ANY_NAME", "1"}}};
  expect_error(run_tool({"run", "job", "true"}, setup), 64, " --tls-any-name ");
  expect_error(run_tool({"run", "job", "--tls-any-name=false", "true"}, setup), 64, " --tls-any-name=false ");
}

}  // namespace
}  // namespace redlease
