// Tests with real servers when the commands of a write run, what their replies contain, and which mistakes are refused
// before anything is sent.
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include "framework/servers/monitor.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/test_cluster.hpp"
#include "raw_write.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease::guarded_commands_test {
namespace {

using namespace testing_support;
using Words = std::vector<std::string>;
using WordLists = std::vector<Words>;

const LeaseOptions patient{.wait = 20s, .op_timeout = 10s};

std::string send(RawClient& to, const RawWrite& write) { return summary_of(to.command(write.words)); }

template <class Holder>
::testing::AssertionResult is_refused(const Client& client, const Holder& holder, const WordLists& commands,
                                      const char* advice) {
  return ::testing::IsSubstring("advice", "what()", advice, mistake_in([&] { return client.write(holder, commands); }));
}

template <class Holder>
concept TakesOnePairOfBraces =
    requires(const Client& client, const Holder& holder) { client.write(holder, {"INCR", "count"}); };
static_assert(!TakesOnePairOfBraces<LeaseGuard> && !TakesOnePairOfBraces<Lease>);

class GuardedCommands : public ::testing::Test {
 protected:
  template <class Holder>
  static RawWrite increment(const Holder& holder) {
    return {holder, {{"INCR", "count"}}};
  }
  void expect_lost(const RawWrite& write) {
    const auto before = data.get("count");
    const std::string outcome = send(data, write);
    EXPECT_TRUE(outcome == "gone" || outcome == "taken") << outcome;
    EXPECT_EQ(data.get("count"), before);
  }
  // Returns a Client whose user has the permissions for leases below "app:", and these further rules.
  Client restricted(const std::string& rules) {
    data.command(
        words_of("ACL SETUSER app reset on >secret ~app:* +eval +evalsha +get +set +del +exists +pttl +pexpire "
                 "+pexpireat +time " +
                 rules));
    return Client("redis://app:secret@127.0.0.1:" + std::to_string(server.port()), {.key_prefix = "app:"});
  }
  bool is_redis_6() { return data.info("redis_version").starts_with("6."); }

  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.key_prefix = "app:", .call_timeout = 10s}};
};

TEST_F(GuardedCommands, ReplyHasTheReplyOfEachCommand) {
  const auto lease = client.acquire("lock", patient);
  const std::string bytes("a\0\r\n\xff", 5);
  EXPECT_EQ(client.write(lease, {{"SET", bytes, bytes}, {"GET", "missing"}, {"RPUSH", "log", "", "b"}}).value(),
            (Replies{"OK", std::nullopt, 2}));
  EXPECT_EQ(data.get(bytes), bytes) << "the application's keys get no prefix";
}

