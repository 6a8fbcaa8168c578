// Tests the rules of the Lua scripts one by one. Most tests run a script directly on a real server, and check its reply
// and what it has stored.
#include <fstream>

#include "framework/fixtures/queue_scripts.hpp"
#include "framework/servers/all_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class ScriptRules : public QueueTest {
 protected:
  void TearDown() override {
    raw.command({"ACL", "DELUSER", "limited"});
    QueueTest::TearDown();
  }

  std::string reply_of(const Script& of, std::vector<std::string> arguments) {
    return to_string(script(of, std::move(arguments)));
  }
  // Like reply_of(), but runs the script as a user who is not allowed to use `command`. If the script fails because of
  // that, the result is the library's error message.
  std::string reply_without(const std::string& command, const Script& of, const std::vector<std::string>& arguments) {
    raw.command({"ACL", "SETUSER", "limited", "reset", "on", "nopass", "~*", "+@all", "-" + command});
    raw.command({"ACL", "SETUSER", "limited", "&*"});  // Redis 6.0 has no channel rules, so ignore an error.
    RawClient limited(server.url());
    limited.auth("limited", "any");
    std::vector<std::string> words{"EVAL", std::string(of.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), arguments.begin(), arguments.end());
    const RawReply reply = limited.run_script(words);
    const Response response = response_to(of, reply);
    if (response.delivery == Delivery::not_executed) return response.error.detail;
    return to_string(reply);
  }

  // These two functions return the arguments for acquire.lua, and for a single try with queue/acquire.lua.
  static Tokens uncontended(const std::string& floor = "0", const std::string& not_after = no_time_limit) {
    return {"t", "60000", "host:1 ", floor, not_after, "1260000"};
  }
  Tokens one_try(const std::string& ttl = "60000") const {
    return {"t", ttl, "host:1 ", "0", no_time_limit, retention, "try", "", "0", "0", "-", "0"};
  }
  std::string release_after(const std::string& token, const std::string& min_hold) {
    return reply_of(Scripts::queue_release, {token, retention, "", min_hold});
  }
  std::string adopt(const std::string& token) {
    return reply_of(Scripts::exclusive_adopt, {token, "120000", retention});
  }

  // Converts a server time to a fence. A fence has the seconds in its high bits, and the microseconds in its low 20
  // bits.
  static std::uint64_t fence_at(std::int64_t micros) {
    return static_cast<std::uint64_t>(micros / 1'000'000 * 1'048'576 + micros % 1'000'000);
  }
  std::uint64_t granted_above(std::uint64_t floor) {
    const RawReply reply = script(Scripts::acquire, uncontended(std::to_string(floor)));
    return outcome_in(reply) == "granted" ? static_cast<std::uint64_t>(reply.elements.at(1).integer) : 0;
  }
};

TEST_F(ScriptRules, AFenceIsAboveTheLastOneTheFloorAndTheClock) {
  const std::uint64_t clock = fence_at(server_now());
  const std::uint64_t first = granted_above(0);
  EXPECT_GE(first, clock);
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  const std::uint64_t later = fence_at(server_now());
  EXPECT_GE(granted_above(1), later);
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  const std::uint64_t floor = first + (std::uint64_t{1} << 40);
  EXPECT_EQ(granted_above(floor), floor + 1);
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  EXPECT_EQ(granted_above(0), floor + 2);
}

