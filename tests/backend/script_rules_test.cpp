// Rules of the scripts, each by itself: what the server answers, and what it has stored then.
#include "queue/queue_at_server.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class ScriptRules : public QueueTest {
 protected:
  void TearDown() override {
    truth.command({"ACL", "DELUSER", "limited"});
    QueueTest::TearDown();
  }

  std::string reply_of(const Script& of, std::vector<std::string> arguments) {
    return to_string(script(of, std::move(arguments)));
  }
  // The same by a user who may not use this command.
  std::string reply_without(const std::string& command, const Script& of, const std::vector<std::string>& arguments) {
    truth.command({"ACL", "SETUSER", "limited", "reset", "on", "nopass", "~*", "&*", "+@all", "-" + command});
    RawClient limited(server.url());
    limited.auth("limited", "any");
    std::vector<std::string> words{"EVAL", std::string(of.source()), "4", key, meta, queue, seen};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return to_string(limited.run_script(words));
  }

  // Fences are the server's time in units of 2^-20 seconds.
  static std::uint64_t fence_at(std::int64_t micros) {
    return static_cast<std::uint64_t>(micros / 1'000'000 * 1'048'576 + micros % 1'000'000);
  }
  std::uint64_t granted_above(std::uint64_t floor) {
    const RawReply reply = script(Scripts::acquire, {"t", "60000", "0", std::to_string(floor), "host:1 ", retention});
    return reply.kind == RawReply::Kind::text ? std::stoull(reply.text) : 0;
  }
};

TEST_F(ScriptRules, AFenceIsAboveTheLastOneTheFloorAndTheClock) {
  const std::uint64_t clock = fence_at(server_now());
  const std::uint64_t first = granted_above(0);
  EXPECT_GE(first, clock);
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  const std::uint64_t later = fence_at(server_now());
  EXPECT_GE(granted_above(1), later) << "with a floor, the script takes its general path";
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  const std::uint64_t floor = first + (std::uint64_t{1} << 40);
  EXPECT_EQ(granted_above(floor), floor + 1);
  ASSERT_EQ(release("t"), ReleaseOutcome::released);
  EXPECT_EQ(granted_above(0), floor + 2);
}

TEST_F(ScriptRules, AFenceThatCannotGrowIsNotGranted) {
  const std::string highest = std::to_string((std::uint64_t{1} << 53) - 2);
  EXPECT_EQ(reply_of(Scripts::acquire, {"t", "60000", "0", highest, "host:1 ", retention}), "[-3]");
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ScriptRules, ALeaseIsGrantedOnlyOnceItsFenceIsStored) {
  const std::string refused = reply_without("set", Scripts::acquire, {"t", "60000", "0", "0", "host:1 ", retention});
  EXPECT_TRUE(refused.starts_with("[-2, SET,") && refused.ends_with(meta + "]")) << refused;
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ScriptRules, ARefusedGetIsNoFreeKey) {
  const std::string refused = reply_without("get", Scripts::acquire, {"t", "60000", "0", "0", "host:1 ", retention});
  EXPECT_TRUE(refused.starts_with("[-2, GET,") && refused.ends_with(key + "]")) << refused;
}

