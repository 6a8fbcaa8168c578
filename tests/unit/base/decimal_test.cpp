// Tests parsing the scores of sorted sets, which servers print in various notations.
#include "redlease/detail/resp/decimal.hpp"

#include <gtest/gtest.h>

namespace redlease::inline v0::detail {

TEST(Score, ScoreIsParsedExactlyInEveryNotationAndClamped) {
  for (const char* text : {"1760000000000001", "1.760000000000001e+15", "1760000000000001.5", "17600000000000010e-1"})
    EXPECT_EQ(score_to_number(text), 1'760'000'000'000'001) << text;
  EXPECT_EQ(score_to_number("1.76e15"), 1'760'000'000'000'000);
  for (const char* text : {"", "nan", "-inf", "-3", "0.9", "5e-7", "e", "0e999999999999"})
    EXPECT_EQ(score_to_number(text), 0) << text;
  for (const char* text : {"inf", "1e+300", "99999999999999999999999"})
    EXPECT_EQ(score_to_number(text), largest_number) << text;
}

}  // namespace redlease::inline v0::detail
