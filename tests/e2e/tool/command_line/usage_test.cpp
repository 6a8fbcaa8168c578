// Tests the error messages that the tool gives for an invalid command line.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <iterator>
#include <nlohmann/json.hpp>
#include <sstream>

#include "framework/tool/tool.hpp"

namespace redlease {
namespace {

TEST(ToolUsage, UsageErrorsNameTheSpecificMistake) {
  const std::string url = "redis://127.0.0.1:1";
  const std::vector<std::pair<std::vector<std::string>, std::string>> mistakes{
      {{"run", "nightly", "echo", "hi"},
       "put -- before the command: redlease --url " + url + " run nightly -- echo hi\n"},
      {{"run", "nightly", "--busy-exit", "0", "sh", "-c", "echo hi"},
       " run nightly --busy-exit 0 -- sh -c 'echo hi'\n"},
      {{"run", "build", "./configure", "--prefix=/usr", "--host="},
       "redlease --url " + url + " run build -- ./configure --prefix=/usr --host=\n"},
      {{"run", "fetch", "curl", "-O", "https://example.com/a"}, " run fetch -- curl -O https://example.com/a\n"},
      {{"run", "build", "--ttl", "1m", "git", "diff", "--", "run"}, "unexpected argument 'git' before --"},
      {{"run", "nightly", "--tll", "10s", "--", "true"}, "unknown option --tll for redlease run\n"},
      {{"acquire", "nightly", "--token", "abc"}, "unknown option --token for redlease acquire\n"},
      {{"status", "nightly"}, "unknown command 'status'; the commands are run, acquire,"},
      {{"help", "status"}, "unknown command 'status'; the commands are run, acquire,"},
      {{"--quiet"}, "redlease: no command given\n"},
      {{"acquire", "nightly", "--ttl"}, "redlease: --ttl needs a value\n"},
      {{"acquire", "nightly", "--ttl", "1m", "--ttl", "2m"}, "redlease: --ttl is given more than once\n"},
      {{"acquire", "nightly", "--limit", "many"}, "redlease: --limit: 'many' is not a whole number\n"},
      {{"ls", "--acks", "99999999999"}, "redlease: invalid value: --acks = 99999999999\n"},
      {{"show", "one", "another"}, "unexpected argument 'another' for redlease show\n"},
      {{"show", "one", "[two]"}, "unexpected argument '[two]' for redlease show\n"},
      {{"acquire", "nightly", "--ttl", "{}"}, "--ttl: '{}' is not a duration"},
      {{"run", "[job]", "--password-file", "hunter2", "true"},
       "redlease --url " + url + " --password-file /dev/tty run '[job]' -- true\n"},
      {{"renew", "nightly"}, "no token given: set REDLEASE_TOKEN or --token"},
      {{"show", "nightly", "--url", "foo"}, "redlease: --url: not a server URL: it does not begin with redis://"},
      {{"show", "nightly", "--url", "unix://tmp/s"}, "three slashes, as in unix:///"},
      {{"run", "nightly", "--url", "http://127.0.0.1", "--", "true"}, "unknown scheme 'http' (known: redis"}};
  for (const auto& [words, said] : mistakes) {
    const auto result = run_tool(words, {.url = url, .exact_arguments = true});
    EXPECT_EQ(result.exit, 64) << result.err;
    EXPECT_NE(result.err.find(said), std::string::npos) << result.err;
  }
}

void expect_usage_error(const std::string& line, const std::string& advice) {
  SCOPED_TRACE(line);
  std::istringstream text(line);
  const std::vector<std::string> words(std::istream_iterator<std::string>(text), {});
  const auto result = run_tool(words, {.url = "redis://127.0.0.1:1", .exact_arguments = true});
  EXPECT_EQ(result.exit, 64);
  EXPECT_EQ(result.out, "");
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, advice, result.err);
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "hunter2", result.err);
}

