// Tests the Lua scripts for semaphores and readers on a real server. The scripts see a fake clock that only the test
// advances. Keys still expire by the server's real clock, which is why most ttls here are minutes long.
#include <fmt/format.h>

#include <chrono>

#include "framework/fixtures/queue_scripts.hpp"
#include "redlease/detail/backend/redis/queue_entry.hpp"
#include "redlease/detail/backend/redis/script_choice.hpp"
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

  // Runs a script with the fake clock `seconds`, and makes the command named in `denied` fail.
  RawReply run(const Script& of, const Tokens& arguments) {
    const std::string shim = fmt::format(
        "local function hooked(run) return function(command, ...)"
        " if command == 'TIME' then return {{'{}', '0'}} end"
        " if command == '{}' then return run('NO_SUCH_COMMAND') end return run(command, ...) end end"
        " local redis = {{call = hooked(redis.call), pcall = hooked(redis.pcall), sha1hex = redis.sha1hex}} ",
        seconds, denied);
    Tokens words{"EVAL", shim + std::string(of.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return raw.run_script(words);
  }
  // Tries once to acquire, without joining the queue. Like the library, it first sends the script for the uncontended
  // case if the token asks for a share.
  AcquireReply acquire(const std::string& who, const std::string& ttl = "600000", const std::string& label = "") {
    Tokens arguments{who, ttl, "host:1 " + label, "0", no_time_limit, retention};
    if (is_share_token(who)) {
      const RawReply reply = run(Scripts::shares_acquire_uncontended, arguments);
      if (outcome_in(reply) != "contended") return decoded(reply, who);
    }
    arguments.insert(arguments.end(), {"try", "", "0", "0", "-", "0"});
    return decoded(run(Scripts::shares_acquire, arguments), who);
  }
  static AcquireReply decoded(const RawReply& reply, const std::string& who) {
    Response response = response_to(Scripts::shares_acquire, reply);
    return decode_acquire(response, who);
  }
  static Busy busy_in(const AcquireReply& reply) { return std::get<Busy>(reply.outcome); }
  static std::string explained(const AcquireReply& reply) {
    const Busy busy = busy_in(reply);
    return fmt::format("{} ms, by '{}': {} {} hold {} of {}", busy.remaining.value_or(Millis(-1)).count(), busy.holder,
                       busy.shares, busy.kind == Share::Kind::reader ? "readers" : "holders", busy.permits_held,
                       busy.limit);
  }
  // Tries once to acquire. Returns "fence", or "fence/slot" if the share has a slot, or "" if nothing was granted.
  std::string grant(const std::string& who, const std::string& ttl = "600000") {
    const AcquireReply reply = acquire(who, ttl);
    const Granted* const granted = std::get_if<Granted>(&reply.outcome);
    if (granted == nullptr) return "";
    const std::string fence = std::to_string(to_integer(granted->fence));
    return has_slot(share_of(who)) ? fmt::format("{}/{}", fence, granted->slot) : fence;
  }
  AcquireReply wait(const std::string& who, const std::string& how = "join", const std::string& arrival = "0") {
    return decoded(run(Scripts::shares_acquire, {who, "600000", "host:1 ", "0", no_time_limit, retention, how,
                                                 entry_of(who), arrival, "400000", "shares", "0"}),
                   who);
  }
  std::string leave(const std::string& who) {
    return outcome_in(run(Scripts::shares_release, {who, retention, entry_of(who)}));
  }
  std::string release_uncontended(const std::string& who) {
    return outcome_in(run(Scripts::shares_release_uncontended, {who, retention}));
  }
  std::string renew(const std::string& who, const std::string& ttl) {
    return outcome_in(run(Scripts::shares_renew, {who, ttl}));
  }
  std::string break_lease(const std::string& target) {
    return outcome_in(run(Scripts::break_lease, {target, retention, no_time_limit}));
  }
  // Returns how many milliseconds the token's share has left, or -2 if it holds no share.
  long long remaining(const std::string& who) {
    const RawReply reply = run(Scripts::shares_touch, {who});
    return outcome_in(reply) == "touched" ? reply.elements.at(1).integer : -2;
  }
  bool holds(const std::string& who) { return remaining(who) > 0; }

  // Waiters that arrive at the same time are queued in the order of the numbers in their tokens.
  const std::string reader{token(1, "+r")}, writer{token(2, "")}, second{token(3, "+r")}, third{token(4, "+r")};
  RawClient listener{server.url()};
  std::int64_t seconds{1'800'000'000};
  std::string denied;  // the name of a command that fails inside the scripts, or empty
};

TEST_F(ShareRules, PermitsFitIntoTheLowestLimit) {
  ASSERT_NE(grant(token(1, "+2/9"), "300000"), "");
  EXPECT_EQ(grant(token(2, "+1/2")), "") << "its own limit";
  acquire(token(3, "+1/4"), "600000", "strict");
  EXPECT_EQ(explained(acquire(token(4, "+2/9"))), "300000 ms, by 'host:1 strict': 2 holders hold 3 of 4");
  EXPECT_EQ(busy_in(acquire(writer)).remaining, 600s);
  EXPECT_NE(grant(token(5, "+1/9")), "");
}

TEST_F(ShareRules, ReleaseReturnsItsPermits) {
  const std::string leaving = token(1, "+2/3");
  ASSERT_NE(grant(leaving), "");
  ASSERT_NE(grant(token(2, "+1/3")), "");
  ASSERT_EQ(leave(leaving), "released");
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

TEST_F(ShareRules, UncontendedScriptKeepsTheRulesOfAdmission) {
  const auto later_grant = [&](int number, std::string_view suffix, const std::string& ttl = "600000") {
    ++seconds;
    return grant(token(number, suffix), ttl);
  };
  later_grant(1, "+1/3", "60000");
  const std::string second_grant = later_grant(2, "+1/3");
  EXPECT_EQ(second_grant, fmt::format("{}/1", seconds << 20));
  EXPECT_EQ(fence(), std::stoull(second_grant));
  EXPECT_GT(raw.pttl(key), 500'000);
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
  EXPECT_EQ(explained(acquire(token(5, "+1/9"))), "600000 ms, by 'host:1': 1 readers hold 1 of 1000000");
  wait(token(5, "+1/9"));
  leave(reader);
  EXPECT_TRUE(holds(token(5, "+1/9")));
  EXPECT_EQ(grant(second), "");
}

TEST_F(ShareRules, SlotIsTheLowestFreeOneAcrossBlocks) {
  ASSERT_NE(grant(writer), "");
  for (int i = 0; i < 300; ++i) insert_queue_entry(entry_of(token(i, "+1/1000")), micros());
  leave(writer);
  EXPECT_TRUE(grant(token(299, "+1/1000")).ends_with("/299"));
  for (const int i : {200, 127, 128}) leave(token(i, "+1/1000"));
  for (const int slot : {127, 128, 200, 300}) {
    EXPECT_TRUE(grant(token(1'000 + slot, "+1/1000")).ends_with(fmt::format("/{}", slot))) << slot;
  }
}

TEST_F(ShareRules, WaitersBeyondOneCallAreToldToAsk) {
  grant(writer);
  for (int i = 0; i < 600; ++i) insert_queue_entry(entry_of(token(100 + i, "+r")), micros());
  leave(writer);
  for (int i = 0; i < 512; ++i) (void)listener.receive();
  EXPECT_EQ(listener.receive().elements.at(2).text, "ask");
  EXPECT_EQ(queued_tokens().at(0), token(612, "+r"));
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
    std::erase(names, "PEXPIRE");  // Whether a script needs PEXPIRE depends on how much real time has passed.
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
  ASSERT_EQ(renew(reader, "900000"), "renewed");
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
  EXPECT_EQ(explained(acquire(token(1, "+1/32"))), "1 ms, by '': 32 holders hold 32 of 32");
  ++seconds;
  EXPECT_TRUE(grant(token(1, "+1/32")).ends_with("/0"));
}

TEST_F(ShareRules, GrantKeepsItsFenceAndSlotWhileOthersComeAndGo) {
  grant(token(1, "+1/3"));
  const std::string kept = grant(token(2, "+1/3"));
  EXPECT_TRUE(kept.ends_with("/1")) << kept;
  leave(token(1, "+1/3"));
  raw.del(meta);
  EXPECT_EQ(grant(token(3, "+1/3")), fmt::format("{}/0", std::stoull(kept) + 1));
  EXPECT_EQ(grant(token(2, "+1/3")), kept);
  EXPECT_EQ(run(Scripts::shares_renew, {token(2, "+1/3"), "1"}).elements.at(1).text, kept);
}

TEST_F(ShareRules, EachShareExpiresOnItsOwn) {
  const std::string brief = token(1, "+1/2"), lasting = token(2, "+1/2");
  grant(lasting);
  grant(brief, "100000");
  EXPECT_GT(raw.pttl(key), 100'000);
  seconds += 100;
  EXPECT_EQ(grant(token(3, "+1/2")), "") << "its last millisecond";
  seconds += 1;
  EXPECT_EQ(renew(brief, "600000"), "gone");
  EXPECT_NE(grant(token(3, "+1/2")), "");
  EXPECT_EQ(leave(brief), "gone");
  EXPECT_EQ(remaining(lasting), 499'000);
}

TEST_F(ShareRules, ExpiredShareIsNeitherReleasedNorCountedTwice) {
  grant(reader);
  grant(second, "1000");
  grant(third, "1000");
  seconds += 2;
  EXPECT_EQ(leave(second), "gone");
  grant(third, "1000");
  EXPECT_EQ(busy_in(acquire(writer)).shares, 2U);
}

TEST_F(ShareRules, SweepLetsTheKeyEndWithItsLastShare) {
  grant(reader, "86400000");
  grant(second);
  grant(third, "1000");
  leave(reader);
  seconds += 2;
  acquire(writer);
  EXPECT_TRUE(raw.pttl(key) > 500'000 && raw.pttl(key) < 600'000) << raw.pttl(key);
}

// The key expires by the server's real clock, so the test allows for the real time that has passed since the sweep.
TEST_F(ShareRules, KeyOutlivesEachLiveShareAfterASweep) {
  // A sweep, which deletes expired shares, visits the shares in the order of their grants. So the test puts the longest
  // share in each position in turn.
  const Tokens readers{reader, second, third};
  for (const std::string& longest : readers) {
    raw.del(key);
    for (const std::string& each : readers) ASSERT_NE(grant(each, each == longest ? "900000" : "600000"), "");
    const std::string expired = token(5, "+r");
    ASSERT_NE(grant(expired, "1000"), "");
    seconds += 100;

    const auto before_sweep = std::chrono::steady_clock::now();
    ASSERT_EQ(grant(writer), "");
    const long long key_remaining = raw.pttl(key);
    const auto elapsed = std::chrono::ceil<Millis>(std::chrono::steady_clock::now() - before_sweep);

    ASSERT_EQ(raw.command({"HEXISTS", key, expired}).integer, 0) << "there was no sweep";
    ASSERT_EQ(remaining(longest), 800'000);
    EXPECT_GE(key_remaining + elapsed.count(), 800'000);
  }
}

TEST_F(ShareRules, KeyOutlivesAShareThatIsKeptForAWaiterWhoCannotBeNotified) {
  ASSERT_NE(grant(writer), "");
  const std::string brief_entry = "v1 " + reader + " 30000 400000 0 shares host:1 ";
  run(Scripts::shares_acquire,
      {reader, "30000", "host:1 ", "0", no_time_limit, retention, "join", brief_entry, "0", "400000", "shares", "0"});
  denied = "PUBLISH";
  ASSERT_EQ(leave(writer), "released_unannounced");
  ASSERT_EQ(remaining(reader), 200'000) << "half of the waiter's lifetime";
  EXPECT_GT(raw.pttl(key), 170'000);
}

TEST_F(ShareRules, RenewalExtendsOnlyItsShareAndNeverShortens) {
  grant(reader);
  grant(second);
  EXPECT_EQ(renew(reader, "900000"), "renewed");
  EXPECT_GT(raw.pttl(key), 600'000);
  raw.command({"PERSIST", key});
  EXPECT_EQ(renew(second, "1000"), "renewed");
  EXPECT_GT(raw.pttl(key), 600'000);
  EXPECT_EQ(remaining(reader), 900'000);
  EXPECT_EQ(remaining(second), 600'000);
}

TEST_F(ShareRules, FullServerRenewsAndFreesButGrantsNothing) {
  grant(reader);
  grant(second);
  raw.config_set("maxmemory", "1");
  EXPECT_EQ(renew(reader, "900000"), "renewed");
  EXPECT_EQ(outcome_in(run(Scripts::shares_free, {reader})), "released");
  EXPECT_EQ(grant(third), "");
  raw.config_set("maxmemory", "0");
  EXPECT_FALSE(holds(reader));
  EXPECT_TRUE(holds(second));
}

TEST_F(ShareRules, ReadersWaitBehindAWriterAndEnterTogether) {
  grant(reader);
  for (const std::string& each : {writer, second, third}) EXPECT_EQ(busy_in(wait(each)).remaining, 600s);
  EXPECT_EQ(grant(token(5, "+r")), "");
  leave(reader);
  EXPECT_EQ(holder(), writer);
  leave(writer);
  ASSERT_TRUE(holds(second) && holds(third));
  for (const std::string& each : {writer, second, third})
    EXPECT_TRUE(GrantMessage::read(listener.receive().elements.at(2).text, key, each)) << each;
}

TEST_F(ShareRules, WaitersBehindALeavingHeadEnterAtOnce) {
  grant(reader);
  wait(writer);
  wait(second);
  leave(writer);
  EXPECT_TRUE(holds(second));
  wait(writer);
  wait(third);
  wait(writer, "leave");
  EXPECT_TRUE(holds(third));
}

TEST_F(ShareRules, BlockedHeadKeepsItsHeartbeatUntilItIsDead) {
  grant(reader, "6000000");
  const std::string arrival = micros();
  wait(writer);
  seconds += 500;
  wait(writer, "join", arrival);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(grant(second), "");
  seconds += 500;
  EXPECT_NE(grant(second), "");
}

TEST_F(ShareRules, WaiterWhoseEntryWasLostIsStillAheadOfLaterOnes) {
  grant(reader);
  const std::string arrival = micros();
  ++seconds;
  wait(writer);
  wait(second, "join", arrival);
  EXPECT_TRUE(holds(second));
}

TEST_F(ShareRules, WaiterWithTwoEntriesGetsOneShare) {
  grant(writer);
  wait(second);
  insert_queue_entry("v1 " + second + " 600000 400000 0 - host:1 ", micros());
  leave(writer);
  leave(second);
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ShareRules, RefusedPublishShortensOnlyTheNewShare) {
  grant(reader);
  insert_queue_entry(entry_of(second), micros());
  denied = "PUBLISH";
  acquire(writer);
  EXPECT_EQ(remaining(second), 200'000);
  EXPECT_EQ(remaining(reader), 600'000);
  EXPECT_GT(raw.pttl(key), 200'000);
}

// A share in a key without an expiry could stay for ever, although its caller was told that the acquire failed.
TEST_F(ShareRules, NoShareIsWrittenIfTheKeyCannotBeGivenAnExpiry) {
  denied = "PEXPIRE";
  EXPECT_EQ(grant(reader), "");
  EXPECT_FALSE(raw.exists(key));
}

// The key remains for its min_hold after the release. A delayed request of that holder must not get a place in the
// queue, where it could be handed a lease that nobody wants.
TEST_F(ShareRules, ReleasedTokenDoesNotJoinTheQueue) {
  ASSERT_NE(grant(writer), "");
  ASSERT_EQ(outcome_in(run(Scripts::queue_release, {writer, retention, "", /*min_hold_ms=*/"300000"})), "released");
  EXPECT_TRUE(std::holds_alternative<Busy>(wait(writer).outcome));
  EXPECT_TRUE(members().empty());
}

TEST_F(ShareRules, LostMetaIsWrittenAgainForTheLongestShare) {
  grant(reader, "86400000");
  (void)raw.command({"DEL", meta});
  grant(second);
  EXPECT_GT(Millis(raw.pttl(meta)), 24h);
}

TEST_F(ShareRules, MetaOutlivesAllHoldersAndThenExpiresWithTheRetention) {
  for (const bool is_uncontended : {true, false}) {
    const auto release = [&](const std::string& who) { return is_uncontended ? release_uncontended(who) : leave(who); };
    grant(reader, "86400000");
    grant(second);
    EXPECT_EQ(release(second), "released");
    EXPECT_GT(Millis(raw.pttl(meta)), 24h);
    EXPECT_EQ(release(reader), "released");
    EXPECT_FALSE(raw.exists(key));
    EXPECT_LT(Millis(raw.pttl(meta)), 11min);
  }
}

TEST_F(ShareRules, UncontendedReleaseLeavesAShareWithWaitersUntouched) {
  grant(reader);
  wait(writer);
  EXPECT_EQ(release_uncontended(reader), "waiters");
  EXPECT_TRUE(holds(reader));
}

TEST_F(ShareRules, TotalsCanBeReadWithRedisCli) {
  grant(token(1, "+2/9"));
  EXPECT_EQ(
      raw.command({"HGET", key, "redlease:shares:1"}).text,
      "semaphore holders=1 permits=2 limit=9 at_limit=1 sweep_ms=1800000600000 fence=1887436800000000 full_blocks=");
}

TEST_F(ShareRules, BreakEndsOneHolderOrAll) {
  const std::string broken = grant(reader);
  grant(second);
  grant(third);
  wait(writer);
  EXPECT_EQ(break_lease(broken), "broken");
  EXPECT_TRUE(!holds(reader) && holds(second));
  EXPECT_EQ(break_lease("all"), "broken");
  EXPECT_EQ(break_lease(broken), "not_held");
  EXPECT_EQ(holder(), writer);
}

TEST_F(ShareRules, FenceIsNoToken) {
  const std::string granted = grant(reader);
  EXPECT_EQ(leave(granted), "taken");
  EXPECT_EQ(renew(granted, "600000"), "taken");
  EXPECT_TRUE(holds(reader));
}

TEST_F(ShareRules, BreakDeletesAKeyThatHasOutlivedItsShares) {
  grant(reader);
  seconds += 601;
  EXPECT_EQ(break_lease("all"), "not_held");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ShareRules, WaiterIsToldToAskWhenTheLowestLimitLeavesManyHolders) {
  for (int i = 0; i < 20; ++i) grant(token(100 + i, i == 0 ? "+1/20" : "+1/100"));
  wait(token(1, "+2/100"));
  leave(token(100, "+1/20"));
  EXPECT_EQ(listener.receive().elements.at(2).text, "ask");
}

TEST_F(ShareRules, NothingElsePassesForAShare) {
  for (const std::string& other : {fmt::format("{:a<49}+r", ""), "0" + reader, token(1, "+0/2"), token(1, "+3/2"),
                                   token(1, "+1/1000001"), token(1, "+1/2x"), token(1, "+r1")}) {
    EXPECT_EQ(share_of(other).kind, Share::Kind::exclusive) << other;
    grant(other);
    EXPECT_EQ(holder(), other);
    raw.del(key);
  }
  acquire(reader, "600000", "\n" + third + " 9000000000000 1 1 forged");
  EXPECT_FALSE(holds(third));
  raw.set(key, third + "junk");
  EXPECT_TRUE(busy_in(acquire(second)).may_be_data);
}

// Redisson stores its locks as hashes, and symfony/lock as sorted sets. The second hash stands for a future format of
// redlease's shares, whose field for the totals has another version number.
TEST_F(ShareRules, OtherHashesAndSortedSetsAreBusyAndLeftAlone) {
  for (const Tokens& make :
       {Tokens{"HSET", key, "uuid:1", "1"}, Tokens{"HSET", key, "redlease:shares:2", "x", reader, "1 1"},
        Tokens{"ZADD", key, "1", "__write__"}}) {
    raw.command(make);
    raw.command({"PEXPIRE", key, "60000"});
    const std::string before = raw.command({"DUMP", key}).text;
    for (const std::string& each : {reader, writer, token(1, "+1/2")}) {
      EXPECT_TRUE(std::holds_alternative<Busy>(acquire(each).outcome)) << make[2];
      EXPECT_EQ(renew(each, "600000"), "taken");
      EXPECT_EQ(leave(each), "taken");
    }
    EXPECT_TRUE(contains(break_lease("all"), "WRONGTYPE"));
    EXPECT_EQ(raw.command({"DUMP", key}).text, before);
    raw.del(key);
  }
}

}  // namespace
}  // namespace redlease::testing_support