TEST_F(ScriptRules, AFenceThatCannotGrowIsNotGranted) {
  const std::string highest = std::to_string((std::uint64_t{1} << 53) - 2);
  EXPECT_EQ(reply_of(Scripts::acquire, uncontended(highest)), "[no_fence_left]");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ScriptRules, ALeaseIsGrantedOnlyOnceItsFenceIsStored) {
  const std::string refused = reply_without("set", Scripts::acquire, uncontended());
  EXPECT_TRUE(contains(refused, "refused SET of the helper key that ends with \"lease:meta\"")) << refused;
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ScriptRules, ARefusedGetIsNoFreeKey) {
  const std::string refused = reply_without("get", Scripts::acquire, uncontended());
  EXPECT_TRUE(contains(refused, "refused GET")) << refused;
  EXPECT_EQ(reply_without("get", Scripts::queue_acquire, one_try()), "[not_exclusive]");
  const std::string at_last = reply_without("get", Scripts::shares_acquire, one_try());
  EXPECT_TRUE(contains(at_last, "refused GET inside")) << at_last;
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ScriptRules, UncontendedAcquireLeavesOtherCasesUntouched) {
  EXPECT_EQ(outcome_in(script(Scripts::acquire, uncontended("0", seconds_ago(1)))), "late");
  raw.command({"SET", meta, "v2 of a later release", "PX", "60000"});
  EXPECT_EQ(reply_of(Scripts::acquire, uncontended()), "[unknown_meta]");
  raw.del(meta);
  insert_queue_entry(RawAcquire{.token = "w"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_of(Scripts::acquire, uncontended()), "[waiters]");
  EXPECT_FALSE(raw.exists(key) || raw.exists(meta));
}

TEST_F(ScriptRules, BusyReplyCarriesNoLargeValue) {
  raw.set(key, std::string(100'000, 'x'));
  EXPECT_LT(reply_of(Scripts::acquire, uncontended()).size(), 1'000U);
  EXPECT_LT(reply_of(Scripts::queue_acquire, one_try()).size(), 1'000U);
}

TEST_F(ScriptRules, UncontendedReleaseLeavesALeaseWithWaitersUntouched) {
  hold();
  insert_queue_entry(RawAcquire{.token = "w"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_of(Scripts::release, {"holder", "keep"}), "[waiters]");
  EXPECT_EQ(holder(), "holder");
}

// The scripts for exclusive leases cannot serve a reader, so they must leave everything to the scripts for shares. If
// the release freed the key first, a client with `fenced = false` could take it with SET NX, ahead of the reader.
TEST_F(ScriptRules, ExclusiveScriptsLeaveAWaiterForASharePending) {
  hold();
  insert_queue_entry(RawAcquire{.token = "0123456789abcdef.0123456789abcdef0123456789abcdef+r"}.member(),
                     seconds_ago(0));
  EXPECT_EQ(release_after("holder", "none"), "[not_exclusive]");
  EXPECT_EQ(holder(), "holder");
  raw.del(key);
  EXPECT_EQ(reply_of(Scripts::queue_acquire, one_try()), "[not_exclusive]");
  EXPECT_EQ(members().size(), 1U);
}

TEST_F(ScriptRules, MetaIsExtendedButNeverShortenedOrCreated) {
  const auto keep_for = [&](const std::string& ttl) {
    raw.run_script({"EVAL", std::string(Scripts::keep_meta.source()), "1", meta, ttl});
    return Millis(raw.pttl(meta));
  };
  EXPECT_EQ(keep_for("7200000"), Millis(-2));
  hold();
  EXPECT_GT(keep_for("7200000"), 1h);
  EXPECT_GT(keep_for("1000"), 1h);
}

// The library finds out which command was refused from the line number in the script's error. That works only if no
// line has more than one redis.call().
TEST(ScriptTexts, NoLineHasTwoCallsThatCanEndTheScript) {
  for (const Script& each : all_scripts) {
    std::istringstream lines{std::string(each.source())};
    for (std::string line; std::getline(lines, line);)
      EXPECT_EQ(line.find("redis.call("), line.rfind("redis.call(")) << line;
  }
}

TEST(ScriptTexts, TheThreeMainScriptsAreSentAsTheyAreInTheirFiles) {
  const std::pair<std::string, Script> scripts[]{
      {"acquire", Scripts::acquire}, {"renew", Scripts::renew}, {"release", Scripts::release}};
  for (const auto& [name, sent] : scripts) {
    std::ostringstream file;
    file << std::ifstream(REDLEASE_SOURCE_DIR "/src/lua/" + name + ".lua").rdbuf();
    EXPECT_EQ(file.str(), sent.source()) << name;
  }
}

TEST_F(ScriptRules, AGrantThatIsRepeatedNeverShortens) {
  hold("t", 60s);
  raw.del(meta);  // Without `meta`, the repeated grant has to issue a new fence.
  EXPECT_EQ(outcome_in(script(Scripts::queue_acquire, one_try("1000"))), "granted");
  EXPECT_GT(raw.pttl(key), 30'000);
}

TEST_F(ScriptRules, WaiterIsNotQueuedIfQueueCannotExpire) {
  hold();
  const std::string refused = reply_without("pexpire", Scripts::queue_acquire, arguments_of({.token = "w"}));
  EXPECT_TRUE(contains(refused, "refused PEXPIRE")) << refused;
  EXPECT_TRUE(members().empty());
}

TEST_F(ScriptRules, AHolderOfAnotherLibraryHasNoName) {
  hold();
  ASSERT_EQ(release(), ReleaseOutcome::released);
  // Another library takes the key. Its token has the same length as that of the last holder, whom `meta` still names.
  raw.command({"SET", key, "others", "PX", "60000"});
  EXPECT_EQ(try_expecting_busy().holder, "");
}

TEST_F(ScriptRules, ReleaseReportsFailedNotification) {
  hold();
  insert_queue_entry(RawAcquire{.token = "w", .subscription = "channel"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_without("pubsub", Scripts::queue_release, {"holder", retention, "", "none"}),
            "[released_unannounced]");
  EXPECT_EQ(holder(), "w");
}

TEST_F(ScriptRules, UnannouncedTurnReportsItsReservationTime) {
  RawClient listener(server.url());
  listener.command({"SUBSCRIBE", "redlease:notify:channel"});
  insert_queue_entry(RawAcquire{.token = "w", .subscription = "channel", .life = "20000"}.member(), seconds_ago(0));
  const std::string busy = reply_without("publish", Scripts::queue_acquire, one_try());
  constexpr std::string_view opening = "[busy, [held, ";
  ASSERT_TRUE(busy.starts_with(opening)) << busy;
  EXPECT_LE(std::stoi(busy.substr(opening.size())), 10'000);
  EXPECT_GT(std::stoi(busy.substr(opening.size())), 1'500) << "a waiter that was not told needs time to ask";
  EXPECT_LE(raw.pttl(key), 10'000);
}

TEST_F(ScriptRules, ReservingWaiterIsQueuedWithoutChannel) {
  hold();
  const RawAcquire subscribed{.token = "w", .subscription = "channel"};
  ask(subscribed);
  ask({.token = "w", .subscription = "channel", .polls = true});
  EXPECT_EQ(members(), Tokens{RawAcquire{.token = "w"}.member()});
}

TEST_F(ScriptRules, ServedWaitersHeartbeatIsRemoved) {
  hold();
  insert_queue_entry(RawAcquire{.token = "w"}.member(), seconds_ago(100));
  raw.command({"HSET", seen, "w", std::to_string(server_now() / 1000 + 30'000)});
  raw.command({"PEXPIRE", seen, "60000"});
  ASSERT_EQ(release(), ReleaseOutcome::released);
  ASSERT_EQ(holder(), "w");
  EXPECT_FALSE(raw.exists(seen));
}

TEST_F(ScriptRules, ARenewalNeverShortens) {
  hold("holder", 60s);
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "1000"}), "[renewed]");
  EXPECT_GT(raw.pttl(key), 30'000);
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "120000"}), "[renewed]");
  EXPECT_GT(raw.pttl(key), 90'000);
}

// WAIT waits only for the replication of its own connection's writes. So a renewal has to write even if it does not
// extend the key.
TEST_F(ScriptRules, ARenewalAlwaysWrites) {
  hold("holder", 60s);
  const auto changes = [&] { return std::stoll(raw.info("rdb_changes_since_last_save")); };
  const auto before = changes();
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "1000"}), "[renewed]");
  EXPECT_EQ(changes(), before + 1);
}

TEST_F(ScriptRules, ARefusedRenewalIsNoRenewal) {
  hold("holder", 60s);
  const std::string refused = reply_without("pexpire", Scripts::renew, {"holder", "120000"});
  EXPECT_TRUE(contains(refused, "refused PEXPIRE")) << refused;
}

TEST_F(ScriptRules, OnlyTheHolderRenews) {
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "120000"}), "[gone]");
  hold("holder", 60s);
  EXPECT_EQ(reply_of(Scripts::renew, {"other", "120000"}), "[taken]");
  EXPECT_LE(raw.pttl(key), 60'000);
}

TEST_F(ScriptRules, OnlyTheHolderAdopts) {
  EXPECT_EQ(adopt("holder"), "[gone]");
  const std::string fence = std::to_string(hold("holder", 60s));
  EXPECT_EQ(adopt("other"), "[taken]");
  EXPECT_LE(raw.pttl(key), 60'000);
  EXPECT_EQ(adopt("holder"), "[adopted, " + fence + "]");
}

TEST_F(ScriptRules, AdoptIssuesNewFenceIfOldWasLost) {
  const std::uint64_t lost = hold();
  raw.del(meta);
  ASSERT_TRUE(adopt("holder").starts_with("[adopted, "));
  EXPECT_GT(fence(), lost);
}

TEST_F(ScriptRules, ReleasedLeaseCannotBeAdopted) {
  hold();
  ASSERT_EQ(release_after("holder", "60000"), "[released]");
  ASSERT_EQ(holder(), "holder") << "until its min_hold is over";
  EXPECT_EQ(adopt("holder"), "[gone]");
  EXPECT_EQ(release_after("holder", "0"), "[released_before]");
  EXPECT_EQ(holder(), "holder");
}

TEST_F(ScriptRules, OutOfMemoryServerRemembersReleasedToken) {
  hold();
  raw.config_set("maxmemory", "1");
  const std::string released = release_after("holder", "60000");
  raw.config_set("maxmemory", "0");
  EXPECT_EQ(released, "[released]");
  EXPECT_EQ(adopt("holder"), "[gone]");
}

TEST_F(ScriptRules, AMinHoldCountsFromTheGrant) {
  const std::string fence = std::to_string(hold());
  raw.command({"SET", meta, "v1 " + fence + " holder " + seconds_ago(40) + " host:0 first", "KEEPTTL"});
  ASSERT_EQ(release_after("holder", "60000"), "[released]");
  EXPECT_EQ(holder(), "holder");
  EXPECT_LE(raw.pttl(key), 20'000);
}

TEST_F(ScriptRules, TouchingChangesNothing) {
  hold("holder", 60s);
  const auto touch = [&](const std::string& token) { return script(Scripts::exclusive_touch, {token}); };
  EXPECT_EQ(outcome_in(touch("other")), "not_held");
  EXPECT_GT(touch("holder").elements.at(1).integer, 30'000);
  EXPECT_GT(raw.pttl(key), 30'000);
  raw.command({"PERSIST", key});
  EXPECT_EQ(touch("holder").elements.at(1).integer, -1);
  EXPECT_EQ(raw.pttl(key), -1);
}

TEST_F(ScriptRules, OnlyTheHolderReleases) {
  const std::pair<Script, Tokens> scripts[]{{Scripts::release, {"keep"}},
                                            {Scripts::queue_release, {retention, "", "none"}},
                                            {Scripts::shares_release, {retention, ""}}};
  for (const auto& each : scripts) {
    const auto release_by = [&](const std::string& token) {
      Tokens arguments = each.second;
      arguments.insert(arguments.begin(), token);
      return reply_of(each.first, arguments);
    };
    EXPECT_EQ(release_by("holder"), "[gone]");
    hold();
    EXPECT_EQ(release_by("other"), "[taken]");
    EXPECT_EQ(holder(), "holder");
    EXPECT_EQ(release_by("holder"), "[released]");
    EXPECT_FALSE(raw.exists(key));
  }
}

TEST_F(ScriptRules, ReleaseOfAForeignTokenKeepsAFenceThatIsAhead) {
  raw.command({"SET", meta, "v1 " + std::to_string(fence_at(server_now() + 42'000'000'000)) + " old 1 host:0 ", "PX",
               "43200000"});
  raw.set(key, "foreign");
  ASSERT_EQ(release("foreign"), ReleaseOutcome::released);
  EXPECT_GT(Millis(raw.pttl(meta)), 11h);
}

TEST_F(ScriptRules, ReleaseLetsMetaExpireWhenTheHolderSays) {
  hold();
  const std::string in_a_minute = std::to_string(server_now() / 1'000 + 60'000);
  EXPECT_EQ(reply_of(Scripts::release, {"other", in_a_minute}), "[taken]");
  EXPECT_EQ(reply_of(Scripts::release, {"holder", in_a_minute}), "[released]");
  EXPECT_TRUE(raw.pttl(meta) > 30'000 && raw.pttl(meta) <= 60'000) << raw.pttl(meta);
}

TEST_F(ScriptRules, OnlyTheHolderFrees) {
  EXPECT_EQ(reply_of(Scripts::exclusive_free, {"holder"}), "[gone]");
  hold();
  EXPECT_EQ(reply_of(Scripts::exclusive_free, {"other"}), "[taken]");
  EXPECT_EQ(holder(), "holder");
  EXPECT_EQ(reply_of(Scripts::exclusive_free, {"holder"}), "[released]");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(ScriptRules, BreakLeavesNonLeaseKey) {
  raw.set(key, std::string(300, 'x'));
  EXPECT_EQ(reply_of(Scripts::break_lease, {"force", retention, no_time_limit}), "[wrong_size, 300]");
  EXPECT_TRUE(raw.exists(key));
}

TEST_F(ScriptRules, LateBreakDoesNothing) {
  hold();
  for (const Script& each : {Scripts::break_lease, Scripts::quorum_break})
    EXPECT_EQ(outcome_in(script(each, {"force", retention, seconds_ago(1)})), "late");
  EXPECT_EQ(holder(), "holder");
}

TEST_F(ScriptRules, QuorumBreakIsRecordedOrFails) {
  hold();
  EXPECT_TRUE(
      contains(reply_without("set", Scripts::quorum_break, {"force", retention, no_time_limit}), "refused SET"));
  EXPECT_EQ(holder(), "holder");
  raw.del(meta);
  raw.config_set("maxmemory", "1");
  EXPECT_EQ(reply_of(Scripts::quorum_break, {"force", retention, no_time_limit}), "[broken]");
  raw.config_set("maxmemory", "0");
  EXPECT_EQ(raw.get(meta), "v1 0 holder 0-");
}

TEST_F(ScriptRules, LastShareIsReportedAsReleasedWithoutDel) {
  const std::string reader = "0123456789abcdef.0123456789abcdef0123456789abcdef+r";
  const auto release_with = [&](const Script& release, const Tokens& arguments) {
    const RawReply grant =
        script(Scripts::shares_acquire_uncontended, {reader, "60000", "host:1 ", "0", no_time_limit, retention});
    EXPECT_EQ(outcome_in(grant), "granted");
    return reply_without("del", release, arguments);
  };
  EXPECT_EQ(release_with(Scripts::shares_release_uncontended, {reader, retention}), "[released]");
  EXPECT_EQ(release_with(Scripts::shares_release, {reader, retention, ""}), "[released]");
  EXPECT_EQ(release_with(Scripts::shares_free, {reader}), "[released]");
}

TEST_F(ScriptRules, BreakSucceedsIfTheNextWaiterCannotBeNotified) {
  hold();
  insert_queue_entry(RawAcquire{.token = "w", .subscription = "channel"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_without("pubsub", Scripts::break_lease, {"force", retention, no_time_limit}), "[broken]");
  EXPECT_EQ(holder(), "w");
}

TEST_F(ScriptRules, AFencedValueIsReplacedOnlyByANewerFence) {
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"7", "new", "writer", "1"}), "[written, 7]");
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"6", "old", "writer", "1"}), "[stale, 7]");
  EXPECT_EQ(raw.command({"HGET", key, "value"}).text, "new");
  raw.command({"HDEL", key, "fence"});
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"8", "newer", "writer", "1"}), "[not_a_fenced_value]")
      << "a hash of somebody else";
  raw.command({"HSET", key, "fence", "high"});
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"8", "newer", "writer", "1"}), "[not_a_fenced_value]")
      << "and this is no number";
}

// These tests run the scripts of a quorum on a single server.
class QuorumScripts : public ScriptRules {
 protected:
  std::string acquire(const std::string& token, const std::string& not_after = no_time_limit,
                      const std::string& time = "0") {
    return reply_of(Scripts::quorum_acquire, {token, "60000", "host:1 ", "0", not_after, retention, time});
  }
  std::string renew(const std::string& token, std::uint64_t fence, int seconds_left = 10) {
    return reply_of(Scripts::quorum_renew, {token, "60000", "host:1 ", std::to_string(fence),
                                            seconds_ago(-seconds_left), retention, "0", "none"});
  }
  std::string release_here(const std::string& token, const std::string& order = "in_order",
                           const std::string& waiters = "silent") {
    return reply_of(Scripts::quorum_release, {token, retention, order, waiters, "none"});
  }
};

TEST_F(QuorumScripts, LateAcquireIsNotGranted) {
  EXPECT_TRUE(acquire("t", seconds_ago(1)).starts_with("[late, "));
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QuorumScripts, ReleasedTokenIsNotGranted) {
  EXPECT_EQ(release_here("t", "may_overtake"), "[gone]");
  EXPECT_EQ(acquire("t"), "[busy, [free]]");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QuorumScripts, AcquireGrantsOneLeaseWithFenceFromCommonTime) {
  // The quorum's common time is 5 ms ahead of this server's clock.
  const std::int64_t time = server_now() + 5'000;
  EXPECT_TRUE(acquire("t", no_time_limit, std::to_string(time)).starts_with("[granted, "));
  EXPECT_EQ(fence(), fence_at(time));
  EXPECT_TRUE(acquire("t").starts_with("[granted, "));
  EXPECT_EQ(fence(), fence_at(time)) << "the same lease";
  EXPECT_TRUE(acquire("other").starts_with("[busy, "));
  raw.del(key);
  raw.del(meta);
  EXPECT_TRUE(acquire("t", no_time_limit, seconds_ago(-60)).starts_with("[granted, "));
  EXPECT_LT(fence(), fence_at(server_now())) << "a time that is far ahead is not used";
}

TEST_F(QuorumScripts, FenceIsRaisedOnlyForHolderAndNeverLowered) {
  const auto raise = [&](const std::string& token, std::uint64_t to) {
    return reply_of(Scripts::quorum_raise, {token, std::to_string(to)});
  };
  EXPECT_EQ(raise("t", 7), "[gone]");
  acquire("t");
  const std::uint64_t first = fence();
  EXPECT_EQ(raise("other", first + 5), "[taken]");
  EXPECT_EQ(fence(), first);
  EXPECT_EQ(raise("t", first + 5), "[stored, " + std::to_string(first + 5) + "]");
  EXPECT_EQ(raise("t", first), "[stored, " + std::to_string(first + 5) + "]");
  EXPECT_EQ(fence(), first + 5);
}

TEST_F(QuorumScripts, OnlyHolderReleases) {
  acquire("t");
  EXPECT_EQ(release_here("other"), "[taken]");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(release_here("t"), "[released]");
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QuorumScripts, NotificationCarriesWaiterCount) {
  acquire("t");
  RawClient waiter(server.url());
  waiter.command({"SUBSCRIBE", "redlease:notify:free:" + key});
  EXPECT_EQ(release_here("t", "in_order", "announce"), "[released_to_waiters]");
  EXPECT_EQ(to_string(waiter.receive()), "[message, redlease:notify:free:" + key + ", 1]");
}

TEST_F(QuorumScripts, RenewalRestoresLostLeaseWithItsFence) {
  const std::uint64_t fence_elsewhere = fence_at(server_now());
  EXPECT_EQ(renew("t", fence_elsewhere), "[restored]");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(fence(), fence_elsewhere);
  EXPECT_EQ(renew("t", fence_elsewhere), "[renewed]");
  EXPECT_EQ(renew("other", fence_elsewhere), "[taken]");
}

TEST_F(QuorumScripts, RenewalDoesNotRestorePossiblyEndedLease) {
  EXPECT_EQ(renew("t", 0), "[gone]") << "without a fence";
  EXPECT_TRUE(renew("t", 7, -1).starts_with("[late, ")) << "too late";
  acquire("t");
  const std::uint64_t first = fence();
  EXPECT_EQ(reply_of(Scripts::quorum_break, {"all", retention, no_time_limit}), "[broken]");
  EXPECT_EQ(renew("t", first), "[gone]") << "broken";
  acquire("other");
  raw.del(key);
  const std::string since = std::to_string(fence());
  EXPECT_TRUE(renew("t", first).ends_with(", " + since + "]")) << "granted to another since";
  EXPECT_FALSE(raw.exists(key));
}

TEST_F(QuorumScripts, RenewalRestoresLeaseAfterGrantKnownToCaller) {
  acquire("other");
  const std::uint64_t known = fence();
  EXPECT_EQ(release_here("other"), "[released]");
  EXPECT_TRUE(renew("t", 7).ends_with(", " + std::to_string(known) + "]"));
  EXPECT_EQ(renew("t", known), "[restored]");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(fence(), known) << "no fence is lowered";
}

}  // namespace
}  // namespace redlease
