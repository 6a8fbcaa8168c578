#pragma once
// This part of backend_suite.hpp tests releasing a lease that has a min_hold.
#include "fixture.hpp"

namespace redlease {

TYPED_TEST_P(BackendSuite, EarlyReleaseStaysBusyForRestOfMinHold) {
  const FencingToken fence = this->grant("a", this->hour);
  this->expect_released_after("a", this->minute);
  const auto busy = this->busy("b");
  ASSERT_TRUE(busy);
  EXPECT_TRUE(busy->released);
  EXPECT_EQ(busy->holder, this->holder);
  const LeaseInfo info = this->inspect();
  EXPECT_TRUE(info.held);
  EXPECT_TRUE(info.released);
  EXPECT_EQ(info.holders.at(0).holder, this->holder);
  EXPECT_EQ(info.fence, fence);
  EXPECT_TRUE(info.holders.at(0).held_for);
  for (const auto remaining : {info.remaining, busy->remaining}) {
    EXPECT_LE(remaining.value_or(this->hour), this->minute);
    EXPECT_GT(remaining.value_or(Millis{}), this->minute / 2);
  }
}

TYPED_TEST_P(BackendSuite, EarlyReleaseFreesKeyAfterMinHold) {
  const Deadline before = this->env.now();
  const FencingToken fence = this->grant("a", this->hour);
  this->expect_released_after("a", this->past_brief);
  while (this->inspect().held) this->env.advance(Millis{1});
  EXPECT_GE(this->env.now() - before, this->past_brief);
  EXPECT_GT(this->grant("b"), fence);
  EXPECT_FALSE(this->inspect().released);
}

TYPED_TEST_P(BackendSuite, ReleaseAfterMinHoldFreesKeyImmediately) {
  this->grant("a", this->hour);
  this->env.advance(this->past_brief);
  this->expect_released_after("a", this->brief);
  EXPECT_FALSE(this->inspect().held);
  this->grant("b");
  EXPECT_FALSE(this->busy("c")->released);
}

TYPED_TEST_P(BackendSuite, MinHoldCountsFromGrantEvenBeyondTtl) {
  this->grant("a", this->minute);
  this->env.advance(this->brief);
  this->expect_released_after("a", this->hour);
  EXPECT_LE(this->remaining(), this->hour - this->brief + Millis{1});
  EXPECT_GT(this->remaining(), this->hour - this->minute);
}

TYPED_TEST_P(BackendSuite, TokenReleasedEarlyCannotBeReused) {
  this->grant("a", this->hour);
  this->expect_released_after("a", this->minute);
  for (const Millis min_hold : {Millis{}, this->hour}) {
    this->expect_not_held(this->backend.release_after(this->key, "a", min_hold, {}), LossCause::gone);
  }
  this->expect_lost(this->backend.adopt(this->key, "a", this->hour, {}), LossCause::gone);
  EXPECT_TRUE(this->busy("a")) << "a late request for it took it back";
  EXPECT_LE(this->remaining(), this->minute);
  EXPECT_GT(this->remaining(), Millis{});
  this->expect_not_held(this->backend.release_after(this->key, "b", this->minute, {}), LossCause::taken);
}

TYPED_TEST_P(BackendSuite, ReleaseWithoutMinHoldFreesKeyImmediately) {
  this->expect_not_held(this->backend.release_after(this->key, "a", this->minute, {}), LossCause::gone);
  this->grant("a");
  this->expect_released_after("a", Millis{});
  EXPECT_FALSE(this->inspect().held);
}

TYPED_TEST_P(BackendSuite, BreakEndsMinHoldImmediately) {
  this->grant("a");
  this->expect_released_after("a", this->minute);
  EXPECT_TRUE(this->backend.break_lease(this->key, {}).value());
  EXPECT_FALSE(this->inspect().held);
  this->grant("b");
}

}  // namespace redlease
