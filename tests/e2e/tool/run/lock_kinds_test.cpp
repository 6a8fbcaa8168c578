// Tests the options --limit, --shared, --also and --no-fence, and how the other commands deal with several holders.
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "redlease/testing/fault_proxy.hpp"
#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Json = nlohmann::json;

class ToolKinds : public ToolRun {
 protected:
  static ::testing::AssertionResult exits_and_prints(const ToolResult& result, int exit, const std::string& text) {
    const std::string all = result.out + result.err;
    return ::testing::AssertionResult(result.exit == exit && all.find(text) != all.npos) << result.exit << ": " << all;
  }
  ToolResult call(const Words& words) const { return run_tool(words, with_server({})); }
  LeaseInfo info(const LeaseKey& key = "nightly") { return client_.inspect(key).value(); }

  Client client_{server_.unix_url()};
};

TEST_F(ToolKinds, ShareNeverGetsAnExclusiveFenceEvenFromAnOuterRun) {
  SemaphoreGuard first(client_, "nightly", {.limit = 3});
  const std::string echo =
      "echo ${REDLEASE_FENCE-no} ${REDLEASE_FENCE_2-no} ${REDLEASE_SLOT-no} ${REDLEASE_SLOT_FENCE-no} "
      "$REDLEASE_SHARED_FENCE";
  const ToolSetup outer{.env = {{"REDLEASE_FENCE", "7"}, {"REDLEASE_FENCE_2", "7"}, {"REDLEASE_SLOT", "7"}}};
  const auto single = script(echo, {"--limit", "3"}, outer);
  EXPECT_TRUE(exits_and_prints(single, 0, fmt::format("no no 1 {0} {0}\n", to_integer(info().fence))));
  const auto several = script(echo, {"--limit", "3", "--permits", "2"}, outer);
  EXPECT_TRUE(exits_and_prints(several, 0, fmt::format("no no no no {}\n", to_integer(info().fence))));
  EXPECT_EQ(info().holders.size(), 1U);
  first.release();
  const auto reader = script(echo, {"--shared"}, outer);
  EXPECT_TRUE(exits_and_prints(reader, 0, fmt::format("no no no no {}\n", to_integer(info().fence))));
  EXPECT_TRUE(exits_and_prints(script(echo, {"--no-fence"}, outer), 0, "no no no no\n"));
}

TEST_F(ToolKinds, PermitIsHeldAcrossCommands) {
  const auto tool = [&](const Words& words) { return run_tool(words, with_server({})); };
  const auto acquired = tool({"acquire", "nightly", "--limit", "3", "--permits", "2"});
  ASSERT_TRUE(exits_and_prints(acquired, 0, "+2/3"));
  const std::string token = acquired.out.substr(0, acquired.out.size() - 1);
  EXPECT_TRUE(
      exits_and_prints(tool({"acquire", "nightly", "--limit", "3", "--permits", "2"}), 75, "2 permits are in use"));
  EXPECT_TRUE(
      exits_and_prints(tool({"acquire", "nightly", "--shared", "--busy-exit", "0"}), 75, "give them different names"));
  EXPECT_TRUE(exits_and_prints(tool({"renew", "nightly", "--token", token}), 0, ""));
  const SemaphoreGuard other(client_, "nightly", {.limit = 3});
  EXPECT_TRUE(exits_and_prints(tool({"release", "nightly", "--token", token}), 0, ""));
  EXPECT_TRUE(exits_and_prints(tool({"renew", "nightly", "--token", token}), 79, "released or broken"));
}

TEST_F(ToolKinds, NoFenceIsDeniedBeforeTheStartIfScriptsAreForbidden) {
  raw_.command({"ACL", "SETUSER", "default", "-@scripting"});
  EXPECT_TRUE(exits_and_prints(script("echo > $D/started", {"--no-fence"}), 77, "+eval +evalsha"));
  EXPECT_FALSE(file_exists("started"));
  EXPECT_TRUE(exits_and_prints(call({"acquire", "other", "--no-fence"}), 77, "+eval +evalsha"));
  EXPECT_TRUE(raw_.keys().empty());
}

