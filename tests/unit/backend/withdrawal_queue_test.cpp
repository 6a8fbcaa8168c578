// Tests when WithdrawalQueue sends, repeats and gives up withdrawals, which remove unwanted owner tokens from a server.
#include "redlease/detail/backend/withdrawal_queue.hpp"

#include <map>
#include <string>
#include <vector>

#include "framework/fixtures/fake_system.hpp"

namespace redlease::inline v0 {
namespace {

InDoubtRequests in_doubt_until(Deadline refused_after) {
  InDoubtRequests requests;
  requests.add_unordered(refused_after);
  return requests;
}

class WithdrawalQueueTest : public SimulatedLoop, WithdrawalQueue::Handler {
 protected:
  void add(const std::string& token, InDoubtRequests in_doubt_requests = {}, Millis ttl = 1h) {
    locked([&] { queue.add({"key", token, 1s, std::move(in_doubt_requests), system_.time + ttl}); });
  }
  void add_many(int count) {
    for (int i = 0; i < count; ++i) add(std::to_string(i));
  }

  ReleaseOutcome outcome{ReleaseOutcome::released};
  std::vector<std::string> sent;
  std::map<std::string, std::error_code> ended;
  WithdrawalQueue queue{loop_, *this};

 private:
  Task<Released> withdraw(PendingWithdrawal& withdrawal, const Cancellation&) override {
    sent.push_back(withdrawal.token);
    co_await loop_.sleep_until(system_.time + 10ms);
    co_return Released{outcome};
  }
  void on_end(const PendingWithdrawal& withdrawal, const Error& why_not) noexcept override {
    ended[withdrawal.token] = why_not.code;
  }
};

TEST_F(WithdrawalQueueTest, WithdrawalCostsOneRequestAndFewAreInFlight) {
  add_many(1'000);
  EXPECT_EQ(sent.size(), WithdrawalQueue::max_in_flight);
  advance(1s);
  EXPECT_EQ(sent.size(), 1'000U);
  EXPECT_EQ(ended.size(), 1'000U);
  EXPECT_TRUE(queue.empty());
}

TEST_F(WithdrawalQueueTest, WithdrawalFollowsItsRequestsAtOnce) {
  add_many(100);
  InDoubtRequests on_a_connection;
  on_a_connection.add(/*connection=*/1, Deadline::min());
  add("in doubt", on_a_connection);
  EXPECT_EQ(sent.back(), "in doubt");
}

TEST_F(WithdrawalQueueTest, RetriesGoOneAtATimeUntilOneSucceeds) {
  outcome = ReleaseOutcome::unavailable;
  add_many(1'000);
  advance(1s);
  sent.clear();
  advance(10s);
  EXPECT_GE(sent.size(), 7U);
  EXPECT_LE(sent.size(), 12U);
  add("new");
  EXPECT_EQ(std::ranges::count(sent, "new"), 1) << "a first try does not wait for the backoff";
  advance(20ms);
  outcome = ReleaseOutcome::not_held;
  advance(2s);
  EXPECT_EQ(ended.size(), 1'001U);
}

TEST_F(WithdrawalQueueTest, WithdrawalThatMayHaveOvertakenIsRepeatedOnce) {
  add("token", in_doubt_until(system_.time + 3s));
  advance(2'990ms);
  EXPECT_EQ(sent.size(), 1U);
  EXPECT_TRUE(ended.empty());
  advance(1s);
  EXPECT_EQ(sent.size(), 2U);
  EXPECT_TRUE(queue.empty());
}

TEST_F(WithdrawalQueueTest, OnlyFindingTheLeaseIsFinalIfTheServerRefusesNothing) {
  outcome = ReleaseOutcome::not_held;
  add("token", in_doubt_until(Deadline::max()));
  advance(1min);
  EXPECT_GE(sent.size(), 10U);
  EXPECT_LE(sent.size(), 20U);
  outcome = ReleaseOutcome::released;
  advance(7s);
  EXPECT_EQ(ended.at("token"), std::error_code());
}

TEST_F(WithdrawalQueueTest, WithdrawalIsGivenUpOnlyAfterItsTtl) {
  outcome = ReleaseOutcome::unknown;
  add("token", {}, 20s);
  advance(19'900ms);
  EXPECT_TRUE(ended.empty());
  advance(200ms);
  EXPECT_EQ(ended.at("token"), Errc::timed_out);
}

TEST_F(WithdrawalQueueTest, FullQueueGivesUpNewWithdrawalsAndReportsThem) {
  locked([&] {
    for (std::size_t i = 0; i < WithdrawalQueue::max_in_flight + WithdrawalQueue::max_size; ++i) {
      queue.add({"key", "fits", 1s, {}, system_.time + 1h});
    }
  });
  add("too many");
  EXPECT_EQ(ended["too many"], Errc::overloaded);
  EXPECT_FALSE(ended.contains("fits"));
}

TEST_F(WithdrawalQueueTest, HurryMakesAllDueAndTheFirstReplyFinal) {
  add("token", in_doubt_until(system_.time + 1min));
  advance(1s);
  locked([&] { queue.hurry(); });
  advance(20ms);
  EXPECT_EQ(sent.size(), 2U);
  EXPECT_TRUE(queue.empty());
}

}  // namespace
}  // namespace redlease::inline v0
