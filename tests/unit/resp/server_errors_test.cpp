// Tests how a server's error replies are classified, and which advice the user gets for them.
#include "redlease/detail/resp/server_errors.hpp"

#include <gtest/gtest.h>

#include <string>

using namespace redlease;
using namespace redlease::detail;

TEST(ServerErrors, ErrorIsClassifiedByFirstWordOnly) {
  struct Case {
    const char* word;
    Errc code;
    Proof proof;
  };
  for (const Case& c :
       {Case{"NOSCRIPT", Errc::server_error, Proof::needs_eval}, Case{"NOAUTH", Errc::denied, Proof::not_executed},
        Case{"WRONGPASS", Errc::denied, Proof::not_executed}, Case{"NOPERM", Errc::denied, Proof::not_executed},
        Case{"LOADING", Errc::not_ready, Proof::not_executed}, Case{"READONLY", Errc::not_ready, Proof::not_executed},
        Case{"OOM", Errc::not_ready, Proof::not_executed}, Case{"NOREPLICAS", Errc::not_ready, Proof::not_executed},
        Case{"MASTERDOWN", Errc::not_ready, Proof::not_executed},
        Case{"CLUSTERDOWN", Errc::not_ready, Proof::not_executed},
        Case{"MISCONF", Errc::not_ready, Proof::not_executed}, Case{"BUSY", Errc::not_ready, Proof::not_executed},
        Case{"TRYAGAIN", Errc::not_ready, Proof::not_executed}, Case{"MOVED", Errc::unsupported, Proof::not_executed},
        Case{"CROSSSLOT", Errc::unsupported, Proof::not_executed}, Case{"ERR", Errc::server_error, Proof::may_have_run},
        Case{"WHATEVER", Errc::server_error, Proof::may_have_run}}) {
    for (const std::string& text :
         {std::string(c.word), std::string(c.word) + " foo", std::string(c.word) + " busy NOSCRIPT ERR"}) {
      EXPECT_EQ(classify(text).code, c.code) << text;
      EXPECT_EQ(classify(text).proof, c.proof) << text;
    }
  }
  EXPECT_EQ(classify("").proof, Proof::may_have_run);
}

TEST(ServerErrors, ARefusalInsideAScriptIsReadInEveryServersForm) {
  EXPECT_EQ(classify_refusal("OOM command not allowed"), Errc::not_ready);
  EXPECT_EQ(classify_refusal("-OOM command not allowed"), Errc::not_ready);
  EXPECT_EQ(classify_refusal("@user_script: 12: -OOM command not allowed"), Errc::not_ready);
  EXPECT_EQ(classify_refusal("ERR The user executing the script can't run this command or subcommand"), Errc::denied);
  EXPECT_EQ(classify_refusal("NOPERM no"), Errc::denied);
  EXPECT_EQ(classify_refusal("WRONGTYPE Operation against"), Errc::not_a_lease);
  EXPECT_EQ(classify_refusal("Invalid argument: WRONGTYPE Operation against"), Errc::not_a_lease) << "Kvrocks";
  // These are the errors for a renamed or disabled command in Redis 6.0, in Redis 7 and 8, and in Valkey 8.
  EXPECT_EQ(classify_refusal("@user_script: 1: Unknown Redis command called from Lua script"), Errc::unsupported);
  EXPECT_EQ(classify_refusal("ERR Unknown Redis command called from script"), Errc::unsupported);
  EXPECT_EQ(classify_refusal("ERR Unknown command called from script"), Errc::unsupported);
  EXPECT_EQ(classify_refusal("ERR ACL failure in script: User unknown has no permissions to run the 'set' command"),
            Errc::denied);
  EXPECT_EQ(classify_refusal("@"), Errc::denied);
  EXPECT_EQ(classify_refusal(""), Errc::denied);
}

TEST(ServerErrors, AdviceNamesTheRulesThatADeniedUserLacks) {
  EXPECT_NE(advice(Errc::denied, "NOPERM no").find("+evalsha"), std::string_view::npos);
  // A user who may already use all channels gets an error when this rule is added, so the advice must mention that.
  EXPECT_NE(advice(Errc::denied, "NOPERM no").find("&redlease:notify:* (unless it may use all"),
            std::string_view::npos);
  EXPECT_NE(advice(Errc::unsupported, "MOVED 1 a:1").find("redis+cluster://"), std::string_view::npos);
  EXPECT_EQ(advice(Errc::server_error, "ERR x"), "");
}