TEST(ToolUsage, OptionsOfRedisCliPointToOurs) {
  for (const std::string option : {"-h myhost", "-hmyhost", "-qh myhost", "-h myhost -p 6380 -a hunter2", "-p 6380",
                                   "-u redis://:hunter2@myhost", "-n 2"}) {
    expect_usage_error("run job " + option + " -- true", "--url redis://");
    expect_usage_error("run " + option + " job -- true", "--url redis://");
    expect_usage_error(option + " run job -- true", "--url redis://");
  }
  expect_usage_error("run job -a hunter2 -- true", "--password-file");
  for (const std::string command : {"acquire a", "renew a", "release a", "show a --max-age 1h", "ls", "wait a",
                                    "break a", "reset a", "watch", "trace", "doctor", "bench"}) {
    expect_usage_error(command + " -h myhost", "--url redis://");
  }
  // This is what the tool gets from `-h $HOST` if the variable is empty.
  expect_usage_error("run job -h -- true", "--url redis://");
  expect_usage_error("show job --max-age 1h -h", "--url redis://");
}

// This is what the tool gets from `--period-id $DAY -q` if the variable is empty.
TEST(ToolUsage, OptionIsNotTakenForAValue) {
  for (const std::string option : {"--period-id", "--prefix", "--also", "--label"}) {
    for (const std::string next : {"-q", "-qq", "--help", "--ttl=1m", "--wait 1h", "--url=redis://:hunter2@db"})
      expect_usage_error("run job " + option + " " + next + " -- true", option + " needs a value, but");
    const auto output_with = [&](std::vector<std::string> words) {
      if (option == "--period-id") words.emplace_back("--one-time");
      words.insert(words.begin(), {"run", "job"});
      words.insert(words.end(), {"--", "echo", "ran"});
      return run_tool(words, {.url = "memory:"}).out;
    };
    EXPECT_EQ(output_with({option + "=-q"}), "ran\n");
    for (const std::string value : {"-1", "-quarter", "-", "key"}) EXPECT_EQ(output_with({option, value}), "ran\n");
  }
  expect_usage_error("run job --label --once-per=1d -- true", "--label needs a value, but");
  for (const std::string start : {"ls --url", "ls --password-file", "ls --tls-ca", "ls --tls-cert", "ls --tls-key",
                                  "ls --tls-name", "ls --sort", "trace a --output", "trace --pattern",
                                  "doctor --accept", "doctor --node", "doctor --scratch-key", "acquire a --ttl"})
    expect_usage_error(start + " -q", start.substr(start.find("--")) + " needs a value, but");
  expect_usage_error("--prefix -q show job", "--prefix needs a value, but");
  expect_usage_error("show --prefix -- job", "--prefix needs a value, but");
  expect_usage_error("acquire job --token -q", "unknown option --token");
  const ToolResult as_json = run_tool({"show", "job", "--prefix", "--json"}, {.url = "memory:"});
  EXPECT_EQ(as_json.exit, 64);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "\"--prefix needs a value, but", as_json.out + as_json.err);
  expect_usage_error("release job --token -q", "--token needs a value, but");
  EXPECT_EQ(run_tool({"run", "job", "--", "echo", "--prefix", "-q"}, {.url = "memory:"}).out, "--prefix -q\n");
  expect_usage_error("run job --prefix=-q --period-id=-q true", " --prefix=-q run job --period-id=-q -- true");
}

TEST(ToolUsage, StrayWordBeforeTheSeparatorIsNamedAndNotSuggestedAsTheCommand) {
  const auto result = run_tool({"run", "job", "--label", "nightly", "backup", "--", "true"}, {.url = "memory:"});
  EXPECT_EQ(result.exit, 64);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "unexpected argument 'backup' before --", result.err);
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "-- backup", result.err);
  expect_usage_error("run job redis://:hunter2@db -- true", "unexpected argument");
}

TEST(ToolUsage, HelpNeverTakesThePlaceOfACommand) {
  expect_usage_error("run job --help -- true", "not run because of --help");
  expect_usage_error("--help run job true", "not run because of --help");
  expect_usage_error("run job --version -- true", "not run because of --version");
  expect_usage_error("--host myhost run job df --help", "unknown option --host");
  expect_usage_error("rnu job --help -- true", "unknown command 'rnu'");
  expect_usage_error("help run job -- true", "Try ");
  expect_usage_error("help run -- true", "Try ");
  expect_usage_error("acquire job --help -- true", "Try ");
  EXPECT_EQ(run_tool({"run", "help", "--", "echo", "-h", "--help"}, {.url = "memory:"}).out, "-h --help\n");
  EXPECT_EQ(run_tool({"run", "job", "--label=-h", "--", "echo", "ran"}, {.url = "memory:"}).out, "ran\n");
  EXPECT_EQ(run_tool({"run", "job", "--help"}).exit, 0);
}

