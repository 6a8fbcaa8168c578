// Tests the command lines that the tool suggests. Pasted into a shell, they must reach the same server and keys, even
// if that shell's REDLEASE_URL names another server. They must never contain a password.
#include <array>
#include <cstdio>
#include <fstream>

#include "cli/base/shell_word.hpp"
#include "framework/contains.hpp"
#include "framework/servers/certificates.hpp"
#include "framework/test_kit.hpp"
#include "framework/tool/doctor.hpp"
#include "framework/tool/job_shell.hpp"
#include "redlease/client.hpp"
#include "redlease/testing/redis_server.hpp"
#include "redlease/types.hpp"

namespace redlease {
namespace {

const std::string secret = "s3cret word";
const std::string secret_in_url = "s3cret%20word";

struct Ran {
  int exit;
  std::string out;
};

// Runs the line in bash, with these variables exported and with `redlease` calling the tool under test.
Ran paste(const std::string& line, const std::vector<std::string>& variables) {
  const TempDir dir;
  std::ofstream script(dir.path() + "/line");
  script << "redlease() { '" REDLEASE_TOOL "' \"$@\"; }\n";
  for (const std::string& variable : variables) script << "export " << variable << "\n";
  script << line << "\n";
  script.close();
  FILE* pipe = ::popen(("bash " + dir.path() + "/line 2>&1").c_str(), "r");
  std::string out;
  std::array<char, 4096> buffer{};
  for (std::size_t n = 0; (n = std::fread(buffer.data(), 1, buffer.size(), pipe)) > 0;) out.append(buffer.data(), n);
  return {WEXITSTATUS(::pclose(pipe)), out};
}

// Returns the suggested command line in `text` whose command is `verb`, from "redlease" up to the character `end`.
// Returns an empty string if there is none.
std::string suggested(const std::string& text, const std::string& verb, char end) {
  const auto at = text.find(" " + verb);
  if (at == text.npos) return "";
  const auto begin = text.rfind("redlease --url", at);
  return begin == text.npos ? "" : text.substr(begin, text.find(end, at) - begin);
}

class Suggestion : public ::testing::Test {
 protected:
  void set_everywhere(const std::string& key) {
    for (RawClient* raw : {&here_, &elsewhere_}) raw->set(key, OwnerToken::generate().str());
  }
  RedisServer server_, other_;
  const std::vector<std::string> another_shell_{"REDLEASE_URL=" + other_.unix_url()};
  RawClient here_{server_.unix_url()}, elsewhere_{other_.unix_url()};
};

TEST(ShellWord, QuotedWordReachesCommandUnchanged) {
  std::string all;
  for (int c = 1; c < 256; ++c) all += static_cast<char>(c);
  for (const std::string& word :
       std::vector<std::string>{"plain-word_1.2:3/4@5", "", "two words", "it's", R"($HOME `id` "!!" \)", "*?[a]~#",
                                "über", "line\nbreak", "\x1b[31m", "-x", "a\\033", all}) {
    const std::string quoted = cli::shell_word(word);
    EXPECT_EQ(quoted.find('\n'), quoted.npos);
    EXPECT_EQ(quoted.find('\x1b'), quoted.npos);
    EXPECT_EQ(paste("printf '<%s>' " + quoted, {}).out, "<" + word + ">") << quoted;
  }
}

TEST_F(Suggestion, SuggestedBreakReachesExaminedServer) {
  for (const std::string key : {"old", "it's \x1b[1m old", "-x"}) {
    set_everywhere("billing:" + key);
    const auto reported = run_tool({"doctor", "--server-only", "--prefix", "billing:"}, {.url = server_.unix_url()});
    const std::string line = suggested(reported.out, "break", '`');
    ASSERT_NE(line, "") << reported.out;
    const Ran ran = paste(line, another_shell_);
    EXPECT_EQ(ran.exit, 0) << line << ran.out;
    EXPECT_FALSE(here_.exists("billing:" + key)) << line;
    EXPECT_TRUE(elsewhere_.exists("billing:" + key)) << line;
  }
}

TEST_F(Suggestion, EverySuggestedBreakSparesTheSuccessor) {
  const ToolSetup setup{.url = server_.unix_url()};
  // An early renewal would give the key its expiry back.
  Tool hung({"run", "nightly", "--ttl", "10m", "--renew-interval", "200s", "--period-id", "1", "--", "sh", "-c",
             "echo; exec sleep 60"},
            setup);
  ASSERT_TRUE(eventually([&] { return !hung.out().empty(); }, 10s)) << hung.err();
  const std::string fence = std::to_string(to_integer(Client(setup.url).inspect("nightly").value().fence));
  here_.command({"PERSIST", "nightly"});  // makes doctor suggest a break
  const ToolResult overrun = run_tool({"run", "nightly", "--period-id", "2", "--", "true"}, setup);
  EXPECT_EQ(overrun.exit, 83);
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "break", overrun.err) << "the job's command may still be running";
  const std::vector<std::string> lines{suggested(run_tool({"break", "nightly"}, setup).err, "break --", '\n'),
                                       suggested(run_tool({"doctor", "--server-only"}, setup).out, "break --", '`')};

