// Tests when a Client's early renewals may cause TLS handshakes.
#include "redlease/detail/plan/connect_turns.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "start_time.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using testing_support::start;

// Lets a renewal fail four times a second, and returns after how many ms each turn is first used.
std::vector<Millis::rep> turns_in_outage(ConnectTurns& turns, Deadline from, Millis length, Millis random_delay) {
  std::vector<Millis::rep> firsts;
  bool was_turn = false;
  for (Millis passed{0}; passed < length; passed += 250ms) {
    const bool is_turn = turns.is_turn(from + passed);
    if (is_turn && !was_turn) firsts.push_back(passed.count());
    was_turn = is_turn;
    turns.on_failure(from + passed, random_delay);
  }
  return firsts;
}

TEST(ConnectTurns, FirstTurnComesAtTheRandomTimeAndOthersOnceInEachPeriod) {
  ConnectTurns early, late;
  EXPECT_EQ(turns_in_outage(early, start, 8s, 100ms), std::vector<Millis::rep>({250, 2'750, 5'250, 7'750}));
  EXPECT_EQ(turns_in_outage(late, start, 8s, 2'400ms), std::vector<Millis::rep>({2'500, 5'000, 7'500}));
}

TEST(ConnectTurns, NextOutageHasANewRandomTime) {
  ConnectTurns turns;
  ASSERT_EQ(turns_in_outage(turns, start, 1s, 100ms).size(), 1U);
  EXPECT_FALSE(turns.is_turn(start + 1min));
  EXPECT_EQ(turns_in_outage(turns, start + 1min, 2s, 1'500ms), std::vector<Millis::rep>({1'500}));
}

}  // namespace
}  // namespace redlease