TEST(ToolUsage, NoCommandHasADefaultServer) {
  for (const std::string line : {"run a -- true", "run a true", "acquire a", "renew a --token t", "release a --token t",
                                 "show a", "ls", "wait a", "break a", "break a --yes", "reset a --yes",
                                 "watch --for 1s", "trace a --for 1s", "doctor", "bench"}) {
    std::istringstream text(line);
    const ToolResult result = run_tool({std::istream_iterator<std::string>(text), {}}, {.exact_arguments = true});
    EXPECT_EQ(result.exit, 64) << line;
    EXPECT_EQ(result.out, "") << line;
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "\n  export REDLEASE_URL=redis://127.0.0.1:6379\n", result.err) << line;
  }
}

TEST(ToolUsage, NumbersAreDecimalOrRefused) {
  const ToolSetup in_memory{.url = "memory:"};
  EXPECT_EQ(run_tool({"run", "a", "--limit", "010", "--permits", "9", "--", "true"}, in_memory).exit, 0);
  EXPECT_EQ(run_tool({"run", "a", "--limit", "9", "--permits", "010", "--", "true"}, in_memory).exit, 64);
  EXPECT_EQ(run_tool({"run", "a", "--period-id", "1", "--attempts", "09", "--", "true"}, in_memory).exit, 0);
  EXPECT_EQ(
      run_tool({"run", "a", "--fence-floor", "04000000000000000", "--", "printenv", "REDLEASE_FENCE"}, in_memory).out,
      "4000000000000001\n");
  expect_usage_error("run a --busy-exit 0377 -- true", "from 0 to 255");
  for (const std::string number : {"0x10", "1e1", "+1", "-1", "1.0"})
    expect_usage_error("break a --fence " + number, "not a whole number");
  for (const std::string acks : {"\"1\"", "1\r", " 1"}) {
    const ToolResult result =
        run_tool({"run", "a", "--", "true"}, {.url = "memory:", .env = {{"REDLEASE_ACKS", acks}}});
    EXPECT_EQ(result.exit, 64);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "is not a whole number", result.err);
  }
}

TEST(ToolUsage, AnEmptyUrlVariableDoesNotMeanLocalhost) {
  const ToolSetup empty{.env = {{"REDLEASE_URL", ""}}};
  const auto result = run_tool({"run", "nightly", "--", "true"}, empty);
  EXPECT_EQ(result.exit, 64) << result.err;
  EXPECT_NE(result.err.find("REDLEASE_URL: not a server URL: it is empty"), std::string::npos) << result.err;
  EXPECT_EQ(run_tool({"run", "nightly", "--url", "memory:", "--", "true"}, empty).exit, 0);
  EXPECT_EQ(run_tool({"--help"}, empty).exit, 0);
}

TEST(ToolUsage, NameOrLabelWithAnAddressIsNotTakenForALogin) {
  const auto result =
      run_tool({"run", "user:bob@example.com", "--label", "redis://db:6379 for ops@example.com", "--", "true"},
               {.url = "memory:"});
  EXPECT_EQ(result.exit, 0) << result.err;
}

