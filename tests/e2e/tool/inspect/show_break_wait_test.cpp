// Tests the tool's commands show, break and wait.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <thread>

#include "framework/servers/monitor.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/servers/tls_redis_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/detail/backend/redis/lua_text.hpp"
#include "redlease/detail/base/key_names.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;
using ::testing::IsSubstring;

class ToolShow : public ::testing::Test {
 protected:
  ToolResult run(const std::vector<std::string>& arguments) { return run_tool(arguments, {.url = server_.unix_url()}); }
  Json json_of(const std::vector<std::string>& arguments) { return Json::parse(run(arguments).out); }

  // Runs `break --yes` without a fence. Just before the break reaches the server, the lease goes to a successor.
  ToolResult break_during_hand_over(Lease& lease) {
    const ScriptedServer relay([&](const ScriptedServer::Command& command) {
      if (command.size() > 1 && command[1] == detail::lua::common_break_script) {
        lease.release();
        lease = client_.acquire<Lease>("nightly", {.ttl = long_.ttl, .label = "successor"});
      }
      return relayed(command, raw_.command(command));
    });
    return run_tool({"break", "nightly", "--yes"}, {.url = relay.url()});
  }

  RedisServer server_;
  RawClient raw_{server_.unix_url()};
  Client client_{server_.unix_url()};
  const LeaseOptions long_{.ttl = Millis(600'000), .label = "the night's run"};
};

TEST_F(ToolShow, LockDelayIsExplainedAndNotCalledARelease) {
  const std::string token = std::string(16, '0') + '.' + std::string(32, 'a');
  raw_.command({"SET", "nightly", token, "PX", "600000"});
  raw_.command({"SET", "nightly:{nightly}lease:meta", "v1 7 " + token + " 1-redlease-lock-delay", "PX", "600000"});
  for (const std::vector<std::string>& words : {std::vector<std::string>{"show", "nightly"},
                                                {"acquire", "nightly"},
                                                {"wait", "nightly", "--wait", "100ms"},
                                                {"watch", "nightly", "--for", "100ms"},
                                                {"break", "nightly"},
                                                {"break", "nightly", "--fence", "7", "--yes"}}) {
    const ToolResult result = run(words);
    const std::string said = result.out + result.err;
    EXPECT_PRED_FORMAT2(IsSubstring, "the server has lost", said) << words.front();
    EXPECT_FALSE(said.contains("released") || said.contains("min-hold")) << said;
  }
}

TEST_F(ToolShow, NameThatANewerVersionHasUsedIsNotFreeUntilAForcedBreak) {
  raw_.command({"SET", "nightly:{nightly}lease:meta", "v2 of a later release", "PX", "600000"});
  EXPECT_PRED_FORMAT2(IsSubstring, "holder    newer-redlease-version\n", run({"show", "nightly"}).out);
  const ToolResult refused = run({"break", "nightly", "--yes"});
  EXPECT_EQ(refused.exit, 65);
  EXPECT_PRED_FORMAT2(IsSubstring, "Use --force once no newer client is running", refused.err);
  const ToolResult forced = run({"break", "nightly", "--yes", "--force"});
  EXPECT_EQ(forced.exit, 0);
  EXPECT_PRED_FORMAT2(IsSubstring, "newer-redlease-version", forced.out + forced.err);
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("held"), false);
}

TEST_F(ToolShow, ShowPrintsHolder) {
  const LeaseGuard lease(client_, "nightly", long_);
  const auto text = run({"show", "nightly"});
  EXPECT_EQ(text.exit, 0);
  EXPECT_NE(text.out.find("state     held\n"), std::string::npos) << text.out;
  EXPECT_NE(text.out.find("label     the night's run\n"), std::string::npos) << text.out;
  const Json json = json_of({"show", "nightly", "--json"});
  EXPECT_EQ(json.at("key"), "nightly");
  EXPECT_EQ(json.at("held"), true);
  EXPECT_TRUE(json.at("holder").get<std::string>().ends_with(":" + std::to_string(::getpid())));
  EXPECT_EQ(json.at("label"), "the night's run");
  EXPECT_GT(json.at("remaining_ms"), 500'000);
  EXPECT_EQ(json.at("fence"), static_cast<std::uint64_t>(lease.fencing_token()));
  EXPECT_EQ(json.at("waiters"), 0);
}

TEST_F(ToolShow, ShowPrintsWaitersAndWaitTimes) {
  const LeaseGuard lease(client_, "nightly", long_);
  Tool waiter({"acquire", "nightly", "--wait", "forever", "--label", "patient"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return json_of({"show", "nightly", "--json"}).at("waiters") == 1; }, 10s));
  const Json queue = json_of({"show", "nightly", "--json"}).at("queue");
  EXPECT_TRUE(queue.at(0).at("waiter").get<std::string>().ends_with(":" + std::to_string(waiter.pid()) + " patient"));
  EXPECT_GE(queue.at(0).at("waited_ms"), 0);
  EXPECT_NE(run({"show", "nightly"}).out.find("1. "), std::string::npos);
}

TEST_F(ToolShow, AFreeKeyIsFreeAndAForeignOneIsHeld) {
  const Json free = json_of({"show", "nightly", "--json"});
  EXPECT_EQ(free.at("held"), false);
  EXPECT_EQ(free.at("remaining_ms"), nullptr);
  raw_.set("nightly", "someone");
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("held"), true);
  const auto text = run({"show", "nightly"});
  EXPECT_NE(text.out.find("never"), std::string::npos) << text.out;
}

