// Tests the tool's command trace, which draws a timeline of holders and waiters as SVG.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "framework/process/resources.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/tool/tool.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using Json = nlohmann::json;

std::string content(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

class ToolTrace : public ::testing::Test {
 protected:
  ToolResult run(const std::vector<std::string>& arguments, ToolSetup setup = {}) {
    setup.url = server_.unix_url();
    return run_tool(arguments, setup);
  }
  std::string file(const std::string& name) const { return directory_.path() + "/" + name; }
  std::ptrdiff_t files() const { return count_entries(directory_.path().c_str()); }

  RedisServer server_;
  TempDir directory_;
  RawClient raw_{server_.unix_url()};
  Client client_{server_.unix_url()};
};

TEST_F(ToolTrace, TraceDrawsHoldersAndWaiters) {
  Lease mine = client_.try_acquire<Lease>("nightly", {.ttl = Millis(600'000), .label = "first"}).lease().value();
  const std::string svg = file("out.svg");
  Tool trace({"trace", "nightly", "--for", "60s", "--interval", "10ms", "--output", svg, "--json"},
             {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  Tool second({"acquire", "nightly", "--wait", "forever", "--label", "second"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return client_.inspect("nightly").value().waiters == 1; }, 10s));
  ::usleep(900'000);  // lets trace see the second client wait
  mine.release();
  ASSERT_EQ(second.wait().exit, 0);
  ::usleep(900'000);  // lets trace see the second client hold the lease
  trace.signal(SIGINT);
  const auto result = trace.wait(Millis(10'000));
  EXPECT_EQ(result.exit, 130) << result.err;  // an interrupted trace still writes its output
  const Json json = Json::parse(result.out);
  const Json& spans = json.at("keys").at(0).at("spans");
  ASSERT_EQ(spans.size(), 3U) << result.out;
  const std::string other = ":" + std::to_string(second.pid()) + " second";
  EXPECT_TRUE(spans[0].at("who").get<std::string>().ends_with(":" + std::to_string(::getpid()) + " first"));
  EXPECT_EQ(spans[0].at("what"), "held");
  EXPECT_TRUE(spans[1].at("who").get<std::string>().ends_with(other));
  EXPECT_EQ(spans[1].at("what"), "waited");
  EXPECT_TRUE(spans[2].at("who").get<std::string>().ends_with(other));
  EXPECT_EQ(spans[2].at("what"), "held");
  EXPECT_EQ(spans[0].at("to_ms"), spans[2].at("from_ms"));
  EXPECT_EQ(spans[1].at("to_ms"), spans[2].at("from_ms"));
  EXPECT_GT(spans[2].at("fence"), spans[0].at("fence"));
  EXPECT_EQ(spans[2].at("goes_on"), true);
  const std::string drawing = content(svg);
  EXPECT_TRUE(drawing.starts_with("<svg ")) << drawing;
  EXPECT_TRUE(drawing.ends_with("</svg>\n"));
  EXPECT_NE(drawing.find(":" + std::to_string(second.pid()) + " (second)</text>"), std::string::npos);
  EXPECT_EQ(files(), 1);
}

TEST_F(ToolTrace, TraceFindsKeysByPattern) {
  const Lease mine = client_.try_acquire<Lease>("stock:7", {.ttl = Millis(600'000)}).lease().value();
  Tool trace({"trace", "--pattern", "stock:*", "--for", "4s", "--interval", "10ms"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  const Lease late = client_.try_acquire<Lease>("stock:8", {.ttl = Millis(600'000)}).lease().value();
  const Lease other = client_.try_acquire<Lease>("nightly", {.ttl = Millis(600'000)}).lease().value();
  const auto result = trace.wait();
  EXPECT_EQ(result.exit, 0);
  EXPECT_NE(result.out.find(">stock:7</text>"), std::string::npos) << result.out;
  EXPECT_NE(result.out.find(">stock:8</text>"), std::string::npos);
  EXPECT_EQ(result.out.find(">nightly</text>"), std::string::npos);
}

TEST_F(ToolTrace, NamesAreTakenAsTheyAreGiven) {
  const std::vector<std::string> names{"{}", "%%", "-x", "[a,b]", "[jobs]", "[[1122]]", "++"};
  std::vector<std::string> words{"trace", "--for", "20ms", "--interval", "10ms", "--json", "--"};
  words.insert(words.end(), names.begin(), names.end());
  const auto result = run(words);
  const Json json = Json::parse(result.out, nullptr, false);
  ASSERT_TRUE(json.is_object()) << result.out << result.err;
  std::vector<std::string> followed;
  for (const Json& key : json.at("keys")) followed.push_back(key.at("key"));
  EXPECT_TRUE(std::ranges::is_permutation(followed, names)) << result.out;
}

TEST_F(ToolTrace, AServerThatIsSilentForAWhileIsAGap) {
  Tool trace({"trace", "nightly", "--for", "60s", "--interval", "20ms", "--json"}, {.url = server_.unix_url()});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  ::usleep(900'000);  // lets trace complete its first poll
  server_.kill();
  ASSERT_TRUE(eventually([&] { return trace.err().find("retrying") != std::string::npos; }, 10s)) << trace.err();
  server_.restart();
  ASSERT_TRUE(eventually([&] { return trace.err().find("is reachable again") != std::string::npos; }, 10s))
      << trace.err();
  trace.signal(SIGTERM);
  const auto result = trace.wait(Millis(10'000));
  EXPECT_EQ(result.exit, -SIGTERM);
  EXPECT_EQ(Json::parse(result.out).at("keys").at(0).at("silent").size(), 1U) << result.out;
}

TEST_F(ToolTrace, AFullDiskIsAnErrorAndLeavesNoHalfFile) {
  const std::vector<std::string> arguments{"trace", "nightly", "--for", "20ms", "--interval", "10ms"};
  auto with = [&](const std::string& output) {
    auto all = arguments;
    all.insert(all.end(), {"--output", output});
    return all;
  };
  const auto full = run(with("/dev/full"));
  EXPECT_EQ(full.exit, 1);
  EXPECT_NE(full.err.find("/dev/full: No space left"), std::string::npos) << full.err;
  struct stat device{};
  ASSERT_EQ(::stat("/dev/full", &device), 0);
  EXPECT_TRUE(S_ISCHR(device.st_mode));
  EXPECT_EQ(run(arguments, {.output_file = "/dev/full"}).exit, 1);

  std::ofstream(file("out.svg")) << "what was there before";
  rlimit before{};
  ::getrlimit(RLIMIT_FSIZE, &before);
  rlimit small = before;
  small.rlim_cur = 1'024;  // smaller than any SVG; the tool inherits this limit
  ::setrlimit(RLIMIT_FSIZE, &small);
  Tool tool(with(file("out.svg")), {.url = server_.unix_url()});
  ::setrlimit(RLIMIT_FSIZE, &before);
  const auto limited = tool.wait();
  EXPECT_EQ(limited.exit, 1) << limited.err;
  EXPECT_NE(limited.err.find("File too large"), std::string::npos) << limited.err;
  EXPECT_EQ(content(file("out.svg")), "what was there before");
  EXPECT_EQ(files(), 1);
}

TEST_F(ToolTrace, UnwritableOutputIsReportedBeforeTracing) {
  const auto result = run({"trace", "nightly", "--for", "1h", "--output", file("no/such/dir.svg")});
  EXPECT_EQ(result.exit, 1);
  EXPECT_NE(result.err.find("No such file"), std::string::npos) << result.err;
}

TEST_F(ToolTrace, TraceWritesThroughLinkAndKeepsMode) {
  std::ofstream(file("real.svg")) << std::string(100'000, 'x');
  ::chmod(file("real.svg").c_str(), 0640);
  std::filesystem::create_symlink("real.svg", file("link.svg"));
  EXPECT_EQ(run({"trace", "nightly", "--for", "20ms", "--interval", "10ms", "--output", file("link.svg")}).exit, 0);
  EXPECT_TRUE(std::filesystem::is_symlink(file("link.svg")));
  EXPECT_TRUE(content(file("real.svg")).starts_with("<svg "));
  EXPECT_TRUE(content(file("real.svg")).ends_with("</svg>\n"));
  struct stat there{};
  ::stat(file("real.svg").c_str(), &there);
  EXPECT_EQ(there.st_mode & 0777, 0640U);
  EXPECT_EQ(files(), 2);
  std::filesystem::create_symlink("to_come.svg", file("dangling.svg"));
  EXPECT_EQ(run({"trace", "nightly", "--for", "20ms", "--interval", "10ms", "--output", file("dangling.svg")}).exit, 0);
  EXPECT_TRUE(std::filesystem::is_symlink(file("dangling.svg")));
  EXPECT_TRUE(std::filesystem::exists(file("to_come.svg")));
}

// This test imitates fs.protected_symlinks, which it must not change because that setting affects the whole machine. A
// mount with the option nosymfollow behaves alike: the kernel refuses to follow a link, but lets programs read it.
TEST_F(ToolTrace, LinkThatTheKernelRefusesIsNotFollowed) {
  std::ofstream(file("victim")) << "precious";
  std::filesystem::create_symlink("victim", file("link.svg"));
  constexpr int cannot_mount = 98;
  const auto forbid_links = [directory = directory_.path(), link = file("link.svg")] {
    constexpr unsigned long no_symfollow = 256;  // MS_NOSYMFOLLOW, which older C libraries lack
    const bool is_mounted =
        ::unshare(::geteuid() == 0 ? CLONE_NEWNS : CLONE_NEWNS | CLONE_NEWUSER) == 0 &&
        ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
        ::mount(directory.c_str(), directory.c_str(), nullptr, MS_BIND, nullptr) == 0 &&
        ::mount(nullptr, directory.c_str(), nullptr, MS_REMOUNT | MS_BIND | no_symfollow, nullptr) == 0;
    if (!is_mounted || ::access(link.c_str(), F_OK) == 0) ::_exit(cannot_mount);
  };
  const auto result =
      run({"trace", "nightly", "--for", "100ms", "--output", file("link.svg")}, {.before_exec = forbid_links});
  if (result.exit == cannot_mount) GTEST_SKIP() << "this user cannot mount with nosymfollow";
  EXPECT_EQ(result.exit, 1) << result.err;
  EXPECT_EQ(content(file("victim")), "precious");
}

TEST_F(ToolTrace, FileOfAnotherUserCannotMakeTheDrawingWritable) {
  for (const std::string name : {"ours.svg", "planted.svg"}) {
    std::ofstream(file(name)) << "old";
    ::chmod(file(name).c_str(), 0666);
  }
  if (::chown(file("planted.svg").c_str(), ::geteuid() + 1, ::getegid()) != 0) GTEST_SKIP() << "this needs root";
  for (const auto& [name, mode] : {std::pair{"ours.svg", 0666}, {"planted.svg", 0644}}) {
    const ToolSetup usual_mask{.before_exec = [] { ::umask(022); }};
    EXPECT_EQ(run({"trace", "nightly", "--for", "100ms", "--output", file(name)}, usual_mask).exit, 0);
    EXPECT_EQ(static_cast<int>(std::filesystem::status(file(name)).permissions()), mode) << name;
  }
}

TEST_F(ToolTrace, SignalDoesNotTruncateTraceOutput) {
  ASSERT_EQ(::mkfifo(file("out").c_str(), 0600), 0);
  const int reader = ::open(file("out").c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  ASSERT_EQ(::fcntl(reader, F_SETPIPE_SZ, 4096), 4096);
  std::vector<std::string> words{"trace"};
  for (int i = 0; i < 30; ++i) words.push_back("nightly" + std::to_string(i));
  Tool tool(words, {.url = server_.unix_url(), .output_file = file("out")});
  ASSERT_TRUE(eventually([&] { return tool_is_connected(raw_); }, 10s));
  tool.signal(SIGTERM);
  ::usleep(300'000);  // imitates a slow reader
  ::fcntl(reader, F_SETFL, 0);
  std::string drawing, page(4096, '\0');
  for (ssize_t n = 0; (n = ::read(reader, page.data(), page.size())) > 0;)
    drawing.append(page, 0, static_cast<std::size_t>(n));
  ::close(reader);
  EXPECT_EQ(tool.wait().exit, -SIGTERM) << tool.err();
  EXPECT_GT(drawing.size(), 4096U);
  EXPECT_TRUE(drawing.ends_with("</svg>\n")) << drawing;
}

TEST_F(ToolTrace, KilledTraceLeavesExistingFileIntact) {
  std::ofstream(file("out.svg")) << "what was there before";
  {
    const Tool tool({"trace", "nightly", "--output", file("out.svg")}, {.url = server_.unix_url()});
    ASSERT_TRUE(eventually([&] { return files() == 2; }, 10s));
  }
  EXPECT_EQ(content(file("out.svg")), "what was there before");
}

TEST_F(ToolTrace, TraceFailsFastOnUnusableSetup) {
  EXPECT_EQ(run({"trace"}).exit, 64);
  EXPECT_EQ(run({"trace", "nightly", "--for", "25h"}).exit, 64);
  EXPECT_EQ(run({"trace", "nightly", "--interval", "1ms"}).exit, 64);
  EXPECT_EQ(run({"trace", "nightly", "--for", "10ms"}).exit, 64);
  EXPECT_EQ(run({"trace", ""}).exit, 64);
  EXPECT_EQ(run({"trace", "nightly", "--url", "memory:"}).exit, 64);
  EXPECT_EQ(run({"trace", "nightly", "--url", "unix:///nowhere/redis.sock"}).exit, 69);
  RawClient(server_.unix_url()).command({"LPUSH", "list", "1"});
  EXPECT_EQ(run({"trace", "list"}).exit, 65);
}

}  // namespace
}  // namespace redlease
