// How much is on its way at once, and what is told of a request that is not answered.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "store/redis/pipeline.hpp"
#include "store/redis/renew_command.hpp"
#include "support/scripted_server.hpp"
#include "support/sleepless.hpp"
#include "wire/dialer.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using Tickets = std::vector<std::uint64_t>;

struct Recorder final : Pipeline::Listener {
  void answered(const Pipeline::Request& of, Connection&) override { answers.push_back(of.ticket); }
  void again(const Pipeline::Request& of) override { repeats.push_back(of.ticket); }
  void late(const Pipeline::Request& of, const std::shared_ptr<const Error>&) override { delays.push_back(of.ticket); }
  void lost(const Pipeline::Request& of, const std::shared_ptr<const Error>&) override { losses.push_back(of.ticket); }
  Tickets answers, repeats, delays, losses;
};

class RequestsOfAPipeline : public ::testing::Test {
 protected:
  void poll(Millis limit = 10ms) {
    const auto [line, slow] = pipeline.descriptors();
    std::array polled{pollfd{woken.descriptor(), POLLIN, 0}, line, slow};
    poll_until(polled, deadline_in(limit));
    if (polled[0].revents != 0) woken.clear();
    pipeline.read(std::span(polled).subspan(1), LeaseClock::now(), heard);
    (void)pipeline.attempt();
  }
  void connect() {
    ASSERT_TRUE(eventually([&] {
      poll();
      return pipeline.ready(5s, heard);
    }));
  }
  void add(std::uint64_t ticket, Millis op_timeout = 60s, std::size_t size = 1) {
    std::string frame;
    append_command(frame, {"ECHO", std::string(size, 'x')});
    pipeline.add(frame, {.ticket = ticket, .op_timeout = op_timeout, .number = 0, .kind = 0});
  }
  void renew(std::uint64_t ticket) {
    pipeline.add(RenewCommand(10min, "key", "token", 30s, MetaRefresh::no),
                 {.ticket = ticket, .op_timeout = 60s, .number = 0, .kind = 0});
  }
  void flush() { pipeline.flush(LeaseClock::now(), {deadline_in(5s), {}}, heard); }
  // As if poll had found nothing until then.
  void read_nothing_until(Deadline now) {
    const std::array nothing{pollfd{-1, POLLIN, 0}, pollfd{-1, POLLIN, 0}};
    pipeline.read(nothing, now, heard);
  }

  std::atomic<bool> breaks{true};  // the server closes on the text of a script
  ScriptedServer server{[this](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
    if (command[0] == "EVALSHA") return "-NOSCRIPT none\r\n";
    if (command[0] == "EVAL") return breaks ? std::string(hang_up) : ":1\r\n";
    return "+OK\r\n";
  }};
  FaultProxy proxy{server.url()};
  Dialer dialer{parse_endpoint(proxy.url())};
  Waker woken;
  Recorder heard;
  Pipeline pipeline{dialer.server(), [this](const Limits& limits) { return dialer.open(limits); }, woken};
};

TEST_F(RequestsOfAPipeline, FitIntoTheSocketsBufferUntilTheyAreAnswered) {
  connect();
  proxy.withhold_replies();
  constexpr std::size_t most = 64, size = 1024;  // KiB on the way
  std::uint64_t sent = 0;
  for (; sent < 2 * most && pipeline.ready(5s, heard); ++sent) {
    add(sent, 60s, size);
    flush();
  }
  EXPECT_LE(sent, most);
  proxy.heal();
  EXPECT_TRUE(eventually([&] {
    poll();
    return heard.answers.size() == sent;
  }));
  EXPECT_TRUE(pipeline.ready(5s, heard)) << "there is room again";
}

TEST_F(RequestsOfAPipeline, SendAScriptAgainWhoseTextWasLost) {
  connect();
  renew(1);
  flush();
  ASSERT_TRUE(eventually([&] {
    poll();
    return heard.repeats.size() == 1;
  })) << "the server does not know it";
  renew(2);
  flush();
  ASSERT_TRUE(eventually([&] {
    poll();
    return heard.losses.size() == 1;
  }));
  breaks = false;
  connect();
  renew(3);
  flush();
  EXPECT_TRUE(eventually([&] {
    poll();
    return heard.answers == Tickets{3};
  }));
}

TEST_F(RequestsOfAPipeline, AreToldOnceToBeLate) {
  connect();
  proxy.withhold_replies();
  add(1, 100ms);
  add(2, 200ms);
  flush();
  const Deadline now = LeaseClock::now();
  read_nothing_until(now + 150ms);
  read_nothing_until(now + 250ms);
  EXPECT_EQ(heard.delays, (Tickets{1, 2}));
}

// The connection may be dead, and the first request may have much more time than the others.
TEST_F(RequestsOfAPipeline, GoOutOnANewConnectionOnceOneIsLate) {
  connect();
  Faults dead;
  dead.up.withhold = true;
  proxy.on_newest(dead);
  add(1, 60s);
  add(2, 50ms);
  flush();
  ASSERT_TRUE(eventually([&] {
    poll();
    return heard.delays == Tickets{2};
  }));
  connect();
  EXPECT_EQ(proxy.connections(), 2U);
  add(3);
  flush();
  EXPECT_TRUE(eventually([&] {
    poll();
    return heard.answers == Tickets{3};
  }));
}

// Nothing behind a WAIT is executed before its answer. But here the server has not even answered what came before it.
TEST_F(RequestsOfAPipeline, GoOutOnANewConnectionThoughOneBlocks) {
  connect();
  Faults dead;
  dead.up.withhold = true;
  proxy.on_newest(dead);
  add(1, 60s);
  std::string wait;
  append_command(wait, {"WAIT", "1", "45000"});
  pipeline.add(wait, {.ticket = 2, .op_timeout = 60s, .number = 0, .kind = 0, .blocks = true});
  add(3, 50ms);
  flush();
  ASSERT_TRUE(eventually([&] {
    poll();
    return heard.delays == Tickets{3};
  }));
  connect();
  EXPECT_EQ(proxy.connections(), 2U);
}

TEST_F(RequestsOfAPipeline, AreToldToBeLostWithTheirConnection) {
  for (std::uint64_t ticket = 1; ticket <= 3; ++ticket) {
    connect();
    proxy.withhold_replies();
    add(ticket, 30ms);
    flush();
    ASSERT_TRUE(eventually([&] {
      poll();
      return heard.delays.size() == ticket;
    })) << "from then on another connection is used";
  }
  connect();
  EXPECT_EQ(heard.losses, (Tickets{1, 2})) << "the latest may still answer";
}

TEST(AttemptsToConnect, HaveGrowingPausesInBetween) {
  std::atomic<int> attempts{0};
  const Waker woken;
  Recorder heard;
  Pipeline pipeline(
      "server",
      [&](const Limits&) -> Result<std::unique_ptr<Connection>> {
        ++attempts;
        return Error{Errc::connect_failed, "nobody there"};
      },
      woken);
  const Stopwatch watch;
  EXPECT_TRUE(eventually([&] {
    EXPECT_FALSE(pipeline.ready(5s, heard));
    (void)pipeline.attempt();
    return attempts == 8;
  }));
  EXPECT_GE(watch.elapsed_ms(), 5ms + 10ms + 20ms + 40ms + 80ms + 160ms + 250ms);
}

}  // namespace
}  // namespace redlease
