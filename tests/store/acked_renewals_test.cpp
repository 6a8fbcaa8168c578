// What is told of renewals that replicas must have, and how the server is asked about them.
#include <gtest/gtest.h>

#include <poll.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "redlease/testing/fault_proxy.hpp"
#include "store/redis/redis_batch_executor.hpp"
#include "support/scripted_server.hpp"
#include "support/sleepless.hpp"
#include "wire/dialer.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using Said = BatchExecutor::Said;

// Renews at a server that needs a replica. The script says what it answers to renewals and to WAIT.
struct AckedRenewals {
  explicit AckedRenewals(ScriptedServer::Script of) : script(std::move(of)) { connect(); }

  void connect() {
    EXPECT_TRUE(eventually([&] { return executor.wait(deadline_in(10ms), news), executor.ready(5s); }));
  }
  void renew(std::uint64_t ticket, Millis op_timeout = 60s, std::string_view key = "key") {
    executor.add({.key = key, .token = "token", .ttl = 30s, .op_timeout = op_timeout, .ticket = ticket});
  }
  bool has(Said said) const {
    return std::ranges::any_of(news.answers, [said](const auto& answer) { return answer.said == said; });
  }
  void flush() { executor.flush({deadline_in(5s), {}}); }

  const ScriptedServer::Script script;
  const ScriptedServer server{[this](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
    return command[0].starts_with("EVAL") || command[0] == "WAIT" ? script(command) : "+OK\r\n";
  }};
  FaultProxy proxy{server.url()};
  Dialer dialer{parse_endpoint(proxy.url())};
  RedisBatchExecutor executor{dialer, Clock::real(), {.replicas = 1}, Millis(600'000)};
  BatchExecutor::News news;
};

// The server is asked about one batch at a time. Here it closes the connection before it is asked about the second.
void expect_unknown_without_a_question(AckedRenewals& at) {
  at.renew(0);
  at.flush();
  at.renew(1);
  at.renew(2);
  at.flush();
  pollfd closed{at.executor.descriptors()[1].fd, POLLRDHUP, 0};
  ASSERT_EQ(::poll(&closed, 1, 10'000), 1);
  at.executor.wait(deadline_in(5s), at.news);
  ASSERT_EQ(at.news.answers.size(), 3U);
  for (const BatchExecutor::Answer& answer : at.news.answers) {
    EXPECT_EQ(answer.said, answer.ticket == 0 ? Said::done : Said::unknown);
    if (answer.ticket != 1) continue;
    EXPECT_EQ(answer.error->code, Errc::too_few_acks) << answer.error->detail;
    EXPECT_NE(answer.error->detail.find("the connection broke"), std::string::npos) << answer.error->detail;
  }
}

TEST(RenewalsThatReplicasMustHave, AreUnknownIfTheConnectionBreaksBeforeTheQuestion) {
  int renewals = 0;
  AckedRenewals at([&](const ScriptedServer::Command& command) -> std::string {
    return command[0] != "WAIT" && ++renewals == 3 ? std::string(hang_up) : ":1\r\n";
  });
  expect_unknown_without_a_question(at);
}

TEST(RenewalsThatReplicasMustHave, AreUnknownAlsoWhileAFormerConnectionOwesAnAnswer) {
  int renewals = 0, questions = 0;
  AckedRenewals at([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "WAIT") return ++questions == 1 ? "" : ":1\r\n";
    return ++renewals == 4 ? std::string(hang_up) : ":1\r\n";
  });
  at.renew(9, 50ms);
  at.flush();
  ASSERT_TRUE(eventually([&] {
    at.executor.wait(deadline_in(1s), at.news);
    return at.has(Said::unknown);
  })) << "the question about it is late";
  at.connect();
  EXPECT_EQ(at.server.connections(), 2U);
  expect_unknown_without_a_question(at);
}

// The server was about to be asked about the second renewal when its connection was replaced.
TEST(RenewalsThatReplicasMustHave, AreUnknownIfTheyAreAnsweredOnAFormerConnection) {
  std::atomic<bool> silent{false};
  AckedRenewals at([&](const ScriptedServer::Command& command) -> std::string {
    return command[0] == "WAIT" && silent ? "" : ":1\r\n";
  });
  at.proxy.withhold_replies();
  for (const std::uint64_t ticket : {1U, 2U}) {
    at.renew(ticket, 50ms);
    at.flush();
  }
  ASSERT_TRUE(eventually([&] { return at.connect(), at.server.connections() == 2; }));
  silent = true;
  at.renew(3);
  at.flush();
  for (int i = 0; i < 5; ++i) at.executor.wait(deadline_in(20ms), at.news);  // the server has executed the third
  at.proxy.heal();
  std::shared_ptr<const Error> error;
  ASSERT_TRUE(eventually([&] {
    at.executor.wait(deadline_in(1s), at.news);
    for (const auto& answer : at.news.answers) {
      if (answer.ticket == 2 && answer.said == Said::unknown) error = answer.error;
    }
    return error != nullptr;
  }));
  EXPECT_EQ(error->code, Errc::too_few_acks) << error->detail;
}

// What is said of two renewals that are sent together.
std::map<std::string_view, Said> said_of_both(std::pair<std::string_view, Millis> first,
                                              std::pair<std::string_view, Millis> second,
                                              const ScriptedServer::Script& script) {
  AckedRenewals at(script);
  at.renew(0, first.second, first.first);
  at.renew(1, second.second, second.first);
  at.flush();
  std::map<std::string_view, Said> said;
  EXPECT_TRUE(eventually([&] {
    at.executor.wait(deadline_in(1s), at.news);
    for (const auto& answer : at.news.answers) said[answer.ticket == 0 ? first.first : second.first] = answer.said;
    return said.size() == 2;
  }));
  return said;
}

TEST(RenewalsThatReplicasMustHave, CountAlsoIfTheLatestLeaseIsGone) {
  const auto said = said_of_both({"kept", 60s}, {"gone", 60s}, [](const ScriptedServer::Command& command) {
    return command.size() > 3 && command[3] == "gone" ? ":0\r\n" : ":1\r\n";
  });
  EXPECT_EQ(said.at("kept"), Said::done);
  EXPECT_EQ(said.at("gone"), Said::not_ours);
}

// A lease near its deadline has little time, so the server is asked for a short time only.
TEST(RenewalsThatReplicasMustHave, HaveTimeThoughAnotherHasNone) {
  int questions = 0;
  const auto said = said_of_both({"long", 60s}, {"short", 50ms}, [&](const ScriptedServer::Command& command) {
    return command[0] == "WAIT" && ++questions == 1 ? ":0\r\n" : ":1\r\n";
  });
  EXPECT_EQ(said.at("long"), Said::done);
  EXPECT_NE(said.at("short"), Said::done);
}

// The replicas stand still for more than a second. After that they need 100 ms. `others`: the time that every second
// renewal has.
void expect_confirmed_after_a_pause(Millis others) {
  const Stopwatch watch;
  AckedRenewals at([&](const ScriptedServer::Command& command) -> std::string {
    if (command[0] != "WAIT") return ":1\r\n";
    const Millis time(std::stoi(command.at(2)));
    if (watch.elapsed_ms() > 1'200ms && time >= 100ms) return ":1\r\n";
    std::this_thread::sleep_for(time);
    return ":0\r\n";
  });
  EXPECT_TRUE(eventually(
      [&] {
        for (const Millis op_timeout : {Millis(1s), others}) {
          if (at.executor.ready(5s)) at.renew(0, op_timeout);
        }
        at.flush();
        std::this_thread::sleep_for(40ms);
        at.executor.wait(deadline_in(0ms), at.news);
        return at.has(Said::done);
      },
      20s));
}

TEST(RenewalsThatReplicasMustHave, AreConfirmedAgainAfterAPauseOfTheReplicas) { expect_confirmed_after_a_pause(1s); }

TEST(RenewalsThatReplicasMustHave, AreConfirmedAgainThoughOtherLeasesAreNearTheirDeadlines) {
  expect_confirmed_after_a_pause(40ms);
}

}  // namespace
}  // namespace redlease
