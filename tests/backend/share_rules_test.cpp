// The scripts' rules for shares. They see a clock that only the test moves; keys outlast the test.
#include <fmt/format.h>

#include <chrono>

#include "queue/queue_at_server.hpp"
#include "redlease/detail/base/share.hpp"

namespace redlease::testing_support {
namespace {

class ShareRules : public QueueTest {
 protected:
  ShareRules() { listener.command({"SUBSCRIBE", "redlease:notify:shares"}); }

  static std::string token(int number, std::string_view suffix) {
    return fmt::format("{:016}.{:032}{}", 0, number, suffix);
  }
  static std::string entry_of(const std::string& waiter) { return "v1 " + waiter + " 600000 400000 0 shares host:1 "; }
  std::string micros() const { return fmt::format("{}000000", seconds); }

  RawReply run(const Script& of, const Tokens& arguments) {
    const std::string shim = fmt::format(
        "local function run(command, ...) if command == 'TIME' then return {{'{}', '0'}} end"
        " if command == '{}' then return {{err = 'NOPERM'}} end return redis.pcall(command, ...) end"
        " local redis = {{call = run, pcall = run}}\n",
        seconds, denied);
    Tokens words{"EVAL", shim + std::string(of.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return truth.run_script(words);
  }
  RawReply acquire(const std::string& who, const std::string& ttl = "600000", const std::string& label = "") {
    return run(Scripts::acquire, {who, ttl, "0", "0", "host:1 " + label, retention});
  }
  // "fence[/slot]"; empty if it is busy.
  std::string grant(const std::string& who, const std::string& ttl = "600000") {
    return word(acquire(who, ttl).text, 0);
  }
  RawReply wait(const std::string& who, const std::string& how = "q", const std::string& arrival = "0") {
    return run(Scripts::acquire,
               {who, "600000", "0", "0", "host:1 ", retention, how, entry_of(who), arrival, "400000", "shares"});
  }
  long long leave(const std::string& who) { return run(Scripts::release, {who, retention, "", entry_of(who)}).integer; }
  long long renew(const std::string& who, const std::string& ttl) { return run(Scripts::renew, {who, ttl}).integer; }
  long long remaining(const std::string& who) { return run(Scripts::touch, {who}).integer; }
  bool holds(const std::string& who) { return remaining(who) > 0; }

  // Waiters that arrive at the same time are ordered by these numbers.
  const std::string reader{token(1, "+r")}, writer{token(2, "")}, second{token(3, "+r")}, third{token(4, "+r")};
  RawClient listener{server.url()};
  std::int64_t seconds{1'800'000'000};
  std::string denied;  // a command
};

TEST_F(ShareRules, PermitsFitIntoTheLowestLimit) {
  ASSERT_NE(grant(token(1, "+2/9"), "300000"), "");
  EXPECT_EQ(grant(token(2, "+1/2")), "") << "its own limit";
  acquire(token(3, "+1/4"), "600000", "strict");
  EXPECT_EQ(to_string(acquire(token(4, "+2/9"))), "[0, 300000,  host:1 strict, [2, 3, 4, semaphore]]");
  EXPECT_EQ(acquire(writer).elements.at(1).integer, 600'000);
  EXPECT_NE(grant(token(5, "+1/9")), "");
}

TEST_F(ShareRules, ReleaseReturnsItsPermits) {
  const std::string leaving = token(1, "+2/3");
  ASSERT_NE(grant(leaving), "");
  ASSERT_NE(grant(token(2, "+1/3")), "");
  ASSERT_EQ(leave(leaving), 1);
  EXPECT_NE(grant(token(3, "+2/3")), "");
}

TEST_F(ShareRules, LimitRisesWhenItsLastHolderLeaves) {
  grant(token(1, "+1/2"));
  grant(token(2, "+1/2"));
  leave(token(1, "+1/2"));
  ASSERT_NE(grant(token(3, "+1/4")), "");
  EXPECT_EQ(grant(token(4, "+1/4")), "");
  leave(token(2, "+1/2"));
  for (int i = 4; i <= 7; ++i) EXPECT_EQ(grant(token(i, "+1/4")).empty(), i == 7) << i;
}

// Each grant has a later time, as the shortcut needs.
TEST_F(ShareRules, ShortcutKeepsTheRulesOfAdmission) {
  const auto later_grant = [&](int number, std::string_view suffix, const std::string& ttl = "600000") {
    ++seconds;
    return grant(token(number, suffix), ttl);
  };
  later_grant(1, "+1/3", "60000");
  const std::string second_grant = later_grant(2, "+1/3");
  EXPECT_EQ(second_grant, fmt::format("{}/1", seconds << 20));
  EXPECT_EQ(fence(), std::stoull(second_grant));
  EXPECT_GT(truth.pttl(key), 500'000);
  EXPECT_EQ(later_grant(2, "+1/3"), second_grant) << "repeated";
  EXPECT_EQ(later_grant(3, "+1/2"), "") << "its own limit";
  wait(writer);
  EXPECT_EQ(later_grant(3, "+1/3"), "") << "a waiter is ahead";
  leave(writer);
  EXPECT_TRUE(later_grant(3, "+1/3", "10000").ends_with("/2"));
  EXPECT_EQ(later_grant(4, "+1/3"), "") << "full";
  seconds += 10;
  EXPECT_TRUE(later_grant(4, "+1/3").ends_with("/2")) << "the brief one has expired";
}

TEST_F(ShareRules, ReadersAndASemaphoreExcludeEachOther) {
  grant(reader);
  EXPECT_EQ(to_string(acquire(token(5, "+1/9"))), "[0, 600000,  host:1 , [1, 1, 1000000, reader]]");
  wait(token(5, "+1/9"));
  leave(reader);
  EXPECT_TRUE(holds(token(5, "+1/9")));
  EXPECT_EQ(grant(second), "");
}

TEST_F(ShareRules, SlotIsTheLowestFreeOneAcrossBlocks) {
  ASSERT_NE(grant(writer), "");
  for (int i = 0; i < 300; ++i) plant(entry_of(token(i, "+1/1000")), micros());
  leave(writer);
  EXPECT_TRUE(grant(token(299, "+1/1000")).ends_with("/299"));
  for (const int i : {200, 127, 128}) leave(token(i, "+1/1000"));
  for (const int slot : {127, 128, 200, 300}) {
    seconds += slot % 2;  // with and without the shortcut
    EXPECT_TRUE(grant(token(1'000 + slot, "+1/1000")).ends_with(fmt::format("/{}", slot))) << slot;
  }
}

TEST_F(ShareRules, WaitersBeyondOneCallAreToldToAsk) {
  grant(writer);
  for (int i = 0; i < 600; ++i) plant(entry_of(token(100 + i, "+r")), micros());
  leave(writer);
  for (int i = 0; i < 512; ++i) (void)listener.receive();
  EXPECT_EQ(listener.receive().elements.at(2).text, token(612, "+r"));
  wait(token(612, "+r"));
  EXPECT_TRUE(members().empty());
}

TEST_F(ShareRules, CommandsDoNotDependOnTheNumberOfHolders) {
  const auto commands_beside = [&](int holders) {
    for (int i = 0; i < holders; ++i) grant(token(100 + i, "+1/9000"));
    ++seconds;
    Monitor monitor(server.url());
    grant(token(1, "+1/9000"));
    wait(writer);
    leave(writer);
    renew(token(1, "+1/9000"), "600000");
    leave(token(1, "+1/9000"));
    std::vector<std::string> names;
    for (const MonitorLine& line : monitor.lines()) names.push_back(line.name());
    std::erase(names, "PEXPIRE");  // it depends on the real time
    return names;
  };
  const std::vector<std::string> beside_few = commands_beside(20);
  EXPECT_EQ(commands_beside(300), beside_few);
  EXPECT_EQ(std::ranges::count(beside_few, "HGETALL"), 0);
}

TEST_F(ShareRules, RenewalWritesNeitherLabelNorOtherHolders) {
  grant(second);
  acquire(reader, "600000", std::string(256, 'x'));
  Monitor monitor(server.url());
  ASSERT_EQ(renew(reader, "900000"), 1);
  std::size_t written = 0;
  for (const MonitorLine& line : monitor.lines()) {
    if (line.name() != "HSET" && line.name() != "PEXPIRE") continue;
    for (const std::string& each : line.argv) written += each == key ? 0 : each.size();
  }
  EXPECT_TRUE(written > 0 && written < 120) << written;
}

TEST_F(ShareRules, SweepOfManyHoldersWaitsALittle) {
  for (int i = 0; i < 32; ++i) grant(token(100 + i, "+1/32"), i == 0 ? "999" : "600000");
  ++seconds;
  EXPECT_EQ(to_string(acquire(token(1, "+1/32"))), "[0, 1,  , [32, 32, 32, semaphore]]");
  ++seconds;
  EXPECT_TRUE(grant(token(1, "+1/32")).ends_with("/0"));
}

TEST_F(ShareRules, GrantKeepsItsFenceAndSlotWhileOthersComeAndGo) {
  grant(token(1, "+1/3"));
  const std::string kept = grant(token(2, "+1/3"));
  EXPECT_TRUE(kept.ends_with("/1")) << kept;
  leave(token(1, "+1/3"));
  truth.del(meta);
  EXPECT_EQ(grant(token(3, "+1/3")), fmt::format("{}/0", std::stoull(kept) + 1));
  EXPECT_EQ(grant(token(2, "+1/3")), kept);
  EXPECT_EQ(run(Scripts::adopt, {token(2, "+1/3"), "1", retention}).elements.at(1).text + "/1", kept);
}

TEST_F(ShareRules, EachShareExpiresOnItsOwn) {
  const std::string brief = token(1, "+1/2"), lasting = token(2, "+1/2");
  grant(lasting);
  grant(brief, "100000");
  EXPECT_GT(truth.pttl(key), 100'000);
  seconds += 100;
  EXPECT_EQ(grant(token(3, "+1/2")), "") << "its last millisecond";
  seconds += 1;
  EXPECT_EQ(renew(brief, "600000"), 0);
  EXPECT_NE(grant(token(3, "+1/2")), "");
  EXPECT_EQ(leave(brief), 0);
  EXPECT_EQ(remaining(lasting), 499'000);
}

TEST_F(ShareRules, ExpiredShareIsNeitherReleasedNorCountedTwice) {
  grant(reader);
  grant(second, "1000");
  grant(third, "1000");
  seconds += 2;
  EXPECT_EQ(leave(second), 0);
  grant(third, "1000");
  EXPECT_EQ(acquire(writer).elements.at(3).elements.at(0).integer, 2);
}

TEST_F(ShareRules, SweepLetsTheKeyEndWithItsLastShare) {
  grant(reader, "86400000");
  grant(second);
  grant(third, "1000");
  leave(reader);
  seconds += 2;
  acquire(writer);
  EXPECT_TRUE(truth.pttl(key) > 500'000 && truth.pttl(key) < 600'000) << truth.pttl(key);
}

// The key expires by the server's real clock, so the test allows for the real time that has passed since the sweep.
TEST_F(ShareRules, KeyOutlivesEachLiveShareAfterASweep) {
  // A sweep meets the shares in the order of their grants, so the longest one takes each place in turn.
  const Tokens readers{reader, second, third};
  for (const std::string& longest : readers) {
    truth.del(key);
    for (const std::string& each : readers) ASSERT_NE(grant(each, each == longest ? "900000" : "600000"), "");
    const std::string expired = token(5, "+r");
    ASSERT_NE(grant(expired, "1000"), "");
    seconds += 100;

    const auto before_sweep = std::chrono::steady_clock::now();
    ASSERT_EQ(grant(writer), "");
    const long long key_remaining = truth.pttl(key);
    const auto elapsed = std::chrono::ceil<Millis>(std::chrono::steady_clock::now() - before_sweep);

    ASSERT_EQ(truth.command({"HEXISTS", key, expired}).integer, 0) << "there was no sweep";
    ASSERT_EQ(remaining(longest), 800'000);
    EXPECT_GE(key_remaining + elapsed.count(), 800'000);
  }
}

TEST_F(ShareRules, KeyOutlivesAShareThatIsKeptForAWaiterWhoCannotBeNotified) {
  ASSERT_NE(grant(writer), "");
  const std::string brief_entry = "v1 " + reader + " 30000 400000 0 shares host:1 ";
  run(Scripts::acquire, {reader, "30000", "0", "0", "host:1 ", retention, "q", brief_entry, "0", "400000", "shares"});
  denied = "PUBLISH";
  ASSERT_EQ(leave(writer), 2);
  ASSERT_EQ(remaining(reader), 200'000) << "half of the waiter's lifetime";
  EXPECT_GT(truth.pttl(key), 170'000);
}

TEST_F(ShareRules, RenewalExtendsOnlyItsShareAndNeverShortens) {
  grant(reader);
  grant(second);
  EXPECT_EQ(renew(reader, "900000"), 1);
  EXPECT_GT(truth.pttl(key), 600'000);
  truth.command({"PERSIST", key});
  EXPECT_EQ(renew(second, "1000"), 1);
  EXPECT_GT(truth.pttl(key), 600'000);
  EXPECT_EQ(remaining(reader), 900'000);
  EXPECT_EQ(remaining(second), 600'000);
}

TEST_F(ShareRules, FullServerRenewsAndFreesButGrantsNothing) {
  grant(reader);
  grant(second);
  truth.config_set("maxmemory", "1");
  EXPECT_EQ(renew(reader, "900000"), 1);
  EXPECT_EQ(run(Scripts::free, {reader}).integer, 1);
  EXPECT_EQ(grant(third), "");
  truth.config_set("maxmemory", "0");
  EXPECT_FALSE(holds(reader));
  EXPECT_TRUE(holds(second));
}

TEST_F(ShareRules, ReadersWaitBehindAWriterAndEnterTogether) {
  grant(reader);
  for (const std::string& each : {writer, second, third}) EXPECT_EQ(wait(each).elements.at(1).integer, 600'000);
  EXPECT_EQ(grant(token(5, "+r")), "");
  leave(reader);
  EXPECT_EQ(holder(), writer);
  leave(writer);
  ASSERT_TRUE(holds(second) && holds(third));
  for (const std::string& each : {writer, second, third})
    EXPECT_EQ(word(listener.receive().elements.at(2).text, 0), each);
}

TEST_F(ShareRules, WaitersBehindALeavingHeadEnterAtOnce) {
  grant(reader);
  wait(writer);
  wait(second);
  leave(writer);
  EXPECT_TRUE(holds(second));
  wait(writer);
  wait(third);
  wait(writer, "l");
  EXPECT_TRUE(holds(third));
}

TEST_F(ShareRules, BlockedHeadKeepsItsHeartbeatUntilItIsDead) {
  grant(reader, "6000000");
  const std::string arrival = micros();
  wait(writer);
  seconds += 500;
  wait(writer, "q", arrival);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(grant(second), "");
  seconds += 500;
  EXPECT_NE(grant(second), "");
}

TEST_F(ShareRules, WaiterWhoseEntryWasLostIsStillAheadOfLaterOnes) {
  grant(reader);
  const std::string arrival = micros();
  ++seconds;
  wait(writer);
  wait(second, "q", arrival);
  EXPECT_TRUE(holds(second));
}

TEST_F(ShareRules, WaiterWithTwoEntriesGetsOneShare) {
  grant(writer);
  wait(second);
  plant("v1 " + second + " 600000 400000 0 - host:1 ", micros());
  leave(writer);
  leave(second);
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ShareRules, RefusedPublishShortensOnlyTheNewShare) {
  grant(reader);
  plant(entry_of(second), micros());
  denied = "PUBLISH";
  acquire(writer);
  EXPECT_EQ(remaining(second), 200'000);
  EXPECT_EQ(remaining(reader), 600'000);
  EXPECT_GT(truth.pttl(key), 200'000);
}

TEST_F(ShareRules, MetaOutlivesAllHoldersAndThenExpiresWithTheRetention) {
  grant(reader, "86400000");
  grant(second);
  // Without an entry in the queue, as a holder sends it.
  const auto release = [&](const std::string& who) { return run(Scripts::release, {who, retention, ""}).integer; };
  EXPECT_EQ(release(second), 1);
  EXPECT_GT(Millis(truth.pttl(meta)), 24h);
  EXPECT_EQ(release(reader), 1);
  EXPECT_FALSE(truth.exists(key));
  EXPECT_LT(Millis(truth.pttl(meta)), 11min);
}

TEST_F(ShareRules, BreakEndsOneHolderOrAll) {
  const std::string broken = grant(reader);
  grant(second);
  grant(third);
  wait(writer);
  EXPECT_EQ(run(Scripts::break_lease, {retention, broken}).integer, 1);
  EXPECT_TRUE(!holds(reader) && holds(second));
  EXPECT_EQ(run(Scripts::break_lease, {retention}).integer, 1);
  EXPECT_EQ(run(Scripts::break_lease, {retention, broken}).integer, 0);
  EXPECT_EQ(holder(), writer);
}

TEST_F(ShareRules, FenceIsNoToken) {
  const std::string granted = grant(reader);
  EXPECT_EQ(leave(granted), -1);
  EXPECT_EQ(renew(granted, "600000"), -1);
  EXPECT_TRUE(holds(reader));
}

TEST_F(ShareRules, BreakDeletesAKeyThatHasOutlivedItsShares) {
  grant(reader);
  seconds += 601;
  EXPECT_EQ(run(Scripts::break_lease, {retention}).integer, 0);
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ShareRules, WaiterIsToldToAskWhenTheLowestLimitLeavesManyHolders) {
  for (int i = 0; i < 20; ++i) grant(token(100 + i, i == 0 ? "+1/20" : "+1/100"));
  wait(token(1, "+2/100"));
  leave(token(100, "+1/20"));
  EXPECT_EQ(listener.receive().elements.at(2).text, token(1, "+2/100"));
}

TEST_F(ShareRules, NothingElsePassesForAShare) {
  for (const std::string& other : {fmt::format("{:a<49}+r", ""), "0" + reader, token(1, "+0/2"), token(1, "+3/2"),
                                   token(1, "+1/1000001"), token(1, "+1/2x"), token(1, "+r1")}) {
    EXPECT_EQ(share_of(other).kind, Share::Kind::exclusive) << other;
    grant(other);
    EXPECT_EQ(holder(), other);
    truth.del(key);
  }
  acquire(reader, "600000", "\n" + third + " 9000000000000 1 1 forged");
  EXPECT_FALSE(holds(third));
  truth.set(key, third + "junk");
  EXPECT_EQ(to_string(acquire(second)), "[0, -1, ]");
}

// Redisson's locks are hashes, and those of symfony/lock sorted sets. A later format of ours has other totals.
TEST_F(ShareRules, OtherHashesAndSortedSetsAreBusyAndLeftAlone) {
  for (const Tokens& make :
       {Tokens{"HSET", key, "uuid:1", "1"}, Tokens{"HSET", key, "redlease:shares:2", "x", reader, "1 1"},
        Tokens{"ZADD", key, "1", "__write__"}}) {
    truth.command(make);
    truth.command({"PEXPIRE", key, "60000"});
    const std::string before = truth.command({"DUMP", key}).text;
    for (const std::string& each : {reader, writer, token(1, "+1/2")}) {
      EXPECT_EQ(acquire(each).elements.at(0).integer, 0) << make[2];
      EXPECT_EQ(renew(each, "600000"), -1);
      EXPECT_EQ(leave(each), -1);
    }
    EXPECT_EQ(run(Scripts::break_lease, {retention}).elements.at(0).integer, -2);
    EXPECT_EQ(truth.command({"DUMP", key}).text, before);
    truth.del(key);
  }
}

}  // namespace
}  // namespace redlease::testing_support