TEST_F(ToolShow, AFreeNameTellsItsLastHolder) {
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "last held not recently", run({"show", "nightly"}).out);
  auto lease = client_.acquire<Lease>("nightly", long_);
  const Json held = json_of({"show", "nightly", "--json"});
  EXPECT_EQ(held.at("last_holder"), nullptr);
  lease.release();
  const std::string holder = held.at("holder");
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "last held by " + holder + " (the night's run), acquired ",
                      run({"show", "nightly"}).out);
  const Json last = json_of({"show", "nightly", "--json"}).at("last_holder");
  EXPECT_EQ(last.at("holder"), holder);
  EXPECT_GE(last.at("acquired_ago_ms"), held.at("held_for_ms"));

  ASSERT_EQ(run({"run", "nightly", "--shared", "--label", "reader", "--", "true"}).exit, 0);
  EXPECT_EQ(json_of({"show", "nightly", "--json"}).at("last_holder").at("label"), "reader");
}

TEST_F(ToolShow, ShowEscapesUntrustedText) {
  auto lease = client_.acquire<Lease>("bell\x1b[31m\xff", {.label = "a\x07z"});
  const auto text = run({"show", "bell\x1b[31m\xff"});
  EXPECT_NE(text.out.find("bell\\x1b[31m\\xff"), std::string::npos) << text.out;
  EXPECT_NE(text.out.find("a\\x07z"), std::string::npos) << text.out;
  EXPECT_EQ(json_of({"show", "bell\x1b[31m\xff", "--json"}).at("held"), true);
}

TEST_F(ToolShow, BreakRequiresConfirmationThenRemovesLease) {
  LeaseGuard lease(client_, "nightly", long_);
  const auto asked = run({"break", "nightly"});
  EXPECT_EQ(asked.exit, 64);
  EXPECT_TRUE(raw_.exists("nightly"));
  EXPECT_EQ(run({"break", "nightly", "--yes"}).exit, 0);
  EXPECT_FALSE(raw_.exists("nightly"));
  EXPECT_EQ(json_of({"break", "nightly", "--yes", "--json"}).at("broken"), false);
  raw_.command({"LPUSH", "list", "1"});
  EXPECT_EQ(run({"break", "list", "--yes"}).exit, 65);
}

TEST_F(ToolShow, BreakSaysWhomItRemoved) {
  const auto first = client_.acquire<Lease>("nightly", long_);
  const std::string holder = client_.inspect("nightly").value().holders.at(0).holder;
  EXPECT_PRED_FORMAT2(IsSubstring, "took nightly from " + holder + " (the night's run)",
                      run({"break", "nightly", "--yes"}).err);
  const auto second = client_.acquire<Lease>("nightly", long_);
  EXPECT_EQ(json_of({"break", "nightly", "--yes", "--json"}).at("removed").at("fence"),
            to_integer(second.fencing_token().value()));
}

