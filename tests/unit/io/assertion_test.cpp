// Tests that the library's internal assertions abort on a mistake and report its location. That they accept correct
// code is shown by all the other tests.
#include "redlease/detail/base/assertion.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <mutex>
#include <string>
#include <thread>

#include "redlease/detail/base/fifo.hpp"
#include "redlease/detail/io/loop.hpp"

namespace redlease::inline v0::detail {
namespace {

class AssertionDeathTest : public testing::Test {
 protected:
  void SetUp() override {
    if (!assertions_enabled) GTEST_SKIP() << "This build has no assertions. REDLEASE_ASSERTIONS=ON turns them on";
  }

  static std::string failure_at(int line, const char* condition) {
    return fmt::format("assertion_test.cpp:{}: redlease assertion failed: {}", line, condition);
  }

  Loop outer_{"outer"}, inner_{"inner"};
};

TEST(Assertion, ConditionIsEvaluatedOnlyIfAssertionsAreOn) {
  int evaluations = 0;
  const auto condition = [&] { return ++evaluations > 0; };
  REDLEASE_ASSERT(condition());
  EXPECT_EQ(evaluations, assertions_enabled ? 1 : 0);
}

TEST_F(AssertionDeathTest, FailureNamesConditionFileAndLine) {
  const std::size_t votes = std::string("abc").size();
  EXPECT_DEATH(REDLEASE_ASSERT(votes < 3), failure_at(__LINE__, "votes < 3"));
}

TEST_F(AssertionDeathTest, LoopMustBeLockedByThisThread) {
  EXPECT_DEATH(outer_.assert_locked(), failure_at(__LINE__, "this thread holds the loop's lock"));
  const std::scoped_lock lock(outer_);
  outer_.assert_locked();
  EXPECT_DEATH(inner_.assert_locked(), "this thread holds the loop's lock");
  EXPECT_DEATH(std::jthread([this] { outer_.assert_locked(); }).join(), "this thread holds the loop's lock");
}

TEST_F(AssertionDeathTest, StoppedLoopNeedsNoLock) {
  outer_.stop();
  outer_.assert_locked();
}

TEST_F(AssertionDeathTest, ProgramsCodeNeedsAllLoopsUnlocked) {
  Loop::assert_none_locked();
  const std::scoped_lock lock(outer_);
  EXPECT_DEATH(Loop::assert_none_locked(), failure_at(__LINE__, "this thread holds no loop's lock"));
}

TEST_F(AssertionDeathTest, LocksNestOnlyInTheAllowedOrder) {
  inner_.allow_lock_inside(outer_);
  {
    const std::scoped_lock outer_lock(outer_);
    EXPECT_DEATH(outer_.lock(), "assertion failed") << "the same lock again";
    const std::scoped_lock inner_lock(inner_);
  }
  const std::scoped_lock inner_lock(inner_);
  EXPECT_DEATH(outer_.lock(), "assertion failed");
}

TEST_F(AssertionDeathTest, EmptyFifoHasNoFront) {
  Fifo<int> fifo;
  EXPECT_DEATH(fifo.pop_front(), "fifo.hpp.*!empty");
  EXPECT_DEATH((void)fifo.front(), "fifo.hpp.*!empty");
}

}  // namespace
}  // namespace redlease::inline v0::detail