TEST(ServerErrors, EveryTransientErrorHasAdvice) {
  for (const std::string word : {"LOADING", "READONLY", "OOM", "NOREPLICAS", "MASTERDOWN", "CLUSTERDOWN", "MISCONF",
                                 "BUSY", "TRYAGAIN", "NOAUTH", "WRONGPASS", "DENIED"}) {
    EXPECT_NE(advice(classify(word).code, word + " foo"), "") << word;
  }
  const std::string_view busy = advice(Errc::not_ready, "BUSY Redis is busy running a script.");
  EXPECT_NE(busy.find("SCRIPT KILL"), busy.npos) << busy;
  EXPECT_NE(busy.find("FUNCTION KILL"), busy.npos) << busy;
  EXPECT_NE(busy.find("Wait"), busy.npos) << busy;
}

TEST(ServerErrors, RenamedCommandIsNotAPermissionError) {
  const std::string outside = "ERR unknown command 'TIME'";
  EXPECT_EQ(classify(outside).code, Errc::unsupported);
  EXPECT_EQ(classify(outside).proof, Proof::not_executed);
  for (const std::string& text : {outside, std::string("ERR Unknown Redis command called from script")}) {
    const std::string_view what_to_do = advice(Errc::unsupported, text);
    EXPECT_NE(what_to_do.find("renamed"), what_to_do.npos) << what_to_do;
    EXPECT_EQ(what_to_do.find("+time"), what_to_do.npos) << what_to_do;
  }
}

TEST(ServerErrors, ClusterRefusalInsideAScriptIsKnownInTheWordsOfEachServer) {
  EXPECT_EQ(classify_refusal("ERR Script attempted to access a non local key in a cluster node"), Errc::not_ready);
  EXPECT_EQ(classify_refusal("ERR Attempted to access a non local key in a cluster node"), Errc::not_ready);
}

TEST(ServerErrors, ServerWithoutLuaHasRunNoScript) {
  const std::string text = "ERR Could not find scripting engine 'lua'";
  EXPECT_EQ(classify(text).code, Errc::unsupported);
  EXPECT_EQ(classify(text).proof, Proof::not_executed);
  EXPECT_TRUE(advice(Errc::unsupported, text).starts_with("Leases need Lua scripts"));
}

TEST(ServerErrors, ArgumentsThatAServerRepeatsAreCutOff) {
  EXPECT_EQ(quotable("ERR unknown command 'AUTH', with args beginning with: 'secret' "), "ERR unknown command 'AUTH'");
  EXPECT_EQ(quotable("OOM no"), "OOM no");
}

TEST(ScriptRefusals, ReasonAndLineAreFoundInTheWordingOfEachServer) {
  const std::string acl = "The user executing the script can't run this command or subcommand";
  const std::string redis_6 = "ERR Error running script (call to f_0a1b): @user_script:12: ";
  const std::string later_acl = "ERR ACL failure in script: User u has no permissions to run the 'get' command";
  const std::pair<std::string, std::string> cases[]{
      {redis_6 + "WRONGTYPE Operation against a key", "WRONGTYPE Operation against a key"},
      {redis_6 + "@user_script: 12: -OOM command not allowed", "OOM command not allowed"},
      {redis_6 + "@user_script: 12: " + acl, acl},
      {"ERR " + acl + " script: 0a1b, on @user_script:12.", "ERR " + acl},
      {later_acl + " script: 0a1b, on @user_script:12.", later_acl},
      {"READONLY You can't write script: on @user_script:12.", "READONLY You can't write"}};
  for (const auto& [text, reason] : cases) {
    const Reply reply{.kind = Reply::Kind::error, .text = text, .items = {}};
    const std::optional<ScriptRefusal> refusal = script_refusal_in(reply);
    ASSERT_TRUE(refusal) << text;
    EXPECT_EQ(refusal->reason, reason);
    EXPECT_EQ(refusal->line, 12U) << text;
  }
}

TEST(ScriptRefusals, ErrorOfLuaItselfProvesNothing) {
  for (const char* const text :
       {"ERR user_script:12: attempt to compare nil with number script: 0a1b, on @user_script:12.",
        "ERR Error running script (call to f_0a1b): @user_script:12: user_script:12: attempt to index a nil value",
        "ERR something broke", "OOM command not allowed", "user_script", " on @user_script:"}) {
    EXPECT_FALSE(script_refusal_in({.kind = Reply::Kind::error, .text = text, .items = {}})) << text;
  }
}