TEST_F(GuardedCommands, NoIntegerIsRounded) {
  const auto lease = client.acquire("lock", patient);
  const auto replies_to = [&](const WordLists& commands) { return client.write(lease, commands).value(); };
  replies_to({{"SET", "count", "100000000000000002"}, {"HSET", "counts", "a", "-9007199254740992"}});
  const Replies counters = replies_to({{"INCR", "count"},
                                       {"incrby", "count", "2"},
                                       {"DECR", "count"},
                                       {"DECRBY", "count", "3"},
                                       {"HINCRBY", "counts", "a", "-1"},
                                       {"INCRBY", "small", "9007199254740991"}});
  EXPECT_EQ(counters, (Replies{"100000000000000003", "100000000000000005", "100000000000000004", "100000000000000001",
                               "-9007199254740993", 9'007'199'254'740'991}));

  const Replies fields =
      replies_to({words_of("BITFIELD bits INCRBY i64 0 100000000000000003 GET u8 0"), {"INCR", "next"}});
  EXPECT_TRUE(fields.at(0).array().at(0).error().starts_with("INEXACT "));
  EXPECT_EQ(fields.at(0).array().at(1), 1);
  EXPECT_EQ(fields.at(1), 1);
}

TEST_F(GuardedCommands, ScriptDeclaresEachKeyOnce) {
  const auto lease = client.acquire("lock", patient);
  const RawWrite write(lease, {{"mset", "a", "1", "b", "2"}, {"PUBLISH", "news", "a"}, {"RENAME", "c", "a"}});
  EXPECT_TRUE(write.record.starts_with("app:lock:{app:lock}") && is_record(write.record)) << write.record;
  EXPECT_EQ(Words(write.words.begin() + 2, write.words.begin() + 9),
            (Words{"6", "app:lock", meta_key_of("app:lock"), "a", "b", "c", write.record}));
}

TEST_F(GuardedCommands, FullKeyHoldsTheToken) {
  const auto guard = client.acquire(multi_lease("a", "b"), patient);
  const auto lease = client.acquire<Lease>("c", patient);
  EXPECT_EQ(data.get(guard.full_key()), guard.token().str());
  EXPECT_EQ(data.get(guard.grants().back().full_key), guard.grants().back().token.str());
  EXPECT_EQ(data.get(lease.full_key()), lease.token().str());
}

TEST_F(GuardedCommands, NothingIsWrittenOnceTheKeyIsGoneOrTaken) {
  for (const bool fenced : {true, false}) {
    const auto lease = client.acquire<Lease>("lock", {.op_timeout = 10s, .fenced = fenced});
    EXPECT_TRUE(send(data, increment(lease)).starts_with('['));
    data.del("app:lock");
    expect_lost(increment(lease));
    for (const Target<Guard>& next : {Target<Guard>("lock"), Target<Guard>(shared_lease("lock"))}) {
      const Guard successor = client.acquire(next, patient);
      expect_lost(increment(lease));
    }
  }
}

TEST_F(GuardedCommands, EachOfSeveralNamesMustBeHeld) {
  for (const char* const lost : {"app:a", "app:b", "app:c"}) {
    const auto all = client.acquire(multi_lease("a", "b", "c"), patient);
    const auto write = increment(all);
    EXPECT_TRUE(send(data, increment(all)).starts_with('['));
    data.del(lost);
    expect_lost(write);
  }
}

TEST_F(GuardedCommands, HandedOverAndAdoptedLeasesCanWrite) {
  auto first = client.acquire<Lease>("lock", patient);
  auto waiter = std::async(std::launch::async, [&] { return client.acquire<Lease>("lock", patient); });
  ASSERT_TRUE(eventually([&] { return client.inspect("lock").value().waiters == 1; }, 20s));
  first.release();
  Lease second = waiter.get();
  EXPECT_EQ(send(data, increment(second)), "[1]");
  second.abandon();
  Lease adopted = client.adopt("lock", second.token(), patient);
  EXPECT_EQ(code_of(client.write(adopted, {{"INCR", "count"}})), Errc::lost);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  EXPECT_EQ(send(data, increment(adopted)), "[2]");
}

TEST_F(GuardedCommands, WriteThatArrivesAfterTheReleaseIsRefusedDespiteMinHold) {
  auto lease = client.acquire("lock", {.op_timeout = 10s, .min_hold = 1h});
  const auto write = increment(lease);
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  expect_lost(write);
}

// The network holds a write back until its holder has given up on it and has written again. Only a new lease protects
// the second write, which is why a Client gives up the lease of an unknown write.
TEST_F(GuardedCommands, LateWriteIsRefusedOnlyIfItsHolderHasAcquiredAgain) {
  for (const bool acquires_again : {true, false}) {
    auto lease = client.acquire("lock", patient);
    FaultProxy proxy(server.unix_url());
    proxy.stall();
    RawClient delayed(proxy.url());
    const auto unanswered = RawWrite(lease, {{"SET", "count", "1"}});
    delayed.send(unanswered.words);

    if (acquires_again) {
      lease.release();
      lease = client.acquire("lock", patient);
    }
    ASSERT_EQ(send(data, RawWrite(lease, {{"SET", "count", "2"}})), "[OK]");
    proxy.heal();
    EXPECT_EQ(summary_of(delayed.receive()) == "taken", acquires_again);
    EXPECT_EQ(data.get("count"), acquires_again ? "2" : "1");
  }
}

// A duplicate of the acquire arrives late, and puts the old owner token back into the key. That can happen on a
// connection which the Client has given up, or behind a proxy.
TEST_F(GuardedCommands, TokenThatReturnsAfterAnotherHolderCannotWrite) {
  client.acquire("connect", patient).release();
  Monitor monitor(server.unix_url());
  const auto lease = client.acquire<Lease>("lock", {.ttl = 1h, .op_timeout = 1min});
  const Words acquire = monitor.lines().at(0).argv;
  data.del("app:lock");
  client.acquire("lock", patient).release();
  data.command(acquire);
  ASSERT_EQ(data.get("app:lock"), lease.token().str());
  expect_lost(increment(lease));
}

TEST_F(GuardedCommands, HolderCanWriteAlthoughMetaWasEvicted) {
  const auto lease = client.acquire("lock", patient);
  ASSERT_TRUE(data.del(meta_key_of("app:lock")));
  EXPECT_EQ(send(data, increment(lease)), "[1]");
}

TEST_F(GuardedCommands, WrongDatabaseFailsSafely) {
  const auto lease = client.acquire("lock", patient);
  data.command({"SELECT", "1"});
  expect_lost(increment(lease));
}

TEST_F(GuardedCommands, MissingPermissionIsNotTakenForALoss) {
  const Client user = restricted("~count +incr");
  for (const bool fenced : {true, false}) {
    const auto lease = user.acquire<Lease>("lock", {.op_timeout = 10s, .fenced = fenced});
    data.command({"ACL", "SETUSER", "app", "-get"});
    EXPECT_EQ(code_of(user.write(lease, {{"INCR", "count"}})), Errc::denied);
    EXPECT_EQ(code_of(user.read(lease, {{"EXISTS", "count"}})), Errc::denied);
    data.command({"ACL", "SETUSER", "app", "+get"});
    EXPECT_TRUE(user.write(lease, {{"INCR", "count"}}).has_value());
  }
}

TEST_F(GuardedCommands, ForbiddenCommandIsDenied) {
  const Client user = restricted("~list");
  const auto lease = user.acquire<Lease>("lock", patient);
  EXPECT_EQ(code_of(user.read(lease, {{"GET", "list"}, {"LLEN", "list"}})), Errc::denied);
  EXPECT_EQ(code_of(user.update("more", {{"LLEN", "list"}}, add_one_to_count, patient)), Errc::denied);
  const Error error = user.write(lease, {{"RPUSH", "list", "a"}, {"SET", "list", "a"}}).error();
  EXPECT_EQ(error.code, Errc::denied);
  EXPECT_FALSE(error.may_have_written);
  EXPECT_TRUE(contains(error.detail, "RPUSH")) << error.detail;
  EXPECT_FALSE(data.exists("list") || data.exists("app:more"));
}

TEST_F(GuardedCommands, ForbiddenKeyIsNamed) {
  const Client user = restricted("");
  const auto lease = user.acquire<Lease>("lock", patient);
  for (const Error& error :
       {user.write(lease, {{"SET", "stock:42", 1}}).error(),
        user.update("more", {{"GET", "stock:42"}}, add_one_to_count, patient).error(),
        user.update("more", {{"GET", "stock:42"}}, add_one_to_count, {.op_timeout = 10s, .fenced = false}).error()}) {
    EXPECT_EQ(error.code, Errc::denied);
    EXPECT_TRUE(contains(error.detail, "keys (\"stock:42\")")) << error.detail;
    EXPECT_FALSE(contains(error.detail, "+zadd")) << error.detail;
  }
  EXPECT_FALSE(data.exists("app:more"));

  // The server assumes that EVAL may write each of its keys, so read access is not enough. Redis 6 has no read-only key
  // patterns and rejects this rule, so the test ends here on that version.
  if (data.command({"ACL", "SETUSER", "app", "%R~stock:*"}).text != "OK") return;
  EXPECT_EQ(code_of(user.read(lease, {{"GET", "stock:42"}})), Errc::denied);
}

TEST_F(GuardedCommands, FailedCommandEndsTheScriptAndUndoesNothing) {
  const auto lease = client.acquire("lock", patient);
  const RawWrite write(lease, {{"INCR", "a"}, {"RPUSH", "a", "x"}, {"SET", "b", "2"}});
  const RawReply reply = data.command(write.words);
  EXPECT_TRUE(reply.elements.at(2).text.starts_with("WRONGTYPE ")) << to_string(reply);
  send(data, increment(lease));
  EXPECT_EQ(to_string(data.command(write.words)), to_string(reply)) << "a repeat must not be told that it is done";
  EXPECT_EQ(data.get("a"), "1");
  EXPECT_FALSE(data.exists("b"));
}

TEST_F(GuardedCommands, WhatMultiRefusesLeavesNothingBehind) {
  const auto second_of = [&](const Client& writer, const Words& first, const char* text) {
    return writer.write(writer.acquire<Lease>("lock", patient), WordLists{first, words_of(text)});
  };
  const auto refusal_of = [&](const Client& writer, const char* text) {
    const Error error = second_of(writer, {"SET", "first", "1"}, text).error();
    EXPECT_FALSE(data.del("first")) << text;
    return error.detail;
  };
  EXPECT_TRUE(contains(refusal_of(client, "HSTE k f 1"), "ERR unknown command HSTE"));
  for (const char* const text : {"INCR k 5", "hincrby k f 1 2", "GET a b", "PUBLISH a b c", "LASTSAVE now"})
    EXPECT_TRUE(contains(refusal_of(client, text), "ERR wrong number of words")) << text;
  EXPECT_EQ(second_of(client, {"TIME"}, "PING").value().at(1), "PONG");

  const Client user = restricted("~first ~k +incr +zrank +zrevrank");
  EXPECT_TRUE(contains(refusal_of(user, "INCR k 5"), "ERR wrong number of words"));
  if (is_redis_6()) return;
  EXPECT_TRUE(contains(refusal_of(user, "HSTE k f 1"), "ERR unknown command"));
  EXPECT_TRUE(contains(refusal_of(user, "RPUSH k x"), "NOPERM "));
  EXPECT_TRUE(contains(refusal_of(client, "XGROUP DESTROY k group more"), "ERR wrong number of words"));
  // Later servers have given this command an option, so the server must decide.
  const bool has_option = data.command(words_of("ZRANK k a WITHSCORE")).kind != RawReply::Kind::error;
  const Result<Replies> ranked = second_of(client, {"TIME"}, "ZRANK k a WITHSCORE");
  EXPECT_EQ(ranked.has_value(), has_option);
  EXPECT_EQ(ranked.error().detail.contains("ERR wrong number of words"), !has_option);
  // A user who may not ask the server is given the benefit of the doubt.
  for (const char* const text : {"ZRANK k a WITHSCORE", "zrevrank k a WITHSCORE"})
    EXPECT_EQ(second_of(user, {"GET", "first"}, text).error().failed_command, has_option ? 0U : 2U);
}

TEST_F(GuardedCommands, LongestCommandRuns) {
  const auto lease = client.acquire("lock", patient);
  Words push(7'990, "list");
  push.front() = "RPUSH";
  EXPECT_EQ(client.write(lease, WordLists{push, push}).value(), (Replies{7'988, 15'976}));
  push.emplace_back("more");
  EXPECT_TRUE(is_refused(client, lease, {push}, "Split it"));
}

TEST_F(GuardedCommands, MistakesAreRefusedWithAdvice) {
  const auto lease = client.acquire(multi_lease("a", "b"), patient);
  EXPECT_TRUE(is_refused(client, lease, {{"INCR", "count"}, {}}, "a command is empty"));
  EXPECT_TRUE(is_refused(client, lease, {{"SET", "app:b", "1"}}, "another name"));
  EXPECT_TRUE(is_refused(client, lease, {{"DEL", "count", "app:a"}}, "another name"));
  EXPECT_TRUE(is_refused(client, lease, {{"DEL", meta_key_of("app:a")}}, "another name"));
  EXPECT_TRUE(client.write(lease, {{"SET", "a", "app:a"}}).has_value());
  EXPECT_TRUE(is_refused(client, lease, {{"select", "1"}, {"INCR", "count"}}, "the lease's database"));
  EXPECT_TRUE(is_refused(client, client.acquire(shared_lease("c"), patient), {{"INCR", "count"}}, "exclusive lease"));
  EXPECT_TRUE(is_refused(client, client.acquire<Lease>(semaphore("c", {.limit = 1}), patient), {{"INCR", "count"}},
                         "exclusive lease"));

  QuorumServers servers(3);
  const Client quorum(servers.url(), {.quarantine = 0ms});
  EXPECT_TRUE(is_refused(quorum, quorum.acquire("lock", patient), {{"INCR", "count"}}, "fenced_set"));
}

TEST_F(GuardedCommands, WriteThatLacksWordsIsRefusedBeforeAnythingIsSent) {
  const auto lease = client.acquire("lock", patient);
  const auto between_writes = [](const Words& command) {
    return WordLists{{"HSET", "from", "balance", "95"}, command, {"HSET", "to", "balance", "5"}};
  };
  for (const char* const text :
       {"SADD k", "rpush k", "DEL", "SET k", "HSET k", "HSET k f 1 g", "MSET a 1 b", "MSETEX 2 a 1 b", "ZADD k NX CH",
        "ZADD k inf a 1", "HEXPIRE k 5 FIELDS 0", "ZADD k 1 a 2", "ZADD k nx 1 a -2", "XADD k * f 1 g",
        "XADD k MAXLEN ~ 100 *", "XADD k MINID 5 LIMIT 9 7-1 f"}) {
    EXPECT_TRUE(is_refused(client, lease, between_writes(words_of(text)), "leave it out")) << text;
  }
  for (const char* const text :
       {"SADD s a", "HSET h f 1 g 2", "MSET a 1 b 2", "ZADD z NX CH 1 a -inf b", "ZADD z inf c", "XADD x 1-1 f *",
        "XADD x MAXLEN ~ 100 * f 1", "XADD x maxlen 5 * f 1 g 2"}) {
    EXPECT_EQ(client.write(lease, between_writes(words_of(text))).value().size(), 3U) << text;
  }
  EXPECT_NO_THROW((void)RawWrite(lease, WordLists{words_of("XADD x NEWOPTION * f 1"), words_of("MSETEX 1 a 1 EX 5")}));
}

TEST_F(GuardedCommands, LeaseInMemoryIsCheckedThere) {
  ManualClock clock;
  const Client memory("memory:", {.key_prefix = "app:", .clock = &clock, .store = [](const auto&) { return 1; }});
  const auto both = memory.acquire(multi_lease("a", "b"));
  const auto lease = memory.acquire<Lease>("c", {.fenced = false}), expiring = memory.acquire<Lease>("d");
  const Commands add{{"INCR", "count"}};
  EXPECT_TRUE(memory.write(both, add).has_value() && memory.write(lease, add).has_value());
  EXPECT_TRUE(is_refused(memory, both, {{"DEL", "app:a"}}, "another name"));

  ASSERT_TRUE(memory.break_lease("b").value() && memory.break_lease("c").value());
  const auto successor = memory.acquire("c");
  ASSERT_TRUE(lease.held());
  EXPECT_EQ(code_of(memory.write(both, add)), Errc::lost);
  EXPECT_EQ(code_of(memory.write(lease, add)), Errc::lost);
  clock.advance(1min);
  EXPECT_EQ(code_of(memory.write(expiring, add)), Errc::lost);
}

TEST(GuardedCommandsInCluster, NodeBehindAPlainUrlAsksForAHashTag) {
  TestCluster cluster;
  const Client client(cluster.node(cluster.owner("lock")).url());
  const Error error = client.update("lock", {{"GET", "count"}}, add_one_to_count, patient).error();
  EXPECT_EQ(error.code, Errc::unsupported);
  EXPECT_TRUE(contains(error.detail, "keys (\"count\") the same hash tag")) << error.detail;
  EXPECT_FALSE(contains(error.detail, "braces"));
}

TEST(GuardedCommandsInCluster, KeysMustShareTheSlotOfTheLease) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{account:42}", patient);
  const auto write = RawWrite(lease, {{"HSET", "account:42", "balance", "95"}, {"RPUSH", "log:{account:42}", "paid"}});
  const std::size_t owner = cluster.owner("account:42");
  RawClient right(cluster.node(owner).unix_url()), wrong(cluster.node((owner + 1) % 3).unix_url());
  EXPECT_TRUE(send(wrong, write) == "MOVED");
  EXPECT_EQ(send(right, write), "[1, 1]");

  EXPECT_TRUE(is_refused(client, lease, {{"INCR", "account:43"}}, "hash tag"));
  EXPECT_TRUE(is_refused(client, lease, {{"DEL", "account:42", "account:43"}}, "hash tag"));
  EXPECT_TRUE(is_refused(client, client.acquire(multi_lease("a", "b"), patient), {{"INCR", "{a}"}}, "hash tag"));
}

TEST(GuardedCommandsInCluster, MigratingSlotRunsAllCommandsOrNone) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{u}", patient);
  const std::size_t from = cluster.owner("u"), to = (from + 1) % 3;
  RawClient source(cluster.node(from).unix_url()), target(cluster.node(to).unix_url());
  const auto replace = [&](const char* item) {
    return RawWrite(lease, {{"DEL", "{u}cart"}, {"RPUSH", "{u}cart", item}});
  };
  const auto first = replace("old"), second = replace("new");
  ASSERT_EQ(send(source, first), "[0, 1]");

  cluster.begin_move("u", to);
  EXPECT_EQ(source.command(second.words).kind, RawReply::Kind::error);
  EXPECT_EQ(source.command({"LINDEX", "{u}cart", "0"}).text, "old");
  cluster.move_keys("u", to);
  cluster.end_move("u", to);
  EXPECT_EQ(send(target, first), "[0, 1]");
  EXPECT_EQ(send(target, second), "[1, 1]");
}

// On Valkey 9.1.0, a script's command with keys in two slots makes all later scripts of that node fail.
TEST(GuardedCommandsInCluster, KeysBehindOptionsAreFoundToo) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{a}", patient);
  for (const char* const text : {"SORT {a}list STORE b", "XREADGROUP GROUP g c STREAMS {a}stream b > >"})
    EXPECT_TRUE(is_refused(client, lease, {{"INCR", "{a}count"}, words_of(text)}, "hash tag")) << text;
  EXPECT_EQ(client.write(lease, {{"INCR", "{a}count"}, {"SORT", "{a}list", "STORE", "{a}to"}}).value(),
            (Replies{1, 0}));
}

// The hand-over from an exclusive lease to a reader deletes the key, and then writes it as a hash.
TEST(GuardedCommandsInCluster, OurOwnScriptsAreRefusedWholeToo) {
  TestCluster cluster;
  const Client client(cluster.url(), {.call_timeout = 1s});
  const auto lease = client.acquire<Lease>("{u}", patient);
  auto reader = std::async(std::launch::async, [&] { return client.acquire(shared_lease("{u}"), patient); });
  RawClient source(cluster.node(cluster.owner("u")).unix_url());
  ASSERT_TRUE(eventually([&] { return source.exists("{u}:lease:queue"); }, 20s));
  source.command({"HSET", "{u}:lease:seen", "another waiter", "1"});  // so that all four keys exist

  const std::size_t to = (cluster.owner("u") + 1) % 3;
  cluster.begin_move("u", to);
  EXPECT_FALSE(client.break_lease("{u}").has_value());
  EXPECT_EQ(source.command({"GET", "{u}"}).text, lease.token().str());
  cluster.move_keys("u", to);
  cluster.end_move("u", to);
  EXPECT_TRUE(eventually([&] { return client.break_lease("{u}", *lease.fencing_token()).has_value(); }, 20s));
  EXPECT_NO_THROW((void)reader.get());
}

}  // namespace
}  // namespace redlease::guarded_commands_test