TEST_F(ToolKinds, NoFenceIsDeniedAlsoIfTheServerWasAwayAtFirst) {
  raw_.command({"ACL", "SETUSER", "default", "-@scripting"});
  FaultProxy proxy(server_.unix_url());
  proxy.refuse();
  Tool tool(run_arguments({"--no-fence", "--wait", "1m"}, {"touch", path_of("started")}), {.url = proxy.url()});
  ASSERT_TRUE(eventually([&] { return tool.err().find("waiting for") != std::string::npos; }, 10s)) << tool.err();
  proxy.refuse(false);
  EXPECT_TRUE(exits_and_prints(tool.wait(), 77, "+eval +evalsha"));
  EXPECT_FALSE(file_exists("started"));
}

TEST_F(ToolKinds, NoFenceExcludesWhatNeedsIt) {
  for (const Words& more : {Words{"--label", "x"}, Words{"--shared"}, Words{"--period-id", "1"}}) {
    Words options{"--no-fence"};
    options.insert(options.end(), more.begin(), more.end());
    EXPECT_TRUE(exits_and_prints(run({"true"}, options), 64, "--no-fence"));
  }
}

TEST_F(ToolKinds, BusyMessageGivesTheReason) {
  const SemaphoreGuard wide(client_, "nightly", {.limit = 9});
  const SemaphoreGuard narrow(client_, "nightly", {.limit = 3}, {.label = "narrow"});
  EXPECT_TRUE(exits_and_prints(run({"true"}, {"--limit", "2"}), 75,
                               "2 permits are in use, and 1 more would exceed the limit of 2"));
  EXPECT_TRUE(exits_and_prints(
      run({"true"}, {"--limit", "9", "--permits", "2"}), 75,
      " narrow\" and 1 more: 2 permits are in use, and 2 more would exceed that holder's lower limit of 3"));
  EXPECT_TRUE(exits_and_prints(run({"true"}), 75, "until no holder is left"));
  const Tool writer(run_arguments({"--wait", "forever"}, {"true"}), with_server({}));
  ASSERT_TRUE(eventually([&] { return info().waiters == 1; }, 10s));
  EXPECT_TRUE(exits_and_prints(run({"true"}, {"--limit", "9"}), 75, "an earlier waiter comes first"));
}

TEST_F(ToolKinds, SeveralNamesAreAllOrNoneWithAFenceEach) {
  const auto ran = script(R"(echo "$REDLEASE_KEY $REDLEASE_FENCE $REDLEASE_KEY_2 $REDLEASE_KEY_3 $REDLEASE_FENCE_3")",
                          {"--also", "z", "--also", "[a,b]", "--period-id", "1"});
  EXPECT_TRUE(exits_and_prints(
      ran, 0, fmt::format("nightly {} z [a,b] {}\n", to_integer(info().fence), to_integer(info("[a,b]").fence))));
  EXPECT_TRUE(exits_and_prints(call({"show", "nightly"}), 0, "last run"));
  const auto twice = script(R"(echo "$REDLEASE_KEY_2 $REDLEASE_FENCE_2")", {"--also", "nightly"});
  EXPECT_TRUE(exits_and_prints(twice, 0, fmt::format("nightly {}\n", to_integer(info().fence))));
  EXPECT_EQ(run({"/no/such/command"}, {"--also", "z", "--min-hold", "1m"}).exit, 127);
  const LeaseGuard other(client_, "z");
  EXPECT_TRUE(exits_and_prints(run({"true"}, {"--also", "z", "--min-hold", "1m"}), 75, "z is held by"));
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolKinds, LossOfAnyNameEndsTheCommandAndIsNamed) {
  EXPECT_TRUE(exits_and_prints(script("redis-cli -s $D/redis.sock del z", {"--also", "z"}), 79, ": z was lost"));
  EXPECT_TRUE(exits_and_prints(script("redis-cli -s $D/redis.sock del z; sleep 600", {"--also", "z", "--ttl", "6s"}),
                               79, ": z is lost"));
  EXPECT_FALSE(raw_.exists("nightly"));
}

