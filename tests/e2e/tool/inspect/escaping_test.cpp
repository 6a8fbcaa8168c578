// Tests that the tool escapes invisible and control characters in keys, labels and addresses wherever it prints them.
// Its JSON output must still parse to the exact original text.
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "cli/base/text.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/tool/terminal.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

class ToolEscaping : public ::testing::Test {
 protected:
  static constexpr auto hidden = "x\u202ey\u2066z\u200b-\u2028-\u0085-\ufeff-\U000e0041";
  static constexpr auto shown = R"(x\u202ey\u2066z\u200b-\u2028-\u0085-\ufeff-\U000e0041)";

  ToolResult run(const Words& arguments) const { return run_tool(arguments, {.url = server_.unix_url()}); }
  // Expects that the text has the escaped form of `hidden`, and none of its special characters unescaped.
  static void expect_shown(const std::string& text) {
    EXPECT_NE(text.find(shown), std::string::npos) << cli::printable(text);
    for (const char* raw : {"\u202e", "\u2066", "\u200b", "\u2028", "\u0085", "\ufeff", "\U000e0041"}) {
      EXPECT_EQ(text.find(raw), std::string::npos) << cli::printable(text);
    }
  }
  static void expect_exact(const std::string& text) {
    EXPECT_EQ(text, cli::printable_json(text)) << cli::printable(text);
    EXPECT_NE(Json::parse(text).dump().find(hidden), std::string::npos) << cli::printable(text);
  }

  RedisServer server_;
  Client client_{server_.unix_url()};
};

TEST_F(ToolEscaping, EveryCommandEscapesLabelsAndKeys) {
  const std::string key = std::string("key") + hidden;
  const LeaseGuard lease(client_, key, {.ttl = Millis(600'000), .label = hidden});
  Tool waiter({"acquire", key, "--wait", "forever", "--label", hidden}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return client_.inspect(key).value().waiters == 1; }, 10s));
  for (const Words& command :
       {Words{"show", key}, {"ls"}, {"watch", "--for", "100ms"}, {"trace", key, "--for", "100ms"}}) {
    expect_shown(run(command).out);
    Words json = command;
    json.emplace_back("--json");
    std::string out = run(json).out;
    if (command[0] == "watch") out.resize(out.find('\n'));  // watch prints one JSON document per line
    expect_exact(out);
  }
  for (const Words& command : {Words{"acquire", key},
                               {"run", key, "--", "true"},
                               {"wait", key, "--wait", "0"},
                               {"break", key},
                               {"release", key, "--token", "none"}}) {
    const auto result = run(command);
    EXPECT_NE(result.exit, 0) << command[0];
    expect_shown(result.err);
  }
  const auto json = run({"acquire", key, "--json"});
  EXPECT_EQ(json.out, cli::printable_json(json.out));
}

TEST_F(ToolEscaping, WaitProgressEscapesLabel) {
  const LeaseGuard lease(client_, "nightly", {.ttl = Millis(600'000), .label = hidden});
  Terminal terminal({"wait", "nightly"}, server_.unix_url(), 24, 250);
  ASSERT_TRUE(eventually([&] { return terminal.output().find("waiting for nightly") != std::string::npos; }, 10s));
  expect_shown(terminal.output());
}

TEST_F(ToolEscaping, ErrorsEscapeServerAddress) {
  const std::string path = server_.dir() + "/" + hidden;
  ASSERT_EQ(::symlink(server_.socket_path().c_str(), path.c_str()), 0);
  Tool watch({"watch", "--interval", "20ms"}, {.url = "unix://" + path});
  const LeaseGuard lease(client_, "nightly", {.ttl = Millis(600'000)});
  ASSERT_TRUE(eventually([&] { return watch.out().find("nightly") != std::string::npos; }, 10s)) << watch.err();
  server_.kill();
  ASSERT_TRUE(eventually([&] { return watch.out().find("retrying") != std::string::npos; }, 10s)) << watch.out();
  expect_shown(watch.out());
  expect_shown(run_tool({"show", "nightly"}, {.url = "unix://" + path}).err);
}

}  // namespace
}  // namespace redlease
