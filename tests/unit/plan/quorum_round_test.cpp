// Tests AcquireRound and Ballot, which count the replies of a quorum's servers. The first tests compare AcquireRound
// with an independent model, for many combinations and orders of replies.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "framework/dice.hpp"
#include "redlease/detail/plan/quorum_round.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;
using Outcome = AcquireRound::Outcome;
using Vote = Ballot::Vote;

constexpr Deadline begun = Deadline{} + 1h;
constexpr std::uint64_t low = 10, high = 12, alice = 1, bob = 2;

// First is a server's reply to the acquire request. Second is its reply to the request to raise its fence.
enum class First : std::uint8_t { grants_low, grants_high, busy_alice, busy_bob, unknown, unavailable, silent };
enum class Second : std::uint8_t { raised, lost, unknown, silent };
constexpr std::size_t firsts = 7, seconds = 4;

// What the model knows about one server. It is tracked independently of the AcquireRound under test.
struct ServerModel {
  enum class Is : std::uint8_t { open, ours, anothers, untouched, in_doubt } is{};
  std::uint64_t granted{}, stored{}, holder{};
};

// Delivers replies one by one both to an AcquireRound and to a model of it, and checks that the two agree.
struct ModelledRound {
  explicit ModelledRound(std::size_t count) : nodes(count), round(count, begun) {}

  std::size_t count(ServerModel::Is is) const {
    return static_cast<std::size_t>(std::count_if(
        all.begin(), all.end(), [&](const ServerModel& one) { return &one < all.data() + nodes && one.is == is; }));
  }
  std::uint64_t highest() const {
    std::uint64_t largest = highest_sent;
    for (const ServerModel& one : all)
      largest = one.is == ServerModel::Is::ours ? std::max(largest, one.stored) : largest;
    return largest;
  }

  // Returns the fence with which the model considers the lease acquired, or 0 if there is none. A majority of the
  // servers must store that fence, and must have granted the lease with no higher one. Also, no server may have been
  // asked to store a higher fence.
  std::uint64_t common_fence() const {
    for (std::uint64_t fence = high; fence >= std::max(low, highest_sent); --fence) {
      std::size_t agree = 0;
      for (const ServerModel& one : all) {
        agree += one.is == ServerModel::Is::ours && one.granted <= fence && one.stored >= fence ? 1 : 0;
      }
      if (2 * agree > nodes) return fence;
    }
    return 0;
  }
  Outcome expected() const {
    if (common_fence() != 0) return Outcome::acquired;
    if (2 * (nodes - count(ServerModel::Is::anothers) - count(ServerModel::Is::untouched)) > nodes)
      return Outcome::unknown;
    if (2 * (nodes - count(ServerModel::Is::untouched)) < nodes) return Outcome::unavailable;
    return is_held_with(0) ? Outcome::busy : Outcome::contested;
  }
  // Returns whether another client would hold the lease at a majority if it had `further` more servers.
  bool is_held_with(std::size_t further) const {
    const auto has = [&](std::uint64_t who) {
      const auto servers =
          std::count_if(all.begin(), all.end(), [&](const ServerModel& one) { return one.holder == who; });
      return 2 * (static_cast<std::size_t>(servers) + further) > nodes;
    };
    return has(alice) || has(bob);
  }
  bool knows_whether_held() const { return is_held_with(0) == is_held_with(count(ServerModel::Is::open)); }
  bool hopeless() const { return 2 * (count(ServerModel::Is::ours) + count(ServerModel::Is::open)) < nodes; }

  void first(std::size_t node, First what) {
    asked[node] = true;
    ServerModel& one = all[node];
    switch (what) {
      case First::grants_low:
      case First::grants_high:
        one.is = ServerModel::Is::ours;
        one.granted = one.stored = what == First::grants_low ? low : high;
        return round.on_granted(node, FencingToken{one.granted}, begun);
      case First::busy_alice:
      case First::busy_bob:
        one.is = ServerModel::Is::anothers;
        one.holder = what == First::busy_alice ? alice : bob;
        return round.on_busy(node, one.holder, begun);
      case First::unknown:
      case First::unavailable:
        one.is = what == First::unknown ? ServerModel::Is::in_doubt : ServerModel::Is::untouched;
        return round.on_failure(node, what == First::unknown, begun);
      case First::silent: return;
    }
  }
  void second(std::size_t node, Second what) {
    ServerModel& one = all[node];
    const std::uint64_t to = std::exchange(raising[node], 0);
    if (what == Second::raised) {
      one.stored = to;
      return round.on_raised(node, FencingToken{to});
    }
    silent[node] = what == Second::silent;
    if (silent[node]) return;
    one.is = what == Second::unknown ? ServerModel::Is::in_doubt : ServerModel::Is::untouched;
    round.on_failure(node, what == Second::unknown, begun);
  }

