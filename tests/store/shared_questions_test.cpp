// Questions of waiters that find all connections in use.
#include <thread>

#include "queue/queue_at_server.hpp"
#include "support/in_time.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class QuestionsThatShare : public QueueTest {
 protected:
  static constexpr int crowd = 20;
  static constexpr Millis each_way{50};

  QuestionsThatShare() {
    Faults slow;
    slow.up.delay = slow.down.delay = each_way;
    proxy.on_new(slow);
    hold();
    for (int i = 0; i < crowd; ++i) waiters.push_back(std::make_unique<Waiter>(one, key, std::to_string(i)));
  }

  // All ask at the same time, each with its own limits. Their answers.
  template <class LimitsOf>
  std::vector<WaitSession::Answer> ask_all(LimitsOf limits_of) {
    std::vector<WaitSession::Answer> answers(crowd);
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < crowd; ++i) {
      threads.emplace_back([&, i] { answers[i] = waiters[i]->session().ask(Ask::reserve, lifetime, limits_of(i)); });
    }
    threads.clear();
    return answers;
  }
  static int count_queued(const std::vector<WaitSession::Answer>& answers) {
    int queued = 0;
    for (const WaitSession::Answer& each : answers) queued += std::holds_alternative<WaitSession::Queued>(each);
    return queued;
  }

  FaultProxy proxy{server.url()};
  RedisStore one{parse_endpoint(proxy.url()), 1};
  std::vector<std::unique_ptr<Waiter>> waiters;
};

TEST_F(QuestionsThatShare, TakeUpOneConnectionForOneRoundTrip) {
  const Millis enough = each_way * 2 * 8;  // connecting takes one, the first question one, all others one or two
  const Millis took = best_of_three(enough, [&] {
    const Stopwatch watch;
    EXPECT_EQ(count_queued(ask_all([](std::size_t) { return ample(); })), crowd);
    return watch.elapsed_ms();
  });
  EXPECT_IN_TIME(took, enough);
  EXPECT_EQ(members().size(), crowd);
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_F(QuestionsThatShare, AreAnsweredByAServerThatForgetsItsScripts) {
  for (int i = 0; i < 3; ++i) {
    truth.command({"SCRIPT", "FLUSH"});
    EXPECT_EQ(count_queued(ask_all([](std::size_t) { return ample(); })), crowd);
  }
}

TEST_F(QuestionsThatShare, OnesDeadlineIsNoOthersBusiness) {
  const auto some = [](std::size_t i) { return i % 2 == 0 ? ample() : Limits{deadline_in(each_way), {}}; };
  const std::vector<WaitSession::Answer> answers = ask_all(some);
  for (std::size_t i = 0; i < crowd; ++i) {
    EXPECT_EQ(std::holds_alternative<WaitSession::Queued>(answers[i]), i % 2 == 0) << i << ": " << describe(answers[i]);
  }
  EXPECT_EQ(count_queued(ask_all([](std::size_t) { return ample(); })), crowd) << "whoever gave up asks again";
}

TEST_F(QuestionsThatShare, OnesStopIsNoOthersBusinessAndSeenSoon) {
  const Millis took = best_of_three(50ms, [&] {
    std::stop_source source;
    Deadline asked{};
    std::atomic<std::int64_t> last{0};
    std::jthread stopper([&] {
      std::this_thread::sleep_for(each_way);
      asked = LeaseClock::now();
      source.request_stop();
    });
    std::vector<std::jthread> threads;
    std::atomic<int> queued{0};
    for (std::size_t i = 0; i < crowd; ++i) {
      threads.emplace_back([&, i] {
        const bool stopped = i % 2 == 1;
        const WaitSession::Answer answer = waiters[i]->session().ask(
            Ask::reserve, lifetime, {deadline_in(10s), stopped ? source.get_token() : std::stop_token{}});
        queued += !stopped && std::holds_alternative<WaitSession::Queued>(answer);
        const std::int64_t at = LeaseClock::now().time_since_epoch().count();
        for (std::int64_t latest = last; stopped && at > latest && !last.compare_exchange_weak(latest, at);) {
        }
      });
    }
    threads.clear();
    stopper.join();
    EXPECT_EQ(queued, crowd / 2);
    return std::chrono::duration_cast<Millis>(Deadline(LeaseClock::duration(last)) - asked);
  });
  EXPECT_IN_TIME(took, 50ms);
}

TEST_F(QuestionsThatShare, AreInDoubtWhenTheirConnectionBreaksAndMayBeAskedAgain) {
  std::jthread cutter([&] {
    EXPECT_TRUE(eventually([&] { return members().size() == crowd; }));  // no answer has arrived
    proxy.cut_all();
  });
  const std::vector<WaitSession::Answer> answers = ask_all([](std::size_t) { return ample(); });
  cutter.join();
  for (const WaitSession::Answer& answer : answers) {
    EXPECT_FALSE(std::holds_alternative<Granted>(answer) || std::holds_alternative<Error>(answer)) << describe(answer);
  }
  EXPECT_EQ(count_queued(ask_all([](std::size_t) { return ample(); })), crowd);
  EXPECT_EQ(members().size(), crowd);
}

TEST_F(QuestionsThatShare, OfALeaseThatIsFreeGrantItToOne) {
  release();
  const std::vector<WaitSession::Answer> answers = ask_all([](std::size_t) { return ample(); });
  int granted = 0;
  for (const WaitSession::Answer& each : answers) granted += std::holds_alternative<Granted>(each);
  EXPECT_EQ(granted, 1);
  EXPECT_EQ(count_queued(answers), crowd - 1);
}

TEST_F(QuestionsThatShare, TellAllThatTheServerCannotBeReached) {
  proxy.refuse();
  const Stopwatch watch;
  for (const WaitSession::Answer& answer : ask_all([](std::size_t) { return ample(); })) {
    EXPECT_EQ(only<Error>(answer).code, Errc::connect_failed) << describe(answer);
  }
  EXPECT_IN_TIME(watch.elapsed_ms(), 5s);
}

}  // namespace
}  // namespace redlease