TEST_F(ToolShow, BreakSparesASuccessorThatItHasNotSeen) {
  auto lease = client_.acquire<Lease>("nightly", long_);
  EXPECT_PRED_FORMAT2(IsSubstring, "(the night's run) no longer holds nightly", break_during_hand_over(lease).err);
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
}

TEST_F(ToolShow, BreakOfALeaseWithoutAFenceDoesNotClaimToKnowTheHolder) {
  client_.acquire<Lease>("nightly", long_).release();  // leaves a fence that is not the next holder's
  auto lease = client_.acquire<Lease>("nightly", {.ttl = long_.ttl, .fenced = false});
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "--fence", run({"break", "nightly"}).err);
  EXPECT_PRED_FORMAT2(IsSubstring, "from any holder (last seen: a holder without a fence)",
                      break_during_hand_over(lease).err);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolShow, ALongQueueLeavesTheHolderOnTheScreen) {
  const LeaseGuard lease(client_, "nightly", long_);
  std::vector<std::jthread> waiters(29);
  for (std::jthread& waiter : waiters) {
    waiter = std::jthread(
        [&](const std::stop_token& stop) { (void)client_.try_acquire("nightly", {.wait = forever}, stop); });
  }
  ASSERT_TRUE(
      eventually([&] { return json_of({"show", "nightly", "--json"}).at("queue").size() == waiters.size(); }, 10s));
  const std::string shown = run({"show", "nightly"}).out;
  EXPECT_LT(std::ranges::count(shown, '\n'), 24) << shown;
  EXPECT_PRED_FORMAT2(IsSubstring, "and 24 more", shown);
}

TEST_F(ToolShow, EveryCommandSaysThatAKeyMayBeDataAndLeavesItAlone) {
  const std::string data = R"({"name":"private"})";
  raw_.set("user:1", data);
  const std::vector<std::pair<std::vector<std::string>, int>> exit_codes{{{"show", "user:1"}, 0},
                                                                         {{"acquire", "user:1"}, 75},
                                                                         {{"run", "user:1", "--", "true"}, 75},
                                                                         {{"wait", "user:1", "--wait", "0"}, 75},
                                                                         {{"watch", "user:1", "--for", "50ms"}, 0},
                                                                         {{"break", "user:1", "--yes"}, 65}};
  for (const auto& [command, exit_code] : exit_codes) {
    const ToolResult result = run(command);
    const std::string said = result.out + result.err;
    EXPECT_EQ(result.exit, exit_code) << said;
    EXPECT_NE(said.find("may be data"), std::string::npos) << said;
    EXPECT_NE(said.find("which program writes"), std::string::npos) << said;
    EXPECT_EQ(said.find("private"), std::string::npos) << said;
    EXPECT_EQ(raw_.get("user:1"), data) << command[0];
  }
  EXPECT_EQ(json_of({"show", "user:1", "--json"}).at("may_be_data"), true);
}

TEST_F(ToolShow, BreakRemovesAForeignLockOnlyWithForce) {
  raw_.command({"SET", "nightly", "someone", "PX", "600000"});
  const Json shown = json_of({"show", "nightly", "--json"});
  EXPECT_EQ(shown.at("foreign"), true);
  EXPECT_EQ(shown.at("may_be_data"), false);

  const ToolResult refused = run({"break", "nightly", "--yes"});
  EXPECT_EQ(refused.exit, 65);
  EXPECT_NE(refused.err.find("--force"), std::string::npos) << refused.err;
  EXPECT_EQ(run({"break", "nightly", "--force"}).exit, 64) << "--force does not replace --yes";
  EXPECT_EQ(run({"break", "nightly", "--yes", "--force", "--fence", "7"}).exit, 64);
  EXPECT_TRUE(raw_.exists("nightly"));

  EXPECT_EQ(run({"break", "nightly", "--yes", "--force"}).exit, 0);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolShow, WaitEndsWhenTheKeyIsFreeAndTakesNothing) {
  raw_.command({"SET", "nightly", "someone", "PX", "300"});
  EXPECT_EQ(run({"wait", "nightly"}).exit, 0);
  EXPECT_EQ(raw_.keys(), std::vector<std::string>{});
}

