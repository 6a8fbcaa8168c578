// Tests the behaviour of RedisServer that users of the test kit rely on, beyond what the project's own tests need.
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

#include "framework/process/children.hpp"
#include "framework/servers/raw_client.hpp"
#include "framework/test_kit.hpp"
#include "redlease/endpoint.hpp"
#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease::inline v0 {
namespace {

using std::chrono::milliseconds;

// Sets an environment variable until the end of the scope, or unsets it if `value` is null.
class Variable {
 public:
  Variable(const char* name, const char* value) : name_(name) {
    if (const char* before = std::getenv(name)) before_ = before;
    set(value);
  }
  ~Variable() { set(before_ ? before_->c_str() : nullptr); }

 private:
  void set(const char* value) { value != nullptr ? ::setenv(name_, value, 1) : ::unsetenv(name_); }
  const char* name_;
  std::optional<std::string> before_;
};

std::string usual_server() {
  const char* const named = std::getenv("REDLEASE_TEST_SERVER");
  return named != nullptr ? named : "redis-server";
}

// Writes a shell script that prints its own path and then executes the usual server.
void write_server(const std::string& path) {
  std::ofstream(path) << "#!/bin/sh\nPATH=/usr/bin:/bin:/usr/local/bin\necho \"this is $0\"\nexec " << usual_server()
                      << " \"$@\"\n";
  std::filesystem::permissions(path, std::filesystem::perms::owner_all);
}

TEST(RedisServer, ServerUsesGivenExecutable) {
  const TempDir dir;
  const std::string program = dir.path() + "/some-server";
  write_server(program);
  const Variable other("REDLEASE_TEST_SERVER", "/nonexistent");
  const RedisServer server{{.config = {"maxmemory 10mb"}, .program = program}};
  EXPECT_NE(server.log().find("this is " + program), std::string::npos) << server.log();
  EXPECT_EQ(RawClient(server.url()).command({"CONFIG", "GET", "maxmemory"}).elements.at(1).text, "10485760");
}

TEST(RedisServer, ServerFallsBackToValkeyThenToInstallAdvice) {
  const TempDir dir;
  const std::string program = dir.path() + "/valkey-server";
  write_server(program);
  const Variable none("REDLEASE_TEST_SERVER", nullptr), path("PATH", dir.path().c_str());
  EXPECT_NE(RedisServer().log().find("this is " + program), std::string::npos);
  std::filesystem::remove(program);
  try {
    const RedisServer server;
    FAIL() << "it started";
  } catch (const std::runtime_error& error) {
    const std::string why = error.what();
    for (const char* part : {"`redis-server` or `valkey-server`", "apt install redis-server", "REDLEASE_TEST_SERVER"}) {
      EXPECT_NE(why.find(part), std::string::npos) << why;
    }
  }
}

TEST(RedisServer, ServerDirectoryMayNeedUrlEscaping) {
  const TempDir dir;
  const std::string spaced = dir.path() + "/a b@c,%41?";
  std::filesystem::create_directory(spaced);
  const Variable folder("TMPDIR", spaced.c_str());
  const RedisServer server;
  EXPECT_TRUE(server.dir().starts_with(spaced)) << server.dir();
  EXPECT_EQ(parse_endpoint(server.unix_url()).path, server.socket_path());
  const FaultProxy proxy(server.unix_url());
  EXPECT_EQ(RawClient(proxy.url()).command({"PING"}).text, "PONG");
}

// If `hoard` is set, the handler fork_hoarder() starts an extra child right after the next fork(). That child keeps
// copies of all descriptors open, as if another thread of the program had forked at that moment.
bool hoard{};
pid_t hoarder{-1};
void fork_hoarder() {
  if (!std::exchange(hoard, false)) return;
  hoarder = static_cast<pid_t>(::syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0));  // a fork handler must not call fork()
  if (hoarder != 0) return;
  ::alarm(30);
  while (true) ::pause();
}

TEST(RedisServer, ServerStartsWhileForkedChildHoldsDescriptors) {
  ASSERT_EQ(::pthread_atfork(nullptr, fork_hoarder, nullptr), 0);
  hoard = true;
  const RedisServer server;
  ASSERT_GT(hoarder, 0);
  EXPECT_EQ(::waitpid(hoarder, nullptr, WNOHANG), 0) << "the server was only there when the child had ended";
  ::kill(hoarder, SIGKILL);
  ::waitpid(hoarder, nullptr, 0);
}

TEST(RedisServer, ServerToleratesDoublePauseAndShutdownWhilePaused) {
  RedisServer server;
  server.pause();
  server.pause();
  server.resume();
  server.resume();
  RawClient(server.url()).set("k", "v");
  server.pause();
  server.restart_with_data();
  EXPECT_EQ(RawClient(server.url()).get("k"), "v");
  server.kill();
  server.kill();
  server.shut_down();
  EXPECT_THROW(server.pause(), std::logic_error);
}

TEST(RedisServer, ExitedServerIsDown) {
  RedisServer server;
  server.pause();
  ::kill(server.pid(), SIGKILL);
  EXPECT_TRUE(eventually([&] { return server.pid() == -1; }));
  EXPECT_THROW(server.pause(), std::logic_error);
  server.restart();
  EXPECT_GT(server.pid(), 0);
  EXPECT_EQ(RawClient(server.url()).command({"PING"}).text, "PONG");
}

TEST(RedisServer, ServerKilledWhilePausedIsDownAfterResume) {
  RedisServer server;
  server.pause();
  ::kill(server.pid(), SIGKILL);
  server.resume();
  EXPECT_EQ(server.pid(), -1);
}

TEST(RedisServer, ResumingDeadServerLeavesOtherChildrenAlone) {
  RedisServer server;
  server.pause();
  server.kill();
  EXPECT_THROW(server.pause(), std::logic_error);
  const pid_t other = ::fork();
  if (other == 0) ::_exit(3);
  siginfo_t ended{};
  ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(other), &ended, WEXITED | WNOWAIT), 0);
  server.resume();
  int status = 0;
  EXPECT_EQ(::waitpid(other, &status, 0), other);
  EXPECT_EQ(WEXITSTATUS(status), 3);
}

TEST(RedisServer, ServerAndProxySurviveDestructionInForkedChild) {
  auto server = std::make_unique<RedisServer>();
  auto proxy = std::make_unique<FaultProxy>(server->unix_url());
  const auto statuses = run_children(1, [&](int) {
    proxy.reset();
    server.reset();
  });
  EXPECT_EQ(statuses, std::vector<int>{0});
  EXPECT_TRUE(std::filesystem::exists(server->dir()));
  EXPECT_EQ(RawClient(proxy->url()).command({"PING"}).text, "PONG");
}

TEST(RedisServerPort, UrlHasThePortThatTheOptionsSet) {
  const std::string port = std::to_string(free_port());
  for (const RedisServerOptions& options :
       {RedisServerOptions{.config = {"port " + port}}, RedisServerOptions{.arguments = {"--port", port}}}) {
    const RedisServer server(options);
    EXPECT_EQ(server.url(), "redis://127.0.0.1:" + port);
    EXPECT_EQ(RawClient(server.url()).info("tcp_port"), port);
  }
}

}  // namespace
}  // namespace redlease::inline v0