TEST_F(ScriptRules, AGrantThatIsRepeatedNeverShortens) {
  hold("t", 60s);
  truth.del(meta);  // so it gets a new fence
  EXPECT_EQ(script(Scripts::acquire, {"t", "1000", "0", "0", "host:1 ", retention}).kind, RawReply::Kind::text);
  EXPECT_GT(truth.pttl(key), 30'000);
}

TEST_F(ScriptRules, WaiterIsNotQueuedIfQueueCannotExpire) {
  hold();
  const RawAcquire w{.token = "w"};
  const std::string refused = reply_without(
      "pexpire", Scripts::acquire,
      {w.token, "30000", "0", "0", "host:1 w", retention, w.how, w.member(), w.arrival, w.life, w.subscription});
  EXPECT_TRUE(refused.starts_with("[-2, PEXPIRE,")) << refused;
  EXPECT_TRUE(members().empty());
}

TEST_F(ScriptRules, AHolderOfAnotherLibraryHasNoName) {
  hold();
  ASSERT_EQ(release(), ReleaseOutcome::released);
  truth.command({"SET", key, "others", "PX", "60000"});  // a token as long as that of the last holder
  const RawReply busy = script(Scripts::acquire, {"t", "60000", "0", "0", "host:1 ", retention});
  EXPECT_EQ(busy.elements.at(2).text, "");
}

TEST_F(ScriptRules, ReleaseReportsFailedNotification) {
  hold();
  plant(RawAcquire{.token = "w", .subscription = "channel"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_without("pubsub", Scripts::release, {"holder", retention}), "2");
  EXPECT_EQ(holder(), "w");
}

TEST_F(ScriptRules, UnannouncedTurnReportsItsReservationTime) {
  RawClient listener(server.url());
  listener.command({"SUBSCRIBE", "redlease:notify:channel"});
  plant(RawAcquire{.token = "w", .subscription = "channel", .life = "20000"}.member(), seconds_ago(0));
  const std::string busy = reply_without("publish", Scripts::acquire, {"t", "60000", "0", "0", "host:1 ", retention});
  EXPECT_TRUE(busy.starts_with("[0, 10000, ")) << busy;
  EXPECT_LE(truth.pttl(key), 10'000);
}

TEST_F(ScriptRules, ReservingWaiterIsQueuedWithoutChannel) {
  hold();
  const RawAcquire subscribed{.token = "w", .subscription = "channel"};
  ask(subscribed);
  script(Scripts::acquire,
         {"w", "30000", "0", "0", "host:1 w", retention, "q", subscribed.member(), "0", subscribed.life, "-"});
  EXPECT_EQ(members(), Tokens{RawAcquire{.token = "w"}.member()});
}

TEST_F(ScriptRules, ServedWaitersHeartbeatIsRemoved) {
  hold();
  plant(RawAcquire{.token = "w"}.member(), seconds_ago(100));
  truth.command({"HSET", seen, "w", std::to_string(server_now() / 1000 + 30'000)});
  truth.command({"PEXPIRE", seen, "60000"});
  ASSERT_EQ(release(), ReleaseOutcome::released);
  ASSERT_EQ(holder(), "w");
  EXPECT_FALSE(truth.exists(seen));
}

TEST_F(ScriptRules, ARenewalNeverShortens) {
  hold("holder", 60s);
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "1000", retention}), "1");
  EXPECT_GT(truth.pttl(key), 30'000);
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "120000", retention}), "1");
  EXPECT_GT(truth.pttl(key), 90'000);
}

// WAIT counts only what its own connection has written.
TEST_F(ScriptRules, ARenewalAlwaysWrites) {
  hold("holder", 60s);
  const auto changes = [&] { return std::stoll(truth.info("rdb_changes_since_last_save")); };
  const auto before = changes();
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "1000", retention}), "1");
  EXPECT_EQ(changes(), before + 1);
}

TEST_F(ScriptRules, ARefusedRenewalIsNoRenewal) {
  hold("holder", 60s);
  const std::string refused = reply_without("pexpire", Scripts::renew, {"holder", "120000", retention});
  EXPECT_TRUE(refused.starts_with("[-2, PEXPIRE,")) << refused;
}

