// Several threads' questions on one connection. The server grants each a fence of its own, so that no answer can be
// taken for another.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "store/redis/redis_node.hpp"
#include "store/redis/shared_questions.hpp"
#include "support/scripted_server.hpp"
#include "support/sleepless.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;

class QuestionsOnOneConnection : public ::testing::Test {
 protected:
  using Answers = std::vector<Acquisition>;
  static constexpr std::size_t crowd = 3;

  // All threads ask while the only connection is in use. Then it is returned, and `then` is called. Returns their
  // answers. `stop` applies to the first `stoppable` threads.
  Answers ask_all(const std::stop_token& stop, std::size_t stoppable, const std::function<void()>& then) {
    Answers answers(crowd);
    std::vector<std::jthread> threads;
    {
      const auto in_use = node.pool().take(ample());
      EXPECT_TRUE(in_use.has_value());
      for (std::size_t i = 0; i < crowd; ++i) {
        threads.emplace_back([&, i] {
          const AcquireRequest request{.key = "key", .token = tokens[i], .ttl = 30s, .holder = "host:1"};
          const Limits limits{deadline_in(10s), i < stoppable ? stop : std::stop_token{}};
          answers[i] = std::move(node.questions().ask(request, limits, nullptr).answer.outcome);
        });
        std::this_thread::sleep_for(1ms);  // usually enough for each to wait behind the one before
      }
    }
    then();
    threads.clear();
    return answers;
  }
  Answers ask_all() {
    return ask_all({}, 0, [] {});
  }
  static Limits ample() { return {deadline_in(10s), {}}; }
  // Makes the connection, if there is none.
  FaultProxy::Stats introduced() {
    EXPECT_TRUE(node.pool().take(ample()).has_value());
    return proxy.newest();
  }

  // How many have their own fence. Nobody may have another's.
  std::size_t granted(const Answers& answers) const {
    std::size_t count = 0;
    for (std::size_t i = 0; i < crowd; ++i) {
      const auto* const grant = std::get_if<Granted>(&answers[i]);
      if (grant == nullptr) continue;
      EXPECT_EQ(std::to_string(static_cast<std::uint64_t>(grant->fence)), tokens[i]);
      ++count;
    }
    return count;
  }
  // How often the server was sent this token.
  std::size_t asked(const std::string& token) const {
    std::size_t count = 0;
    for (const auto& command : server.commands()) count += command.size() > 7 && command[7] == token;
    return count;
  }
  std::size_t count(std::string_view verb) const {
    std::size_t count = 0;
    for (const auto& command : server.commands()) count += command.at(0) == verb;
    return count;
  }

  static std::string grant(const std::string& fence) {
    return "$18\r\n" + fence + " 1700000000000000\r\n";  // a fence of one digit
  }

  const std::vector<std::string> tokens{"1", "2", "3"};
  std::atomic<int> forgets{0};  // how many more times the server answers NOSCRIPT
  ScriptedServer server{[this](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
    if (command[0] == "EVALSHA" && forgets > 0) return --forgets, "-NOSCRIPT none\r\n";
    return command[0].starts_with("EVAL") ? grant(command.at(7)) : "+OK\r\n";
  }};
  FaultProxy proxy{server.url()};
  RedisNode node{parse_endpoint(proxy.url()), 1, nullptr, Clock::real(), 1};
};

TEST_F(QuestionsOnOneConnection, LeaveTogetherAndTheFirstHasTheTextOfTheScript) {
  (void)introduced();
  EXPECT_TRUE(eventually([&] {  // now and then a thread comes later than the others
    const std::size_t texts = count("EVAL"), digests = count("EVALSHA");
    bool together = false;
    proxy.withhold_replies();  // so the connection carries nothing more
    const Answers answers = ask_all({}, 0, [&] {
      together = eventually([&] { return count("EVALSHA") == digests + crowd - 1; }, 500ms);
      proxy.heal();
    });
    EXPECT_EQ(granted(answers), crowd);
    return together && count("EVAL") == texts + 1;
  }));
}