  // Checks that the round asks the right servers to raise their fences. Returns whether the round is decided.
  bool proceed() {
    for (std::size_t i = 0; i < nodes; ++i) {
      if (!asked[i] || raising[i] != 0 || silent[i]) continue;
      const std::uint64_t target = common_fence() != 0 ? common_fence() : highest();
      const bool granted = all[i].is == ServerModel::Is::ours && 2 * count(ServerModel::Is::ours) > nodes;
      raising[i] = granted && all[i].stored < target ? target : 0;
      highest_sent = std::max(highest_sent, raising[i]);
      const auto fence = round.raise(i);
      EXPECT_EQ(fence ? static_cast<std::uint64_t>(*fence) : 0, raising[i]);
    }
    EXPECT_EQ(round.decided(begun), common_fence() != 0 || (hopeless() && knows_whether_held()));
    return round.decided(begun);
  }
  void check() const {
    ASSERT_EQ(round.outcome(), expected());
    if (round.outcome() == Outcome::acquired) {
      ASSERT_EQ(static_cast<std::uint64_t>(round.fence()), common_fence());
    }
    for (std::size_t i = 0; i < nodes; ++i) {
      const bool nothing_there = all[i].is == ServerModel::Is::anothers || all[i].is == ServerModel::Is::untouched;
      ASSERT_EQ(round.may_have_granted(i), !nothing_there);
    }
  }

  std::size_t nodes;
  AcquireRound round;
  std::array<ServerModel, 5> all{};
  std::array<bool, 5> asked{}, silent{};
  std::array<std::uint64_t, 5> raising{};
  std::uint64_t highest_sent{0};
};

using Plan = std::array<First, 5>;

// Recursively tries every reply that may arrive next, and counts the final outcomes in `ends`.
void explore_replies(ModelledRound model, const Plan& plan, std::array<std::uint64_t, 8>& ends) {
  const bool over = model.proceed();
  model.check();
  if (over || testing::Test::HasFailure()) {
    ++ends[static_cast<std::size_t>(model.round.outcome())];
    return;
  }
  bool more = false;
  for (std::size_t i = 0; i < model.nodes; ++i) {
    if (!model.asked[i]) {
      ModelledRound next = model;
      next.first(i, plan[i]);
      explore_replies(next, plan, ends);
      more = true;
    }
    // Second::silent is left out, because a silent server changes nothing in the round, whose state was checked above.
    for (std::size_t what = 0; model.raising[i] != 0 && what < seconds - 1; ++what) {
      ModelledRound next = model;
      next.second(i, static_cast<Second>(what));
      explore_replies(next, plan, ends);
      more = true;
    }
  }
  if (!more) ++ends[static_cast<std::size_t>(model.round.outcome())];
}

TEST(QuorumRound, RoundMatchesSpecForAllRepliesOfThreeServersInAnyOrder) {
  std::array<std::uint64_t, 8> ends{};
  for (std::size_t number = 0; number < firsts * firsts * firsts; ++number) {
    const Plan plan{static_cast<First>(number % firsts), static_cast<First>(number / firsts % firsts),
                    static_cast<First>(number / firsts / firsts)};
    explore_replies(ModelledRound(3), plan, ends);
    ASSERT_FALSE(HasFailure()) << "answers " << number;
  }
  for (const Outcome each :
       {Outcome::acquired, Outcome::busy, Outcome::contested, Outcome::unknown, Outcome::unavailable}) {
    EXPECT_GT(ends[static_cast<std::size_t>(each)], 100U) << static_cast<int>(each);
  }
}

