// Tests that the tool reports each error of the library with the right exit code, and with the right name in its JSON
// output.
#include "cli/base/exit_code.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>

#include "framework/servers/scripted_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Words = std::vector<std::string>;

void expect_error(const ToolResult& result, int exit, const std::string& code) {
  EXPECT_EQ(result.exit, exit) << code << ": " << result.err;
  const auto document = nlohmann::json::parse(result.out, nullptr, false);
  ASSERT_TRUE(document.is_object()) << code << ": " << result.out << result.err;
  EXPECT_EQ(document.at("error").at("code"), code) << result.err;
}

TEST(ExitCode, ExitCodeNamesMatchDocs) {
  std::ifstream page(REDLEASE_SOURCE_DIR "/docs/errors.md");
  std::set<std::string> reported, named;
  const std::regex row("^\\| `([a-z_]+)` \\|.*");
  std::smatch name;
  for (std::string line; std::getline(page, line);) {
    if (std::regex_match(line, name, row)) reported.insert(name[1]);
  }
  for (int code = 1; to_string(Errc{code}) != "?"; ++code) named.emplace(cli::code_name(Errc{code}));
  EXPECT_EQ(named, reported);
}

TEST(ExitCode, ExitCodeReflectsServerReply) {
  const std::vector<std::tuple<std::string, int, std::string>> replies{
      {"-LOADING Redis is loading the dataset in memory\r\n", 69, "not_ready"},
      {"no reply at all\r\n", 69, "bad_reply"},
      {std::string(hang_up), 69, "connection_closed"},
      {"-WRONGTYPE another kind\r\n", 65, "not_a_lease"},
      {"-ERR unknown command\r\n", 65, "unsupported"},
      {"-NOAUTH Authentication required.\r\n", 77, "denied"}};
  for (const auto& [response, exit, code] : replies) {
    const ScriptedServer server([reply = response](const ScriptedServer::Command&) { return reply; });
    expect_error(run_tool({"show", "nightly", "--json"}, {.url = server.url()}), exit, code);
  }
}

TEST(ExitCode, LsExitCodeReflectsServerReply) {
  const std::vector<std::tuple<std::string, int, std::string>> replies{
      {"-LOADING Redis is loading the dataset in memory\r\n", 69, "not_ready"},
      {"-ERR command SCAN is not allowed\r\n", 65, "unsupported"},
      {"-NOPERM this user has no permissions\r\n", 77, "denied"},
      {"-ODD indeed\r\n", 69, "server_error"},
      {":1\r\n", 69, "bad_reply"}};
  for (const auto& [response, exit, code] : replies) {
    const ScriptedServer server([reply = response](const ScriptedServer::Command& command) {
      return command[0] == "SCAN" ? reply : "+OK\r\n";
    });
    expect_error(run_tool({"ls", "--json"}, {.url = server.url()}), exit, code);
  }
}

TEST(ExitCode, ExitCodeShowsWhetherRenewalIsInDoubt) {
  const ScriptedServer silent(
      [](const ScriptedServer::Command& command) { return command[0].starts_with("EVAL") ? "" : "+OK\r\n"; });
  const Words renew{"renew", "nightly", "--token", "t", "--json"};
  expect_error(run_tool(renew, {.url = silent.url()}), 74, "unknown_outcome");
  const ToolSetup unreachable{.url = "redis://127.0.0.1:1"};
  expect_error(run_tool(renew, unreachable), 69, "connect_failed");
  Tool release({"release", "nightly", "--token", "t", "--json", "--op-timeout", "1s"}, unreachable);
  ASSERT_TRUE(is_repeating_release(release)) << release.err();
  release.signal(SIGTERM);
  expect_error(release.wait(Millis(15'000)), 69, "connect_failed");
}

TEST(ExitCode, AdviceOnTheTimeoutDependsOnTheCodeAlone) {
  const auto has_advice = [](Errc code, const std::string& detail) {
    return std::string_view(cli::failure({code, detail}).what()).ends_with("raise --op-timeout");
  };
  EXPECT_TRUE(has_advice(Errc::timed_out, "timed out looking up the key's node"));
  EXPECT_TRUE(has_advice(Errc::unknown_outcome, "no reply"));
  EXPECT_TRUE(has_advice(Errc::no_quorum, "1 of 3 servers answered"));
  EXPECT_FALSE(has_advice(Errc::denied, "not in time"));
}

TEST(ExitCode, ExitCodeReportsNameUnknownToSentinels) {
  const ScriptedServer sentinel([](const ScriptedServer::Command&) { return "$-1\r\n"; });
  const std::string url = "redis+sentinel://127.0.0.1:" + std::to_string(sentinel.port()) + "/mymaster";
  expect_error(run_tool({"show", "nightly", "--json"}, {.url = url}), 69, "resolve_failed");
}

TEST(ExitCode, ExitCodeReportsMissingReplicas) {
  const RedisServer server;
  expect_error(run_tool({"acquire", "nightly", "--acks", "1", "--json"}, {.url = server.unix_url()}), 69,
               "too_few_acks");
}

}  // namespace
}  // namespace redlease