TEST(ToolUsage, ErrorsRepeatNoPassword) {
  const std::string with_password = "redis://:hunter2@127.0.0.1:1", unescaped = "redis://:hunter2/b@127.0.0.1:1";
  const std::string as_for_redis_cli = "redis://hunter2@127.0.0.1:1";
  struct Mistake {
    std::vector<std::string> words;
    std::string said;
    std::string url{"redis://127.0.0.1:1"};
  };
  for (const Mistake& mistake : std::vector<Mistake>{
           {{"ls", "--password=hunter2"}, "unknown option --password for redlease ls\n"},
           {{"ls", "-phunter2"}, "unknown option -p for redlease ls\n"},
           {{"--password", "hunter2"}, "unknown option --password\n"},
           {{with_password}, "unknown command '…'"},
           {{"show", "nightly", with_password}, "unexpected argument '…' for redlease show\n"},
           {{"show", "nightly", "redis+sentinel://h/m?sentinel_password=hunter2"}, "unexpected argument '…' for"},
           {{"ls", "--acks", with_password}, "--acks: '…' is not a whole number\n"},
           {{"ls", "--acks", "'" + with_password}, "--acks: '…' is not a whole number\n"},
           {{"acquire", "nightly", "--ttl", with_password}, "'…' is not a duration: write 250ms"},
           {{"doctor", "--accept", with_password}, "--accept: this is a server's URL"},
           {{"doctor", "--accept", "app:hunter2@h"}, "'…' is not a check"},
           {{"ls", "--json=" + with_password}, "invalid value: --json = …\n"},
           {{"ls", "--acks", "app:hunter2@h"}, "--acks: '…' is not a whole number\n"},
           {{"ls", "--password:hunter2"}, "unknown option --password for"},
           {{"ls", "--password hunter2"}, "unknown option --password for"},
           {{"show", "nightly", "redis:/:hunter2@h"}, "unexpected argument '…' for"},
           {{"show", "nightly", "redis://app:hunter2"}, "unexpected argument '…' for"},
           {{"REDLEASE_PASSWORD=hunter2", "ls"}, "unexpected argument '…' for"},
           {{"run", "nightly", "./x", "--password", "hunter2", "y"}, " -- ./x --password '…' y\n"},
           {{"run", "nightly", "redis-cli", "-a", "hunter2", "ping"}, " -- redis-cli -a '…' ping\n"},
           {{"run", "nightly", "env", "REDISCLI_AUTH=hunter2", "ls", "-a", "b"}, " -- env '…' ls -a b\n"},
           {{"show", "REDLEASE_URL=" + with_password}, "key: this is a server's URL"},
           {{"ls", with_password}, "pattern: this is a server's URL"},
           {{"ls", "redis://hunter2@h"}, "pattern: this is a server's URL"},
           {{"run", unescaped, "--", "true"}, "key: this is a server's URL"},
           {{"trace", "nightly", "quorum:" + with_password}, "key: this is a server's URL"},
           {{"acquire", "nightly", "--label", with_password}, "--label: this is a server's URL"},
           {{"ls", "--tls-ca", with_password}, "--tls-ca: this is a server's URL"},
           {{"ls", "--password-file", "hunter2"}, "it may be the password itself"},
           {{"ls", "--password-file", "/hunter2/b="}, "it may be the password itself"},
           {{"run", "nightly", "--password-file", "hunter2", "./x"}, " --password-file /dev/tty "},
           {{"run", "nightly", "./x"}, " --url redis://USER@127.0.0.1:1 ", as_for_redis_cli},
           {{"break", "nightly", "--fence", "1"}, " --url redis://USER@127.0.0.1:1 ", as_for_redis_cli},
           {{"reset", "nightly"}, " --url redis://USER@127.0.0.1:1 ", as_for_redis_cli},
           {{"run", with_password, "./x", with_password}, "key: this is a server's URL"},
           {{"run", "nightly", "./x", with_password}, " run nightly -- ./x '…'\n"},
           {{"run", "nightly", "./x"}, "put -- before the command: redlease --url redis://127.0.0.1:1 ", with_password},
           {{"run", "nightly", "./x"}, "REDLEASE_URL: not a server URL: an '@' after the host", unescaped},
           {{"break", "nightly"}, "REDLEASE_URL: not a server URL: an '@' after the host", unescaped}}) {
    std::vector<std::string> words = mistake.words;
    words.insert(words.begin(), "--json");
    const auto result = run_tool(words, {.url = mistake.url});
    EXPECT_EQ(result.exit, 64) << result.err;
    EXPECT_NE(result.err.find(mistake.said), std::string::npos) << result.err;
    EXPECT_EQ((result.err + result.out).find("hunter2"), std::string::npos) << result.err << result.out;
  }
}