TEST(QuorumRound, RoundMatchesSpecForManyRepliesOfFiveServers) {
  std::array<std::uint64_t, 8> ends{};
  Dice dice(5);
  for (int game = 0; game < 50'000; ++game) {
    ModelledRound model(5);
    Plan plan{};
    // Most replies are grants, so that many rounds get a majority and have to raise fences.
    for (First& each : plan) each = static_cast<First>(dice.chance(60) ? dice.one_of(2) : dice.one_of(firsts));
    while (!model.proceed()) {
      std::array<std::size_t, 10> next{};
      std::size_t count = 0;
      for (std::size_t i = 0; i < 5; ++i) {
        if (!model.asked[i]) next[count++] = i;
        if (model.raising[i] != 0) next[count++] = 5 + i;
      }
      if (count == 0) break;
      const std::size_t one = next[dice.one_of(count)];
      one < 5 ? model.first(one, plan[one]) : model.second(one - 5, static_cast<Second>(dice.one_of(seconds)));
      model.check();
      ASSERT_FALSE(HasFailure()) << "game " << game;
    }
    model.check();
    ASSERT_FALSE(HasFailure()) << "game " << game;
    ++ends[static_cast<std::size_t>(model.round.outcome())];
  }
  for (const Outcome each :
       {Outcome::acquired, Outcome::busy, Outcome::contested, Outcome::unknown, Outcome::unavailable}) {
    EXPECT_GT(ends[static_cast<std::size_t>(each)], 100U) << static_cast<int>(each);
  }
}

TEST(QuorumRound, AServerWithALowerFenceIsAskedOnlyOnceToRaiseIt) {
  AcquireRound round(3, begun);
  round.on_granted(0, FencingToken{high}, begun);
  round.on_granted(1, FencingToken{high}, begun);
  EXPECT_EQ(round.outcome(), Outcome::acquired);
  round.on_granted(2, FencingToken{low}, begun);
  EXPECT_EQ(round.raise(0), std::nullopt);
  EXPECT_EQ(round.raise(2), FencingToken{high});
  EXPECT_EQ(round.raise(2), std::nullopt) << "each is returned once";
}

TEST(QuorumRound, TheMainHolderIsTheOneWithTheMostServers) {
  AcquireRound round(5, begun);
  round.on_busy(0, alice, begun);
  for (const std::size_t node : {1U, 2U}) round.on_busy(node, bob, begun);
  round.on_busy(3, bob + 1, begun);
  EXPECT_EQ(round.main_holder(), bob);
}

TEST(QuorumRound, AContendedRoundDoesNotWaitForAServerThatIsMuchSlower) {
  AcquireRound quick(3, begun), slow(3, begun);
  for (const auto& [round, took] : {std::pair(&quick, 1ms), std::pair(&slow, 100ms)}) {
    round->on_granted(0, FencingToken{low}, begun + took / 2);
    EXPECT_EQ(round->until(), Deadline::max());
    round->on_busy(1, alice, begun + took);
  }
  // Once a majority has replied, the round waits four times as long as that took, but at least 10 ms.
  EXPECT_EQ(quick.until(), begun + 1ms + 10ms);
  EXPECT_EQ(slow.until(), begun + 100ms + 400ms);
  EXPECT_FALSE(slow.decided(slow.until() - 1ns));
  EXPECT_TRUE(slow.decided(slow.until()));
  // A reply that arrives after the majority's does not extend that time limit.
  AcquireRound five(5, begun);
  for (const std::size_t node : {0U, 1U}) five.on_granted(node, FencingToken{low}, begun + 100ms);
  five.on_busy(2, alice, begun + 100ms);
  five.on_busy(3, alice, begun + 300ms);
  EXPECT_EQ(five.until(), begun + 500ms);
}

TEST(QuorumRound, ARefusedRoundWaitsForTheRepliesThatMayShowAHolder) {
  AcquireRound round(3, begun);
  round.on_failure(0, false, begun);
  round.on_busy(1, alice, begun + 1ms);
  EXPECT_FALSE(round.decided(begun + 1ms));
  EXPECT_TRUE(round.decided(begun + 11ms)) << "but not for a server that is much slower";
  round.on_busy(2, alice, begun + 2ms);
  EXPECT_TRUE(round.decided(begun + 2ms));
  EXPECT_EQ(round.outcome(), Outcome::busy);
}

