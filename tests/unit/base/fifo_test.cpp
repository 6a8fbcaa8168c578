// Tests Fifo by comparing it with std::deque over a sequence of random operations.
#include "redlease/detail/base/fifo.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <random>
#include <type_traits>
#include <vector>

namespace redlease::inline v0 {
using namespace detail;
namespace {

static_assert(std::is_nothrow_default_constructible_v<Fifo<int>> && std::is_nothrow_move_constructible_v<Fifo<int>> &&
              std::is_nothrow_move_assignable_v<Fifo<int>>);

TEST(Fifo, FifoBehavesLikeDeque) {
  std::mt19937 random;  // The default seed makes the test repeatable.
  Fifo<int> fifo;
  std::deque<int> expected;
  for (int i = 0; i < 20'000; ++i) {
    const auto dice = random() % 100;
    if (dice < 50) {
      fifo.push_back(i);
      expected.push_back(i);
    } else if (!expected.empty()) {
      fifo.pop_front();
      expected.pop_front();
    }
    ASSERT_EQ(fifo.size(), expected.size());
    ASSERT_EQ(fifo.empty(), expected.empty());
    ASSERT_TRUE(expected.empty() || fifo.front() == expected.front());
    const auto all = fifo.all();
    ASSERT_EQ(std::vector<int>(all.begin(), all.end()), std::vector<int>(expected.begin(), expected.end()));
  }
}

}  // namespace
}  // namespace redlease::inline v0