TEST(ToolUsage, CommandThatCannotBeRunRepeatsNoPassword) {
  for (const std::string command : {"PGPASSWORD=hunter2", "redis-cli -u redis://:hunter2@h ping"}) {
    const auto result = run_tool({"run", "nightly", "--", command, "true"}, {.url = "memory:"});
    EXPECT_EQ(result.exit, 127);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "'…' cannot be run", result.err);
  }
}

TEST(ToolUsage, KeysMayLookLikeUrlsOrAddresses) {
  for (const std::string key : {"user:bob@example.com", "https://a:b@example.com/?q", "redis://h:1/0", "unix:///r@1"}) {
    EXPECT_EQ(run_tool({"run", key, "--", "true"}, {.url = "memory:"}).exit, 0) << key;
  }
}

TEST(ToolUsage, AnEmptyValueIsNotReplacedByTheNextWord) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> mistakes{
      {{"acquire", "nightly", "--acks=", "--quiet"}, "--acks: a number is missing"},
      {{"acquire", "nightly", "--fence-floor=", "--quiet"}, "--fence-floor: a number is missing"},
      {{"acquire", "nightly", "--ttl=", "--quiet"}, "'' is not a duration"},
      {{"acquire", "nightly", "--url=", "--quiet"}, "--url: not a server URL"},
      {{"release", "nightly", "--token=", "--quiet"}, "no token given"},
      {{"--prefix=", "run", "--", "true"}, "key is required"}};
  for (const auto& [words, said] : mistakes) {
    const auto result = run_tool(words, {.url = "redis://127.0.0.1:1"});
    EXPECT_EQ(result.exit, 64) << result.err;
    EXPECT_NE(result.err.find(said), std::string::npos) << result.err;
  }
}

TEST(ToolErrors, EveryJsonErrorIsOneLine) {
  const std::map<std::string, std::string> invalid{{"REDLEASE_QUARANTINE", "60"}};
  const std::vector<std::pair<std::vector<std::string>, ToolSetup>> mistakes{
      {{"show", "nightly", "--json", "--quarantine", "60"}, {}},
      {{"show", "nightly", "--json"}, {.env = invalid}},
      {{"watch", "--acks", "x", "--json"}, {}},
      {{"watch", "--json", "--prefix"}, {}},
      {{"watch", "--json", "--interval", "1ms"}, {}},
      {{"run", "nightly", "--json", "true"}, {}}};
  for (const auto& [words, setup] : mistakes) {
    const auto result = run_tool(words, setup);
    EXPECT_EQ(result.exit, 64) << result.err;
    const auto document = nlohmann::json::parse(result.out, nullptr, false);
    ASSERT_TRUE(document.is_object()) << ::testing::PrintToString(words) << result.out << result.err;
    EXPECT_EQ(document.at("error").at("code"), "usage") << result.out;
    EXPECT_EQ(result.out.find('\n'), result.out.size() - 1) << result.out;
  }
}

TEST(ToolErrors, SystemErrorsAreReportedAsJson) {
  rlimit now{};
  ASSERT_EQ(::getrlimit(RLIMIT_STACK, &now), 0);
  if (now.rlim_max != RLIM_INFINITY) GTEST_SKIP() << "this user may not choose so large a stack";
  // New threads get stacks of this size. No address space is that large, so starting a thread fails.
  const auto no_threads = [] {
    const rlimit size{rlim_t{1} << 60, RLIM_INFINITY};
    ::setrlimit(RLIMIT_STACK, &size);
  };
  const auto result = run_tool(
      {"doctor", "--json"},
      {.url = "quorum:redis://127.0.0.1:1,redis://127.0.0.1:2,redis://127.0.0.1:3", .before_exec = no_threads});
  EXPECT_EQ(result.exit, 69) << result.err;
  const auto document = nlohmann::json::parse(result.out, nullptr, false);
  ASSERT_TRUE(document.is_object()) << result.out << result.err;
  EXPECT_EQ(document.at("error").at("code"), "system_error") << result.out;
  EXPECT_NE(result.err.find("could not start a thread"), std::string::npos) << result.err;
}

}  // namespace
}  // namespace redlease
