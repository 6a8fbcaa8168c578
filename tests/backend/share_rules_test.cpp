// The scripts' rules for shares. They see a clock that only the test moves; keys outlast the test.
#include <fmt/format.h>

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
  static std::string entry_of(const std::string& waiter) { return waiter + " 600000 400000 0 shares host:1 "; }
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
  long long leave(const std::string& who) { return run(Scripts::release, {who, retention, entry_of(who)}).integer; }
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
  EXPECT_EQ(to_string(acquire(token(4, "+2/9"))), "[0, 300000,  host:1 strict, [2, 3, 4]]");
  EXPECT_EQ(acquire(writer).elements.at(1).integer, 600'000);
  EXPECT_NE(grant(token(5, "+1/9")), "");
}

TEST_F(ShareRules, AtMost256Hold) {
  ASSERT_NE(grant(writer), "");
  for (int i = 0; i <= 256; ++i) plant(entry_of(token(i, "+1/1000")), micros());
  leave(writer);
  EXPECT_EQ(queued_tokens(), Tokens{token(256, "+1/1000")});
  EXPECT_EQ(store.inspect(key, ample()).value().waiting.at(0).share.limit, 1000U);
  EXPECT_TRUE(grant(token(255, "+1/1000")).ends_with("/255"));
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
  EXPECT_EQ(grant(second), "") << "its last millisecond";
  seconds += 1;
  EXPECT_EQ(renew(brief, "600000"), -1);
  EXPECT_EQ(leave(brief), -1);
  EXPECT_NE(grant(second), "");
  EXPECT_EQ(remaining(lasting), 499'000);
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
  EXPECT_LE(truth.pttl(key), 600'000);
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
  plant(second + " 600000 400000 0 - host:1 ", micros());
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
  leave(second);
  EXPECT_GT(Millis(truth.pttl(meta)), 24h);
  leave(reader);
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
  for (const std::string& value : {third, holder() + "junk\n", "R" + holder().substr(1)}) {
    truth.set(key, value);
    EXPECT_EQ(to_string(acquire(second)), "[0, -1, ]") << value;
  }
}

}  // namespace
}  // namespace redlease::testing_support
