// Tests check_history(), on which the safety tests rely. For each of its rules, it must reject a history that breaks
// the rule.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "framework/safety/aof_history.hpp"

namespace redlease::inline v0 {
namespace {

const std::vector<AofCommand> fence_5{{"MULTI"}, {"SET", "k:{k}lease:meta", "v1 5 a 1 host:1 ", "PXAT", "9000"}};
const AofCommand grant_a{"SET", "k", "a", "PXAT", "1000"};
const AofCommand grant_b{"SET", "k", "b", "PXAT", "2000"};

void expect_violation(const std::vector<AofCommand>& commands, const std::string& what) {
  const auto violations = check_history(commands, "k", "r").violations;
  ASSERT_EQ(violations.size(), 1U) << "expected: " << what;
  EXPECT_NE(violations[0].find(what), std::string::npos) << violations[0];
}

TEST(AofHistoryChecker, CheckerAcceptsAndCountsValidHistory) {
  const History history = check_history({{"SELECT", "0"},
                                         {"MULTI"},
                                         {"SET", "k:{k}lease:meta", "v1 5 a 1 host:1 ", "PXAT", "9000"},
                                         grant_a,
                                         {"EXEC"},
                                         {"HSET", "r", "fence", "5", "value", "a"},
                                         {"PEXPIREAT", "k", "1500"},
                                         {"DEL", "k"},
                                         grant_b},
                                        "k", "r");
  EXPECT_EQ(history.violations, std::vector<std::string>{});
  EXPECT_EQ(history.grants, 2U);
  EXPECT_EQ(history.ours, 1U);
  EXPECT_EQ(history.renewals, 1U);
  EXPECT_EQ(history.removals, 1U);
  EXPECT_EQ(history.writes, 1U);
}

TEST(AofHistoryChecker, AfterAFlushTheLeaseIsFree) {
  EXPECT_EQ(check_history({grant_a, {"FLUSHALL"}, grant_b}, "k").violations, std::vector<std::string>{});
  expect_violation({grant_a, {"FLUSHALL"}, grant_b, grant_a}, "granted to a while b held it");
}

TEST(AofHistoryChecker, CheckerDetectsGrantOfHeldLease) {
  expect_violation({grant_a, grant_b}, "granted to b while a held it");
}

TEST(AofHistoryChecker, CheckerAcceptsHandOverOnlyToFirstWaiter) {
  const std::string queue = "k:{k}lease:queue";
  const std::vector<AofCommand> waiting{grant_a,
                                        {"ZADD", queue, "NX", "7", "v1 b 30 9 0 - host:1 "},
                                        {"ZADD", queue, "NX", "8", "v1 c 30 9 0 - host:1 "},
                                        {"MULTI"},
                                        {"ZPOPMIN", queue}};
  auto right = waiting;
  right.push_back(grant_b);
  const History history = check_history(right, "k", "r");
  EXPECT_EQ(history.violations, std::vector<std::string>{});
  EXPECT_EQ(history.handed_over, 1U);
  auto wrong = waiting;
  wrong.push_back({"SET", "k", "c", "PXAT", "2000"});
  expect_violation(wrong, "granted to c while a held it");
  wrong = waiting;
  wrong.insert(wrong.end(), {{"EXEC"}, grant_b});
  expect_violation(wrong, "granted to b while a held it");
  expect_violation({{"ZPOPMIN", queue}}, "an empty queue");
}

TEST(AofHistoryChecker, CheckerDetectsLeaseWithoutExpiry) {
  expect_violation({{"SET", "k", "a"}}, "without an expiry");
  expect_violation({grant_a, {"PERSIST", "k"}}, "changed by PERSIST");
}

TEST(AofHistoryChecker, CheckerDetectsRenewalThatRevivesOrShortens) {
  expect_violation({{"PEXPIREAT", "k", "1000"}}, "revived");
  expect_violation({grant_a, {"PEXPIREAT", "k", "999"}}, "shortened it by 1 ms");
  expect_violation({grant_a, {"PEXPIREAT", "k", "999"}, {"DEL", "k"}}, "shortened it by 1 ms");
}

TEST(AofHistoryChecker, CheckerAcceptsEarlyReleaseButNoLaterRenewal) {
  auto history = fence_5;
  const AofCommand mark{"SET", "k:{k}lease:meta", "v1 5 a 1-host:1 ", "KEEPTTL"};
  history.insert(history.end(), {grant_a, {"PEXPIREAT", "k", "700"}, mark});
  EXPECT_EQ(check_history(history, "k", "r").violations, std::vector<std::string>{});
  EXPECT_EQ(check_history(history, "k", "r").released, 1U);
  history.push_back({"PEXPIREAT", "k", "1000"});
  expect_violation(history, "was renewed");
  history = fence_5;
  history.insert(history.end(), {grant_a, {"SET", "k:{k}lease:meta", "v1 5 b 1-host:1 ", "KEEPTTL"}});
  expect_violation(history, "which did not hold it");
}

TEST(AofHistoryChecker, CheckerDetectsNonIncreasingOrMismatchedFence) {
  auto history = fence_5;
  history.insert(history.end(), {grant_a, {"DEL", "k"}});
  history.push_back({"SET", "k:{k}lease:meta", "v1 5 b 1 host:1 ", "PXAT", "9000"});
  expect_violation(history, "fence 5 does not grow");
  history = fence_5;
  history.push_back(grant_b);
  expect_violation(history, "the fence of a came with the token b");
}

TEST(AofHistoryChecker, CheckerDetectsStaleWriteAndSharedFence) {
  const AofCommand write{"HSET", "r", "fence", "5", "value", "a"};
  expect_violation({write, {"HSET", "r", "fence", "4", "value", "b"}}, "fence 4 after 5");
  expect_violation({write, {"HSET", "r", "fence", "5", "value", "b"}}, "two tokens");
}

}  // namespace
}  // namespace redlease::inline v0
