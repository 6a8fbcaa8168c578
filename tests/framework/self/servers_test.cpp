// Tests RedisServer, RawClient and Monitor, on which most other tests rely.
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>

#include "framework/process/children.hpp"
#include "framework/process/shared_page.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::milliseconds;

template <class F>
std::string failure_of(F f) {
  try {
    f();
  } catch (const std::exception& e) {
    return e.what();
  }
  return "no failure";
}

class ServerName {
 public:
  explicit ServerName(const char* name) {
    if (const char* before = std::getenv("REDLEASE_TEST_SERVER")) before_ = before;
    ::setenv("REDLEASE_TEST_SERVER", name, 1);
  }
  ~ServerName() {
    if (before_.empty()) {
      ::unsetenv("REDLEASE_TEST_SERVER");
    } else {
      ::setenv("REDLEASE_TEST_SERVER", before_.c_str(), 1);
    }
  }

 private:
  std::string before_;
};

TEST(RedisServer, ServerRepliesOnBothAddressesAndCleansUp) {
  std::string dir;
  pid_t pid = 0;
  {
    const RedisServer server;
    dir = server.dir();
    pid = server.pid();
    RawClient(server.url()).set("k", "v");
    EXPECT_EQ(RawClient(server.unix_url()).get("k"), "v");
    EXPECT_EQ(server.url(), "redis://127.0.0.1:" + std::to_string(server.port()));
    EXPECT_EQ(server.unix_url(), "unix://" + server.socket_path());
    EXPECT_TRUE(std::filesystem::exists(dir));
  }
  EXPECT_FALSE(std::filesystem::exists(dir));
  EXPECT_EQ(::kill(pid, 0), -1);
}

TEST(RedisServer, MissingExecutableIsReported) {
  const ServerName name("/nonexistent/redis-server");
  const std::string failure = failure_of([] { RedisServer server; });
  EXPECT_NE(failure.find("/nonexistent/redis-server"), std::string::npos) << failure;
  EXPECT_NE(failure.find("No such file"), std::string::npos) << failure;
}

TEST(RedisServer, StartupFailureIsReportedWithLog) {
  const std::string failure = failure_of([] { RedisServer server({"no-such-directive yes"}); });
  EXPECT_NE(failure.find("no-such-directive"), std::string::npos) << failure;
}

TEST(RedisServer, ServerRunsUnderWrapper) {
  const char* before = std::getenv("REDLEASE_TEST_SERVER");
  const std::string wrapped = "nice -n 1 " + std::string(before != nullptr ? before : "redis-server");
  const ServerName name(wrapped.c_str());
  RedisServer server;
  EXPECT_EQ(RawClient(server.url()).command({"PING"}).text, "PONG");
  server.pause();
  server.resume();
}

TEST(RedisServer, ServerStartsWithConfigurationAndPassword) {
  const RedisServer server({"requirepass secret", "maxmemory 10mb", "user limited on >pw ~a* +get"});
  RawClient client(server.url());
  EXPECT_TRUE(client.command({"GET", "k"}).text.starts_with("NOAUTH"));
  client.auth("secret");
  EXPECT_EQ(client.command({"CONFIG", "GET", "maxmemory"}).elements.at(1).text, "10485760");
  RawClient limited(server.unix_url());
  limited.auth("limited", "pw");
  EXPECT_TRUE(limited.command({"SET", "a", "1"}).text.starts_with("NOPERM"));
}

TEST(RedisServer, ServerIsPausedBetweenStopAndCont) {
  RedisServer server;
  RawClient client(server.url());
  server.pause();
  client.send({"PING"});
  EXPECT_THROW(client.receive(milliseconds(50)), std::runtime_error);
  server.resume();
  EXPECT_EQ(client.receive().text, "PONG");
}

TEST(RedisServer, PausedServerCanBeDestroyed) {
  pid_t pid = 0;
  {
    RedisServer server;
    pid = server.pid();
    server.pause();
  }
  EXPECT_EQ(::kill(pid, 0), -1);
}

TEST(RedisServer, ServerRestartsEmptyAtSameAddresses) {
  RedisServer server;
  RawClient(server.url()).set("k", "v");
  const pid_t before = server.pid();
  const std::string url = server.url();
  server.restart();
  EXPECT_NE(server.pid(), before);
  EXPECT_EQ(server.url(), url);
  EXPECT_EQ(RawClient(server.url()).keys(), std::vector<std::string>{});
}

