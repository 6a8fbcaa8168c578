// Tests the tool's commands acquire, renew and release.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "framework/contains.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

class ToolAcquire : public ::testing::Test {
 protected:
  ToolResult run(const std::vector<std::string>& arguments, ToolSetup setup = {}) {
    setup.url = server_.unix_url();
    return run_tool(arguments, setup);
  }
  std::string acquired(const std::string& key) {
    const auto result = run({"acquire", key});
    EXPECT_EQ(result.exit, 0) << result.err;
    return result.out.substr(0, result.out.find('\n'));
  }

  RedisServer server_;
  RawClient raw_{server_.unix_url()};
};

TEST_F(ToolAcquire, AcquirePrintsOnlyTokenAndKeepsLease) {
  const auto result = run({"acquire", "nightly", "--ttl", "1m"});
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.err, "");
  EXPECT_EQ(result.out, raw_.get("nightly").value() + "\n");
  EXPECT_GT(raw_.pttl("nightly"), 50'000);
}

TEST_F(ToolAcquire, ExampleInTheHelpEndsItsScriptIfTheLeaseIsBusy) {
  const std::string help = run({"acquire", "--help"}).out;
  const std::size_t begin = help.find('\n', help.find("Example:"));
  const std::string example = help.substr(begin, help.find("\n\n", begin) - begin);
  const std::string script = "redlease() { '" REDLEASE_TOOL "' --url '" + server_.unix_url() +
                             "' --op-timeout 10s \"$@\"; }" + example + "\nredlease acquire next-line >/dev/null";
  const auto exit_code_of = [](const std::string& lines) {
    const int status = std::system(lines.c_str());
    return WEXITSTATUS(status);
  };

  acquired("deploy");
  EXPECT_EQ(exit_code_of(script), 75);
  EXPECT_FALSE(raw_.exists("next-line"));

  raw_.flushall();
  EXPECT_EQ(exit_code_of(script + "\nredlease release deploy"), 0);
  EXPECT_TRUE(raw_.exists("next-line"));
}

TEST_F(ToolAcquire, TimeoutAtADistantServerNamesItsOption) {
  FaultProxy proxy(server_.url());
  proxy.delay(130ms);
  // The first timeout ends during the handshake, and the second after the request was sent.
  for (const char* const timeout : {"200ms", "500ms"}) {
    const auto result =
        run_tool({"acquire", "far", "--op-timeout", timeout}, {.url = proxy.url(), .exact_arguments = true});
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "--op-timeout", result.err);
  }
}

