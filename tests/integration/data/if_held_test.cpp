// Tests if_held() with real servers: when the guarded commands run, what the reply contains, and which mistakes are
// refused before anything is sent.
#include <future>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "framework/servers/test_cluster.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Words = std::vector<std::string>;

const LeaseOptions patient{.wait = 20s, .op_timeout = 10s};

RawReply send(RawClient& to, const GuardedCommand& command) { return to.command({command.begin(), command.end()}); }

Words words_of(const std::string& text) {
  std::istringstream words(text);
  return {std::istream_iterator<std::string>(words), {}};
}

template <class Holder>
::testing::AssertionResult is_refused(const Holder& holder, const std::vector<Words>& commands, const char* advice) {
  try {
    (void)if_held(holder, commands);
  } catch (const std::invalid_argument& error) {
    return ::testing::IsSubstring("advice", "what()", advice, error.what());
  }
  return ::testing::AssertionFailure() << "nothing was thrown";
}

template <class Holder>
concept TakesOnePairOfBraces = requires(const Holder& holder) { if_held(holder, {"INCR", "count"}); };
static_assert(!TakesOnePairOfBraces<LeaseGuard> && !TakesOnePairOfBraces<Lease>);

class IfHeld : public ::testing::Test {
 protected:
  template <class Holder>
  static GuardedCommand increment(const Holder& holder) {
    return if_held(holder, {{"INCR", "count"}});
  }
  void expect_lost(const GuardedCommand& command) {
    const auto before = data.get("count");
    const RawReply reply = send(data, command);
    EXPECT_EQ(reply.kind, RawReply::Kind::error);
    EXPECT_TRUE(reply.text.starts_with("LEASELOST ")) << to_string(reply);
    EXPECT_EQ(data.get("count"), before);
  }

  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.key_prefix = "app:", .call_timeout = 10s}};
};

TEST_F(IfHeld, ReplyHasTheReplyOfEachCommand) {
  const auto lease = client.acquire("lock", patient);
  const std::string bytes("a\0\r\n\xff", 5);
  const RawReply reply =
      send(data, if_held(lease, {{"SET", bytes, bytes}, {"GET", "missing"}, {"RPUSH", "log", "", "b"}}));
  EXPECT_EQ(to_string(reply), "[OK, nil, 2]");
  EXPECT_EQ(data.get(bytes), bytes) << "the application's keys get no prefix";
  EXPECT_EQ(to_string(send(data, if_held(lease, {}))), "[]");
}

