// Tests the records of guarded writes with real servers: a write runs at most once, and each repeat gets its reply.
#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <vector>

#include "framework/servers/monitor.hpp"
#include "framework/servers/wall_clock.hpp"
#include "raw_write.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AtMostOnce : public ::testing::Test {
 protected:
  template <class Holder>
  static RawWrite increment(const Holder& holder) {
    return {holder, {{"INCR", "count"}}};
  }
  RawReply reply_to(const RawWrite& write) { return data.command(write.words); }
  std::string send(const RawWrite& write) { return summary_of(reply_to(write)); }
  // Returns the position of the command that has failed, or else 0.
  long long failed_command(const RawWrite& write) {
    const RawReply reply = reply_to(write);
    return summary_of(reply) == "failed" ? reply.elements.at(3).integer : 0;
  }
  Lease adopt(const Lease& lease) {
    Lease adopted = client.adopt("lock", lease.token(), patient);
    EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
    return adopted;
  }
  // Returns the ttl with which a write of this Client stores its record.
  template <class Holder>
  Millis record_ttl(const Client& writer, const Holder& holder) {
    Monitor monitor(server.unix_url());
    writer.write(holder, {{"INCR", "count"}}).value();
    for (const MonitorLine& line : monitor.lines()) {
      if (line.name() == "SET" && is_record(line.argv.at(1))) return Millis(std::stoll(line.argv.back()));
    }
    return {};
  }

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
      EXPECT_EQ(send(unsent), "taken");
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
  const auto write = RawWrite(lease, {{"LPOP", "jobs"},
                                      {"GET", "missing"},
                                      {"SET", "empty", ""},
                                      {"MGET", "missing", "empty", "missing"},
                                      {"SMEMBERS", "missing"},
                                      {"DECRBY", "small", "9007199254740991"},
                                      {"INCR", "large"},
                                      {"BITFIELD", "bits", "INCRBY", "i64", "0", "100000000000000003"}});
  const RawReply first = reply_to(write), repeat = reply_to(write);
  EXPECT_EQ(first.elements.at(2 + 5).integer, -9'007'199'254'740'991);
  EXPECT_EQ(to_string(repeat), to_string(first));
  ASSERT_EQ(repeat.elements.size(), first.elements.size());
  for (std::size_t i = 0; i < first.elements.size(); ++i) EXPECT_EQ(repeat.elements[i].kind, first.elements[i].kind);
  EXPECT_EQ(data.command({"LLEN", "jobs"}).integer, 1);
}

