// Tests fenced_get() with a fencing token. Such a read shuts out earlier holders, so together with fenced_set() it
// makes a safe read-modify-write.
#include "framework/fixtures/each_backend.hpp"

namespace redlease::each_backend {
namespace {

using FencedRead = EachBackend;
INSTANTIATE_TEST_SUITE_P(, FencedRead, backends_with_queue, backend_name);

constexpr FencingToken former{7}, present{8};

TEST_P(FencedRead, FormerHolderCannotWriteAfterTheRead) {
  ASSERT_TRUE(fenced_set(other, "balance", "100", former).has_value());
  EXPECT_EQ(fenced_get(client, "balance", present).value(), "100");
  EXPECT_EQ(fenced_set(other, "balance", "90", former).error().code, Errc::lost);
  EXPECT_EQ(fenced_get(client, "balance", present).value(), "100");
  EXPECT_TRUE(fenced_set(client, "balance", "95", present).has_value());
  EXPECT_EQ(fenced_get(other, "balance").value(), "95");
}

TEST_P(FencedRead, FenceIsStoredEvenIfThereIsNoValueYet) {
  EXPECT_EQ(fenced_get(client, "balance", present).value(), std::nullopt);
  EXPECT_EQ(fenced_set(other, "balance", "90", former).error().code, Errc::lost);
  EXPECT_EQ(fenced_get(other, "balance").value(), std::nullopt);
}

TEST_P(FencedRead, StaleFenceIsAnErrorAndLowersNothing) {
  ASSERT_TRUE(fenced_set(client, "balance", "100", present).has_value());
  const Error error = fenced_get(other, "balance", former).error();
  EXPECT_EQ(error.code, Errc::lost);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "\"balance\"", error.detail);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "fence 8", error.detail);
  EXPECT_EQ(fenced_set(other, "balance", "90", former).error().code, Errc::lost);
}

TEST_P(FencedRead, ValueThatCouldNotBeReadIsNotWritten) {
  const std::string large((15U << 20) + 1, 'x');
  EXPECT_THROW((void)fenced_set(client, "balance", large, present), std::invalid_argument);
}

TEST_P(FencedRead, OtherKeysAndImpossibleFencesAreRefused) {
  const SharedLeaseGuard reader{client, "job"};
  EXPECT_EQ(fenced_get(client, "job", present).error().code, Errc::not_a_lease);
  EXPECT_THROW((void)fenced_get(client, "balance", FencingToken{1ULL << 53}), std::invalid_argument);
}

}  // namespace
}  // namespace redlease::each_backend
