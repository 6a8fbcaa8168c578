// Tests that a password reaches nobody but its server, and that a server is trusted only as the user has asked.
#include <gtest/gtest.h>

#include <fstream>

#include "framework/contains.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

class ToolSecrets : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  ToolSecrets() {
    RawClient raw(server_.unix_url());
    raw.command({"ACL", "SETUSER", "app", "on", ">hunter2", "~*", "+@all"});
    raw.config_set("requirepass", "hunter2");
    std::ofstream(file_) << "hunter2\n";
  }
  // Runs a shell script under an outer `run` that has the password file. In the script, $0 is the tool.
  ToolResult nested(const std::string& script) const {
    return run_tool({"run", "outer", "--url", server_.unix_url(), "--password-file", file_, "--", "sh", "-c", script,
                     REDLEASE_TOOL});
  }
  // Does the same with the password in REDLEASE_PASSWORD.
  ToolResult nested_with_variable(const std::string& script) const {
    return run_tool({"run", "outer", "--", "sh", "-c", script, REDLEASE_TOOL},
                    {.url = server_.unix_url(), .env = {{"REDLEASE_PASSWORD", "hunter2"}}});
  }
  bool other_has_got_the_password() const {
    const auto has_it = [](const Words& command) { return std::ranges::count(command, "hunter2") > 0; };
    return std::ranges::any_of(other_.commands(), has_it);
  }

  RedisServer server_;
  const std::string file_{server_.dir() + "/pass word"};
  const ScriptedServer other_{[](const Words&) { return "-NOAUTH Authentication required.\r\n"; }};
};

TEST_F(ToolSecrets, PasswordInTheUrlIsNotShownByPs) {
  const std::string url = "unix://:hunter2@" + server_.socket_path();
  const std::string in_command = "redis+sentinel://h/m?sentinel_password=hunter2";
  for (Words words : {Words{"run", "job", "--url", url}, Words{"run", "job", "--url=" + url}}) {
    words.insert(words.end(), {"--", "sh", "-c", "cat /proc/$PPID/cmdline; echo $0 >&2", in_command});
    const ToolResult result = run_tool(words);
    EXPECT_EQ(result.exit, 0) << result.err;
    EXPECT_TRUE(contains(result.out, "@" + server_.socket_path())) << result.out;
    EXPECT_FALSE(contains(result.out, "hunter2")) << result.out;
    EXPECT_EQ(result.err, in_command + "\n") << "the command gets its arguments unchanged";
  }
}

TEST_F(ToolSecrets, NestedCallSendsTheOuterPasswordToNoOtherServer) {
  const std::string url = other_.url();
  for (const std::string& script : {"$0 run inner --url " + url + " -- true", "REDLEASE_URL=" + url + " $0 show inner",
                                    "$0 run middle --op-timeout 3s -- $0 show inner --url " + url,
                                    "$0 run middle --url memory: -- $0 show inner --url " + url}) {
    for (const ToolResult& result : {nested(script), nested_with_variable(script)}) {
      EXPECT_EQ(result.exit, 77) << script;
      EXPECT_TRUE(contains(result.err, "has withheld REDLEASE_PASSWORD")) << result.err;
    }
    EXPECT_FALSE(other_has_got_the_password()) << script;
  }
  nested("$0 show inner --url " + url + " --password-file \"$REDLEASE_PASSWORD_FILE\"");
  EXPECT_TRUE(other_has_got_the_password()) << "the user has asked for that";
}

TEST_F(ToolSecrets, FileFromTheVariableIsForTheOuterServerToo) {
  const auto nested_show = [&](const std::string& url) {
    return run_tool({"run", "outer", "--", REDLEASE_TOOL, "show", "inner", "--url", url},
                    {.url = server_.unix_url(), .env = {{"REDLEASE_PASSWORD_FILE", file_}}});
  };
  EXPECT_EQ(nested_show(other_.url()).exit, 77);
  EXPECT_FALSE(other_has_got_the_password());
  EXPECT_EQ(nested_show(server_.unix_url()).err, "");
}

TEST_F(ToolSecrets, NestedCallHasThePasswordForTheSameServer) {
  for (const std::string& options :
       Words{"", "--url " + server_.unix_url(), "--url unix://" + server_.socket_path() + "?db=2"}) {
    const std::string script = "$0 run inner --op-timeout 3s " + options + " -- true";
    for (const ToolResult& result : {nested(script), nested_with_variable(script)})
      EXPECT_EQ(result.exit, 0) << options << result.err;
  }
}

TEST_F(ToolSecrets, NestedCallUsesAPasswordThatTheScriptGives) {
  const RedisServer second({"requirepass another"});
  std::ofstream(second.dir() + "/password") << "another\n";
  const std::string run_there = "$0 run inner --op-timeout 3s --url " + second.unix_url();
  for (const std::string& script :
       {"REDLEASE_PASSWORD=another " + run_there + " -- $0 show inner --op-timeout 3s",
        run_there + " --password-file " + second.dir() + "/password -- $0 show inner --op-timeout 3s"}) {
    const ToolResult result = nested_with_variable(script);
    EXPECT_EQ(result.exit, 0) << script << result.err;
  }
  nested_with_variable("REDLEASE_PASSWORD_SCOPE= $0 show inner --url " + other_.url());
  EXPECT_TRUE(other_has_got_the_password()) << "the message about a withheld password suggests this";
}

TEST_F(ToolSecrets, PasswordThatTheOuterCallDoesNotUseIsNotWithheld) {
  const ToolResult result =
      run_tool({"run", "outer", "--", REDLEASE_TOOL, "show", "inner", "--op-timeout=3s", "--url", server_.unix_url()},
               {.url = "memory:", .env = {{"REDLEASE_PASSWORD", "hunter2"}}});
  EXPECT_EQ(result.exit, 0) << result.err;
}

TEST_F(ToolSecrets, NestedCallUsesAFileThatTheScriptNames) {
  nested("cd " + server_.dir() + "; cp 'pass word' copy; REDLEASE_PASSWORD_FILE=copy $0 show inner --url " +
         other_.url());
  EXPECT_TRUE(other_has_got_the_password());
}

TEST_F(ToolSecrets, UserThatMayBeAPasswordIsHiddenBesideASeparatePassword) {
  for (const Words& words : {Words{"run", "job", "./x"}, Words{"break", "job"}, Words{"reset", "job"}}) {
    const ToolResult result =
        run_tool(words, {.url = "unix://s3cret@" + server_.socket_path(), .env = {{"REDLEASE_PASSWORD", "hunter2"}}});
    EXPECT_EQ(result.exit, 64);
    EXPECT_TRUE(contains(result.err, "unix://USER@")) << result.err;
    EXPECT_FALSE(contains(result.err, "s3cret")) << result.err;
  }
  const ToolSetup accepted{.url = "unix://app@" + server_.socket_path(), .env = {{"REDLEASE_PASSWORD", "hunter2"}}};
  EXPECT_TRUE(contains(run_tool({"reset", "job"}, accepted).err, "unix://app@"));
}

TEST(ToolTrust, EmptyCaFileIsRefused) {
  for (const std::string variable : {"", "/etc/ca.pem"}) {
    const ToolResult result = run_tool({"show", "job", "--tls-ca", ""},
                                       {.url = "rediss://127.0.0.1:1", .env = {{"REDLEASE_TLS_CA", variable}}});
    EXPECT_EQ(result.exit, 64);
    EXPECT_TRUE(contains(result.err, "--tls-ca is empty")) << result.err;
  }
}

}  // namespace
}  // namespace redlease
