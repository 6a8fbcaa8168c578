// Tests the progress line that the tool shows on a terminal while it waits. The test of resizing uses tmux, because a
// real terminal wraps its lines again when it becomes narrower.
#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <sstream>

#include "cli/base/text.hpp"
#include "framework/tool/terminal.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

class ToolProgress : public ::testing::Test {
 protected:
  void TearDown() override { (void)tmux("kill-server"); }

  // Runs a command at this test's own tmux server, and returns its output.
  std::string tmux(const std::string& command) const {
    std::string out;
    FILE* pipe =
        ::popen(("env -u TMUX tmux -u -f /dev/null -S " + server_.dir() + "/tmux " + command + " 2>&1").c_str(), "r");
    std::array<char, 4096> buffer{};
    for (std::size_t n = 0; (n = std::fread(buffer.data(), 1, buffer.size(), pipe)) > 0;) out.append(buffer.data(), n);
    ::pclose(pipe);
    return out;
  }
  // Returns the screen's non-empty lines, starting at the line "before".
  std::vector<std::string> screen() const {
    std::istringstream text(tmux("capture-pane -p"));
    std::vector<std::string> lines;
    for (std::string line; std::getline(text, line);) {
      if (line == "before") lines.clear();
      if (!line.empty()) lines.push_back(line);
    }
    return lines;
  }

  RedisServer server_;
  Client client_{server_.unix_url()};
};

TEST_F(ToolProgress, ProgressIsRedrawnAndClearedAfterResize) {
  auto lease =
      client_.try_acquire<Lease>("nightly", {.ttl = Millis(600'000), .label = "日本語 and more of it"}).lease();
  const std::string started =
      tmux("new-session -d -x 120 -y 12 \"seq 20; echo before; REDLEASE_URL=" + server_.unix_url() + " " +
           REDLEASE_TOOL + " wait nightly; echo behind; sleep 600\"");
  ASSERT_EQ(started, "");
  const auto is_whole = [&](std::size_t width) {
    return eventually(
        [&] {
          const auto lines = screen();
          return lines.size() == 2 && lines[0] == "before" && lines[1].starts_with("waiting for") &&
                 cli::columns_of(lines[1]) + 3 >= width;
        },
        10s);
  };
  ASSERT_TRUE(is_whole(100)) << ::testing::PrintToString(screen());
  for (const std::size_t width : {50U, 20U, 90U}) {
    ASSERT_EQ(tmux("resize-window -x " + std::to_string(width)), "");
    EXPECT_TRUE(is_whole(width)) << width << ::testing::PrintToString(screen());
  }
  ASSERT_EQ(tmux("resize-window -x 15"), "");
  lease->release();
  const std::vector<std::string> expected{"before", "behind"};
  EXPECT_TRUE(eventually([&] { return screen() == expected; }, 10s)) << ::testing::PrintToString(screen());
}

TEST_F(ToolProgress, ProgressShowsQueuePositionOnNarrowTerminal) {
  const LeaseGuard lease(client_, "nightly report of all", {.ttl = Millis(600'000), .label = "backup"});
  Terminal terminal({"acquire", "nightly report of all", "--wait", "forever"}, server_.unix_url(), 24, 40);
  EXPECT_TRUE(eventually([&] { return terminal.output().find("place 1 of 1") != std::string::npos; }, 10s))
      << terminal.output();
}

TEST_F(ToolProgress, ProgressShowsFreeButNotGranted) {
  RawClient(server_.unix_url()).config_set("maxmemory", "1");
  Terminal terminal({"acquire", "nightly", "--wait", "forever"}, server_.unix_url());
  EXPECT_TRUE(eventually(
      [&] { return terminal.output().find("nightly: free, but not granted yet") != std::string::npos; }, 10s))
      << terminal.output();
  terminal.signal(SIGTERM);
  EXPECT_EQ(terminal.wait(), -SIGTERM);
}

TEST_F(ToolProgress, ProgressNamesHolderLikeOtherCommands) {
  const LeaseGuard lease(client_, "nightly", {.ttl = Millis(600'000), .label = "backup"});
  Tool waiter({"acquire", "nightly", "--wait", "forever", "--label", "patient"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return client_.inspect("nightly").value().waiters == 1; }, 10s));
  const auto run = [&](const std::vector<std::string>& arguments) {
    const auto result = run_tool(arguments, {.url = server_.unix_url()});
    return result.out + result.err;
  };
  const std::string holder = ":" + std::to_string(::getpid()) + " (backup)";
  const std::string waits = ":" + std::to_string(waiter.pid()) + " (patient)";
  EXPECT_NE(run({"acquire", "nightly"}).find(holder), std::string::npos);
  EXPECT_NE(run({"wait", "nightly", "--wait", "0"}).find(holder), std::string::npos);
  EXPECT_NE(run({"watch", "nightly", "--for", "50ms"}).find(holder), std::string::npos);
  EXPECT_NE(run({"show", "nightly"}).find(waits), std::string::npos);
  const std::string drawing = run({"trace", "nightly", "--for", "100ms"});
  EXPECT_NE(drawing.find(holder), std::string::npos);
  EXPECT_NE(drawing.find(waits), std::string::npos);
}

}  // namespace
}  // namespace redlease