TEST(QuorumRound, AnUncontendedRoundWaitsForASlowServer) {
  AcquireRound round(3, begun);
  round.on_granted(0, FencingToken{low}, begun + 1ms);
  round.on_failure(1, false, begun + 1ms);
  EXPECT_EQ(round.until(), Deadline::max());
  EXPECT_FALSE(round.decided(begun + 1h));
  round.on_granted(2, FencingToken{low}, begun + 1h);
  EXPECT_EQ(round.outcome(), Outcome::acquired);
}

// Tries every combination of votes. The expected results come from assuming that the servers which have not replied, or
// whose outcome is unknown, either all executed the request or all did not.
TEST(QuorumBallot, BallotCountsVotesAsSpecified) {
  for (const std::size_t nodes : {3U, 5U}) {
    std::size_t combinations = 1;
    for (std::size_t i = 0; i < nodes; ++i) combinations *= 5;
    for (std::size_t number = 0; number < combinations; ++number) {
      Ballot ballot(nodes);
      std::array<Vote, 5> votes{};
      for (std::size_t i = 0, rest = number; i < nodes; ++i, rest /= 5) {
        ballot.record(i, votes[i] = static_cast<Vote>(rest % 5));
      }
      // Returns whether a majority has executed the request, assuming that the servers in doubt did so if their bit is
      // set in `did`. A server is in doubt if it has not replied or, if `unseen` is true, if its outcome is unknown.
      const auto done = [&](std::size_t did, bool unseen) {
        std::size_t yes = 0;
        for (std::size_t i = 0; i < nodes; ++i) {
          const bool in_doubt = votes[i] == Vote::open || (unseen && votes[i] == Vote::unknown);
          yes += votes[i] == Vote::yes || (in_doubt && (did >> i & 1) != 0) ? 1 : 0;
        }
        return 2 * yes > nodes;
      };
      const std::size_t all = (std::size_t{1} << nodes) - 1;
      const auto refused = static_cast<std::size_t>(std::count(votes.begin(), votes.begin() + nodes, Vote::no));
      ASSERT_EQ(ballot.has_majority(), done(0, false)) << number;
      // The missing replies matter if they can complete a majority of yes votes, of no votes, or of any replies.
      const std::size_t open = ballot.count(Vote::open);
      const auto may_complete = [&](std::size_t count) { return 2 * count < nodes && 2 * (count + open) > nodes; };
      const std::size_t yes = ballot.count(Vote::yes);
      const bool replies_matter = may_complete(yes) || may_complete(refused) || may_complete(yes + refused);
      ASSERT_EQ(ballot.decided(), !replies_matter) << number;
      ASSERT_EQ(ballot.may_be_done(), done(all, true)) << number;
      ASSERT_EQ(ballot.refused(), 2 * (nodes - refused) < nodes) << number;
    }
  }
}

TEST(QuorumRound, FenceIsRaisedToTheSlowestClockOfTheMajority) {
  AcquireRound round(3, begun);
  round.on_granted(0, FencingToken{low}, begun, 900);
  round.on_granted(1, FencingToken{low}, begun, 50);
  for (const std::size_t node : {0U, 1U}) {
    EXPECT_FALSE(round.decided(begun));
    EXPECT_EQ(round.raise(node), FencingToken{50});
    round.on_raised(node, FencingToken{50});
  }
  ASSERT_EQ(round.outcome(), Outcome::acquired);
  EXPECT_EQ(round.fence(), FencingToken{50});
}

// Servers 0 and 1 receive the request late and report a later time, so they are asked to raise their fences to 50.
// Server 2 received it earlier and reports an earlier time, but its reply arrives after those raises were sent.
TEST(QuorumRound, FenceIsNoLowerThanARaiseInFlight) {
  AcquireRound round(3, begun);
  for (const std::size_t node : {0U, 1U}) round.on_granted(node, FencingToken{low}, begun, 50);
  for (const std::size_t node : {0U, 1U}) EXPECT_EQ(round.raise(node), FencingToken{50});
  round.on_granted(2, FencingToken{low}, begun, low);
  EXPECT_FALSE(round.decided(begun));
  EXPECT_EQ(round.raise(2), FencingToken{50});
  for (const std::size_t node : {0U, 2U}) round.on_raised(node, FencingToken{50});
  ASSERT_EQ(round.outcome(), Outcome::acquired);
  EXPECT_EQ(round.fence(), FencingToken{50});
}

