// Tests the records of guarded writes with real servers: a write runs at most once, and each repeat gets its reply.
#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <vector>

#include "data_fixture.hpp"
#include "framework/servers/wall_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AtMostOnce : public ::testing::Test {
 protected:
  template <class Holder>
  static GuardedCommand increment(const Holder& holder) {
    return if_held(holder, {{"INCR", "count"}});
  }
  RawReply reply_to(const GuardedCommand& command) { return data.command({command.begin(), command.end()}); }
  // Returns the replies as text, or the first word of the error.
  std::string send(const GuardedCommand& command) {
    const RawReply reply = reply_to(command);
    return reply.kind == RawReply::Kind::array ? to_string(reply) : reply.text.substr(0, reply.text.find(' '));
  }
  Lease adopt(const Lease& lease) {
    Lease adopted = client.adopt("lock", lease.token(), patient);
    EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
    return adopted;
  }
  Millis record_ttl(const GuardedCommand& command) { return Millis(data.pttl(command.keys().back())); }

  const LeaseOptions patient{.ttl = 1h, .wait = 20s, .op_timeout = 10s};
  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.call_timeout = 10s}};
};

TEST_F(AtMostOnce, RepeatGetsTheSameReplyEvenAfterALaterHolderHasWritten) {
  for (const bool fenced : {true, false}) {
    for (const Target<Guard>& names : {Target<Guard>("lock"), Target<Guard>(multi_lease("lock", "more"))}) {
      data.del("count");
      Guard guard = client.acquire(names, {.op_timeout = 10s, .fenced = fenced});
      const auto write = increment(guard), unsent = increment(guard);
      EXPECT_EQ(send(write), "[1]");
      EXPECT_EQ(send(write), "[1]");
      guard.release();
      const auto next = client.acquire("lock", patient);
      EXPECT_EQ(send(unsent), "LEASELOST");
      EXPECT_EQ(send(increment(next)), "[2]");
      EXPECT_EQ(send(write), "[1]");
      EXPECT_EQ(data.get("count"), "2");
    }
  }
}

TEST_F(AtMostOnce, RecordKeepsEachKindOfReply) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "jobs", std::string("a\0\xff", 3), "b"});
  data.set("large", "9007199254740992");
  const auto write = if_held(lease, {{"LPOP", "jobs"},
                                     {"GET", "missing"},
                                     {"SET", "empty", ""},
                                     {"MGET", "missing", "empty", "missing"},
                                     {"SMEMBERS", "missing"},
                                     {"DECRBY", "small", "9007199254740991"},
                                     {"INCR", "large"},
                                     {"BITFIELD", "bits", "INCRBY", "i64", "0", "100000000000000003"}});
  const RawReply first = reply_to(write), repeat = reply_to(write);
  EXPECT_EQ(first.elements.at(5).integer, -9'007'199'254'740'991);
  EXPECT_EQ(to_string(repeat), to_string(first));
  ASSERT_EQ(repeat.elements.size(), first.elements.size());
  for (std::size_t i = 0; i < first.elements.size(); ++i) EXPECT_EQ(repeat.elements[i].kind, first.elements[i].kind);
  EXPECT_EQ(data.command({"LLEN", "jobs"}).integer, 1);
}

TEST_F(AtMostOnce, LargeRepliesAreNotKept) {
  const auto lease = client.acquire("lock", patient);
  const std::string kept(8'000, 'a'), too_large(9'000, 'b');
  data.command({"RPUSH", "jobs", kept, too_large, "last"});
  const auto first = if_held(lease, {{"LPOP", "jobs"}}), second = if_held(lease, {{"LPOP", "jobs"}});
  EXPECT_EQ(reply_to(first).elements.at(0).text, kept);
  EXPECT_EQ(reply_to(second).elements.at(0).text, too_large);
  EXPECT_EQ(reply_to(first).elements.at(0).text, kept);
  EXPECT_EQ(send(second), "ALREADYDONE");
  EXPECT_LT(data.command({"STRLEN", second.keys().back()}).integer, 20);
  EXPECT_EQ(data.command({"LLEN", "jobs"}).integer, 1);
}

TEST_F(AtMostOnce, WriteOfALeaseOutlastsItsMoveIntoAGuard) {
  auto lease = client.acquire<Lease>("lock", patient);
  const auto write = increment(lease);
  EXPECT_EQ(send(write), "[1]");
  const LeaseGuard guard(client, std::move(lease));
  EXPECT_EQ(send(increment(guard)), "[2]");
  EXPECT_EQ(send(write), "[1]");
}