TEST_F(AtMostOnce, LargeRepliesAreKeptToo) {
  const auto lease = client.acquire("lock", patient);
  const std::string job(60'000, 'a');
  data.command({"RPUSH", "jobs", job, "last"});
  const RawWrite pop(lease, {{"LPOP", "jobs"}});
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(reply_to(pop).elements.at(2).text == job);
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

TEST_F(AtMostOnce, WritesRunInAnyOrderWhoeverSharesTheToken) {
  const auto first = client.acquire<Lease>("lock", patient);
  std::vector<RawWrite> commands;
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
    ASSERT_EQ(send(RawWrite(lease, {{"LPOP", "count"}})), "failed");
  }
  EXPECT_EQ(send(late), "[2]");
  EXPECT_EQ(send(done), "[1]");
}

TEST_F(AtMostOnce, RecordLastsAMinuteLongerThanOneTtlWithinLimits) {
  const std::pair<Millis, Millis> ttls_and_timeouts[]{{20s, 30s}, {2min, 2min}, {1h, 10min}};
  for (const auto& [ttl, timeout] : ttls_and_timeouts) {
    const auto lease = client.acquire("lock", {.ttl = ttl, .op_timeout = 6s});
    const Millis stored_for = record_ttl(client, lease);
    EXPECT_GT(stored_for, timeout + 52s);
    EXPECT_LT(stored_for, timeout + 68s);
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
  EXPECT_EQ(send(unsent), "too_old");
  EXPECT_EQ(send(done), "[1]");
  server_clock.set_ahead(12min);
  EXPECT_TRUE(eventually([&] { return !data.exists(done.record); }, 20s));  // a server may cache its time
  EXPECT_EQ(send(done), "too_old");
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
      for (const Millis stored_for : {record_ttl(acquirer, lease), record_ttl(adopter, adopted)}) {
        EXPECT_GT(stored_for, 80s);
        EXPECT_LT(stored_for, 100s);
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
  EXPECT_EQ(send(write), "gone");
  data.set("lock", lease.token().str());
  EXPECT_EQ(send(write), "gone");
}

TEST_F(AtMostOnce, ScriptThatDiesHalfwayDoesNotLookDone) {
  const auto lease = client.acquire("lock", patient);
  const auto write = RawWrite(lease, {{"INCR", "count"}, {"INCR", "count"}});
  std::vector<std::string> dying = write.words;
  const std::string step = "local exact, reply_size";
  ASSERT_TRUE(contains(dying[1], step));
  dying[1].insert(dying[1].find(step), "error('died')\n");
  EXPECT_TRUE(contains(data.command(dying).text, "died"));
  EXPECT_EQ(send(write), "started");
  EXPECT_EQ(data.get("count"), "1");
}

// These commands take the record away, but leave the script in its database.
TEST_F(AtMostOnce, FailureIsRecordedAfterAFlushOrASwap) {
  for (const std::vector<std::string>& command :
       {std::vector<std::string>{"FLUSHDB"}, {"FLUSHALL"}, {"SWAPDB", "0", "1"}}) {
    const auto lease = client.acquire<Lease>("lock", patient);
    const auto write =
        RawWrite(lease, std::vector<std::vector<std::string>>{command, {"INCR", "count"}, {"LPOP", "count"}});
    EXPECT_EQ(send(write), "failed");
    EXPECT_EQ(failed_command(write), 3);
    EXPECT_EQ(data.get("count"), "1");
  }
}

TEST_F(AtMostOnce, FullServerStillRunsWhatFreesMemory) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "jobs:publish", "a", "b", "c", "d"});
  data.config_set("maxmemory", "1");
  for (const RawWrite& pop : {RawWrite(lease, {{"LPOP", "jobs:publish"}, {"LLEN", "jobs:publish"}}),
                              RawWrite(lease, {{"LPOP", "jobs:publish"}, {"PUBLISH", "news", "a"}})}) {
    const std::string first = send(pop);
    EXPECT_TRUE(first.starts_with('[')) << first;
    EXPECT_EQ(send(pop), first);
  }
  EXPECT_EQ(data.command({"LLEN", "jobs:publish"}).integer, 2);
  // A message without a write is refused too, since the server could not record that it was sent.
  for (const RawWrite& refused : {increment(lease), RawWrite(lease, {{"publish", "news", "a"}})})
    EXPECT_TRUE(contains(reply_to(refused).text, "OOM command"));
  const auto lost = increment(lease);
  data.del("lock");
  EXPECT_EQ(send(lost), "gone");
}

TEST_F(AtMostOnce, FullServerReportsAFailureOnlyIfItHasRecordedThat) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "list", "a", "b"});
  data.config_set("maxmemory", "1");
  const auto refused = increment(lease), failed = RawWrite(lease, {{"LPOP", "list"}, {"INCR", "list"}});
  EXPECT_TRUE(contains(reply_to(refused).text, "OOM command"));
  EXPECT_EQ(failed_command(failed), 2);
  data.config_set("maxmemory", "0");
  EXPECT_EQ(send(refused), "[1]");
  EXPECT_EQ(failed_command(failed), 2);
}

TEST_F(AtMostOnce, ServerWithTooFewReplicasGetsNoHintAboutPermissions) {
  if (data.info("redis_version").starts_with("6.")) GTEST_SKIP() << "Redis 6 lets scripts write all the same";
  const auto lease = client.acquire("lock", patient);
  const Client impatient(server.unix_url(), {.retry_timeout = 300ms});
  const auto other = impatient.acquire<Lease>("other", patient);
  data.config_set("min-replicas-to-write", "1");
  EXPECT_EQ(send(increment(lease)), "NOREPLICAS");
  EXPECT_FALSE(contains(impatient.write(other, {{"INCR", "count"}}).error().detail, "+set"));
  data.config_set("min-replicas-to-write", "0");
}

// A replica may simply lag, so it cannot say that no attempt has run.
TEST_F(AtMostOnce, ReplicaDoesNotClaimThatTheLeaseIsLost) {
  const auto lease = client.acquire("lock", patient);
  const RedisServer replica({"replicaof 127.0.0.1 " + std::to_string(free_port())});
  const auto write = increment(lease);
  const RawReply reply = RawClient(replica.unix_url()).command(write.words);
  EXPECT_TRUE(contains(reply.text, "READONLY ")) << reply.text;
}

}  // namespace
}  // namespace redlease