TEST(QuorumRound, APatientRoundWaitsForADistantServer) {
  for (const auto& [patience, until] : {std::pair(160ms, 160ms), std::pair(5ms, 12ms)}) {
    AcquireRound round(3, begun);
    round.be_patient_until(begun + patience);
    round.on_granted(0, FencingToken{low}, begun);
    round.on_busy(1, alice, begun + 2ms);
    EXPECT_EQ(round.until(), begun + until);
  }
}

TEST(QuorumRound, OnlyTheFirstAttemptIsNotPatient) {
  SplitVoteBackoff backoff(begun, begun + 1s);
  EXPECT_EQ(backoff.attempt_patient_until(begun, 80ms), begun);
  EXPECT_EQ(backoff.release_deadline(begun + 12ms, 12ms, 80ms), begun + 172ms);
  backoff.on_pause(0ms);
  EXPECT_EQ(backoff.attempt_patient_until(begun + 100ms, 80ms), begun + 260ms);
}

TEST(QuorumRound, AWaiterIsPatientOnlyNearTheEndOfItsWait) {
  SplitVoteBackoff backoff(begun, begun + 1s, /*wait_ends=*/begun + 500ms);
  backoff.on_pause(0ms);
  EXPECT_EQ(backoff.attempt_patient_until(begun + 180ms, 80ms), begun + 180ms);
  EXPECT_EQ(backoff.release_deadline(begun + 180ms, 12ms, 80ms), begun + 202ms);
  EXPECT_EQ(backoff.attempt_patient_until(begun + 181ms, 80ms), begun + 341ms);
}

TEST(QuorumRound, BusyIsOutdatedIfTheWaitHasEndedSinceTheNearServersHaveVoted) {
  AcquireRound attempt(3, begun);
  attempt.be_patient_until(begun + 160ms);
  attempt.on_granted(0, FencingToken{low}, begun);
  attempt.on_busy(1, alice, begun + 2ms);
  const auto is_outdated = [&](Millis wait) {
    return SplitVoteBackoff(begun, begun + 1s, begun + wait).is_outdated(attempt, begun + 80ms);
  };
  EXPECT_FALSE(is_outdated(0ms));
  EXPECT_FALSE(is_outdated(12ms));
  EXPECT_TRUE(is_outdated(13ms));
  EXPECT_TRUE(is_outdated(80ms));
  EXPECT_FALSE(is_outdated(81ms)) << "the wait goes on anyway";
}

TEST(QuorumRound, PatienceMustFitBeforeTheDeadline) {
  SplitVoteBackoff backoff(begun, begun + 1s);
  backoff.on_pause(0ms);
  EXPECT_EQ(backoff.attempt_patient_until(begun + 839ms, 80ms), begun + 999ms);
  EXPECT_EQ(backoff.attempt_patient_until(begun + 840ms, 80ms), begun + 840ms);
  EXPECT_EQ(backoff.release_deadline(begun + 990ms, 12ms, 80ms), begun + 1s);
}

TEST(QuorumRound, PauseAfterSplitVotesGrowsWithTheAttemptsAndTheDistance) {
  SplitVoteBackoff backoff(begun, begun + 900ms);
  EXPECT_EQ(backoff.next_limit(begun, 100us), 500us);
  EXPECT_EQ(backoff.next_limit(begun, 100us), 1ms);
  EXPECT_EQ(backoff.next_limit(begun, 30ms), 120ms);
}

TEST(QuorumRound, PauseAfterSplitVotesLeavesTimeForTheNextAttempt) {
  SplitVoteBackoff backoff(begun, begun + 900ms);
  EXPECT_EQ(backoff.next_limit(begun + 550ms, 30ms), 50ms);
  EXPECT_EQ(backoff.next_limit(begun + 400ms, 200ms), 100ms);
  EXPECT_EQ(backoff.next_limit(begun + 600ms, 200ms), 2ms);
}

TEST(QuorumRound, RetriesEndSoonerAfterLongPauses) {
  SplitVoteBackoff backoff(begun, begun + 900ms);
  EXPECT_EQ(backoff.retry_deadline(30ms), begun + 870ms);
  backoff.on_pause(100ms);
  EXPECT_EQ(backoff.retry_deadline(30ms), begun + 800ms);
  backoff.on_pause(250ms);
  EXPECT_EQ(backoff.retry_deadline(30ms), begun + 600ms);
}

}  // namespace
}  // namespace redlease
