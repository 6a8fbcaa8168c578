// Tests that redlease and the lock libraries of other languages exclude each other on one key, while holders are paused
// and killed.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <thread>

#include "contenders.hpp"
#include "framework/test_kit.hpp"
#include "holder_log.hpp"

namespace redlease::inline v0 {
namespace {

constexpr Millis ttl{150};
constexpr int wanted = 10;  // how often each library must get the lock

const std::string drivers = REDLEASE_SOURCE_DIR "/bench/peers/";

unsigned number(const char* variable, unsigned otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : static_cast<unsigned>(std::stoul(text));
}

std::vector<Contender> ours() {
  return {{"redlease", {PEER_REDLEASE}},
          {"redlease", {PEER_REDLEASE}},
          {"redlease run", {REDLEASE_SOURCE_DIR "/tests/e2e/peers/run_tool.sh", REDLEASE_TOOL, PEER_REDLEASE}}};
}

// Returns the drivers of the libraries that Debian packages, and those of the npm packages that are found in NODE_PATH.
std::vector<Contender> others() {
  std::vector<Contender> all{{"redis-py", {drivers + "redis_py.py"}},
                             {"redis-py", {drivers + "redis_py.py"}},
                             {"symfony/lock", {drivers + "symfony_lock.php"}},
                             {"symfony/lock", {drivers + "symfony_lock.php"}}};
  const char* node = std::getenv("NODE_PATH");
  for (const std::string name : {"redlock", "redis-semaphore"}) {
    if (node == nullptr || ::access((std::string(node) + "/" + name).c_str(), F_OK) != 0) continue;
    all.insert(all.end(), 2, {name, {drivers + "node.js", name}});
  }
  return all;
}

std::string first(const std::vector<std::string>& violations) {
  std::string text;
  for (std::size_t i = 0; i < violations.size() && i < 10; ++i) text += violations[i] + '\n';
  return text;
}

// Pauses and kills holders for at least `length`, and until each library has held the lock `wanted` times and enough
// faults have happened. Gives up 30 s after `length`, or when a contender exits by itself.
HolderLog contest(Contenders& contenders, Millis length) {
  const Deadline minimum = deadline_in(length), maximum = deadline_in(length + Millis(30'000));
  for (;;) {
    const HolderLog holder_log = check_holder_log(contenders.output());
    const auto counts = contenders.hold_counts(holder_log.hold_counts);
    const bool enough =
        std::all_of(counts.begin(), counts.end(), [&](const auto& each) { return each.second >= wanted; });
    const bool harmed = contenders.pauses() > 5 && contenders.kills() > 2;
    if ((enough && harmed && LeaseClock::now() >= minimum) || LeaseClock::now() >= maximum ||
        !contenders.unexpected_exits().empty())
      return holder_log;
    for (int i = 0; i < 10; ++i) {
      contenders.pause_or_kill_holder();
      std::this_thread::sleep_for(Millis(20));
    }
  }
}

TEST(SafetyAmongLanguages, PeerLocksAndLeasesExcludeEachOtherDespitePausesAndKills) {
  const unsigned seed = number("REDLEASE_PEERS_SEED", 1);
  std::vector<Contender> all = ours();
  for (Contender& other : others()) all.push_back(std::move(other));
  Contenders contenders(std::move(all), seed, ttl);
  const HolderLog holder_log = contest(contenders, std::chrono::seconds(number("REDLEASE_PEERS_SECONDS", 4)));
  EXPECT_TRUE(contenders.unexpected_exits().empty()) << contenders.unexpected_exits();
  EXPECT_TRUE(holder_log.violations.empty())
      << "seed " << seed << ", " << holder_log.violations.size() << " violations:\n"
      << first(holder_log.violations);
  for (const auto& [name, count] : contenders.hold_counts(holder_log.hold_counts)) {
    EXPECT_GE(count, wanted) << name;
    RecordProperty(name, count);
  }
  EXPECT_GT(contenders.pauses(), 5);
  EXPECT_GT(contenders.kills(), 2);
  std::cout << contenders.pauses() << " pauses, " << contenders.kills() << " kills; holds:";
  for (const auto& [name, count] : contenders.hold_counts(holder_log.hold_counts))
    std::cout << ' ' << name << ' ' << count;
  std::cout << std::endl;
}

TEST(SafetyAmongLanguages, ALockThatDeletesWithoutComparingIsFound) {
  std::vector<Contender> all = ours();
  all.push_back({"careless", {REDLEASE_SOURCE_DIR "/tests/e2e/peers/careless.py"}});
  Contenders contenders(std::move(all), 1, ttl);
  HolderLog holder_log;
  eventually(
      [&] {
        contenders.pause_or_kill_holder();
        holder_log = check_holder_log(contenders.output());
        return !holder_log.violations.empty();
      },
      std::chrono::seconds(30));
  EXPECT_TRUE(contenders.unexpected_exits().empty()) << contenders.unexpected_exits();
  EXPECT_FALSE(holder_log.violations.empty());
}

TEST(SafetyAmongLanguages, CheckerTracksHoldersAndTheirDeadlines) {
  const auto violations = [](const std::string& lines) { return check_holder_log(lines).violations.size(); };
  EXPECT_EQ(violations("in 1 10 50\nout 1 20\nin 2 21 60\n"), 0U);
  EXPECT_EQ(violations("in 1 10 50\nin 2 21 60\n"), 1U) << "he did not leave";
  EXPECT_EQ(violations("in 1 10 50\nin 2 50 90\nout 1 70\n"), 0U) << "he was paused, and his time passed";
  EXPECT_EQ(violations("in 1 10 50\nin 1 40 80\nin 2 60 90\n"), 1U) << "he had extended it";
  EXPECT_EQ(violations("in 1 10 50\nin 1 20 80\nout 1 30\nin 2 31 90\n"), 0U) << "he left after he had extended it";
  EXPECT_EQ(violations("in 2 60 50\nin 1 10 100\n"), 0U) << "he came too late, and saw it";
  EXPECT_EQ(violations("in 1 10 50\nlost_lease 1 20\n"), 1U);
  EXPECT_EQ(last_holder("in 1 10 50\n"), 1);
  EXPECT_EQ(last_holder("in 1 10 50\nout 1 20\n"), 0);
  EXPECT_EQ(last_holder(""), 0);
}

}  // namespace
}  // namespace redlease::inline v0