  hung.signal(SIGTERM);
  ASSERT_EQ(run_tool({"acquire", "nightly", "--ttl", "10m", "--wait", "20s", "--label", "successor"}, setup).exit, 0);
  for (const std::string& line : lines) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "--fence " + fence, line);
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "(successor)", paste(line, another_shell_).out);
    EXPECT_TRUE(here_.exists("nightly")) << line;
  }
}

TEST_F(Suggestion, SuggestionOmitsPasswordAndReusesItsSource) {
  here_.config_set("requirepass", secret);
  here_.auth(secret);
  const std::string plain = server_.unix_url();
  const std::string url = "unix://:" + secret_in_url + "@" + server_.socket_path();
  const TempDir dir;
  std::ofstream(dir.path() + "/pass word") << secret << "\n";
  const std::vector<std::pair<ToolSetup, std::vector<std::string>>> ways{
      {{.url = url}, {"REDLEASE_URL='" + url + "'"}},
      {{.url = plain, .env = {{"REDLEASE_PASSWORD", secret}}}, {"REDLEASE_PASSWORD='" + secret + "'"}},
      {{.url = plain, .env = {{"REDLEASE_PASSWORD_FILE", dir.path() + "/pass word"}}}, another_shell_}};
  for (const auto& [setup, variables] : ways) {
    const auto refused = run_tool({"break", "nightly"}, setup);
    EXPECT_EQ(refused.exit, 64) << refused.err;
    for (const std::string& word : {secret, secret_in_url}) EXPECT_EQ(refused.err.find(word), std::string::npos);
    const std::string line = suggested(refused.err, "show", '`');
    ASSERT_NE(line, "") << refused.err;
    const Ran ran = paste(line, variables);
    EXPECT_EQ(ran.exit, 0) << line << ran.out;
  }
}

TEST_F(Suggestion, SuggestionPromptsForTypedPasswordWithoutEcho) {
  here_.config_set("requirepass", secret);
  const auto refused =
      run_tool({"break", "nightly", "--url", "unix://:" + secret_in_url + "@" + server_.socket_path()});
  const std::string line = suggested(refused.err, "show", '`');
  ASSERT_NE(line, "") << refused.err;
  const std::string pasted = "redlease() { '" REDLEASE_TOOL "' \"$@\"; }; " + line;
  JobShell shell({{"/bin/bash", "-c", pasted}}, JobShell::Start::foreground);
  EXPECT_TRUE(eventually([&] { return shell.output().find("assword") != std::string::npos; }, 10s)) << shell.output();
  shell.type(secret + "\n");
  EXPECT_TRUE(eventually([&] { return shell.reports() == "exited 0 "; }, 10s)) << shell.output() << shell.reports();
  EXPECT_NE(shell.output().find("free"), std::string::npos) << shell.output();
  EXPECT_EQ(shell.output().find("s3cret"), std::string::npos) << shell.output();
}

TEST_F(Suggestion, SuggestionRepeatsOptionsThatOverrideVariables) {
  const std::map<std::string, std::string> variables{{"REDLEASE_ACKS", "1"},
                                                     {"REDLEASE_PASSWORD_FILE", "/absent"},
                                                     {"REDLEASE_TLS_CA", "/absent"},
                                                     {"REDLEASE_TLS_NAME", "elsewhere"}};
  const auto refused =
      run_tool({"run", "nightly", "--acks", "0", "--password-file=", "--tls-ca=", "--tls-name=", "echo", "done"},
               {.url = server_.unix_url(), .env = variables});
  EXPECT_EQ(refused.exit, 64);
  std::vector<std::string> exported;
  for (const auto& [name, value] : variables) exported.push_back(name + "=" + value);
  const Ran ran = paste(suggested(refused.err, "run", '\n'), exported);
  EXPECT_EQ(ran.exit, 0) << refused.err;
  EXPECT_EQ(ran.out, "done\n") << refused.err;
}

TEST_F(Suggestion, SuggestedRunWithDoubleDashRunsCommand) {
  const auto refused = run_tool(
      {"run", "night ly", "--ttl", "1m", "--prefix", "billing:", "sh", "-c", "echo \"$REDLEASE_KEY\" $0 $1", "a b"},
      {.url = server_.unix_url()});
  EXPECT_EQ(refused.exit, 64);
  const Ran ran = paste(suggested(refused.err, "run", '\n'), another_shell_);
  EXPECT_EQ(ran.exit, 0) << refused.err;
  EXPECT_EQ(ran.out, "night ly a b\n") << refused.err;
  EXPECT_TRUE(here_.exists("billing:night ly:{billing:night ly}lease:meta"));
}