TEST_F(AtMostOnce, LeaseInMemoryHasRecordsToo) {
  const auto lease = Client("memory:").acquire("lock");
  const auto write = increment(lease);
  EXPECT_EQ(send(write), "[1]");
  EXPECT_EQ(send(write), "[1]");
}

TEST_F(AtMostOnce, WritesRunInAnyOrderWhoeverSharesTheToken) {
  const auto first = client.acquire<Lease>("lock", patient);
  std::vector<GuardedCommand> commands;
  std::vector<std::size_t> sends;
  for (std::size_t i = 0; i < 600; ++i) {
    Lease adopted = adopt(first);
    commands.push_back(increment(i % 2 == 0 ? adopted : first));
    adopted.abandon();
    sends.insert(sends.end(), 2, i);
  }
  std::ranges::shuffle(sends, std::mt19937(1));
  std::vector<std::string> replies(commands.size());
  for (const std::size_t i : sends) {
    const std::string reply = send(commands[i]);
    if (replies[i].empty()) replies[i] = reply;
    ASSERT_EQ(reply, replies[i]) << i;
  }
  EXPECT_EQ(data.get("count"), "600");
}

TEST_F(AtMostOnce, WriteOutlastsThousandsOfOthersThatFailOrAreNeverSent) {
  const auto lease = client.acquire("lock", patient);
  const auto done = increment(lease), late = increment(lease);
  EXPECT_EQ(send(done), "[1]");
  for (int i = 0; i < 2'000; ++i) {
    (void)increment(lease);
    ASSERT_EQ(send(if_held(lease, {{"LPOP", "count"}})), "WRONGTYPE");
  }
  EXPECT_EQ(send(late), "[2]");
  EXPECT_EQ(send(done), "[1]");
}

TEST_F(AtMostOnce, RecordLastsAMinuteLongerThanOneTtlWithinLimits) {
  const std::pair<Millis, Millis> ttls_and_timeouts[]{{20s, 30s}, {2min, 2min}, {1h, 10min}};
  for (const auto& [ttl, timeout] : ttls_and_timeouts) {
    const auto lease = client.acquire("lock", {.ttl = ttl, .op_timeout = 6s});
    const auto write = increment(lease);
    send(write);
    EXPECT_GT(record_ttl(write), timeout + 52s);
    EXPECT_LT(record_ttl(write), timeout + 68s);
    EXPECT_LT(data.command({"STRLEN", write.keys().back()}).integer, 20);
  }
}

// The first base class is constructed first, so the server gets a clock of its own.
class WriteDeadline : ServersWithOwnClocks, public AtMostOnce {
 protected:
  WallClock server_clock{server.dir()};
};

TEST_F(WriteDeadline, WriteIsTooOldAfterItsDeadlineAndNeverRunsAgain) {
  const auto lease = client.acquire("lock", patient);
  const auto done = increment(lease), unsent = increment(lease);
  EXPECT_EQ(send(done), "[1]");
  server_clock.set_ahead(10min + 20s);
  EXPECT_EQ(send(unsent), "TOOOLD");
  EXPECT_EQ(send(done), "[1]");
  server_clock.set_ahead(12min);
  EXPECT_TRUE(eventually([&] { return !data.exists(done.keys().back()); }, 20s));  // a server may cache its time
  EXPECT_EQ(send(done), "TOOOLD");
  EXPECT_EQ(data.get("count"), "1");
}

// To the server, it is the client's clock that is wrong.
TEST_F(WriteDeadline, DeadlineDoesNotDependOnTheClientsClock) {
  for (const std::chrono::hours ahead : {48h, -48h}) {
    server_clock.set_ahead(ahead);
    for (const bool fenced : {true, false}) {
      const Client acquirer(server.unix_url()), adopter(server.unix_url());
      const LeaseOptions options{.op_timeout = 10s, .fenced = fenced};
      const auto lease = acquirer.acquire<Lease>("lock", options);
      Lease adopted = adopter.adopt("lock", lease.token(), options);
      ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
      for (const GuardedCommand& write : {increment(lease), increment(adopted)}) {
        EXPECT_TRUE(send(write).starts_with('['));
        EXPECT_GT(record_ttl(write), 80s);
        EXPECT_LT(record_ttl(write), 100s);
      }
    }
  }
}

TEST_F(WriteDeadline, ClientsWriteFollowsAClockThatHasJumped) {
  const auto lease = client.acquire("lock", patient);
  server_clock.set_ahead(20min);
  EXPECT_EQ(client.write(lease, {{"INCR", "count"}}).value(), Replies{1});
}

