// Tests the tool with many names, many holders, and replies that are huge or never end.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>

#include "framework/contains.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

class ToolSizes : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  ToolResult tool(const Words& words) const { return run_tool(words, {.url = server_.unix_url()}); }

  // Expects that the tool sends some requests for keys with this suffix without waiting for a reply, since each would
  // otherwise cost a round trip. It must not send many, which could stall the server.
  void expect_small_first_batch(Words words, const std::string& suffix) {
    std::atomic<int> unanswered{0};
    const ScriptedServer proxy([&](const Words& command) {
      const auto matches = [&](const std::string& word) { return word.ends_with(suffix); };
      if (std::ranges::none_of(command, matches)) return relayed(command, raw_.command(command));
      ++unanswered;
      return std::string();
    });
    words.insert(words.end(), {"--op-timeout", "1m"});
    const Tool running(words, {.url = proxy.url()});
    EXPECT_TRUE(eventually([&] { return unanswered >= 8; }, 20s)) << unanswered << running.err();
    EXPECT_FALSE(eventually([&] { return unanswered > 8; }, 200ms)) << unanswered;
  }

  // Stores this many readers of the name "doc", as docs/protocol.md describes them.
  void add_readers(int count, std::size_t label_size = 0) {
    const std::string script = R"(
      local count, now = tonumber(ARGV[1]), redis.call('TIME')[1]
      local expiry = string.format('%.0f', (now + 600) * 1000)
      for i = 1, count do
        redis.call('HSET', 'doc', string.format('%016d.%032d+r', i, i), expiry .. ' ' .. i, i, now .. '000000 h:1 ' .. ARGV[2])
      end
      redis.call('HSET', 'doc', 'redlease:shares:1', 'reader holders=' .. count .. ' permits=' .. count ..
        ' limit=1000000 at_limit=' .. count .. ' sweep_ms=' .. expiry .. ' fence=' .. count .. ' full_blocks=')
      return redis.call('PEXPIRE', 'doc', 600000))";
    raw_.send({"EVAL", script, "0", std::to_string(count), std::string(label_size, 'x')});
    ASSERT_EQ(raw_.receive(1min).integer, 1);
  }

  RedisServer server_;
  RawClient raw_{server_.unix_url()};
};

TEST_F(ToolSizes, LsBeginsWithASmallBatch) {
  const Client client(server_.unix_url());
  for (int i = 0; i < 150; ++i)
    ASSERT_TRUE(run_once(client, fmt::format("job{}", i), {.period_id = "1"}, [] {}).done());
  expect_small_first_batch({"ls"}, "lease:meta");
  expect_small_first_batch({"ls"}, "lease:once");
  EXPECT_EQ(std::ranges::count(tool({"ls"}).out, '\n'), 1 + 150);
}

TEST_F(ToolSizes, PollBeginsWithASmallBatch) {
  Words words{"trace"};
  for (int i = 0; i < 150; ++i) words.push_back(fmt::format("name{}", i));
  expect_small_first_batch(words, "lease:meta");
}

TEST_F(ToolSizes, WaitDoesNotReadManyReaders) {
  add_readers(1'000);
  Monitor monitor(server_.url());
  const ToolResult result = tool({"wait", "doc", "--wait", "200ms"});
  EXPECT_EQ(result.exit, 75);
  EXPECT_TRUE(contains(result.err, "held by hundreds of readers")) << result.err;
  EXPECT_EQ(std::ranges::count(monitor.script_commands(), "HGETALL"), 0);
  EXPECT_TRUE(contains(tool({"show", "doc"}).out, "held by 1000 readers"));
  raw_.del("doc");
  EXPECT_EQ(tool({"wait", "doc"}).exit, 0);
}

TEST_F(ToolSizes, ShowNamesTheLimitOfHolders) {
  add_readers(100'000);
  const ToolResult result = tool({"show", "doc", "--op-timeout", "20s"});
  EXPECT_EQ(result.exit, 65);
  EXPECT_TRUE(contains(result.err, "more than 87000 holders")) << result.err;
}

TEST_F(ToolSizes, ShowNamesTheLimitOfBytes) {
  add_readers(50'000, /*label_size=*/256);
  const ToolResult result = tool({"show", "doc", "--op-timeout", "20s"});
  EXPECT_TRUE(contains(result.err, "more than 16 MiB, which is the limit")) << result.err;
}

TEST_F(ToolSizes, DoctorScansAmongLongKeys) {
  raw_.command({"EVAL", "for i = 1, 3000 do redis.call('SET', string.rep('x', 1100) .. i, 1) end", "0"});
  ASSERT_EQ(tool({"acquire", "endless"}).exit, 0);
  raw_.command({"PERSIST", "endless"});
  const std::string report = tool({"doctor", "--server-only"}).out;
  EXPECT_TRUE(contains(report, "1 key without an expiry: endless")) << report;
}

TEST_F(ToolSizes, UrlWithTooManyHostsIsRefused) {
  std::string url = "redis+cluster://127.0.0.1:1";
  for (int i = 0; i < 1'000; ++i) url += ",127.0.0.1:1";
  const ToolResult result = run_tool({"show", "a"}, {.url = url});
  EXPECT_EQ(result.exit, 64);
  EXPECT_TRUE(contains(result.err, "more than 1000 hosts")) << result.err.substr(0, 200);
}

TEST_F(ToolSizes, HugeErrorOfAServerIsCutShort) {
  const ScriptedServer server([](const Words& command) {
    return command[0].starts_with("EVAL") ? "-ERR first " + std::string(1'000'000, '\x01') + " last\r\n" : "+OK\r\n";
  });
  const std::string message = run_tool({"show", "a"}, {.url = server.url()}).err;
  ASSERT_LT(message.size(), 2'000U);
  EXPECT_TRUE(contains(message, "ERR first") && contains(message, "last")) << message;
}

TEST_F(ToolSizes, ScanThatNeverEndsDoesNotOutlastTheTimeToWatch) {
  const ScriptedServer server(
      [](const Words& command) { return command[0] == "SCAN" ? "*2\r\n$1\r\n7\r\n*0\r\n" : "+OK\r\n"; });
  for (const Words& words : {Words{"watch", "*", "--for", "200ms"}, Words{"trace", "--pattern=*", "--for", "200ms"}}) {
    const ToolResult result = run_tool(words, {.url = server.url()}, 15s);
    EXPECT_EQ(result.exit, 0);
    EXPECT_TRUE(contains(result.err, "leases may be missing")) << result.err;
  }
}

}  // namespace
}  // namespace redlease