// The URLs lead to no server. If the tool tried to send a request, it would exit with 69 instead of 64.
TEST_F(ToolKinds, RefusalComesBeforeAnyRequest) {
  const std::string quorum = "--url=quorum:unix:///no/a,unix:///no/b,unix:///no/c";
  const std::pair<Words, std::string> cases[]{{{"--limit", "0"}, "between 1 and"},
                                              {{"--limit", "-1"}, "--limit"},
                                              {{"--limit", "2", "--permits", "0"}, "at least 1"},
                                              {{"--limit", "2", "--permits", "3"}, "more permits than the limit"},
                                              {{"--permits", "1"}, "needs --limit"},
                                              {{"--limit", "2", "--shared"}, "choose one"},
                                              {{"--limit", "2", "--also", "b"}, "exclusively"},
                                              {{"--shared", "--min-hold", "1m"}, "--min-hold is for exclusive"},
                                              {{"--shared", "--once-per", "1d"}, "needs an exclusive lease"},
                                              {{"--limit", "2", quorum}, "admits too many"},
                                              {{"--shared", quorum}, "no queue"}};
  for (const auto& [options, reason] : cases) {
    EXPECT_TRUE(exits_and_prints(run_tool(run_arguments(options, {"true"}), {.url = "unix:///no/a"}), 64, reason))
        << reason;
  }
  EXPECT_TRUE(exits_and_prints(call({"break", "nightly", "--yes", "--fence", "0"}), 64, "0 is not a valid fence"));
}

TEST_F(ToolKinds, EachHolderIsShownAndCanBeBroken) {
  const SemaphoreGuard heavy(client_, "nightly", {.limit = 9, .permits = 2}, {.label = "heavy"});
  const SemaphoreGuard narrow(client_, "nightly", {.limit = 4}, {.label = "narrow"});
  const SemaphoreGuard last(client_, "nightly", {.limit = 9});
  const auto shown = call({"show", "nightly"});
  EXPECT_TRUE(exits_and_prints(shown, 0, "held by 3 holders with 4 of 4 permits"));
  EXPECT_TRUE(exits_and_prints(shown, 0, "(narrow): the lowest limit applies"));
  EXPECT_TRUE(exits_and_prints(shown, 0, "(heavy) [2 permits, limit 9]"));
  EXPECT_TRUE(exits_and_prints(call({"ls"}), 0, "slot 0, limit 4 (lowest)"));
  EXPECT_TRUE(exits_and_prints(call({"watch", "--for", "1ms"}), 0, "(narrow) [slot 0, limit 4], fence"));
  EXPECT_TRUE(exits_and_prints(call({"trace", "nightly", "--for", "100ms", "--json"}), 0, R"("slot": 1)"));

  const Json lease = Json::parse(call({"ls", "--json"}).out).at(0);
  EXPECT_EQ(lease.at("permits_held"), 4);
  EXPECT_EQ(lease.at("limit"), 4);
  const Words break_narrow{"break", "nightly", "--yes", "--fence", lease.at("holders").at(1).at("fence").dump()};
  EXPECT_TRUE(exits_and_prints(call(break_narrow), 0, "(narrow), who got it"));
  EXPECT_TRUE(exits_and_prints(call(break_narrow), 0, "no holder with that fence"));
  EXPECT_TRUE(exits_and_prints(call({"show", "nightly"}), 0, "held by 2 holders with 3 of 9 permits"));
  EXPECT_TRUE(exits_and_prints(call({"break", "nightly", "--yes"}), 0,
                               "broken: took nightly from any holder (last seen: 2 holders"));
  EXPECT_FALSE(raw_.exists("nightly"));
}

}  // namespace
}  // namespace redlease