TEST_F(ToolAcquire, AcquireJsonHasTokenFenceAndValidity) {
  const auto result = run({"acquire", "nightly", "--ttl", "1m", "--json"});
  const Json json = Json::parse(result.out);
  EXPECT_EQ(json.at("key"), "nightly");
  EXPECT_EQ(json.at("token"), raw_.get("nightly").value());
  EXPECT_GT(json.at("fence"), 0);
  EXPECT_GT(json.at("valid_ms"), 50'000);
  EXPECT_LE(json.at("valid_ms"), 60'000);
}

TEST_F(ToolAcquire, TheFenceIsHigherThanTheFloor) {
  const std::uint64_t floor = (std::uint64_t{1} << 52) - 1;
  const auto result = run({"acquire", "nightly", "--fence-floor", std::to_string(floor), "--json"});
  EXPECT_GT(Json::parse(result.out).at("fence"), floor) << result.out;
}

TEST_F(ToolAcquire, ThePrefixIsPartOfTheKeyOnTheServer) {
  EXPECT_EQ(run({"acquire", "nightly", "--prefix", "billing:"}).exit, 0);
  EXPECT_TRUE(raw_.exists("billing:nightly"));
}

TEST_F(ToolAcquire, AHeldKeyIsBusyAndSaysWhoHasIt) {
  raw_.set("nightly", OwnerToken::generate().str());
  const auto result = run({"acquire", "nightly"});
  EXPECT_EQ(result.exit, 75);
  EXPECT_EQ(result.out, "");
  EXPECT_EQ(result.err, "redlease: nightly is held by another client, without an expiry\n");
  raw_.command({"PEXPIRE", "nightly", "600000"});
  const auto cron = run({"acquire", "nightly", "--busy-exit", "0", "--quiet"});
  EXPECT_EQ(cron.exit, 0);
  EXPECT_EQ(cron.out + cron.err, "");
  const auto json = run({"acquire", "nightly", "--json"});
  EXPECT_EQ(json.exit, 75);
  EXPECT_EQ(Json::parse(json.out).at("error").at("code"), "busy");
}

TEST_F(ToolAcquire, AcquireWaitsUntilKeyIsFree) {
  raw_.command({"SET", "nightly", "someone", "PX", "400"});
  EXPECT_EQ(run({"acquire", "nightly", "--wait", "20s"}).exit, 0);
  EXPECT_EQ(exit_code_retrying_unknown([&] { return run({"acquire", "nightly", "--wait", "300ms"}); }), 75);
}

TEST_F(ToolAcquire, AnInterruptedWaitEndsAtOnceAndLeavesNothing) {
  raw_.set("nightly", "someone");
  for (const auto& [signal, exit] : {std::pair{SIGINT, 130}, std::pair{SIGTERM, -SIGTERM}}) {
    Tool tool({"acquire", "nightly", "--wait", "forever"}, {.url = server_.unix_url()});
    ASSERT_TRUE(eventually([&] { return raw_.exists("nightly:{nightly}lease:queue"); }, 10s));
    tool.signal(signal);
    EXPECT_EQ(tool.wait(Millis(2'000)).exit, exit);
    EXPECT_FALSE(raw_.exists("nightly:{nightly}lease:queue"));
  }
}

TEST_F(ToolAcquire, LeaseIsReleasedIfTokenCannotBePrinted) {
  const auto gone = run({"acquire", "nightly"}, {.closed_output = true});
  EXPECT_EQ(gone.exit, 1);
  EXPECT_NE(gone.err.find("could not write to standard output"), std::string::npos) << gone.err;
  EXPECT_FALSE(raw_.exists("nightly"));
  EXPECT_EQ(run({"acquire", "nightly"}, {.output_file = "/dev/full"}).exit, 1);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolAcquire, LongWaitReportsUnreachableServerEarly) {
  const ToolSetup nowhere{.url = "unix:///nowhere/redis.sock"};
  Tool tool({"acquire", "nightly", "--wait", "forever"}, nowhere);
  Tool in_cron({"acquire", "nightly", "--wait", "forever", "--busy-exit", "0"}, nowhere);
  EXPECT_TRUE(eventually([&] { return !tool.err().empty(); }, 10s));
  std::this_thread::sleep_for(Millis(500));
  EXPECT_EQ(in_cron.err(), "") << "cron would mail it";
  tool.signal(SIGTERM);
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, -SIGTERM);
  EXPECT_NE(result.err.find("waiting for nightly; cannot connect to unix:///nowhere/redis.sock"), std::string::npos)
      << result.err;
}

TEST_F(ToolAcquire, BusyExitZeroSuppressesBusyMessage) {
  raw_.command({"SET", "nightly", "another's", "PX", "600000"});
  const auto silent = run({"acquire", "nightly", "--busy-exit", "0"});
  EXPECT_EQ(silent.exit, 0);
  EXPECT_EQ(silent.err, "");
  const auto reported = run({"acquire", "nightly", "--busy-exit", "3"});
  EXPECT_EQ(reported.exit, 3);
  EXPECT_NE(reported.err.find("nightly is held by another"), std::string::npos) << reported.err;
}

TEST_F(ToolAcquire, BusyExitZeroDoesNotHideAKeyThatNeverExpires) {
  raw_.command({"SET", "stock:42", "5"});
  const auto result = run({"acquire", "stock:42", "--busy-exit", "0", "--quiet"});
  EXPECT_EQ(result.exit, 75);
  EXPECT_NE(result.err.find("stock:42"), std::string::npos) << result.err;
}

TEST_F(ToolAcquire, BusyExitZeroDoesNotHideALeaseThatHasLostItsExpiry) {
  ASSERT_EQ(run({"acquire", "nightly"}).exit, 0);
  raw_.command({"PERSIST", "nightly"});
  const auto result = run({"acquire", "nightly", "--busy-exit", "0", "--quiet"});
  EXPECT_EQ(result.exit, 75);
  EXPECT_NE(result.err.find("without an expiry"), std::string::npos) << result.err;
}

TEST_F(ToolAcquire, HelpFailsIfOutputCannotBeWritten) {
  for (const char* wanted : {"--help", "--version"}) {
    EXPECT_EQ(run({wanted}, {.output_file = "/dev/full"}).exit, 1) << wanted;
    EXPECT_EQ(run({wanted}).exit, 0) << wanted;
  }
}

TEST_F(ToolAcquire, AcquireWithBlockedOutputObeysSignalsAndReleases) {
  Tool tool({"acquire", "nightly", "--ttl", "10m"}, {.url = server_.unix_url(), .blocked_output = true});
  ASSERT_TRUE(eventually([&] { return raw_.exists("nightly"); }, 10s));
  tool.signal(SIGTERM);
  EXPECT_EQ(tool.wait(Millis(10'000)).exit, -SIGTERM);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolAcquire, TokenPrintedAfterLossIsAnError) {
  Tool tool({"acquire", "nightly", "--ttl", "3s"}, {.url = server_.unix_url(), .blocked_output = true});
  ASSERT_TRUE(eventually([&] { return raw_.exists("nightly"); }, 10s));
  ASSERT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s));
  tool.drain_output();
  const auto result = tool.wait();
  EXPECT_EQ(result.exit, 79);
  EXPECT_NE(result.err.find("was lost before its token was printed"), std::string::npos) << result.err;
}

TEST_F(ToolAcquire, MemoryUrlIsAUsageError) {
  for (const Words& arguments :
       {Words{"acquire", "k"}, Words{"renew", "k", "--token", "t"}, Words{"release", "k", "--token", "t"},
        Words{"show", "k"}, Words{"wait", "k"}, Words{"break", "k", "--yes"}}) {
    EXPECT_EQ(run_tool(arguments, {.url = "memory:"}).exit, 64) << arguments[0];
  }
}

TEST_F(ToolAcquire, RenewGivesAnotherFullTtl) {
  const std::string token = acquired("nightly");
  EXPECT_EQ(run({"renew", "nightly", "--token", token, "--ttl", "5m"}).exit, 0);
  EXPECT_GT(raw_.pttl("nightly"), 200'000);
  const auto json = run({"renew", "nightly", "--ttl", "5m", "--json"}, {.env = {{"REDLEASE_TOKEN", token}}});
  EXPECT_EQ(Json::parse(json.out).at("token"), token);
  EXPECT_GT(Json::parse(json.out).at("valid_ms"), 200'000);
  EXPECT_EQ(raw_.get("nightly"), token);
}

TEST_F(ToolAcquire, ReleaseFreesLeaseOnce) {
  const std::string token = acquired("nightly");
  EXPECT_EQ(run({"release", "nightly"}, {.env = {{"REDLEASE_TOKEN", token}}}).exit, 0);
  EXPECT_FALSE(raw_.exists("nightly"));
  const auto again = run({"release", "nightly", "--token", token});
  EXPECT_EQ(again.exit, 79);
  EXPECT_NE(again.err.find("it has expired, or was released"), std::string::npos) << again.err;
}

TEST_F(ToolAcquire, OtherHoldersLeaseIsNeitherRenewedNorReleased) {
  const std::string token = acquired("nightly");
  raw_.set("nightly", "someone");
  for (const auto* verb : {"renew", "release"}) {
    const auto result = run({verb, "nightly", "--token", token});
    EXPECT_EQ(result.exit, 79) << verb;
    EXPECT_NE(result.err.find("another client holds it now"), std::string::npos) << result.err;
  }
  EXPECT_EQ(raw_.get("nightly"), "someone");
}

TEST_F(ToolAcquire, AKeyOfAnotherTypeIsNoLease) {
  raw_.command({"LPUSH", "nightly", "1"});
  EXPECT_EQ(run({"acquire", "nightly"}).exit, 65);
  EXPECT_EQ(run({"acquire", "nightly", "--wait", "forever"}).exit, 65);
}

TEST_F(ToolAcquire, UnauthorizedUserIsDenied) {
  raw_.command({"ACL", "SETUSER", "weak", "on", ">word", "~other:*", "+@all"});
  const std::string url = "unix://weak@" + server_.socket_path();
  const auto result = run_tool({"acquire", "nightly", "--url", url}, {.env = {{"REDLEASE_PASSWORD", "word"}}});
  EXPECT_EQ(result.exit, 77) << result.err;
  EXPECT_EQ(run_tool({"acquire", "nightly", "--url", url}, {.env = {{"REDLEASE_PASSWORD", "wrong"}}}).exit, 77);
}

TEST_F(ToolAcquire, APasswordComesFromAFileAndIsNeverShown) {
  raw_.command({"ACL", "SETUSER", "strong", "on", ">p@ss/w:rd", "~*", "&*", "+@all"});
  const std::string file = server_.dir() + "/password";
  FILE* out = std::fopen(file.c_str(), "w");
  std::fputs("p@ss/w:rd\r\n", out);
  std::fclose(out);
  const std::string url = "unix://strong@" + server_.socket_path();
  const auto result = run_tool({"acquire", "nightly", "--url", url, "--password-file", file});
  EXPECT_EQ(result.exit, 0) << result.err;
  const auto twice =
      run_tool({"acquire", "x", "--url", "unix://strong:secret@" + server_.socket_path(), "--password-file", file});
  EXPECT_EQ(twice.exit, 64);
  EXPECT_NE(twice.err.find("twice"), std::string::npos);
  EXPECT_EQ(twice.err.find("secret"), std::string::npos);
  const auto help =
      run_tool({"help", "options"}, {.env = {{"REDLEASE_URL", "redis://u:secret@h"}, {"REDLEASE_PASSWORD", "secret"}}});
  EXPECT_EQ(help.exit, 0);
  EXPECT_EQ(help.out.find("secret"), std::string::npos) << help.out;
}

TEST_F(ToolAcquire, UnreachableServerMeansNothingWasExecuted) {
  const auto result = run_tool({"acquire", "nightly", "--url", "unix:///nowhere/redis.sock"});
  EXPECT_EQ(result.exit, 69);
  EXPECT_NE(result.err.find("unix:///nowhere/redis.sock"), std::string::npos) << result.err;
}

TEST_F(ToolAcquire, RenewCallsItselfRenewInErrors) {
  for (const char* const url : {"unix:///nowhere/a", "quorum:unix:///nowhere/a,unix:///nowhere/b,unix:///nowhere/c"})
    EXPECT_TRUE(contains(run_tool({"renew", "nightly", "--token", "t", "--url", url}).err, "renew \"nightly\""));
}

TEST_F(ToolAcquire, UnacceptedConnectionLeavesNoLease) {
  server_.pause();
  const auto result = run({"acquire", "nightly", "--op-timeout", "200ms"});
  server_.resume();
  EXPECT_EQ(result.exit, 69) << result.err;
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolAcquire, EveryCommandTakesTheOpTimeout) {
  const std::string token = acquired("nightly");
  for (Words command : {Words{"show"}, Words{"renew", "--token", token}, Words{"release", "--token", token}}) {
    command.insert(command.end(), {"nightly", "--op-timeout", "10s"});
    raw_.command({"CLIENT", "PAUSE", "1400"});
    const auto result = run(command);
    EXPECT_EQ(result.exit, 0) << command[0] << ": " << result.err;
  }
}

TEST_F(ToolAcquire, MissingReplyReportsUnknownAndLeavesNoLease) {
  // Run each command once, so that the server has the scripts in its cache.
  ASSERT_EQ(run({"release", "other", "--token", acquired("other")}).exit, 0);
  const std::string token = acquired("held");
  ASSERT_EQ(run({"renew", "held", "--token", token}).exit, 0);
  FaultProxy proxy(server_.unix_url());
  // Both commands also send INFO when they connect. The cut below counts bytes, so deny INFO: unlike the real reply,
  // the error has a constant size.
  raw_.command({"ACL", "SETUSER", "default", "-info"});
  const std::size_t refusal = raw_.command({"INFO", "memory"}).text.size() + 3;
  // renew is left out, because a renewal is safe to repeat and the tool would simply send it again.
  for (const Words& arguments : {Words{"acquire", "nightly"}, Words{"release", "held", "--token", token}}) {
    // Let the replies to the handshake (SETNAME, TIME and INFO) pass, and cut the connection one byte into the next
    // reply. If the time has fewer digits than usual, the cut comes a byte or two later.
    proxy.on_next({.down = {.cut_after = 39 + refusal}});
    Words all = arguments;
    all.insert(all.end(), {"--url", proxy.url(), "--json"});
    const auto result = run_tool(all);
    EXPECT_EQ(result.exit, 74) << arguments[0] << ": " << result.err;
    EXPECT_EQ(Json::parse(result.out).at("error").at("code"), "unknown_outcome");
  }
  EXPECT_FALSE(raw_.exists("held")) << "it was released all the same";
  EXPECT_TRUE(eventually([&] { return !raw_.exists("nightly"); }, 10s)) << "what the acquire got is withdrawn";
}

TEST_F(ToolAcquire, ReleaseIsRepeatedUntilTheServerIsBack) {
  const std::string token = acquired("nightly");
  FaultProxy proxy(server_.unix_url());
  proxy.refuse();
  Tool release({"release", "nightly", "--token", token}, {.url = proxy.url()});
  EXPECT_TRUE(is_repeating_release(release)) << release.err();
  proxy.refuse(false);
  const ToolResult result = release.wait();
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolAcquire, ReleaseSaysWhatIsKnownAfterItsRepeatWasConfirmed) {
  const std::string token = acquired("nightly");
  raw_.command({"CLIENT", "PAUSE", "100000", "WRITE"});
  Tool release({"release", "nightly", "--token", token}, {.url = server_.unix_url()});
  EXPECT_TRUE(is_repeating_release(release)) << release.err();
  raw_.command({"CLIENT", "UNPAUSE"});
  const ToolResult result = release.wait();
  EXPECT_EQ(result.exit, 74) << result.err;
  EXPECT_TRUE(contains(result.err, "nightly is no longer held with this token"));
  EXPECT_TRUE(result.err.ends_with("because the first try was not confirmed\n")) << result.err;
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolAcquire, RenewalTakesEffectEvenIfOutputFails) {
  const std::string token = acquired("nightly");
  const auto result =
      run({"renew", "nightly", "--token", token, "--json", "--ttl", "5m"}, {.output_file = "/dev/full"});
  EXPECT_EQ(result.exit, 1);
  EXPECT_EQ(raw_.get("nightly"), token);
  EXPECT_GT(raw_.pttl("nightly"), 200'000);
}

TEST_F(ToolAcquire, InvalidArgumentsAreUsageErrorBeforeAnyRequest) {
  const std::vector<std::vector<std::string>> invalid{
      {"acquire"},
      {"acquire", ""},
      {"acquire", "nightly", "--ttl", "30"},
      {"acquire", "nightly", "--ttl", "0"},
      {"acquire", "nightly", "--ttl", "25h"},
      {"acquire", "nightly", "--wait", "soon"},
      {"acquire", "nightly", "--op-timeout", "20s"},
      {"acquire", "nightly", "--busy-exit", "256"},
      {"acquire", "nightly", "--nonsense"},
      {"acquire", "nightly", "another"},
      {"renew", "nightly"},
      {"release", "nightly", "--token", ""},
      {"acquire", "nightly", "--url", "http://127.0.0.1"},
      {"acquire", std::string(513, 'k')},
      {"break", "nightly"},
      {"nonsense"},
      {"acquire", "run", "--", "command"},
      {"--quiet"},
  };
  for (const auto& arguments : invalid) {
    const auto result = run(arguments);
    EXPECT_EQ(result.exit, 64) << ::testing::PrintToString(arguments) << result.err;
    EXPECT_TRUE(result.err.starts_with("redlease: ")) << result.err;
  }
  EXPECT_EQ(raw_.keys(), std::vector<std::string>{});
}

}  // namespace
}  // namespace redlease
