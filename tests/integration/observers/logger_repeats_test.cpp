// Tests that a Logger summarizes repeated failures of the same kind, instead of writing a line for each.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "framework/process/children.hpp"
#include "framework/servers/raw_client.hpp"
#include "redlease/redlease.hpp"
#include "redlease/testing/redis_server.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

class LoggerRepeats : public ::testing::Test {
 protected:
  void fail_renewal(const std::string& text = "refused", std::string_view server = "a") {
    const Error error{Errc::not_ready, text};
    logger->on_event({.kind = Event::Kind::renew_failed, .server = server, .error = &error});
  }

  // Returns how many failed renewals the log reports. A line with `repeats=N` counts as N, and a line without it as
  // one.
  std::uint64_t logged_failures() const {
    std::uint64_t failures = 0;
    for (const std::string& line : lines) {
      if (!line.starts_with("renew_failed")) continue;
      const std::string field = " repeats=";
      const auto at = line.find(field);
      failures += at == line.npos ? 1 : std::stoull(line.substr(at + field.size()));
    }
    return failures;
  }

  std::list<LeaseGuard> hold_many(const Client& client, Millis ttl) {
    std::list<LeaseGuard> guards;
    for (int i = 0; i < 100; ++i) {
      guards.emplace_back(client, "order:" + std::to_string(i), LeaseOptions{.ttl = ttl});
      std::this_thread::sleep_for(7ms);
    }
    return guards;
  }

  std::mutex mutex;
  std::vector<std::string> lines;
  std::shared_ptr<Logger> logger = std::make_shared<Logger>(
      [this](Logger::Level, std::string_view line) {
        const std::scoped_lock lock(mutex);
        lines.emplace_back(line);
      },
      Logger::Level::warning);
};

TEST_F(LoggerRepeats, TriesOfAKeyThatNeverExpiresAreCounted) {
  const RedisServer server;
  RawClient(server.unix_url()).set("lock", "1583100000.25");
  const Client client(server.url(), {.observer = logger});
  for (int i = 0; i < 10; ++i) (void)client.try_acquire("lock");
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_NE(lines[0].find("never expires"), std::string::npos);
}