TEST_F(IfHeld, NoIntegerIsRounded) {
  const auto lease = client.acquire("lock", patient);
  const auto reply_to = [&](const std::vector<Words>& commands) { return send(data, if_held(lease, commands)); };
  reply_to({{"SET", "count", "100000000000000002"}, {"HSET", "counts", "a", "-9007199254740992"}});
  const RawReply counters = reply_to({{"INCR", "count"},
                                      {"incrby", "count", "2"},
                                      {"DECR", "count"},
                                      {"DECRBY", "count", "3"},
                                      {"HINCRBY", "counts", "a", "-1"},
                                      {"INCRBY", "small", "9007199254740991"}});
  const Words texts{"100000000000000003", "100000000000000005", "100000000000000004", "100000000000000001",
                    "-9007199254740993"};
  for (std::size_t i = 0; i < texts.size(); ++i) EXPECT_EQ(counters.elements.at(i).text, texts[i]);
  EXPECT_EQ(counters.elements.at(5).integer, 9'007'199'254'740'991);

  const RawReply fields =
      reply_to({words_of("BITFIELD bits INCRBY i64 0 100000000000000003 GET u8 0"), {"INCR", "next"}});
  EXPECT_TRUE(fields.elements.at(0).elements.at(0).text.starts_with("INEXACT ")) << to_string(fields);
  EXPECT_EQ(fields.elements.at(0).elements.at(1).integer, 1);
  EXPECT_EQ(fields.elements.at(1).integer, 1);
}

TEST_F(IfHeld, PartsMakeUpTheCommand) {
  const auto lease = client.acquire("lock", patient);
  const auto write = if_held(lease, {{"mset", "a", "1", "b", "2"}, {"PUBLISH", "news", "a"}, {"RENAME", "c", "d"}});
  Words words{"EVAL", write.script(), "7", "app:lock", meta_key_of("app:lock"), "a", "b", "c", "d"};
  const std::string& record = words.emplace_back(write.keys().back());
  EXPECT_TRUE(record.starts_with("app:lock:{app:lock}") && record.ends_with(".write.lease:seen")) << record;
  EXPECT_EQ(Words(write.keys().begin(), write.keys().end()), Words(words.begin() + 3, words.end()));
  words.insert(words.end(), write.arguments().begin(), write.arguments().end());
  EXPECT_EQ(Words(write.begin(), write.end()), words);
}

TEST_F(IfHeld, FullKeyHoldsTheToken) {
  const auto guard = client.acquire(multi_lease("a", "b"), patient);
  const auto lease = client.acquire<Lease>("c", patient);
  EXPECT_EQ(data.get(guard.full_key()), guard.token().str());
  EXPECT_EQ(data.get(guard.grants().back().full_key), guard.grants().back().token.str());
  EXPECT_EQ(data.get(lease.full_key()), lease.token().str());
}

TEST_F(IfHeld, NothingIsWrittenOnceTheKeyIsGoneOrTaken) {
  for (const bool fenced : {true, false}) {
    const auto lease = client.acquire<Lease>("lock", {.op_timeout = 10s, .fenced = fenced});
    EXPECT_EQ(send(data, increment(lease)).kind, RawReply::Kind::array);
    data.del("app:lock");
    expect_lost(increment(lease));
    for (const Target<Guard>& next : {Target<Guard>("lock"), Target<Guard>(shared_lease("lock"))}) {
      const Guard successor = client.acquire(next, patient);
      expect_lost(increment(lease));
    }
  }
}

TEST_F(IfHeld, EachOfSeveralNamesMustBeHeld) {
  for (const char* const lost : {"app:a", "app:b", "app:c"}) {
    const auto all = client.acquire(multi_lease("a", "b", "c"), patient);
    const auto write = increment(all);
    EXPECT_EQ(send(data, increment(all)).kind, RawReply::Kind::array);
    data.del(lost);
    expect_lost(write);
  }
}

TEST_F(IfHeld, HandedOverAndAdoptedLeasesCanWrite) {
  auto first = client.acquire<Lease>("lock", patient);
  auto waiter = std::async(std::launch::async, [&] { return client.acquire<Lease>("lock", patient); });
  ASSERT_TRUE(eventually([&] { return client.inspect("lock").value().waiters == 1; }, 20s));
  first.release();
  Lease second = waiter.get();
  EXPECT_EQ(to_string(send(data, increment(second))), "[1]");
  second.abandon();
  Lease adopted = client.adopt("lock", second.token(), patient);
  EXPECT_THROW((void)increment(adopted), LeaseLost);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  EXPECT_EQ(to_string(send(data, increment(adopted))), "[2]");
}

TEST_F(IfHeld, WriteThatArrivesAfterTheReleaseIsRefusedDespiteMinHold) {
  auto lease = client.acquire("lock", {.op_timeout = 10s, .min_hold = 1h});
  const auto write = increment(lease);
  ASSERT_EQ(lease.release(), ReleaseOutcome::released);
  expect_lost(write);
}

// The network holds a write back until its holder has given up on it and has written again. Only a new lease protects
// the second write, which is why the documentation says to repeat a write until it has a reply.
TEST_F(IfHeld, LateWriteIsRefusedOnlyIfItsHolderHasAcquiredAgain) {
  for (const bool acquires_again : {true, false}) {
    auto lease = client.acquire("lock", patient);
    FaultProxy proxy(server.unix_url());
    proxy.stall();
    RawClient delayed(proxy.url());
    const auto unanswered = if_held(lease, {{"SET", "count", "1"}});
    delayed.send({unanswered.begin(), unanswered.end()});

    if (acquires_again) {
      lease.release();
      lease = client.acquire("lock", patient);
    }
    ASSERT_EQ(to_string(send(data, if_held(lease, {{"SET", "count", "2"}}))), "[OK]");
    proxy.heal();
    EXPECT_EQ(delayed.receive().text.starts_with("LEASELOST "), acquires_again);
    EXPECT_EQ(data.get("count"), acquires_again ? "2" : "1");
  }
}

// A duplicate of the acquire arrives late, and puts the old owner token back into the key. That can happen on a
// connection which the Client has given up, or behind a proxy.
TEST_F(IfHeld, TokenThatReturnsAfterAnotherHolderCannotWrite) {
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

TEST_F(IfHeld, HolderCanWriteAlthoughMetaWasEvicted) {
  const auto lease = client.acquire("lock", patient);
  ASSERT_TRUE(data.del(meta_key_of("app:lock")));
  EXPECT_EQ(to_string(send(data, increment(lease))), "[1]");
}

TEST_F(IfHeld, WrongDatabaseFailsSafely) {
  const auto lease = client.acquire("lock", patient);
  data.command({"SELECT", "1"});
  expect_lost(increment(lease));
}

TEST_F(IfHeld, MissingPermissionIsNotTakenForALoss) {
  const auto lease = client.acquire("lock", patient);
  data.command({"ACL", "SETUSER", "app", "on", ">secret", "~*", "+eval", "+incr"});
  RawClient restricted(server.unix_url());
  restricted.auth("app", "secret");
  const RawReply reply = send(restricted, increment(lease));
  EXPECT_EQ(reply.kind, RawReply::Kind::error);
  EXPECT_FALSE(contains(reply.text, "LEASELOST")) << reply.text;
  data.command({"ACL", "SETUSER", "app", "+get"});
  EXPECT_EQ(send(restricted, increment(lease)).kind, RawReply::Kind::error);
  data.command({"ACL", "SETUSER", "app", "+time"});
  EXPECT_TRUE(contains(send(restricted, increment(lease)).text, "+set"));
  data.command({"ACL", "SETUSER", "app", "+set"});
  EXPECT_EQ(to_string(send(restricted, increment(lease))), "[1]");

  // The server assumes that EVAL may write each of its keys, so read access to the lease's key is not enough. Redis 6
  // has no read-only key patterns and rejects this rule, so the test ends here on that version.
  if (data.command({"ACL", "SETUSER", "app", "resetkeys", "~count", "%R~app:*"}).text != "OK") return;
  EXPECT_TRUE(send(restricted, increment(lease)).text.starts_with("NOPERM"));
}

TEST_F(IfHeld, FailedCommandEndsTheScriptAndUndoesNothing) {
  const auto lease = client.acquire("lock", patient);
  const auto write = if_held(lease, {{"INCR", "a"}, {"RPUSH", "a", "x"}, {"SET", "b", "2"}});
  const RawReply reply = send(data, write);
  EXPECT_TRUE(reply.text.starts_with("WRONGTYPE ")) << to_string(reply);
  EXPECT_TRUE(contains(reply.text, "command 2, RPUSH, has failed, and those before it have run")) << reply.text;
  send(data, increment(lease));
  EXPECT_EQ(send(data, write).text, reply.text) << "a repeat must not be told that it is done";
  EXPECT_EQ(data.get("a"), "1");
  EXPECT_FALSE(data.exists("b"));
}

TEST_F(IfHeld, WhatMultiRefusesLeavesNothingBehind) {
  const auto lease = client.acquire("lock", patient);
  const auto refusal_of = [&](RawClient& to, const char* text) {
    const RawReply reply = send(to, if_held(lease, {{"SET", "first", "1"}, words_of(text)}));
    EXPECT_FALSE(data.del("first")) << text;
    return reply.text;
  };
  EXPECT_TRUE(refusal_of(data, "HSTE k f 1").starts_with("ERR unknown command HSTE"));
  for (const char* const text : {"INCR k 5", "hincrby k f 1 2", "GET a b", "PUBLISH a b c", "LASTSAVE now"})
    EXPECT_TRUE(refusal_of(data, text).starts_with("ERR wrong number of words")) << text;
  EXPECT_EQ(to_string(send(data, if_held(lease, {{"TIME"}, {"PING"}})).elements.at(1)), "PONG");

  data.command(words_of("ACL SETUSER app on >secret ~app:* ~first ~k +eval +get +set +time +incr"));
  RawClient restricted(server.unix_url());
  restricted.auth("app", "secret");
  EXPECT_TRUE(refusal_of(restricted, "INCR k 5").starts_with("ERR wrong number of words"));
  if (data.info("redis_version").starts_with("6.")) return;
  EXPECT_TRUE(refusal_of(restricted, "HSTE k f 1").starts_with("ERR unknown command"));
  EXPECT_TRUE(refusal_of(restricted, "RPUSH k x").starts_with("NOPERM "));
  EXPECT_TRUE(refusal_of(data, "XGROUP DESTROY k group more").starts_with("ERR wrong number of words"));
  // Later servers have given this command an option, so the server must decide.
  const bool has_option = data.command(words_of("ZRANK k a WITHSCORE")).kind != RawReply::Kind::error;
  const RawReply ranked = send(data, if_held(lease, {{"TIME"}, words_of("ZRANK k a WITHSCORE")}));
  EXPECT_EQ(ranked.kind == RawReply::Kind::array, has_option);
  EXPECT_EQ(ranked.text.starts_with("ERR wrong number of words"), !has_option);
  // A user who may not ask the server is given the benefit of the doubt.
  data.command(words_of("ACL SETUSER app +zrank +zrevrank"));
  for (const char* const text : {"ZRANK k a WITHSCORE", "zrevrank k a WITHSCORE"}) {
    const RawReply reply = send(restricted, if_held(lease, {{"GET", "first"}, words_of(text)}));
    EXPECT_TRUE(has_option ? reply.kind == RawReply::Kind::array : contains(reply.text, "command 2,")) << reply.text;
  }
}

TEST_F(IfHeld, LongestCommandRuns) {
  const auto lease = client.acquire("lock", patient);
  Words push(7'990, "list");
  push.front() = "RPUSH";
  EXPECT_EQ(to_string(send(data, if_held(lease, {push, push}))), "[7988, 15976]");
  push.emplace_back("more");
  EXPECT_TRUE(is_refused(lease, {push}, "Split it"));
}

TEST_F(IfHeld, MistakesAreRefusedWithAdvice) {
  const auto lease = client.acquire(multi_lease("a", "b"), patient);
  EXPECT_TRUE(is_refused(lease, {{"INCR", "count"}, {}}, "a command is empty"));
  EXPECT_TRUE(is_refused(lease, {{"SET", "app:b", "1"}}, "another name"));
  EXPECT_TRUE(is_refused(lease, {{"DEL", "count", "app:a"}}, "another name"));
  EXPECT_TRUE(is_refused(lease, {{"DEL", meta_key_of("app:a")}}, "another name"));
  EXPECT_NO_THROW((void)if_held(lease, {{"SET", "a", "app:a"}}));
  EXPECT_TRUE(is_refused(lease, {{"select", "1"}, {"INCR", "count"}}, "the lease's database"));
  EXPECT_TRUE(is_refused(client.acquire(shared_lease("c"), patient), {{"INCR", "count"}}, "exclusive lease"));
  EXPECT_TRUE(
      is_refused(client.acquire<Lease>(semaphore("c", {.limit = 1}), patient), {{"INCR", "count"}}, "exclusive lease"));

  QuorumServers servers(3);
  const Client quorum(servers.url(), {.quarantine = 0ms});
  EXPECT_TRUE(is_refused(quorum.acquire("lock", patient), {{"INCR", "count"}}, "fenced_set"));
}

TEST_F(IfHeld, WriteThatLacksWordsIsRefusedBeforeAnythingIsSent) {
  const auto lease = client.acquire("lock", patient);
  const auto between_writes = [](const Words& command) {
    return std::vector<Words>{{"HSET", "from", "balance", "95"}, command, {"HSET", "to", "balance", "5"}};
  };
  for (const char* const text :
       {"SADD k", "rpush k", "DEL", "SET k", "HSET k", "HSET k f 1 g", "MSET a 1 b", "MSETEX 2 a 1 b", "ZADD k NX CH",
        "ZADD k inf a 1", "HEXPIRE k 5 FIELDS 0", "ZADD k 1 a 2", "ZADD k nx 1 a -2", "XADD k * f 1 g",
        "XADD k MAXLEN ~ 100 *", "XADD k MINID 5 LIMIT 9 7-1 f"}) {
    EXPECT_TRUE(is_refused(lease, between_writes(words_of(text)), "leave it out")) << text;
  }
  for (const char* const text :
       {"SADD s a", "HSET h f 1 g 2", "MSET a 1 b 2", "ZADD z NX CH 1 a -inf b", "ZADD z inf c", "XADD x 1-1 f *",
        "XADD x MAXLEN ~ 100 * f 1", "XADD x maxlen 5 * f 1 g 2"}) {
    EXPECT_EQ(send(data, if_held(lease, between_writes(words_of(text)))).elements.size(), 3U) << text;
  }
  EXPECT_NO_THROW((void)if_held(lease, {words_of("XADD x NEWOPTION * f 1"), words_of("MSETEX 1 a 1 EX 5")}));
}

TEST_F(IfHeld, CommandsAreGivenBack) {
  const std::vector<Words> commands{{"SET", "2", ""}, {"PING"}, {"RPUSH", "log", "1", std::string("a\0b", 3)}};
  for (const Client& each : {client, Client("memory:")}) {
    const auto lease = each.acquire(multi_lease("a", "b"), patient);
    EXPECT_EQ(if_held(lease, commands).commands(), commands);
    EXPECT_TRUE(if_held(lease, {}).commands().empty());
  }
}

TEST_F(IfHeld, LeaseInMemoryIsCheckedThereAndItsCommandsRunAtAnyServer) {
  const Client memory("memory:", {.key_prefix = "app:"});
  const auto both = memory.acquire(multi_lease("a", "b"));
  const auto lease = memory.acquire<Lease>("c", {.fenced = false});
  EXPECT_EQ(to_string(send(data, increment(both))), "[1]");
  EXPECT_EQ(to_string(send(data, increment(lease))), "[2]");
  EXPECT_EQ(increment(both).keys().front(), "count");
  EXPECT_TRUE(is_refused(both, {{"DEL", "app:a"}}, "another name"));

  ASSERT_TRUE(memory.break_lease("b").value() && memory.break_lease("c").value());
  const auto successor = memory.acquire("c");
  ASSERT_TRUE(lease.held());
  EXPECT_THROW((void)increment(both), LeaseLost);
  EXPECT_THROW((void)increment(lease), LeaseLost);
}

TEST_F(IfHeld, KnownLossThrows) {
  ManualClock clock;
  const Client memory("memory:", {.clock = &clock});
  const auto guard = memory.acquire("a");
  const auto lease = memory.acquire<Lease>("b");
  EXPECT_NO_THROW((void)increment(guard));
  clock.advance(1min);
  EXPECT_THROW((void)increment(guard), LeaseLost);
  EXPECT_THROW((void)increment(lease), LeaseLost);
}

TEST(IfHeldInCluster, KeysMustShareTheSlotOfTheLease) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{account:42}", patient);
  const auto write = if_held(lease, {{"HSET", "account:42", "balance", "95"}, {"RPUSH", "log:{account:42}", "paid"}});
  const std::size_t owner = cluster.owner("account:42");
  RawClient right(cluster.node(owner).unix_url()), wrong(cluster.node((owner + 1) % 3).unix_url());
  EXPECT_TRUE(send(wrong, write).text.starts_with("MOVED"));
  EXPECT_EQ(to_string(send(right, write)), "[1, 1]");

  EXPECT_TRUE(is_refused(lease, {{"INCR", "account:43"}}, "hash tag"));
  EXPECT_TRUE(is_refused(lease, {{"DEL", "account:42", "account:43"}}, "hash tag"));
  EXPECT_TRUE(is_refused(client.acquire(multi_lease("a", "b"), patient), {{"INCR", "{a}"}}, "hash tag"));
}

TEST(IfHeldInCluster, MigratingSlotRunsAllCommandsOrNone) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{u}", patient);
  const std::size_t from = cluster.owner("u"), to = (from + 1) % 3;
  RawClient source(cluster.node(from).unix_url()), target(cluster.node(to).unix_url());
  const auto replace = [&](const char* item) {
    return if_held(lease, {{"DEL", "{u}cart"}, {"RPUSH", "{u}cart", item}});
  };
  const auto first = replace("old"), second = replace("new");
  ASSERT_EQ(to_string(send(source, first)), "[0, 1]");

  cluster.begin_move("u", to);
  EXPECT_EQ(send(source, second).kind, RawReply::Kind::error);
  EXPECT_EQ(source.command({"LINDEX", "{u}cart", "0"}).text, "old");
  cluster.move_keys("u", to);
  cluster.end_move("u", to);
  EXPECT_EQ(to_string(send(target, first)), "[0, 1]");
  EXPECT_EQ(to_string(send(target, second)), "[1, 1]");
}

// On Valkey 9.1.0, a script's command with keys in two slots makes all later scripts of that node fail.
TEST(IfHeldInCluster, KeysBehindOptionsAreFoundToo) {
  TestCluster cluster;
  const Client client(cluster.url());
  const auto lease = client.acquire("lock:{a}", patient);
  for (const char* const text : {"SORT {a}list STORE b", "XREADGROUP GROUP g c STREAMS {a}stream b > >"})
    EXPECT_TRUE(is_refused(lease, {{"INCR", "{a}count"}, words_of(text)}, "hash tag")) << text;
  EXPECT_EQ(client.write(lease, {{"INCR", "{a}count"}, {"SORT", "{a}list", "STORE", "{a}to"}}).value(),
            (Replies{1, 0}));
}

// The hand-over from an exclusive lease to a reader deletes the key, and then writes it as a hash.
TEST(IfHeldInCluster, OurOwnScriptsAreRefusedWholeToo) {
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
}  // namespace redlease
