// Tests InDoubtRequests, which tracks the requests that got no reply and that the server may still execute.
#include "redlease/detail/backend/in_doubt_requests.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace redlease::inline v0::detail {
namespace {

class InDoubtRequestsTest : public testing::Test {
 protected:
  static Response reply_on(std::uint64_t connection) {
    return {.delivery = Delivery::replied, .connection = connection, .received_at = Deadline()};
  }

  const Deadline sooner_{std::chrono::seconds(1)}, later_{std::chrono::seconds(2)};
  InDoubtRequests requests_;
};

TEST_F(InDoubtRequestsTest, OnlyAReplyOnTheSameConnectionResolvesARequest) {
  requests_.add(1, sooner_);
  requests_.resolve_by(reply_on(2));
  requests_.resolve_by({.delivery = Delivery::not_executed, .connection = 1});
  requests_.resolve_by({.delivery = Delivery::in_doubt, .connection = 1, .received_at = Deadline()});
  EXPECT_EQ(requests_.refused_after(), sooner_);
  requests_.resolve_by(reply_on(1));
  EXPECT_TRUE(requests_.empty());
}

TEST_F(InDoubtRequestsTest, RequestOnAnEarlierConnectionStaysInDoubt) {
  requests_.add(1, sooner_);
  requests_.add(2, later_);
  EXPECT_EQ(requests_.refused_after(), later_);
  requests_.resolve_by(reply_on(2));
  EXPECT_EQ(requests_.refused_after(), sooner_);
}

TEST_F(InDoubtRequestsTest, NoReplyResolvesAnUnorderedRequest) {
  requests_.add(1, sooner_);
  requests_.add_unordered(later_);
  requests_.resolve_by(reply_on(1));
  EXPECT_EQ(requests_.refused_after(), later_);
}

TEST_F(InDoubtRequestsTest, WithdrawalBehindAReleaseResolvesOnlyAnAcquireOnTheSameConnection) {
  for (const std::uint64_t release_on : {1U, 2U}) {
    requests_.clear();
    requests_.add(1, sooner_);
    requests_.add(release_on, Deadline::min());
    EXPECT_EQ(requests_.connection_for_withdrawal(), release_on);
    requests_.resolve_by(reply_on(release_on));
    EXPECT_EQ(requests_.empty(), release_on == 1);
  }
}

TEST_F(InDoubtRequestsTest, OnlyTheFirstWithdrawalIsTiedToTheConnection) {
  requests_.add(1, sooner_);
  requests_.on_withdrawal_sent();
  EXPECT_EQ(requests_.connection_for_withdrawal(), 0U);
  requests_.restart_withdrawals();
  EXPECT_EQ(requests_.connection_for_withdrawal(), 1U);
}

}  // namespace
}  // namespace redlease::inline v0::detail
