// Tests `redlease run` while nothing goes wrong with the lease: what the command inherits, and which exit code the tool
// returns.
#include <fcntl.h>
#include <sys/stat.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "run_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Json = nlohmann::json;

TEST_F(ToolRun, RunWarnsOfAServerThatEvictsEvenIfQuiet) {
  raw_.config_set("maxmemory", "100mb");
  raw_.config_set("maxmemory-policy", "volatile-lru");
  const auto result = script("true", {"-q"});
  EXPECT_EQ(result.exit, 0);
  EXPECT_NE(result.err.find("has maxmemory-policy \"volatile-lru\""), std::string::npos) << result.err;
}

TEST_F(ToolRun, RunExitsWithCommandsStatus) {
  for (const int code : {0, 1, 3, 64, 75, 79, 126, 255}) {
    EXPECT_EQ(script("exit " + std::to_string(code)).exit, code);
    EXPECT_FALSE(raw_.exists("nightly"));
  }
  for (const int signal : {SIGTERM, SIGKILL, SIGINT, SIGUSR1}) {
    const auto result = script("kill -" + std::to_string(signal) + " $$");
    EXPECT_EQ(result.exit, 128 + signal);
    EXPECT_EQ(result.err, "");
    EXPECT_FALSE(raw_.exists("nightly"));
  }
}

