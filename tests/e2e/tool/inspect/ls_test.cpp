// Tests the tool's command ls.
#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include "framework/servers/monitor.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/terminal.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;

class ToolLs : public ::testing::Test {
 protected:
  ToolResult run(const std::vector<std::string>& arguments) { return run_tool(arguments, {.url = server_.unix_url()}); }
  std::vector<std::string> names(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"ls", "--json"});
    const auto result = run(arguments);
    EXPECT_EQ(result.exit, 0) << result.err;
    std::vector<std::string> out;
    for (const Json& lease : Json::parse(result.out)) out.push_back(lease.at("key"));
    return out;
  }
  void hold(const std::string& name) {
    held_.push_back(client_.try_acquire<Lease>(name, {.ttl = Millis(600'000)}).lease().value());
  }
  bool gets_a_waiter(const std::string& name) {
    return eventually([&] { return client_.inspect(name).value().waiters == 1; }, 10s);
  }
  // Rewrites the lease's meta key, so that the lease seems to have been granted this many seconds after 1970.
  void backdate(const std::string& name, int seconds) {
    const std::string token = raw_.command({"GET", name}).text;
    raw_.set(name + ":{" + name + "}lease:meta", "v1 7 " + token + " " + std::to_string(seconds) + "000000 host:1 ");
  }
  // Creates `count` keys that are not leases. The requests are pipelined for speed.
  void fill(int count, const std::string& prefix, const std::string& value = "x") {
    for (int i = 0; i < count; ++i) {
      raw_.send({"SET", prefix + std::to_string(i), value});
      if (i % 1'000 == 999 || i + 1 == count) {
        for (int k = 0; k <= i % 1'000; ++k) (void)raw_.receive();
      }
    }
  }

  RedisServer server_;
  RawClient raw_{server_.unix_url()};
  Client client_{server_.unix_url()};
  std::vector<Lease> held_;
};

TEST_F(ToolLs, LsAndShowLeaveOutDeadWaiters) {
  hold("held");
  // Give each name a dead waiter, which joined the queue in 1970 and has sent no heartbeat since.
  for (const char* queue : {"held:{held}lease:queue", "free:{free}lease:queue"}) {
    raw_.command({"ZADD", queue, "1", "v1 token 30000 15000 0 - host:1 standby"});
  }
  EXPECT_EQ(names({"--all"}), std::vector<std::string>{"held"});
  EXPECT_EQ(Json::parse(run({"ls", "--json"}).out).at(0).at("waiters"), 0);
  EXPECT_EQ(Json::parse(run({"show", "held", "--json"}).out).at("queue"), Json::array());
}

TEST_F(ToolLs, LsListsOnlyHeldLeasesByName) {
  hold("stock:7");
  hold("nightly");
  client_.acquire<Lease>("released").release();
  raw_.set("data", "x");
  raw_.command({"SET", "foreign", "someone", "PX", "100000"});
  raw_.command({"HSET", "hash", "a", "b"});
  EXPECT_EQ(names({}), (std::vector<std::string>{"nightly", "stock:7"}));
  EXPECT_EQ(names({"stock:*"}), std::vector<std::string>{"stock:7"});
  EXPECT_EQ(names({"stock:[5-8]"}), std::vector<std::string>{"stock:7"});
  EXPECT_EQ(names({"?ightly"}), std::vector<std::string>{"nightly"});
  EXPECT_EQ(names({"nightly"}), std::vector<std::string>{"nightly"});
  EXPECT_EQ(names({"night"}), std::vector<std::string>{});
  EXPECT_EQ(names({"foreign"}), std::vector<std::string>{});
  const auto text = run({"ls"}).out;
  EXPECT_TRUE(text.starts_with("KEY ")) << text;
  EXPECT_LT(text.find("nightly"), text.find("stock:7")) << text;
}

TEST_F(ToolLs, LsAllIncludesFreeAndForeignKeys) {
  hold("nightly");
  client_.acquire<Lease>("released").release();
  raw_.set("data", "x");
  raw_.command({"SET", "foreign", "someone", "PX", "100000"});
  raw_.command({"HSET", "hash", "a", "b"});
  raw_.command({"PEXPIRE", "hash", "100000"});
  raw_.set("lasting", "someone");
  Tool waiter({"acquire", "lasting", "--wait", "forever"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return raw_.command({"KEYS", "lasting:*lease:queue"}).elements.size() == 1; }, 10s));
  EXPECT_EQ(names({"--all"}), (std::vector<std::string>{"foreign", "hash", "lasting", "nightly", "released"}));
  EXPECT_EQ(names({"--all", "l*"}), std::vector<std::string>{"lasting"});
  const auto text = run({"ls", "--all"}).out;
  EXPECT_NE(text.find("(unknown)"), std::string::npos) << text;
  EXPECT_NE(text.find("(free)"), std::string::npos) << text;
  EXPECT_NE(text.find("never"), std::string::npos) << text;
}

TEST_F(ToolLs, NamesWithBracesAndWildcardsInThemAreFound) {
  const std::vector<std::string> odd{"a*b", "a[b", "a\\b", "x", "x:{x}", "{tag}:1", "{}y", "}z{", "ü\xff"};
  for (const auto& name : odd) hold(name);
  const auto found = run({"ls"}).out;
  for (const auto* name : {"a*b", "a[b", "a\\b", "x:{x}", "{tag}:1", "{}y", "}z{", "ü\\xff"}) {
    EXPECT_NE(found.find("\n" + std::string(name) + " "), std::string::npos) << name << "\n" << found;
  }
  EXPECT_EQ(Json::parse(run({"ls", "--json"}).out).size(), odd.size());
  EXPECT_EQ(names({"a\\**"}), std::vector<std::string>{"a*b"});
  EXPECT_EQ(names({"a\\*b"}), std::vector<std::string>{"a*b"});
  EXPECT_EQ(names({"x*"}), (std::vector<std::string>{"x", "x:{x}"}));
}

TEST_F(ToolLs, ThePrefixIsTakenAsItIsAndNotShown) {
  Client prefixed(server_.unix_url(), {.key_prefix = "a*:"});
  const Lease mine = prefixed.try_acquire<Lease>("nightly").lease().value();
  hold("ab:nightly");
  EXPECT_EQ(names({"--prefix", "a*:"}), std::vector<std::string>{"nightly"});
  EXPECT_EQ(names({"--prefix", "a*:", "n*"}), std::vector<std::string>{"nightly"});
  EXPECT_EQ(names({"--prefix", "a"}), (std::vector<std::string>{"*:nightly", "b:nightly"}));
}

TEST_F(ToolLs, LsScansHundredThousandKeysInPages) {
  fill(100'000, "other:");
  hold("nightly");
  Monitor monitor(server_.unix_url());
  EXPECT_EQ(names({}), std::vector<std::string>{"nightly"});
  std::size_t scans = 0;
  for (const auto& line : monitor.lines()) {
    EXPECT_NE(line.name(), "KEYS");
    if (line.name() != "SCAN") continue;
    ++scans;
    EXPECT_EQ(line.argv.back(), "500");
  }
  EXPECT_GE(scans, 100U);
  EXPECT_LE(scans, 1'000U);
}

TEST_F(ToolLs, LsListsThousandsOfLeases) {
  for (int i = 0; i < 5'000; ++i) hold("order:" + std::to_string(i));
  EXPECT_EQ(names({}).size(), 5'000U);
  for (Lease& lease : held_) lease.abandon();
}

TEST_F(ToolLs, LsNeedsOneRoundTripPerPage) {
  raw_.command({"EVAL", "for i = 1, 5000 do redis.call('SET', '{' .. i .. '}:lease:meta', 'v1 7 t 1 h:1 ') end", "0"});
  for (int i = 0; i < 500; ++i) hold("order:" + std::to_string(i));
  for (const bool all : {false, true}) {
    raw_.command({"CONFIG", "RESETSTAT"});
    EXPECT_EQ((all ? names({"--all"}) : names({})).size(), all ? 5'500U : 500U);
    EXPECT_LT(std::stoi(raw_.info("total_reads_processed")), 250) << "12 pages, which the server reads in pieces";
  }
}

TEST_F(ToolLs, LsOmitsFreeNameAfterFenceRetention) {
  ASSERT_EQ(run({"run", "kept", "--", "true"}).exit, 0);
  ASSERT_EQ(run({"run", "order:1", "--fence-retention", "1s", "--", "true"}).exit, 0);
  EXPECT_TRUE(eventually([&] { return raw_.keys("order:*").empty(); }, 10s));
  EXPECT_EQ(names({"--all"}), std::vector<std::string>{"kept"});
  const auto refused = run({"ls", "--fence-retention", "10ms"});
  EXPECT_EQ(refused.exit, 64);
  EXPECT_NE(refused.err.find("--fence-retention must be"), std::string::npos) << refused.err;
}

TEST_F(ToolLs, LongNamesAreRequestedInSmallerPages) {
  fill(1'000, std::string(8'000, 'k'));
  hold("nightly");
  raw_.command({"SET", "foreign", "someone", "PX", "100000"});
  EXPECT_EQ(names({"--all"}), (std::vector<std::string>{"foreign", "nightly"}));
}

TEST_F(ToolLs, LsToleratesKeysVanishingDuringScan) {
  std::jthread churn([&](const std::stop_token& over) {
    Client client(server_.unix_url());
    while (!over.stop_requested()) {
      for (int i = 0; i < 50; ++i) (void)client.try_acquire<Lease>("order:" + std::to_string(i), {.ttl = Millis(20)});
    }
  });
  hold("stays");
  for (int i = 0; i < 20; ++i) {
    const auto found = names({"--all", "s*"});
    EXPECT_EQ(found, std::vector<std::string>{"stays"});
    EXPECT_EQ(run({"ls", "--all"}).exit, 0);
  }
}

TEST_F(ToolLs, DeniedLsNamesMissingAclRule) {
  raw_.command({"ACL", "SETUSER", "weak", "on", ">word", "~*", "&*", "+@all", "-scan"});
  const auto denied = run({"ls", "--url", "unix://weak:word@" + server_.socket_path()});
  EXPECT_EQ(denied.exit, 77);
  EXPECT_NE(denied.err.find("+scan"), std::string::npos) << denied.err;
  EXPECT_EQ(run({"ls", "nightly", "--url", "unix://weak:word@" + server_.socket_path()}).exit, 0);
  raw_.command({"ACL", "SETUSER", "weak", "+scan", "-pttl"});
  raw_.set("data", "x");
  EXPECT_EQ(run({"ls", "--all", "--url", "unix://weak:word@" + server_.socket_path()}).exit, 77);
}

TEST_F(ToolLs, LsWithoutLeasesPrintsEmptyList) {
  const auto text = run({"ls"});
  EXPECT_EQ(text.exit, 0);
  EXPECT_EQ(text.out, "");
  EXPECT_NE(text.err.find("no leases at"), std::string::npos);
  EXPECT_EQ(run({"ls", "--quiet"}).err, "");
  EXPECT_EQ(Json::parse(run({"ls", "--json"}).out), Json::array());
  EXPECT_EQ(run({"ls", "--url", "memory:"}).exit, 64);
  EXPECT_EQ(run({"ls", "--url", "unix:///nowhere/redis.sock"}).exit, 69);
}

TEST_F(ToolLs, LsOutputFitsTerminal) {
  const std::string too_wide = "a name that is rather long for a terminal of so few columns: " + std::string(80, 'x');
  const std::string japanese = "日本語の名前" + std::string(60, 'y');
  hold(too_wide);
  hold(japanese);
  for (const unsigned short columns : std::initializer_list<unsigned short>{20, 40, 60, 80, 132}) {
    Terminal terminal({"ls", "--quiet"}, server_.unix_url(), 24, columns);
    ASSERT_EQ(terminal.wait(), 0);
    ASSERT_TRUE(eventually([&] { return terminal.output().ends_with("\n"); }, 10s));
    std::string text = terminal.output();
    for (auto at = text.find("\x1b["); at != text.npos; at = text.find("\x1b[")) {
      text.erase(at, text.find('m', at) - at + 1);
    }
    // A name that has a line of its own is left for the terminal to wrap.
    for (const std::string& name : {too_wide, japanese}) {
      EXPECT_PRED_FORMAT2(::testing::IsSubstring, name, text);
      if (const auto at = text.find(name + "\r\n"); at != text.npos) text.erase(at, name.size() + 2);
    }
    std::size_t lines = 0;
    for (std::size_t at = 0; at < text.size(); ++lines) {
      const std::size_t end = std::min(text.find("\r\n", at), text.size());
      std::size_t width = 0;
      for (const char c : text.substr(at, end - at)) {
        const auto byte = static_cast<unsigned char>(c);
        width += byte < 0x80 || byte >= 0xc0 ? (byte >= 0xe3 && byte < 0xf0 ? 2 : 1) : 0;
      }
      EXPECT_LE(width, columns) << text;
      at = end + 2;
    }
    EXPECT_EQ(lines, 3U) << text;
  }
}

TEST_F(ToolLs, NamesWithAUuidAreWholeAt80Columns) {
  const std::vector<std::string> names{"order:6f1c2a9e-03b7-4c55-9d1e-5a8f0c7b2e41",
                                       "order:6f1c2a9e-03b7-4c55-9d1e-5a8f0c7b2e42"};
  for (const std::string& name : names) hold(name);
  Terminal terminal({"ls"}, server_.unix_url());
  ASSERT_EQ(terminal.wait(), 0);
  const std::string seen = terminal.output();
  for (const std::string& name : names) EXPECT_NE(seen.find(name + "  "), std::string::npos) << seen;
  EXPECT_NE(seen.find("HELD FOR"), std::string::npos) << seen;
  EXPECT_EQ(seen.find("EXPIRES IN"), std::string::npos) << seen;
}

TEST_F(ToolLs, ColumnsAreDroppedToKeepTheNamesOfLeasesAndJobsWhole) {
  const std::string lease = "lock:sales-order:6f1c2a9e-03b7-4c55-9d1e-5a8f0c7b2e41";
  const std::string job = "job:sales-report:6f1c2a9e-03b7-4c55-9d1e-5a8f0c7b2e41";
  hold(lease);
  ASSERT_EQ(run({"run", job, "--period-id", "1", "--", "true"}).exit, 0);
  Terminal terminal({"ls"}, server_.unix_url());
  ASSERT_EQ(terminal.wait(), 0);
  for (const std::string& name : {lease, job})
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, name + "  ", terminal.output());
}

TEST_F(ToolLs, InterruptEndsLongScan) {
  // This server's SCAN never ends, because it always returns a cursor for another page.
  ScriptedServer endless([](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) != "SCAN") return "+OK\r\n";
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    return "*2\r\n$1\r\n7\r\n*0\r\n";
  });
  Tool tool({"ls"}, {.url = endless.url()});
  ASSERT_TRUE(eventually([&] { return endless.commands().size() > 10; }, 10s));
  tool.signal(SIGINT);
  EXPECT_EQ(tool.wait(Millis(5'000)).exit, 130);
}

TEST_F(ToolLs, SortPutsTheMostWaitersOrTheOldestFirst) {
  for (const char* name : {"a", "hot", "old"}) hold(name);
  backdate("old", 1'000);
  backdate("a", 2'000);
  const Tool waiter({"acquire", "hot", "--wait", "forever"}, {.url = server_.unix_url()});
  ASSERT_TRUE(gets_a_waiter("hot"));
  EXPECT_EQ(names({"--sort", "name"}), (std::vector<std::string>{"a", "hot", "old"}));
  EXPECT_EQ(names({"--sort", "waiters"}), (std::vector<std::string>{"hot", "old", "a"}));
  EXPECT_EQ(names({"--sort", "age"}), (std::vector<std::string>{"old", "a", "hot"}));
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "WAITERS\nhot ", run({"ls", "--sort", "waiters"}).out);
  EXPECT_EQ(run({"ls", "--sort", "size"}).exit, 64);
}

TEST_F(ToolLs, AListThatScrollsEndsWithASummary) {
  for (int i = 0; i < 100; ++i) hold("order:" + std::to_string(i));
  backdate("order:17", 1'000);
  ASSERT_EQ(run({"run", "backup", "--period-id", "1", "--", "true"}).exit, 0);
  ASSERT_EQ(run({"run", "invoices", "--period-id", "1", "--", "false"}).exit, 1);
  const Tool waiter({"acquire", "order:42", "--wait", "forever"}, {.url = server_.unix_url()});
  ASSERT_TRUE(gets_a_waiter("order:42"));
  Terminal terminal({"ls"}, server_.unix_url());
  ASSERT_EQ(terminal.wait(), 0);
  for (const char* line : {"100 held, 1 waiting", "most waiters: order:42 (1)", "held longest: order:17 (",
                           "1 job overdue or failed: invoices"}) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, line, terminal.output());
  }
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "most waiters", run({"ls"}).out) << "a pipe gets only the tables";
}

TEST_F(ToolLs, AReaderThatHasSeenEnoughIsNoError) {
  hold("nightly");
  const auto result = run_tool({"ls"}, {.url = server_.unix_url(), .closed_output = true});
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.err, "");
}

TEST_F(ToolLs, ALeaseWithoutAFenceIsListedOrTheNoteSaysHow) {
  hold("fenced");
  const auto plain = client_.acquire<Lease>("plain", {.ttl = Millis(600'000), .fenced = false});
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "without a fence may be missing here; ls --all", run({"ls"}).err);
  EXPECT_EQ(run({"ls", "--all"}).err, "");
  EXPECT_EQ(names({"--all"}), (std::vector<std::string>{"fenced", "plain"}));
  EXPECT_EQ(names({"plain"}), std::vector<std::string>{"plain"});

  const Tool waiter({"acquire", "plain", "--wait", "forever"}, {.url = server_.unix_url()});
  ASSERT_TRUE(gets_a_waiter("plain"));
  EXPECT_EQ(names({}), (std::vector<std::string>{"fenced", "plain"}));
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "plain waiters 1", run({"watch", "--for", "1ms"}).out);
}

}  // namespace
}  // namespace redlease