TEST_F(ScriptRules, OnlyTheHolderRenews) {
  EXPECT_EQ(reply_of(Scripts::renew, {"holder", "120000", retention}), "0");
  hold("holder", 60s);
  EXPECT_EQ(reply_of(Scripts::renew, {"other", "120000", retention}), "-1");
  EXPECT_LE(truth.pttl(key), 60'000);
}

TEST_F(ScriptRules, OnlyTheHolderAdopts) {
  EXPECT_EQ(reply_of(Scripts::adopt, {"holder", "120000", retention}), "[0]");
  const std::string fence = std::to_string(hold("holder", 60s));
  EXPECT_EQ(reply_of(Scripts::adopt, {"other", "120000", retention}), "[-1]");
  EXPECT_LE(truth.pttl(key), 60'000);
  EXPECT_EQ(reply_of(Scripts::adopt, {"holder", "120000", retention}), "[1, " + fence + "]");
}

TEST_F(ScriptRules, AdoptIssuesNewFenceIfOldWasLost) {
  const std::uint64_t lost = hold();
  truth.del(meta);
  ASSERT_TRUE(reply_of(Scripts::adopt, {"holder", "120000", retention}).starts_with("[1, "));
  EXPECT_GT(fence(), lost);
}

TEST_F(ScriptRules, ReleasedLeaseCannotBeAdopted) {
  hold();
  ASSERT_EQ(reply_of(Scripts::release, {"holder", retention, "", "", "60000"}), "1");
  ASSERT_EQ(holder(), "holder") << "until its min_hold is over";
  EXPECT_EQ(reply_of(Scripts::adopt, {"holder", "120000", retention}), "[0]");
  EXPECT_EQ(reply_of(Scripts::release, {"holder", retention, "", "", "0"}), "3");
  EXPECT_EQ(holder(), "holder");
}

TEST_F(ScriptRules, OutOfMemoryServerRemembersReleasedToken) {
  hold();
  truth.config_set("maxmemory", "1");
  const std::string released = reply_of(Scripts::release, {"holder", retention, "", "", "60000"});
  truth.config_set("maxmemory", "0");
  EXPECT_EQ(released, "1");
  EXPECT_EQ(reply_of(Scripts::adopt, {"holder", "120000", retention}), "[0]");
}

TEST_F(ScriptRules, AMinHoldCountsFromTheGrant) {
  const std::string fence = std::to_string(hold());
  truth.command({"SET", meta, "v1 " + fence + " holder " + seconds_ago(40) + " host:0 first", "KEEPTTL"});
  ASSERT_EQ(reply_of(Scripts::release, {"holder", retention, "", "", "60000"}), "1");
  EXPECT_EQ(holder(), "holder");
  EXPECT_LE(truth.pttl(key), 20'000);
}

TEST_F(ScriptRules, TouchingChangesNothing) {
  hold("holder", 60s);
  const auto touch = [&](const std::string& token) {
    return truth.run_script({"EVAL", std::string(lua::touch_script), "1", key, token}).integer;
  };
  EXPECT_EQ(touch("other"), -2);
  EXPECT_GT(touch("holder"), 30'000);
  EXPECT_GT(truth.pttl(key), 30'000);
  truth.command({"PERSIST", key});
  EXPECT_EQ(touch("holder"), -1);
  EXPECT_EQ(truth.pttl(key), -1);
}

TEST_F(ScriptRules, OnlyTheHolderReleases) {
  EXPECT_EQ(reply_of(Scripts::release, {"holder", retention}), "0");
  hold();
  EXPECT_EQ(reply_of(Scripts::release, {"other", retention}), "-1");
  EXPECT_EQ(holder(), "holder");
  EXPECT_EQ(reply_of(Scripts::release, {"holder", retention}), "1");
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ScriptRules, ReleaseOfAForeignTokenKeepsAFenceThatIsAhead) {
  truth.command({"SET", meta, "v1 " + std::to_string(fence_at(server_now() + 42'000'000'000)) + " old 1 host:0 ", "PX",
                 "43200000"});
  truth.set(key, "foreign");
  ASSERT_EQ(release("foreign"), ReleaseOutcome::released);
  EXPECT_GT(Millis(truth.pttl(meta)), 11h);
}

TEST_F(ScriptRules, ReleaseLetsMetaExpireWhenTheHolderSays) {
  hold();
  const std::string in_a_minute = std::to_string(server_now() / 1'000 + 60'000);
  EXPECT_EQ(reply_of(Scripts::release, {"other", retention, in_a_minute}), "-1");
  EXPECT_EQ(reply_of(Scripts::release, {"holder", retention, in_a_minute}), "1");
  EXPECT_TRUE(truth.pttl(meta) > 30'000 && truth.pttl(meta) <= 60'000) << truth.pttl(meta);
}

TEST_F(ScriptRules, OnlyTheHolderFrees) {
  EXPECT_EQ(reply_of(Scripts::free, {"holder"}), "0");
  hold();
  EXPECT_EQ(reply_of(Scripts::free, {"other"}), "-1");
  EXPECT_EQ(holder(), "holder");
  EXPECT_EQ(reply_of(Scripts::free, {"holder"}), "1");
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(ScriptRules, BreakLeavesNonLeaseKey) {
  truth.set(key, std::string(300, 'x'));
  EXPECT_EQ(reply_of(Scripts::break_lease, {retention, "force"}), "[-4, 300]");
  EXPECT_TRUE(truth.exists(key));
}

TEST_F(ScriptRules, BreakReportsFailedNotification) {
  hold();
  plant(RawAcquire{.token = "w", .subscription = "channel"}.member(), seconds_ago(0));
  EXPECT_EQ(reply_without("pubsub", Scripts::break_lease, {retention, "force"}), "2");
}

TEST_F(ScriptRules, AFencedValueIsReplacedOnlyByANewerFence) {
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"7", "new"}), "[1, 7]");
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"6", "old"}), "[0, 7]");
  EXPECT_EQ(truth.command({"HGET", key, "value"}).text, "new");
  truth.command({"HDEL", key, "fence"});
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"8", "newer"}), "[-4]") << "a hash of somebody else";
  truth.command({"HSET", key, "fence", "high"});
  EXPECT_EQ(reply_of(Scripts::fenced_set, {"8", "newer"}), "[-4]") << "and this is no number";
}

// The scripts of a quorum, at one of its servers.
class QuorumScripts : public ScriptRules {
 protected:
  std::string acquire(const std::string& token, const std::string& not_after = "0", const std::string& time = "0") {
    return reply_of(Scripts::quorum_acquire, {token, "60000", not_after, "0", "host:1 ", time, retention});
  }
  std::string renew(const std::string& token, std::uint64_t fence, int seconds_left = 10) {
    return reply_of(Scripts::quorum_renew, {token, "60000", std::to_string(fence), seconds_ago(-seconds_left),
                                            "host:1 ", "0", "0", retention});
  }
};