TEST_F(LoggerRepeats, FirstFailureIsLoggedAtOnceAndRepeatsWithAnyEventAfterTheInterval) {
  fail_renewal(R"(renew "a": no reply for 9 ms)");
  fail_renewal(R"(renew "b\"x": no reply for 10 ms)");
  fail_renewal(R"(renew "c": no reply for 11 ms)");
  std::this_thread::sleep_for(9s);
  logger->on_event({.kind = Event::Kind::renewed});
  EXPECT_EQ(lines.size(), 1U);
  std::this_thread::sleep_for(2500ms);
  logger->on_event({.kind = Event::Kind::renewed});
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_TRUE(lines[1].starts_with("renew_failed server=a repeats=2 since_last=11")) << lines[1];
  EXPECT_TRUE(lines[1].ends_with(R"(error="renew \"c\": no reply for 11 ms")")) << lines[1];

  fail_renewal(R"(renew "d": no reply for 9 ms)");
  EXPECT_EQ(lines.size(), 3U) << "after a quiet interval, the failure is news again";
}

TEST_F(LoggerRepeats, LongOutageGetsOneLineForEachInterval) {
  for (int i = 0; i < 550; ++i) {
    fail_renewal();
    std::this_thread::sleep_for(100ms);
  }
  EXPECT_EQ(lines.size(), 6U);
  logger.reset();
  EXPECT_EQ(logged_failures(), 550U);
}

TEST_F(LoggerRepeats, ReconnectWritesTheCountsAndTheNextOutageIsLoggedAgain) {
  logger = std::make_shared<Logger>([this](Logger::Level, std::string_view line) { lines.emplace_back(line); });
  const Error refused{Errc::connect_failed, "refused"};
  const Event connect_failed{.kind = Event::Kind::connect_failed, .server = "a", .error = &refused};
  logger->on_event(connect_failed);
  for (int i = 0; i < 3; ++i) fail_renewal();
  logger->on_event({.kind = Event::Kind::connected, .server = "b"});
  EXPECT_EQ(lines.size(), 2U);
  for (int i = 0; i < 2; ++i) logger->on_event({.kind = Event::Kind::connected, .server = "a"});
  logger->on_event(connect_failed);
  ASSERT_EQ(lines.size(), 5U);
  EXPECT_EQ(logged_failures(), 3U);
  EXPECT_EQ(lines[3], "connected server=a");
  EXPECT_EQ(lines[4], lines[0]);
}

TEST_F(LoggerRepeats, AnotherServerErrorOrKindIsNoRepeat) {
  fail_renewal("LOADING", "node1");
  fail_renewal("LOADING", "node2");
  fail_renewal("OOM", "node1");
  const Error error{Errc::not_ready, "OOM"};
  logger->on_event({.kind = Event::Kind::unavailable, .server = "node1", .error = &error});
  EXPECT_EQ(lines.size(), 4U);
}

TEST_F(LoggerRepeats, LossesAndRunsAreNeverCounted) {
  const Error error{Errc::lost, "it is gone"};
  for (int i = 0; i < 2; ++i) {
    logger->on_event({.kind = Event::Kind::lost, .error = &error, .loss = LossCause::deadline});
    logger->on_event({.kind = Event::Kind::lost, .error = &error, .loss = LossCause::taken});
    logger->on_event({.kind = Event::Kind::run_interrupted, .error = &error});
  }
  EXPECT_EQ(lines.size(), 6U);
}

TEST_F(LoggerRepeats, WritesAreCountedUnlessTheyAreUnknownOrHalfDone) {
  using enum Event::Kind;
  const Error error{Errc::not_ready, "no"};
  for (const Event::Kind kind : {write_refused, write_failed, write_unconfirmed, write_unknown}) {
    for (const char* key : {"a", "b", "c"}) logger->on_event({.kind = kind, .key = key, .error = &error});
  }
  EXPECT_EQ(lines, (std::vector<std::string>{
                       R"(write_refused key="a" error="no")",
                       R"(write_failed key="a" error="no")",
                       R"(write_failed key="b" error="no")",
                       R"(write_failed key="c" error="no")",
                       R"(write_unconfirmed key="a" error="no")",
                       R"(write_unknown key="a" error="no")",
                       R"(write_unknown key="b" error="no")",
                       R"(write_unknown key="c" error="no")",
                   }));
  logger.reset();
  EXPECT_EQ(std::ranges::count_if(lines, [](const std::string& line) { return line.contains(" repeats=2 "); }), 2);
}

TEST_F(LoggerRepeats, OutageGivesFewWarningsAndEachLossSaysWhy) {
  const auto metrics = std::make_shared<Metrics>();
  {
    RedisServer server;
    const Client client(server.url(), {.observer = {logger, metrics}});
    const auto guards = hold_many(client, 3s);
    server.kill();
    std::this_thread::sleep_for(5s);
  }
  logger.reset();
  const auto is_explained_loss = [](const std::string& line) {
    return line.starts_with("lost ") && line.find("The last renewal failed: cannot connect") != line.npos;
  };
  EXPECT_EQ(std::ranges::count_if(lines, is_explained_loss), 100);
  EXPECT_LT(lines.size(), 125U);
  EXPECT_GT(metrics->snapshot().renew_failed, 300U);
  EXPECT_EQ(logged_failures(), metrics->snapshot().renew_failed);
  for (const std::string& line : lines) EXPECT_NE(line.find(" error="), line.npos) << line;
}

using LoggerInAProcess = LoggerRepeats;

TEST_F(LoggerInAProcess, FailuresOfSeveralThreadsAreAllCounted) {
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 500; ++i) fail_renewal();
    });
  }
  threads.clear();
  logger.reset();
  EXPECT_EQ(logged_failures(), 2'000U);
}

TEST_F(LoggerInAProcess, ChildDoesNotReportTheRepeatsOfItsParent) {
  fail_renewal();
  fail_renewal();
  const auto child = [&](int) {
    logger.reset();
    if (lines.size() != 1) throw std::runtime_error(lines.back());
  };
  EXPECT_EQ(run_children(1, child), std::vector<int>{0});
}

// Calls exit() while a static Logger still has repeats to report. Like spdlog, the Logger's sink creates its state on
// first use, so exit() destroys that state before the Logger. The sink aborts if it is called after that.
void exit_with_counts_in_a_global_logger() {
  static bool is_destroyed = false;
  struct Registry {
    ~Registry() { is_destroyed = true; }
  };
  static Logger global([](Logger::Level, std::string_view) {
    static const Registry registry;
    if (is_destroyed) std::abort();
  });
  const Error error{Errc::connect_failed, "refused"};
  for (int i = 0; i < 2; ++i) global.on_event({.kind = Event::Kind::unavailable, .error = &error});
  std::exit(0);
}

TEST_F(LoggerInAProcess, GlobalLoggerDoesNotCallASinkThatExitHasDestroyed) {
  // This style runs the death test in a fresh process, in which no other test has used a Logger.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(exit_with_counts_in_a_global_logger(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace redlease