TEST_F(ToolRun, TheLeaseIsHeldAndRenewedWhileTheCommandRuns) {
  REDLEASE_RUNNING(tool, (Words{"--ttl", "6s", "--label", "backup"}),
                   "echo $$ > $D/pid; while ! test -e $D/end; do sleep 0.02; done");
  EXPECT_TRUE(is_renewed());
  EXPECT_EQ(Client(server_.unix_url(), {.call_timeout = Millis(10'000)}).inspect("nightly").value().holders.at(0).label,
            "backup");
  std::ofstream(path_of("end")) << "";
  EXPECT_EQ(tool.wait().exit, 0);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, CommandReceivesKeyTokenFenceAndServer) {
  const auto result = script(
      "echo $REDLEASE_KEY $REDLEASE_TOKEN $REDLEASE_FENCE $REDLEASE_URL; redis-cli -s $D/redis.sock get nightly");
  const auto first = result.out.substr(0, result.out.find('\n'));
  std::istringstream words(first);
  std::string key, token, fence, url;
  words >> key >> token >> fence >> url;
  EXPECT_EQ(key, "nightly");
  EXPECT_EQ(token + "\n", result.out.substr(first.size() + 1));
  EXPECT_GT(std::stoull(fence), 0U);
  EXPECT_EQ(url, server_.unix_url());
}

TEST_F(ToolRun, TheToolInsideTheCommandFindsTheSameLease) {
  const std::string tool = REDLEASE_TOOL;
  const auto result = script(tool + " renew $REDLEASE_KEY --ttl 5m && " + tool + " show $REDLEASE_KEY --json",
                             {"--prefix", "billing:"});
  EXPECT_EQ(result.exit, 0) << result.err;
  EXPECT_EQ(Json::parse(result.out).at("held"), true);
  EXPECT_GT(Json::parse(result.out).at("remaining_ms"), 200'000);
}

TEST_F(ToolRun, TheToolInsideTheCommandInheritsNoOptionThatWasOverridden) {
  const auto result =
      run({REDLEASE_TOOL, "renew", "nightly"}, {"--acks", "0", "--password-file=", "--tls-ca=", "--tls-name="},
          {.env = {{"REDLEASE_ACKS", "1"},
                   {"REDLEASE_PASSWORD_FILE", path_of("absent")},
                   {"REDLEASE_TLS_CA", path_of("absent")},
                   {"REDLEASE_TLS_NAME", "elsewhere"}}});
  EXPECT_EQ(result.exit, 0) << result.err;
}

TEST_F(ToolRun, CommandReceivesPasswordSourceNotValue) {
  raw_.command({"ACL", "SETUSER", "strong", "on", ">xyzzy-9", "~*", "&*", "+@all"});
  std::ofstream(path_of("password")) << "xyzzy-9\n";
  const std::string show = std::string(REDLEASE_TOOL) + " show nightly --json; env";
  const auto from_file =
      run_tool(run_arguments({"--url", "unix://strong@" + server_.socket_path(), "--password-file", "password"},
                             {"sh", "-c", "cd /; " + show}),
               {.before_exec = [&] { (void)!::chdir(server_.dir().c_str()); }});
  EXPECT_NE(from_file.out.find("\"held\": true"), std::string::npos) << from_file.err;
  EXPECT_NE(from_file.out.find("REDLEASE_PASSWORD_FILE=" + path_of("password")), std::string::npos) << from_file.out;
  const auto in_url =
      run_tool(run_arguments({"--url", "unix://strong:xyzzy-9@" + server_.socket_path()}, {"sh", "-c", show}),
               with_server({.env = {{"REDLEASE_URL", "redis://elsewhere"}}}));
  EXPECT_EQ(in_url.exit, 0) << in_url.err;
  EXPECT_NE(in_url.out.find("REDLEASE_URL=unix://strong@" + server_.socket_path()), std::string::npos) << in_url.out;
  EXPECT_EQ(in_url.out.find("xyzzy-9"), std::string::npos) << in_url.out;
}

TEST_F(ToolRun, SeparatePasswordOverridesUrlPasswordInEnvironment) {
  raw_.command({"ACL", "SETUSER", "strong", "on", ">new", "~*", "&*", "+@all"});
  std::ofstream(path_of("password")) << "new\n";
  const std::string path = server_.socket_path();
  const auto result = run_tool(run_arguments({"--url", "unix://strong@" + path, "--password-file", path_of("password")},
                                             {REDLEASE_TOOL, "renew", "nightly"}),
                               {.url = "unix://strong:old@" + path});
  EXPECT_EQ(result.exit, 0) << result.err;
}

TEST_F(ToolRun, ArgumentsArriveAsTheyWereGiven) {
  const Words words{"",        " ",     "a b", "'",  "\"", "$HOME", "*",    "--",  "-x",  "--ttl",
                    "--url=x", "[a,b]", "{}",  "%%", "\\", "a\nb",  "\xff", "run", "show"};
  Words command{"printf", "%s|"};
  command.insert(command.end(), words.begin(), words.end());
  std::string expected;
  for (const std::string& word : words) expected += word + "|";
  EXPECT_EQ(run(command).out, expected);
}

TEST_F(ToolRun, WordsThatMeanSomethingToCli11StayText) {
  for (const std::string word : {"[[1122]]", "[[]]", "[job]", "[a,b]", "[]", "{}", "%%", "++"}) {
    const std::string text = R"(echo "$REDLEASE_PREFIX $REDLEASE_KEY $REDLEASE_KEY_2")";
    const std::string expected = word + " " + word + " " + word + "\n";
    const ToolResult by_option =
        run_tool({"run", word, "--also", word, "--prefix=" + word, "--", "sh", "-c", text}, with_server({}));
    EXPECT_EQ(by_option.out, expected) << by_option.err;
    const ToolResult by_variable = run_tool({"run", word, "--also=" + word, "--", "sh", "-c", text},
                                            with_server({.env = {{"REDLEASE_PREFIX", word}}}));
    EXPECT_EQ(by_variable.out, expected) << by_variable.err;
  }
}

TEST_F(ToolRun, StdinAndOutputAreTheCommandsOwn) {
  std::string much;
  for (int i = 0; i < 200'000; ++i) much += "line " + std::to_string(i) + "\n";
  const auto result = run({"cat"}, {}, {.input = much});
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.out, much);
  EXPECT_EQ(script("cat; echo to err >&2", {}, {.input = "x"}).err, "to err\n");
}

TEST_F(ToolRun, AStdinThatIsAPipeEndsWhenItsWriterDoes) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_CLOEXEC), 0);
  Tool tool(run_arguments({}, {"cat"}), with_server({.before_exec = [&] { ::dup2(ends[0], 0); }}));
  ::close(ends[0]);
  ASSERT_EQ(::write(ends[1], "one\n", 4), 4);
  EXPECT_TRUE(eventually([&] { return tool.out() == "one\n"; }, 10s));
  ASSERT_EQ(::write(ends[1], "two\n", 4), 4);
  ::close(ends[1]);
  EXPECT_EQ(tool.wait().exit, 0);
  EXPECT_EQ(tool.out(), "one\ntwo\n");
}

TEST_F(ToolRun, TheCommandHasNoDescriptorButWhatItInherits) {
  const auto ours =
      script("for f in /proc/self/fd/*; do echo ${f##*/}; done; readlink /proc/$$/fd/7", {}, {.before_exec = [] {
               for (int fd = 3; fd < 256; ++fd) ::close(fd);
               ::open("/dev/null", O_RDONLY);
               ::dup2(3, 7);
               ::close(3);
             }});
  EXPECT_TRUE(ours.out.starts_with("0\n1\n2\n")) << ours.out;
  EXPECT_TRUE(ours.out.ends_with("7\n/dev/null\n")) << ours.out;
  EXPECT_EQ(ours.out.find("\n4\n"), std::string::npos) << ours.out;  // the shell uses 3 to read the directory
}

TEST_F(ToolRun, ClosedDescriptorsStayClosedAndAreNotReusedForSockets) {
  const auto all = [] {
    for (int fd = 0; fd < 3; ++fd) ::close(fd);
  };
  const auto result = script("for fd in 0 1 2; do test -e /proc/$$/fd/$fd && echo $fd >> $D/open; done; echo > $D/done",
                             {}, {.before_exec = all});
  EXPECT_EQ(result.exit, 0);
  EXPECT_TRUE(file_exists("done"));
  EXPECT_EQ(file_content("open"), "");
  EXPECT_EQ(run({"/nowhere"}, {}, {.before_exec = all}).exit, 127);
  EXPECT_EQ(run({"true"}, {"--ttl", "5"}, {.before_exec = all}).exit, 64);
  // If stdout is closed, the first descriptor that the tool opens could get the number 1. A token written to that
  // descriptor would then wrongly count as printed.
  EXPECT_EQ(run_tool({"acquire", "nightly"}, with_server({.before_exec = [] { ::close(1); }})).exit, 1);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, SignalsAreIgnoredAsTheToolFoundThemAndNoneIsBlocked) {
  const std::string print_env = "grep -E '^Sig(Blk|Ign)' /proc/self/status";
  const auto plain = run({"sh", "-c", print_env});
  EXPECT_NE(plain.out.find("SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n"), std::string::npos) << plain.out;
  const auto odd = run({"grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"}, {}, {.before_exec = [] {
                         ::signal(SIGPIPE, SIG_IGN);
                         ::signal(SIGCHLD, SIG_IGN);  // unless the tool resets this, it cannot wait for its child
                         ::signal(SIGHUP, SIG_IGN);
                         sigset_t set;
                         sigemptyset(&set);
                         sigaddset(&set, SIGUSR2);
                         ::sigprocmask(SIG_BLOCK, &set, nullptr);
                       }});
  EXPECT_EQ(odd.exit, 0);
  EXPECT_EQ(odd.out, "SigBlk:\t0000000000000000\nSigIgn:\t0000000000011001\n");
}

TEST_F(ToolRun, ACommandDiesOfAClosedPipeAsItWouldAlone) {
  EXPECT_EQ(run({"yes"}, {}, {.closed_output = true}).exit, 128 + SIGPIPE);
  EXPECT_FALSE(raw_.exists("nightly"));
}

TEST_F(ToolRun, UnrunnableCommandExits126Or127AndReleases) {
  for (const auto& [command, exit] : std::vector<std::pair<std::string, int>>{{"/nowhere/at/all", 127},
                                                                              {"no-such-command", 127},
                                                                              {"", 127},
                                                                              {"/dev/null/x", 127},
                                                                              {"/etc", 126},
                                                                              {"/etc/passwd", 126}}) {
    const auto result = run({command}, {"--ttl", "1m"});
    EXPECT_EQ(result.exit, exit) << command;
    EXPECT_NE(result.err.find("cannot be run"), std::string::npos) << result.err;
    EXPECT_FALSE(raw_.exists("nightly"));
  }
  EXPECT_EQ(Json::parse(run({"/nowhere"}, {"--json"}).out).at("error").at("code"), "not_found");
}

TEST_F(ToolRun, CommandsAreFoundAsAShellFindsThem) {
  std::ofstream(path_of("plain")) << "echo plain $1\n";  // no "#!"
  std::ofstream(path_of("closed")) << "#!/bin/sh\necho closed\n";
  ::chmod(path_of("plain").c_str(), 0755);
  ::chmod(path_of("closed").c_str(), 0644);
  EXPECT_EQ(run({"plain", "x"}, {}, {.env = {{"PATH", "/nowhere:" + server_.dir() + ":/bin:/usr/bin"}}}).out,
            "plain x\n");
  EXPECT_EQ(run({"closed"}, {}, {.env = {{"PATH", server_.dir()}}}).exit, 126);
  EXPECT_EQ(run({"./plain", "y"}, {}, {.before_exec = [&] { (void)!::chdir(server_.dir().c_str()); }}).out,
            "plain y\n");
}

TEST_F(ToolRun, MissingInterpreterIsReported) {
  std::ofstream(path_of("job")) << "#!/nowhere/sh\n";
  ::chmod(path_of("job").c_str(), 0755);
  const ToolSetup in_path{.env = {{"PATH", "/nowhere:" + server_.dir()}}};
  const auto result = run({"job"}, {}, in_path);
  EXPECT_EQ(result.exit, 127);
  EXPECT_NE(result.err.find(path_of("job") + " exists, but its interpreter"), std::string::npos) << result.err;
  EXPECT_NE(run({"jobs"}, {}, in_path).err.find("it is not in PATH"), std::string::npos);
}

TEST_F(ToolRun, HeldKeyIsBusyAndCommandDoesNotRun) {
  raw_.command({"SET", "nightly", "someone", "PX", "600000"});
  const auto busy = script("touch $D/ran");
  EXPECT_EQ(busy.exit, 75);
  EXPECT_EQ(busy.out, "");
  EXPECT_NE(busy.err.find("nightly is held by another"), std::string::npos);
  EXPECT_EQ(exit_code_retrying_unknown([&] { return script("touch $D/ran", {"--wait", "200ms"}); }), 75);
  const auto cron = script("touch $D/ran", {"--busy-exit", "0", "--quiet"});
  EXPECT_EQ(cron.exit, 0);
  EXPECT_EQ(cron.out + cron.err, "");
  EXPECT_EQ(script("touch $D/ran", {"--prefix=", "--quiet"}).exit, 75) << "an empty prefix is none";
  EXPECT_FALSE(file_exists("ran"));
}

TEST_F(ToolRun, ErrorsBeforeCommandUseAcquireExitCodes) {
  raw_.command({"LPUSH", "list", "1"});
  raw_.command({"ACL", "SETUSER", "weak", "on", ">word", "~other:*", "+@all"});
  const auto to = [](const std::string& key, const std::string& url) {
    return run_tool({"run", key, "--url", url, "--", "true"}).exit;
  };
  EXPECT_EQ(to("list", server_.unix_url()), 65);
  EXPECT_EQ(to("nightly", "unix:///nowhere/redis.sock"), 69);
  EXPECT_EQ(to("nightly", "unix://weak:word@" + server_.socket_path()), 77);
}

TEST_F(ToolRun, AnInterruptedWaitRunsNothing) {
  raw_.set("nightly", "someone");
  for (const auto& [signal, exit] : {std::pair{SIGINT, 130}, {SIGTERM, -SIGTERM}, {SIGHUP, 129}}) {
    Tool tool(run_arguments({"--wait", "forever"}, {"sh", "-c", "touch $D/ran"}), with_server({}));
    ASSERT_TRUE(eventually([&] { return raw_.exists("nightly:{nightly}lease:queue"); }, 10s));
    tool.signal(signal);
    EXPECT_EQ(tool.wait().exit, exit);
    EXPECT_FALSE(raw_.exists("nightly:{nightly}lease:queue"));
  }
  EXPECT_FALSE(file_exists("ran"));
}

TEST_F(ToolRun, InvalidArgumentsAreUsageErrorBeforeAnyRequest) {
  const std::vector<Words> invalid{
      {"run"},
      {"run", "nightly"},
      {"run", "nightly", "--"},
      {"run", "nightly", "true"},
      {"run", "--", "true"},
      {"run", "nightly", "--grace", "6s", "--ttl", "10s", "--", "true"},
      {"run", "nightly", "--stop-before", "6s", "--ttl", "10s", "--", "true"},
      {"run", "nightly", "--max-hold", "0", "--", "true"},
      {"run", "nightly", "--grace", "soon", "--", "true"},
      {"run", "nightly", "--busy-exit", "-1", "--", "true"},
      {"run", "", "--", "true"},
  };
  for (const auto& arguments : invalid) {
    const auto result = run_tool(arguments, with_server({}));
    EXPECT_EQ(result.exit, 64) << ::testing::PrintToString(arguments) << result.err;
  }
  EXPECT_EQ(raw_.keys(), Words{});
  EXPECT_EQ(run({"true"}, {"--max-hold", "10s"}).exit, 0);
  EXPECT_EQ(run({"true"}, {"--ttl", "10s", "--grace", "5s", "--stop-before", "5s"}).exit, 0);
}

TEST_F(ToolRun, InvalidRenewIntervalNamesItsFlag) {
  for (const Words& options :
       {Words{"--renew-interval", "9ms"}, Words{"--renew-interval", "11s"},
        Words{"--renew-interval", "0", "--no-fence"}, Words{"--renew-interval", "0", "--once-per", "1h"}}) {
    const auto result = run({"true"}, options);
    EXPECT_EQ(result.exit, 64);
    EXPECT_NE(result.err.find("--renew-interval must be between 10 ms and"), std::string::npos) << result.err;
  }
  EXPECT_EQ(raw_.keys(), Words{});
}

TEST_F(ToolRun, RunAcceptsMemoryUrl) {
  const auto result =
      run_tool({"run", "nightly", "--url", "memory:", "--", "sh", "-c", "echo $REDLEASE_FENCE; exit 5"});
  EXPECT_EQ(result.exit, 5);
  EXPECT_GT(std::stoull(result.out), 0U);
}

}  // namespace
}  // namespace redlease