TEST_F(QuorumScripts, LateAcquireIsNotGranted) {
  EXPECT_TRUE(acquire("t", seconds_ago(1)).starts_with("[-1, "));
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(QuorumScripts, ReleasedTokenIsNotGranted) {
  EXPECT_EQ(reply_of(Scripts::quorum_release, {"t", "1", "0", retention}), "0");
  EXPECT_EQ(acquire("t"), "[0, 0, , ]");
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(QuorumScripts, AcquireGrantsOneLeaseWithFenceFromCommonTime) {
  const std::int64_t time = server_now() + 5'000;  // this server's clock is behind the others
  EXPECT_TRUE(acquire("t", "0", std::to_string(time)).starts_with("[1, "));
  EXPECT_EQ(fence(), fence_at(time));
  EXPECT_TRUE(acquire("t").starts_with("[1, "));
  EXPECT_EQ(fence(), fence_at(time)) << "the same lease";
  EXPECT_TRUE(acquire("other").starts_with("[0, "));
  truth.del(key);
  truth.del(meta);
  EXPECT_TRUE(acquire("t", "0", seconds_ago(-60)).starts_with("[1, "));
  EXPECT_LT(fence(), fence_at(server_now())) << "a time that is far ahead is not used";
}

TEST_F(QuorumScripts, FenceIsRaisedOnlyForHolderAndNeverLowered) {
  const auto raise = [&](const std::string& token, std::uint64_t to) {
    return reply_of(Scripts::quorum_raise, {token, std::to_string(to)});
  };
  EXPECT_EQ(raise("t", 7), "[0]");
  acquire("t");
  const std::uint64_t first = fence();
  EXPECT_EQ(raise("other", first + 5), "[-1]");
  EXPECT_EQ(fence(), first);
  EXPECT_EQ(raise("t", first + 5), "[1, " + std::to_string(first + 5) + "]");
  EXPECT_EQ(raise("t", first), "[1, " + std::to_string(first + 5) + "]");
  EXPECT_EQ(fence(), first + 5);
}

TEST_F(QuorumScripts, OnlyHolderReleases) {
  acquire("t");
  EXPECT_EQ(reply_of(Scripts::quorum_release, {"other", "0", "0", retention}), "-1");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(reply_of(Scripts::quorum_release, {"t", "0", "0", retention}), "1");
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(QuorumScripts, NotificationCarriesWaiterCount) {
  acquire("t");
  RawClient waiter(server.url());
  waiter.command({"SUBSCRIBE", "redlease:notify:free:" + key});
  EXPECT_EQ(reply_of(Scripts::quorum_release, {"t", "0", "1", retention}), "2");
  EXPECT_EQ(to_string(waiter.receive()), "[message, redlease:notify:free:" + key + ", 1]");
}

TEST_F(QuorumScripts, RenewalRestoresLostLeaseWithItsFence) {
  const std::uint64_t fence_elsewhere = fence_at(server_now());
  EXPECT_EQ(renew("t", fence_elsewhere), "2");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(fence(), fence_elsewhere);
  EXPECT_EQ(renew("t", fence_elsewhere), "1");
  EXPECT_EQ(renew("other", fence_elsewhere), "-1");
}

TEST_F(QuorumScripts, RenewalDoesNotRestorePossiblyEndedLease) {
  EXPECT_EQ(renew("t", 0), "0") << "without a fence";
  EXPECT_TRUE(renew("t", 7, -1).starts_with("[0, ")) << "too late";
  acquire("t");
  const std::uint64_t first = fence();
  EXPECT_EQ(reply_of(Scripts::quorum_break, {retention}), "1");
  EXPECT_EQ(renew("t", first), "0") << "broken";
  acquire("other");
  truth.del(key);
  const std::string since = std::to_string(fence());
  EXPECT_TRUE(renew("t", first).ends_with(", " + since + "]")) << "granted to another since";
  EXPECT_FALSE(truth.exists(key));
}

TEST_F(QuorumScripts, RenewalRestoresLeaseAfterGrantKnownToCaller) {
  acquire("other");
  const std::uint64_t known = fence();
  EXPECT_EQ(reply_of(Scripts::quorum_release, {"other", "0", "0", retention}), "1");
  EXPECT_TRUE(renew("t", 7).ends_with(", " + std::to_string(known) + "]"));
  EXPECT_EQ(renew("t", known), "2");
  EXPECT_EQ(holder(), "t");
  EXPECT_EQ(fence(), known) << "no fence is lowered";
}

}  // namespace
}  // namespace redlease
