// Tests the tool's command watch, which prints a line for each change to a pipe, and a live table on a terminal.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "framework/servers/raw_client.hpp"
#include "framework/tool/terminal.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;

class ToolWatch : public ::testing::Test {
 protected:
  std::unique_ptr<Tool> watch(std::vector<std::string> arguments = {}) {
    arguments.insert(arguments.begin(), {"watch", "--interval", "20ms"});
    return std::make_unique<Tool>(arguments, ToolSetup{.url = server_.unix_url()});
  }
  static bool prints(const Tool& tool, const std::string& text) {
    return eventually([&] { return tool.out().find(text) != std::string::npos; }, 10s);
  }
  Lease acquired(const std::string& key, Millis ttl = Millis(600'000)) {
    return client_.try_acquire<Lease>(key, {.ttl = ttl, .label = "night"}).lease().value();
  }

  RedisServer server_;
  Client client_{server_.unix_url()};
};

TEST_F(ToolWatch, WatchPrintsOneLinePerChange) {
  Lease first = acquired("nightly");
  const auto tool = watch();
  ASSERT_TRUE(prints(*tool, "nightly held by ")) << tool->out() << tool->err();
  Lease other = acquired("stock");
  ASSERT_TRUE(prints(*tool, "stock acquired by ")) << tool->out();
  Tool waiter({"acquire", "nightly", "--wait", "forever", "--label", "patient"}, {.url = server_.unix_url()});
  ASSERT_TRUE(prints(*tool, "nightly waiters 1\n")) << tool->out();
  first.release();
  ASSERT_TRUE(prints(*tool, "nightly handed over from ")) << tool->out();
  ASSERT_TRUE(prints(*tool, "(patient), fence ")) << tool->out();
  other.release();
  ASSERT_TRUE(prints(*tool, "stock released by ")) << tool->out();
  acquired("short", Millis(2'000)).abandon();
  ASSERT_TRUE(prints(*tool, "short lost by ")) << tool->out();
  tool->signal(SIGTERM);
  EXPECT_EQ(tool->wait(Millis(5'000)).exit, -SIGTERM);
  EXPECT_EQ(tool->out().find('\x1b'), std::string::npos);
}

TEST_F(ToolWatch, RenewalsAreNotShown) {
  LeaseGuard guard(client_, "nightly", {.ttl = Millis(6'000)});
  const auto tool = watch({"--for", "3s"});
  const auto result = tool->wait();
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(std::ranges::count(result.out, '\n'), 1) << result.out;
}

TEST_F(ToolWatch, WithJsonEachLineIsADocument) {
  const Lease first = acquired("n");
  const auto tool = watch({"--json", "n*"});
  ASSERT_TRUE(prints(*tool, "\"held\"")) << tool->out();
  Lease mine = acquired("nightly");
  acquired("stock").release();
  ASSERT_TRUE(prints(*tool, "\"acquired\"")) << tool->out();
  mine.release();
  ASSERT_TRUE(prints(*tool, "\"released\"")) << tool->out();
  std::istringstream lines(tool->out());
  std::vector<Json> all;
  for (std::string line; std::getline(lines, line);) all.push_back(Json::parse(line));
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[1].at("key"), "nightly");
  EXPECT_EQ(all[1].at("label"), "night");
  EXPECT_GT(all[1].at("fence"), 0);
  EXPECT_EQ(all[1].at("at").get<std::string>().size(), std::string("2026-03-01T12:00:00.000Z").size());
  EXPECT_TRUE(all[2].at("holder").get<std::string>().ends_with(":" + std::to_string(::getpid())));
}

TEST_F(ToolWatch, IdleWatchExitsQuietlyOnClosedPipe) {
  const auto result =
      run_tool({"watch", "--interval", "20ms"}, {.url = server_.unix_url(), .closed_output = true}, Millis(10'000));
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.err, "");
  const Lease mine = acquired("nightly");
  const auto reported =
      run_tool({"watch", "--interval", "20ms"}, {.url = server_.unix_url(), .closed_output = true}, Millis(10'000));
  EXPECT_EQ(reported.exit, 0);
  EXPECT_EQ(reported.err, "");
}

TEST_F(ToolWatch, WatchExitsQuietlyOnClosedPipeWhileServerHangs) {
  const Lease mine = acquired("nightly");
  const std::string path = server_.dir() + "/reader";
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  const int reader = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  Tool tool({"watch", "--interval", "20ms"}, {.url = server_.unix_url(), .output_file = path});
  char text[256];
  ASSERT_TRUE(eventually([&] { return ::read(reader, text, sizeof text) > 0; }, 10s)) << tool.err();
  server_.pause();
  ::usleep(200'000);  // lets watch start a poll, which then hangs
  ::close(reader);
  const auto result = tool.wait();
  server_.resume();
  EXPECT_EQ(result.exit, 0);
  EXPECT_EQ(result.err, "");
}

TEST_F(ToolWatch, WatchReportsOutageOnceAndRetries) {
  const Lease mine = acquired("nightly");
  const auto tool = watch();
  ASSERT_TRUE(prints(*tool, "nightly held"));
  server_.kill();
  ASSERT_TRUE(prints(*tool, "retrying")) << tool->out();
  ::usleep(200'000);
  server_.restart();
  ASSERT_TRUE(prints(*tool, "is reachable again")) << tool->out();
  ASSERT_TRUE(prints(*tool, "nightly released")) << tool->out();  // the restart has lost the key
  const std::string out = tool->out();
  EXPECT_EQ(out.find("retrying"), out.rfind("retrying")) << out;
}

TEST_F(ToolWatch, WatchFailsFastOnUnusableSetup) {
  EXPECT_EQ(run_tool({"watch"}, {.url = "unix:///nowhere/redis.sock"}).exit, 69);
  EXPECT_EQ(run_tool({"watch"}, {.url = "memory:"}).exit, 64);
  EXPECT_EQ(run_tool({"watch", "--interval", "1ms"}, {.url = server_.unix_url()}).exit, 64);
  RawClient raw(server_.unix_url());
  raw.command({"ACL", "SETUSER", "weak", "on", ">word", "~*", "&*", "+@all", "-scan"});
  EXPECT_EQ(run_tool({"watch"}, {.url = "unix://weak:word@" + server_.socket_path()}).exit, 77);
  raw.command({"LPUSH", "list", "1"});
  EXPECT_EQ(run_tool({"watch", "list"}, {.url = server_.unix_url()}).exit, 65);
}

TEST_F(ToolWatch, AFullDiskIsAnError) {
  const Lease mine = acquired("nightly");
  const auto result = run_tool({"watch"}, {.url = server_.unix_url(), .output_file = "/dev/full"});
  EXPECT_EQ(result.exit, 1);
  EXPECT_NE(result.err.find("No space left"), std::string::npos) << result.err;
}

class ToolWatchTerminal : public ToolWatch {
 protected:
  static bool shows(const Terminal& terminal, const std::string& text) {
    return eventually(
        [&] {
          return std::ranges::any_of(terminal.screen(), [&](const auto& line) { return line.find(text) != line.npos; });
        },
        10s);
  }
};

TEST_F(ToolWatchTerminal, WatchRedrawsInPlaceAndRestoresTerminal) {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    Lease mine = acquired("nightly");
    Terminal terminal({"watch", "--interval", "20ms"}, server_.unix_url());
    ASSERT_TRUE(shows(terminal, "1 held, 0 waiting")) << terminal.output();
    ASSERT_TRUE(shows(terminal, "nightly  ")) << terminal.output();
    mine.release();
    ASSERT_TRUE(shows(terminal, "0 held, 0 waiting")) << terminal.output();
    terminal.signal(signal);
    EXPECT_EQ(terminal.wait(Millis(5'000)), exit_at_terminal_after(signal));
    EXPECT_TRUE(terminal.in_line_mode());
    const std::string seen = terminal.output();
    EXPECT_TRUE(seen.starts_with("\x1b[?1049h\x1b[?25l")) << seen;
    EXPECT_TRUE(eventually([&] { return terminal.output().find("\x1b[?25h\x1b[?1049l") != std::string::npos; }, 10s));
  }
}

TEST_F(ToolWatchTerminal, QEndsWatchAndRestoresTerminal) {
  Terminal terminal({"watch", "--interval", "1h"}, server_.unix_url());
  ASSERT_TRUE(shows(terminal, "0 held"));
  ASSERT_TRUE(eventually([&] { return !terminal.in_line_mode(); }, 10s));
  terminal.type("xq");
  EXPECT_EQ(terminal.wait(), 0);
  EXPECT_TRUE(terminal.in_line_mode());
  EXPECT_NE(terminal.output().find("\x1b[?25h\x1b[?1049l"), std::string::npos) << terminal.output();
}

TEST_F(ToolWatchTerminal, WatchFollowsTerminalSize) {
  std::vector<Lease> held;
  for (int i = 0; i < 30; ++i) held.push_back(acquired("a name of a lease that is rather long " + std::to_string(i)));
  Terminal terminal({"watch", "--interval", "60s"}, server_.unix_url(), 40, 120);
  ASSERT_TRUE(eventually([&] { return terminal.screen().size() == 34; }, 10s)) << terminal.output();
  terminal.resize(10, 30);
  ASSERT_TRUE(eventually([&] { return terminal.screen().size() == 10; }, 10s)) << terminal.output();
  const auto picture = terminal.screen();
  EXPECT_NE(picture.at(8).find(" more"), std::string::npos) << picture.at(8);
  for (const auto& line : picture) {
    const auto columns =
        std::ranges::count_if(line, [](char c) { return (static_cast<unsigned char>(c) & 0xc0) != 0x80; });
    EXPECT_LE(columns, 30) << line;
  }
}

TEST_F(ToolWatchTerminal, TheContendedLeaseComesFirstAndTheOtherRowsStayStill) {
  std::vector<Lease> held;
  for (int i = 0; i < 100; ++i) held.push_back(acquired("order:" + std::to_string(i)));
  const Tool waiter({"acquire", "order:77", "--wait", "forever"}, {.url = server_.unix_url()});
  Terminal terminal({"watch", "--interval", "20ms"}, server_.unix_url());
  ASSERT_TRUE(shows(terminal, "100 held, 1 waiting")) << terminal.output();

  // Waits for the next complete redraw, and returns the first word of each line. The title contains the time, so a new
  // title shows that the screen was redrawn.
  std::string title;
  const auto next_first_words = [&] {
    std::vector<std::string> lines;
    EXPECT_TRUE(eventually(
        [&] {
          lines = terminal.screen();
          return lines.size() == 24 && lines.front() != title && lines.back().starts_with("leases without a fence");
        },
        10s));
    title = lines.at(0);
    for (std::string& line : lines) line = line.substr(0, line.find(' '));
    return lines;
  };
  const std::vector<std::string> first = next_first_words();
  EXPECT_EQ(first.at(3), "order:77");
  for (int round = 0; round < 3; ++round) EXPECT_EQ(next_first_words(), first);
}

TEST_F(ToolWatchTerminal, TheHoldersOfASemaphoreDoNotHideOtherLeases) {
  std::vector<SemaphoreGuard> permits;
  for (int i = 0; i < 30; ++i) permits.push_back(client_.acquire(semaphore("pool", {.limit = 30})));
  const Tool waiter({"acquire", "pool", "--limit", "30", "--wait", "forever"}, {.url = server_.unix_url()});
  const Lease order = acquired("order:77");
  Terminal terminal({"watch", "--interval", "20ms"}, server_.unix_url());
  ASSERT_TRUE(shows(terminal, "2 held, 1 waiting")) << terminal.output();
  EXPECT_TRUE(shows(terminal, "30 holders")) << terminal.output();
  EXPECT_TRUE(shows(terminal, "order:77")) << terminal.output();
}

TEST_F(ToolWatchTerminal, WatchReportsOutageAndResumes) {
  const Lease mine = acquired("nightly");
  Terminal terminal({"watch", "--interval", "20ms"}, server_.unix_url(), 24, 200);
  ASSERT_TRUE(shows(terminal, "1 held"));
  server_.kill();
  ASSERT_TRUE(shows(terminal, "retrying")) << terminal.output();
  server_.restart();
  ASSERT_TRUE(shows(terminal, "0 held")) << terminal.output();
}

// The tool runs without a shell here, as in `ssh -t host redlease watch`. ToolRunTerminal tests Ctrl-Z under a shell.
TEST_F(ToolWatchTerminal, WatchIgnoresCtrlZWithoutJobControl) {
  const Lease mine = acquired("nightly");
  Terminal terminal({"watch", "--interval", "20ms"}, server_.unix_url());
  ASSERT_TRUE(shows(terminal, "1 held"));
  terminal.signal(SIGTSTP);
  const std::string released = "\x1b[?25h\x1b[?1049l", taken_again = "\x1b[?1049h\x1b[?25l";
  ASSERT_TRUE(eventually(
      [&] {
        const std::string seen = terminal.output();
        const auto at = seen.find(released + taken_again);
        return at != seen.npos && seen.find("1 held", at) != seen.npos;
      },
      10s))
      << terminal.output();
  terminal.signal(SIGINT);
  EXPECT_EQ(terminal.wait(Millis(5'000)), -SIGINT);
}

}  // namespace
}  // namespace redlease