TEST(SuggestedServerShell, SuggestedShellReachesServerRequiringCertificate) {
  const TempDir dir;
  const TestCertificate certificate(dir.path() + "/its own", {.name = "cache", .san = "DNS:cache.example"});
  const std::string port = std::to_string(free_port());
  const RedisServer server({"tls-port " + port, "tls-cert-file \"" + certificate.cert_file + "\"",
                            "tls-key-file \"" + certificate.key_file + "\"",
                            "tls-ca-cert-file \"" + certificate.cert_file + "\"", "tls-auth-clients yes"});
  const auto reported =
      run_tool({"doctor", "--server-only", "--tls-ca", certificate.cert_file, "--tls-cert", certificate.cert_file,
                "--tls-key", certificate.key_file, "--tls-name", "cache.example"},
               {.url = "rediss://127.0.0.1:" + port});
  const auto begin = reported.out.find("redis-cli -h ");
  ASSERT_NE(begin, reported.out.npos) << reported.out << reported.err;
  const std::string line = reported.out.substr(begin, reported.out.find('`', begin) - begin);
  EXPECT_EQ(paste(line + " PING", {}).out, "PONG\n") << line;
  EXPECT_TRUE(line.ends_with(" --sni cache.example")) << line;
}

TEST_F(Suggestion, SuggestedAcceptKeepsOtherDoctorOptions) {
  make_user(here_, "~*", lease_rules());
  const std::string url = limited_user_url(server_);
  // Accept the warnings that a newly started server and a busy machine cause, and only some of the checks that this
  // user is not allowed to run.
  const std::string accepted = "durability.restart,lease.latency,lease.handover,clock,topology";
  const auto reported = run_tool({"doctor", "--server-only", "--ttl", "20s", "--accept", accepted}, {.url = url});
  EXPECT_EQ(reported.exit, 3) << reported.out;
  const std::string line = suggested(reported.out, "doctor --", '`');
  ASSERT_NE(line, "") << reported.out;
  const Ran ran = paste(line, {"REDLEASE_URL='" + url + "'"});
  EXPECT_EQ(ran.exit, 0) << line << ran.out;
  EXPECT_NE(ran.out.find(", ttl 20 s"), std::string::npos) << line << ran.out;
}

// Each server has the user "limited", who may use leases, but may not run the checks of `doctor`.
class QuorumSuggestion : public ::testing::Test {
 protected:
  // Returns the quorum's URL with these logins. The user gets the ACL rule `password`.
  std::string url_with(const std::array<std::string, 3>& logins, const std::string& password) {
    std::string url = "quorum:";
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      RawClient raw(servers_[i].unix_url());
      make_user(raw, "~*", lease_rules());
      raw.command({"ACL", "SETUSER", "limited", password});
      url += "unix://" + logins[i] + "@" + servers_[i].socket_path() + ",";
    }
    url.pop_back();
    return url;
  }
  static std::string output_of(const Words& command, const std::string& url) {
    const ToolResult result = run_tool(command, {.url = url, .env = {{"REDLEASE_QUARANTINE", "0ms"}}});
    return result.out + result.err;
  }

  std::array<RedisServer, 3> servers_;
};

TEST_F(QuorumSuggestion, PasswordThatLacksItsColonInOneUrlIsHidden) {
  const std::string url = url_with({"hunter2", "limited:hunter2", "limited:hunter2"}, ">hunter2");
  for (const Words& command :
       {Words{"break", "nightly"}, Words{"doctor", "--server-only"}, Words{"run", "nightly", "./x"}}) {
    const std::string output = output_of(command, url);
    EXPECT_FALSE(contains(output, "hunter2")) << output;
    EXPECT_TRUE(contains(output, "quorum:unix://USER@")) << output;
    EXPECT_TRUE(contains(output, ",unix://limited@")) << output;
  }
}

// The pasted command makes a suggestion of its own, which must hide the password too.
TEST_F(QuorumSuggestion, LineWithHiddenUsersWorksInTheSameShell) {
  const std::string url = url_with({"hunter2", "limited", "limited"}, "nopass");
  output_of({"acquire", "nightly", "--ttl", "10m"}, url);
  const std::string line = suggested(output_of({"break", "nightly"}, url), "show nightly", '`');
  const Words same_shell{"REDLEASE_URL=" + url};
  const Ran shown = paste(line, same_shell);
  EXPECT_EQ(shown.exit, 0) << line << shown.out;
  const Ran refused = paste(line.substr(0, line.rfind("show")) + "break nightly", same_shell);
  EXPECT_TRUE(contains(refused.out, "quorum:unix://USER@")) << refused.out;
  EXPECT_FALSE(contains(refused.out, "hunter2")) << refused.out;
}

TEST_F(QuorumSuggestion, UserWhoNeedsNoPasswordIsKept) {
  const std::string url = url_with({"limited", "limited", "limited"}, "nopass");
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, url, output_of({"break", "nightly"}, url));
}

}  // namespace
}  // namespace redlease
