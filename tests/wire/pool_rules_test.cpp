// What may follow on a connection after a failure, and who gets the next one.
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "support/in_time.hpp"
#include "support/scripted_server.hpp"
#include "support/sleepless.hpp"
#include "wire/handshake.hpp"
#include "wire/pool.hpp"
#include "wire/resp.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;

std::string command(std::string_view name) {
  std::string frame;
  append_command(frame, {name});
  return frame;
}

const std::string time_reply = "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";

// Answers TIME. Of the next command it takes a half until the time is over, and of all others everything.
class HalfTransport final : public Transport {
 public:
  explicit HalfTransport(std::string& written) : written_(written) {}
  Io write(std::string_view bytes, const Limits&) noexcept override {
    const bool half = ++writes_ == 2;
    const std::size_t taken = half ? bytes.size() / 2 : bytes.size();
    written_ += bytes.substr(0, taken);
    return {taken, half ? IoStatus::timed_out : IoStatus::ok, {}};
  }
  Io read(std::span<char> into, const Limits&) noexcept override {
    if (std::exchange(told_, true)) return {0, IoStatus::timed_out, {}};
    return {time_reply.copy(into.data(), into.size()), IoStatus::ok, {}};
  }
  bool quiet() noexcept override { return true; }

 private:
  std::string& written_;
  int writes_{0};
  bool told_{false};
};

TEST(BrokenConnection, SendsNothingBehindHalfACommand) {
  std::string written;
  Endpoint endpoint;
  Handshake handshake(endpoint);
  auto opened = Connection::open(endpoint, std::make_unique<HalfTransport>(written), handshake, {});
  ASSERT_TRUE(opened.has_value());
  Connection& connection = *opened.value();
  EXPECT_EQ(connection.call(command("GET"), {}), Delivery::not_executed);
  EXPECT_TRUE(connection.dead());
  written.clear();
  EXPECT_FALSE(connection.send(command("DEL"), {}));
  EXPECT_EQ(written, "");
}

class PoolOfConnections : public ::testing::Test {
 protected:
  static Pool::Lent lent(Pool& pool, Pool::Turn turn = Pool::Turn::first) {
    auto taken = pool.take({deadline_in(10s), {}}, turn);
    if (!taken.has_value()) throw std::runtime_error(taken.error().detail);
    return std::move(taken).value();
  }
  static void leave_an_answer_owed(Connection& connection) {
    ASSERT_TRUE(connection.send(command("SILENCE"), {deadline_in(5s), {}}));
    ASSERT_TRUE(connection.broken());
  }

  ScriptedServer server{[](const ScriptedServer::Command& asked) -> std::string {
    if (asked.at(0) == "TIME") return time_reply;
    return asked.at(0) == "SILENCE" ? "" : "+OK\r\n";
  }};
  FaultProxy proxy{server.url()};
  Dialer dialer{parse_endpoint(proxy.url())};
};

TEST_F(PoolOfConnections, ClosesTheOneThatIsGivenBackWhileItOwesAnAnswer) {
  Pool pool(dialer, 2, nullptr);
  {
    const Pool::Lent connection = lent(pool);
    leave_an_answer_owed(*connection);
  }
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; }));
  EXPECT_FALSE(lent(pool).used());
}

TEST_F(PoolOfConnections, KeepsABoundedNumberThatOweAnAnswer) {
  Pool pool(dialer, 1, nullptr);
  for (std::size_t i = 0; i <= Pool::max_parked; ++i) {
    Pool::Lent connection = lent(pool);
    leave_an_answer_owed(*connection);
    pool.park(connection.keep());
  }
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; })) << "the oldest";
  EXPECT_TRUE(proxy.stats(1).open);
}

TEST_F(PoolOfConnections, ClosesWhatWasIdleOrLentWhenItWasEmptied) {
  Pool pool(dialer, 2, nullptr);
  {
    const Pool::Lent away = lent(pool);
    (void)lent(pool);
    pool.close_idle();
    EXPECT_TRUE(eventually([&] { return !proxy.stats(1).open; })) << "the idle one";
    EXPECT_TRUE(proxy.stats(0).open);
  }
  EXPECT_TRUE(eventually([&] { return !proxy.stats(0).open; })) << "the lent one";
  const Pool::Lent first = lent(pool), second = lent(pool);
  EXPECT_FALSE(first.used() || second.used());
}

// A thread that is not called looks again after a second.
TEST_F(PoolOfConnections, CallsWhoeverWaitsWhenOneIsLost) {
  Pool pool(dialer, 1, nullptr);
  std::optional<Pool::Lent> only(lent(pool));
  std::atomic<Deadline> got{Deadline::max()};
  std::jthread waiter([&] {
    const Pool::Lent next = lent(pool);
    got = LeaseClock::now();
  });
  std::this_thread::sleep_for(100ms);
  leave_an_answer_owed(**only);
  const Deadline lost = LeaseClock::now();
  only.reset();
  waiter.join();
  EXPECT_IN_TIME(got.load() - lost, 700ms);
}

TEST_F(PoolOfConnections, ServesThoseWhoReleaseBeforeThoseWhoAcquire) {
  Pool pool(dialer, 1, nullptr);
  std::optional<Pool::Lent> only(lent(pool));
  const Deadline begun = LeaseClock::now();
  std::atomic<Deadline> released{Deadline::max()};
  std::jthread acquires([&] { (void)lent(pool, Pool::Turn::last); });
  std::this_thread::sleep_for(50ms);
  std::jthread releases([&] {
    const Pool::Lent next = lent(pool, Pool::Turn::first);
    released = LeaseClock::now();
  });
  std::this_thread::sleep_for(50ms);
  only.reset();
  releases.join();
  EXPECT_IN_TIME(released.load() - begun, 800ms);
}

}  // namespace
}  // namespace redlease