TEST_F(QuestionsOnOneConnection, AreAskedAgainIfTheServerForgetsTheScriptInBetween) {
  EXPECT_TRUE(eventually([&] {
    forgets = 1;
    EXPECT_EQ(granted(ask_all()), crowd);
    return forgets == 0;
  }));
}

TEST_F(QuestionsOnOneConnection, GetTheirOwnAnswersThoughOneHasGivenUp) {
  for (int i = 0; i < 10; ++i) {
    (void)introduced();
    std::stop_source stop;
    const std::size_t before = server.commands().size(), of_first = asked(tokens[0]);
    const std::size_t connections = proxy.connections();
    // If nobody is behind the stopped request in its batch, nobody reads its reply, and the connection is replaced.
    bool followed = false;
    proxy.withhold_replies();
    const Answers answers = ask_all(stop.get_token(), 1, [&] {
      EXPECT_TRUE(eventually([&] { return server.commands().size() > before; }));
      followed = eventually([&] { return server.commands().size() == before + crowd; }, 200ms) &&
                 server.commands().back().at(7) != tokens[0];
      stop.request_stop();
      std::this_thread::sleep_for(30ms);  // usually enough to see it
      proxy.heal();
    });
    EXPECT_GE(granted(answers), crowd - 1);
    EXPECT_FALSE(std::holds_alternative<Error>(answers[0]) && asked(tokens[0]) > of_first) << "it was executed";
    if (!followed) continue;
    (void)introduced();
    EXPECT_EQ(proxy.connections(), connections) << "all answers came, and the connection is used again";
  }
}

TEST_F(QuestionsOnOneConnection, DoNotBreakWhenTheOneThatSendsThemIsStopped) {
  for (int i = 0; i < 50; ++i) {
    std::stop_source stop;
    const Answers answers = ask_all(stop.get_token(), 1, [&] { stop.request_stop(); });
    ASSERT_GE(granted(answers), crowd - 1);
  }
}

// Some servers drop the commands of a closed connection.
TEST_F(QuestionsOnOneConnection, LeaveItOpenWhenAllHaveGivenUp) {
  (void)introduced();
  proxy.withhold_replies();
  std::stop_source stop;
  const std::size_t before = server.commands().size();
  const Answers answers = ask_all(stop.get_token(), crowd, [&] {
    EXPECT_TRUE(eventually([&] { return server.commands().size() > before; }));
    stop.request_stop();
  });
  EXPECT_EQ(granted(answers), 0U);
  EXPECT_EQ(granted(ask_all()), crowd);
  EXPECT_EQ(proxy.connections(), 2U);
  EXPECT_TRUE(proxy.stats(0).open);
}

// Behind each byte of the answers, and behind many of the requests.
TEST_F(QuestionsOnOneConnection, AreGrantedOrInDoubtWhereverItBreaks) {
  const std::size_t answer_size = grant("1").size();
  const std::uint64_t before = introduced().up;
  ASSERT_EQ(granted(ask_all()), crowd);
  const std::uint64_t request_size = proxy.newest().up - before;
  const auto granted_with = [&](const Faults& cut) {
    proxy.on_newest(cut);
    const Answers answers = ask_all();
    for (const Acquisition& each : answers) EXPECT_FALSE(std::holds_alternative<Error>(each));
    return granted(answers);
  };
  for (std::uint64_t bytes = 1; bytes <= crowd * answer_size; ++bytes) {
    EXPECT_GE(granted_with({.down = {.cut_after = introduced().down + bytes}}), bytes / answer_size)
        << "of all answers, " << bytes << " bytes came";
  }
  for (std::uint64_t bytes = 1; bytes < request_size; bytes += 41) {
    (void)granted_with({.up = {.cut_after = introduced().up + bytes}});
  }
}

}  // namespace
}  // namespace redlease