TEST(RedisServer, AppendOnlyDataSurvivesKill) {
  RedisServer server({"appendonly yes", "appendfsync always"});
  RawClient(server.url()).set("k", "v");
  server.kill();
  EXPECT_EQ(server.pid(), -1);
  EXPECT_THROW(RawClient(server.url()), std::runtime_error);
  EXPECT_THROW(RawClient(server.unix_url()), std::runtime_error);
  server.restart_with_data();
  EXPECT_EQ(RawClient(server.url()).get("k"), "v");
  server.restart();
  EXPECT_EQ(RawClient(server.url()).get("k"), std::nullopt);
}

TEST(RedisServer, ServerIsReachableWhileLoading) {
  RedisServer server({"key-load-delay 6000", "loading-process-events-interval-bytes 1024"});
  RawClient client(server.url());
  for (int i = 0; i < 500; ++i) client.set("k" + std::to_string(i), std::string(100, 'v'));
  server.restart_with_data();
  EXPECT_EQ(RawClient(server.url()).get("k0"), std::string(100, 'v'));
  server.restart_with_data(RedisServer::Await::answer);
  EXPECT_TRUE(RawClient(server.url()).command({"GET", "k0"}).text.starts_with("LOADING"));
}

TEST(RedisServer, ServerDiesWithParentProcess) {
  SharedPage page;
  const TempDir inherited;  // the killed child cannot remove its server's directory, so it goes in here
  const auto statuses = run_children(1, [&](int) {
    ::setenv("TMPDIR", inherited.path().c_str(), 1);
    RedisServer server;
    page.counter() = server.pid();
    ::kill(::getpid(), SIGKILL);
  });
  EXPECT_EQ(statuses, std::vector<int>{-SIGKILL});
  const auto pid = static_cast<pid_t>(page.counter());
  ASSERT_GT(pid, 0);
  // The process that adopts the orphaned server may be slow to reap it, so a zombie counts as dead too.
  const auto dead = [&] {
    std::ifstream stat("/proc/" + std::to_string(pid) + "/stat");
    std::string id, name, state;
    return !(stat >> id >> name >> state) || state == "Z";
  };
  EXPECT_TRUE(eventually(dead));
}

TEST(RawClient, WriteToDeadServerThrowsWithoutSigpipe) {
  RedisServer server;
  RawClient client(server.unix_url());
  server.kill();
  EXPECT_THROW(client.command({"PING"}), std::runtime_error);
  EXPECT_THROW(client.command({"PING"}), std::runtime_error);
}

TEST(Monitor, SyncSeesAllCompletedCommands) {
  const RedisServer server;
  RawClient client(server.unix_url());
  // Valkey 8.1 does not escape quotes and backslashes in MONITOR's output, so such lines cannot be parsed.
  const bool quotes = client.command({"INFO", "server"}).text.find("valkey_version") == std::string::npos;
  const std::string value = quotes ? "a \"b\"\\\n\x01\xff" : "a b\n\x01\xff";
  Monitor monitor(server.url());
  for (int i = 0; i < 100; ++i) client.set("k" + std::to_string(i), value);
  const auto lines = monitor.lines();
  ASSERT_EQ(lines.size(), 100U);
  EXPECT_EQ(lines[99].argv, (std::vector<std::string>{"SET", "k99", value}));
  EXPECT_EQ(lines[99].name(), "SET");
  EXPECT_EQ(lines[99].db, 0);
  EXPECT_EQ(lines[99].client, "unix:" + server.socket_path());
  monitor.clear();
  client.command({"SELECT", "3"});
  client.command({"eval", "return redis.call('get', KEYS[1])", "1", "k"});
  const auto script = monitor.lines();
  ASSERT_EQ(script.size(), 3U);
  EXPECT_EQ(script[1].name(), "EVAL");
  EXPECT_FALSE(script[1].by_script());
  EXPECT_EQ(script[2].name(), "GET");
  EXPECT_EQ(script[2].db, 3);
  EXPECT_TRUE(script[2].by_script());
}

TEST(Monitor, ADeadServerFailsTheSync) {
  RedisServer server({"requirepass secret"});
  Monitor monitor(server.unix_url(), "secret");
  monitor.sync();
  server.kill();
  EXPECT_THROW(monitor.sync(), std::runtime_error);
}

}  // namespace
}  // namespace redlease::inline v0