TEST_F(ToolShow, TimedOutWaitIsBusyAndNamesHolder) {
  raw_.command({"SET", "nightly", "someone", "PX", "600000"});
  const auto result = run({"wait", "nightly", "--wait", "200ms"});
  EXPECT_EQ(result.exit, 75);
  EXPECT_NE(result.err.find("held by another"), std::string::npos) << result.err;
  Tool tool({"wait", "nightly"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  tool.signal(SIGINT);
  EXPECT_EQ(tool.wait().exit, 130);
}

TEST_F(ToolShow, WaitRunsSameCommandsFor2And200Waiters) {
  raw_.command({"SET", "nightly", "someone", "PX", "600000"});
  const auto commands = [&](int waiters, const std::string& wait) {
    // These waiters arrived long ago, and their heartbeats are valid far into the future.
    for (int i = 0; i < waiters; ++i) {
      const std::string token = "w" + std::to_string(i);
      const std::string entry = "v1 " + token + " 30000 15000 0 - host:1 label";
      raw_.command({"ZADD", detail::helper_name("nightly", detail::queue_suffix), "1", entry});
      raw_.command({"HSET", detail::helper_name("nightly", detail::seen_suffix), token, "9000000000000"});
    }
    Monitor monitor(server_.unix_url());
    const ToolResult result = run({"wait", "nightly", "--wait", wait});
    EXPECT_PRED_FORMAT2(IsSubstring, "; " + std::to_string(waiters) + " in the queue", result.err);
    return monitor.script_commands();
  };
  const auto for_two = commands(2, "0s");
  EXPECT_EQ(for_two, commands(200, "0s"));
  // After a second, the progress message asks the server too.
  EXPECT_EQ(std::ranges::count(commands(200, "1500ms"), "ZRANGE"), 0);
}

TEST_F(ToolShow, WaitSurvivesRestartButFailsFastIfDenied) {
  raw_.set("nightly", "someone");
  Tool tool({"wait", "nightly", "--wait", "20s"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  server_.restart();
  EXPECT_EQ(tool.wait().exit, 0);
  RawClient(server_.unix_url()).command({"ACL", "SETUSER", "weak", "on", ">word", "~other:*", "+@all"});
  EXPECT_EQ(run({"wait", "nightly", "--url", "unix://weak:word@" + server_.socket_path()}).exit, 77);
}

TEST_F(ToolShow, WaitEndsAtOnceWhereTheCertificateIsNotTrusted) {
  const testing_support::TlsRedisServer untrusted;
  const auto result = run({"wait", "nightly", "--url", untrusted.url()});
  EXPECT_EQ(result.exit, 69);
  EXPECT_NE(result.err.find("--tls-ca"), std::string::npos) << result.err;
}

// Returns true if all threads of the process are sleeping and no signal is pending for it.
bool is_at_rest(pid_t tool) {
  const std::string process = "/proc/" + std::to_string(tool);
  const auto has = [](const std::string& file, const std::string& text) {
    std::ifstream in(file);
    return std::string(std::istreambuf_iterator<char>(in), {}).find(text) != std::string::npos;
  };
  for (const auto& thread : std::filesystem::directory_iterator(process + "/task")) {
    if (!has(thread.path() / "status", "State:\tS")) return false;
  }
  return has(process + "/status", "ShdPnd:\t0000000000000000");
}

TEST_F(ToolShow, WaitInterruptedDuringPollReportsInterruptEvenIfFree) {
  FaultProxy proxy(server_.unix_url());
  proxy.stall();
  Tool tool({"wait", "nightly"}, {.url = proxy.url()});
  ASSERT_TRUE(eventually([&] { return proxy.connections() > 0; }, 10s));
  tool.signal(SIGINT);
  ASSERT_TRUE(eventually([&] { return is_at_rest(tool.pid()); }, 10s));
  proxy.stall(false);
  EXPECT_EQ(tool.wait().exit, 128 + SIGINT);
}

}  // namespace
}  // namespace redlease
