// Tests CredentialSchedule, which decides when to call the credentials provider again.
#include "redlease/detail/resp/credential_schedule.hpp"

#include <gtest/gtest.h>

namespace redlease::credential_schedule_tests {

using detail::CredentialSchedule;

Deadline second(int count) { return Deadline(std::chrono::seconds(count)); }

TEST(CredentialSchedule, CredentialsRefreshAtTwoThirdsFromCallStart) {
  CredentialSchedule schedule;
  schedule.on_call(second(0));
  schedule.on_credentials(second(0), second(5), Millis(900'000), false);
  EXPECT_EQ(schedule.next_call(false), second(600));
  EXPECT_FALSE(schedule.expired(second(899)));
  EXPECT_TRUE(schedule.expired(second(900)));
  for (int failures = 0; failures < 100; ++failures) {
    schedule.on_call(second(600));
    schedule.on_failure(second(600));
  }
  EXPECT_EQ(schedule.next_call(false), second(630));
  EXPECT_EQ(schedule.next_call(true), second(601));
}

TEST(CredentialSchedule, HungProviderCallsAreReplacedUpToALimit) {
  CredentialSchedule schedule;
  for (const int start : {0, 10, 20}) {
    schedule.on_call(second(start));
    EXPECT_EQ(schedule.next_call(true), second(start + 10));
  }
  schedule.on_call(second(30));
  EXPECT_EQ(schedule.next_call(true), Deadline::max());
  schedule.on_failure(second(40));
  EXPECT_LE(schedule.next_call(true), second(41));
}

}  // namespace redlease::credential_schedule_tests