// Without a fence, nothing else tells the script that the lease has had another holder meanwhile.
TEST_F(AtMostOnce, RefusedWriteNeverRunsEvenIfItsTokenReturns) {
  const auto lease = client.acquire<Lease>("lock", {.op_timeout = 10s, .fenced = false});
  const auto write = increment(lease);
  data.del("lock");
  EXPECT_EQ(send(write), "LEASELOST");
  data.set("lock", lease.token().str());
  EXPECT_EQ(send(write), "LEASELOST");
}

TEST_F(AtMostOnce, ScriptThatDiesHalfwayDoesNotLookDone) {
  const auto lease = client.acquire("lock", patient);
  const auto write = if_held(lease, {{"INCR", "count"}, {"INCR", "count"}});
  std::vector<std::string> dying(write.begin(), write.end());
  const std::string step = "local exact_reply";
  ASSERT_TRUE(contains(dying[1], step));
  dying[1].insert(dying[1].find(step), "error('died')\n");
  EXPECT_TRUE(contains(data.command(dying).text, "died"));
  EXPECT_TRUE(contains(reply_to(write).text, "ended halfway"));
  EXPECT_EQ(data.get("count"), "1");
}

// These commands take the record away, but leave the script in its database.
TEST_F(AtMostOnce, FailureIsRecordedAfterAFlushOrASwap) {
  for (const std::vector<std::string>& command :
       {std::vector<std::string>{"FLUSHDB"}, {"FLUSHALL"}, {"SWAPDB", "0", "1"}}) {
    const auto lease = client.acquire<Lease>("lock", patient);
    const auto write = if_held(lease, {command, {"INCR", "count"}, {"LPOP", "count"}});
    EXPECT_EQ(send(write), "WRONGTYPE");
    EXPECT_TRUE(contains(reply_to(write).text, "command 3, LPOP, has failed"));
    EXPECT_EQ(data.get("count"), "1");
  }
}

TEST_F(AtMostOnce, FullServerStillRunsWhatFreesMemory) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "jobs:publish", "a", "b", "c", "d"});
  data.config_set("maxmemory", "1");
  for (const GuardedCommand& pop : {if_held(lease, {{"LPOP", "jobs:publish"}, {"LLEN", "jobs:publish"}}),
                                    if_held(lease, {{"LPOP", "jobs:publish"}, {"PUBLISH", "news", "a"}})}) {
    const std::string first = send(pop);
    EXPECT_TRUE(first.starts_with('[')) << first;
    EXPECT_EQ(send(pop), first);
  }
  EXPECT_EQ(data.command({"LLEN", "jobs:publish"}).integer, 2);
  // A message without a write is refused too, since the server could not record that it was sent.
  for (const GuardedCommand& refused : {increment(lease), if_held(lease, {{"publish", "news", "a"}})})
    EXPECT_EQ(send(refused), "OOM");
  const auto lost = increment(lease);
  data.del("lock");
  EXPECT_EQ(send(lost), "LEASELOST");
}

TEST_F(AtMostOnce, FullServerReportsAFailureOnlyIfItHasRecordedThat) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "list", "a", "b"});
  data.config_set("maxmemory", "1");
  const auto refused = increment(lease), failed = if_held(lease, {{"LPOP", "list"}, {"INCR", "list"}});
  EXPECT_TRUE(reply_to(refused).text.ends_with("this attempt has written nothing"));
  EXPECT_TRUE(contains(reply_to(failed).text, "command 2, INCR, has failed"));
  data.config_set("maxmemory", "0");
  EXPECT_EQ(send(refused), "[1]");
  EXPECT_TRUE(contains(reply_to(failed).text, "command 2, INCR, has failed"));
}

TEST_F(AtMostOnce, ServerWithTooFewReplicasGetsNoHintAboutPermissions) {
  if (data.info("redis_version").starts_with("6.")) GTEST_SKIP() << "Redis 6 lets scripts write all the same";
  const auto lease = client.acquire("lock", patient);
  data.config_set("min-replicas-to-write", "1");
  const std::string refusal = reply_to(increment(lease)).text;
  EXPECT_TRUE(refusal.starts_with("NOREPLICAS ")) << refusal;
  EXPECT_FALSE(contains(refusal, "+set"));
  data.config_set("min-replicas-to-write", "0");
}

// A replica may simply lag, so it cannot say that no attempt has run.
TEST_F(AtMostOnce, ReplicaDoesNotClaimThatTheLeaseIsLost) {
  const auto lease = client.acquire("lock", patient);
  const RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(free_port())});
  const auto write = increment(lease);
  const RawReply reply = RawClient(replica.unix_url()).command({write.begin(), write.end()});
  EXPECT_TRUE(reply.text.starts_with("READONLY ")) << reply.text;
}

}  // namespace
}  // namespace redlease
