// Tests how the tool compares two successive inspections of a lease to find what has changed between them.
#include "cli/leases/changes.hpp"

#include <gtest/gtest.h>

#include <string>

#include "lease_infos.hpp"

namespace redlease::cli {
namespace {

LeaseInfo held(const std::string& holder, std::uint64_t fence, Millis remaining) {
  return held_by(holder, fence, Millis(5), remaining);
}

std::string summarize(const LeaseInfo* before, const LeaseInfo& now, Millis elapsed = Millis(1'000)) {
  std::string out;
  for (const Change& change : changes(before, now, elapsed)) {
    out += std::string(name_of(change.kind)) + " " + change.holder.holder;
    if (change.before) out += " from " + change.before->holder;
    out += "; ";
  }
  return out;
}

const LeaseInfo free_key{};

TEST(Changes, InitialLeaseIsHeldAndLaterLeaseIsAcquired) {
  const auto a = held("a:1", 7, Millis(30'000));
  EXPECT_EQ(summarize(nullptr, a), "held a:1; ");
  EXPECT_EQ(summarize(&free_key, a), "acquired a:1; ");
  EXPECT_EQ(summarize(nullptr, free_key), "");
  EXPECT_EQ(summarize(&free_key, free_key), "");
}

TEST(Changes, RenewalIsNotAChange) {
  const auto before = held("a:1", 7, Millis(10)), now = held("a:1", 7, Millis(30'000));
  EXPECT_EQ(summarize(&before, now), "");
}

TEST(Changes, EarlyEndIsReleaseOtherwiseExpiry) {
  const auto a = held("a:1", 7, Millis(1'001));
  EXPECT_EQ(summarize(&a, free_key), "released a:1; ");
  EXPECT_EQ(summarize(&a, free_key, Millis(1'001)), "expired a:1; ");
}

TEST(Changes, MinHoldCountsAsReleaseNotExpiry) {
  const auto a = held("a:1", 7, Millis(30'000)), b = held("b:2", 8, Millis(30'000));
  auto released = a;
  released.released = true;
  EXPECT_EQ(summarize(&a, released), "released a:1; ");
  EXPECT_EQ(summarize(&released, released), "");
  EXPECT_EQ(summarize(&released, free_key, Millis(30'000)), "");
  EXPECT_EQ(summarize(&released, b), "acquired b:2; ");
  EXPECT_EQ(summarize(&free_key, released), "released a:1; ") << "a short job came between two looks";
  EXPECT_EQ(summarize(nullptr, released), "");
}

TEST(Changes, NewGrantIsHandOverUnlessPreviousExpired) {
  const auto a = held("a:1", 7, Millis(1'001)), b = held("b:2", 8, Millis(30'000)), again = held("a:1", 9, Millis(5));
  EXPECT_EQ(summarize(&a, b), "handed_over b:2 from a:1; ");
  EXPECT_EQ(summarize(&a, again), "handed_over a:1 from a:1; ");
  EXPECT_EQ(summarize(&a, b, Millis(2'000)), "expired a:1; acquired b:2; ");
}

TEST(Changes, ForeignHolderCountsAsOneWhilePresent) {
  LeaseInfo foreign = held_by_other_library(Millis(30'000));
  EXPECT_EQ(summarize(&foreign, foreign), "");
  const auto a = held("a:1", 7, Millis(30'000));
  EXPECT_EQ(summarize(&a, foreign), "handed_over  from a:1; ");
  foreign = held_by_other_library(std::nullopt);
  EXPECT_EQ(summarize(&foreign, free_key, Millis(100'000'000)), "released ; ");
}

TEST(Changes, EachShareBeginsAndEndsOnItsOwn) {
  const auto a = held("a:1", 7, Millis(30'000)), b = held("b:2", 8, Millis(10)), c = held("c:3", 9, Millis(30'000));
  const auto both = held_by_readers({a, b});
  EXPECT_EQ(summarize(nullptr, both), "held a:1; held b:2; ");
  EXPECT_EQ(summarize(&both, both), "");
  EXPECT_EQ(summarize(&both, held_by_readers({a, c})), "expired b:2; acquired c:3; ");
  EXPECT_EQ(summarize(&both, c, Millis(1)), "released a:1; released b:2; acquired c:3; ");
}

TEST(Changes, WaiterCountChangeIsReported) {
  auto a = held("a:1", 7, Millis(30'000)), more = a;
  more.waiters = 2;
  EXPECT_EQ(summarize(&a, more), "waiting a:1; ");
  EXPECT_EQ(summarize(&more, a), "waiting a:1; ");
  EXPECT_EQ(summarize(nullptr, more), "held a:1; waiting a:1; ");
}

}  // namespace
}  // namespace redlease::cli
