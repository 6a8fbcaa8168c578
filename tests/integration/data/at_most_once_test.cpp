// Tests the replay window of if_held() with real servers: a command runs at most once, in any order, and what the
// server stores for that stays small.
#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "framework/fixtures/leases.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class AtMostOnce : public ::testing::Test {
 protected:
  template <class Holder>
  static GuardedCommand increment(const Holder& holder) {
    return if_held(holder, {{"INCR", "count"}});
  }
  // Returns "ran", or the first word of the error.
  std::string send(const GuardedCommand& command) {
    const RawReply reply = data.command({command.begin(), command.end()});
    return reply.kind == RawReply::Kind::array ? "ran" : reply.text.substr(0, reply.text.find(' '));
  }
  Lease adopt(const Lease& lease) {
    Lease adopted = client.adopt("lock", lease.token(), patient);
    EXPECT_EQ(adopted.renew(), RenewOutcome::renewed);
    return adopted;
  }
  long long window_size() { return data.command({"STRLEN", window}).integer; }

  const LeaseOptions patient{.ttl = 1h, .wait = 20s, .op_timeout = 10s};
  const std::string window = detail::helper_name("lock", detail::writes_suffix);
  RedisServer server;
  RawClient data{server.unix_url()};
  const Client client{server.unix_url(), {.call_timeout = 10s}};
};

TEST_F(AtMostOnce, RepeatIsToldThatItIsDoneUntilALaterHolderHasWritten) {
  int runs = 0;
  for (const bool fenced : {true, false}) {
    for (const Target<Guard>& names : {Target<Guard>("lock"), Target<Guard>(multi_lease("lock", "more"))}) {
      Guard guard = client.acquire(names, {.op_timeout = 10s, .fenced = fenced});
      const auto write = increment(guard), unsent = increment(guard);
      EXPECT_EQ(send(write), "ran");
      EXPECT_EQ(send(write), "ALREADYDONE");
      guard.release();
      const auto next = client.acquire("lock", patient);
      EXPECT_EQ(send(write), "ALREADYDONE");
      EXPECT_EQ(send(unsent), "LEASELOST");
      EXPECT_EQ(send(increment(next)), "ran");
      EXPECT_EQ(send(write), "LEASELOST");
      EXPECT_EQ(data.get("count"), std::to_string(runs += 2));
    }
  }
}

TEST_F(AtMostOnce, GuardGoesOnWithTheNumbersOfItsLease) {
  auto lease = client.acquire<Lease>("lock", patient);
  const auto write = increment(lease);
  EXPECT_EQ(send(write), "ran");
  const LeaseGuard guard(client, std::move(lease));
  EXPECT_EQ(send(increment(guard)), "ran");
  EXPECT_EQ(send(write), "ALREADYDONE");
}

TEST_F(AtMostOnce, LeaseInMemoryHasAWindowToo) {
  const auto lease = Client("memory:").acquire("lock");
  const auto write = increment(lease);
  EXPECT_EQ(send(write), "ran");
  EXPECT_EQ(send(write), "ALREADYDONE");
}

TEST_F(AtMostOnce, CommandsRunInAnyOrderWhoeverSharesTheToken) {
  const auto first = client.acquire<Lease>("lock", patient);
  const Lease second = adopt(first);
  std::vector<GuardedCommand> commands;
  commands.reserve(300);
  std::vector<std::size_t> sends;
  for (std::size_t i = 0; i < 300; ++i) {
    commands.push_back(increment(i % 3 == 0 ? second : first));
    sends.insert(sends.end(), 2, i);
  }
  std::ranges::shuffle(sends, std::mt19937(1));
  std::vector<bool> has_run(commands.size());
  for (const std::size_t i : sends) {
    ASSERT_EQ(send(commands[i]), has_run[i] ? "ALREADYDONE" : "ran") << i;
    has_run[i] = true;
  }
  EXPECT_EQ(data.get("count"), "300");
  EXPECT_LT(window_size(), 150);
  EXPECT_GT(data.pttl(window), data.pttl("lock"));
}

class AtMostOnceWithGaps : public AtMostOnce {
 protected:
  // Sends `count` commands, and builds `skipped` more before each that are never sent.
  void leave_gaps(int count, int skipped) {
    for (int i = 0; i < count; ++i) {
      for (int j = 0; j < skipped; ++j) (void)if_held(lease, {});
      ASSERT_EQ(send(increment(lease)), "ran");
    }
  }
  const LeaseGuard lease = client.acquire("lock", patient);
};

TEST_F(AtMostOnceWithGaps, CommandOutlastsThousandsOfThem) {
  const auto done = increment(lease), late = increment(lease);
  EXPECT_EQ(send(done), "ran");
  leave_gaps(5'000, 1);
  EXPECT_EQ(send(late), "ran");
  EXPECT_EQ(send(done), "ALREADYDONE");
  EXPECT_EQ(data.get("count"), "5002");
  EXPECT_LT(window_size(), 5'000);
}

// Two connections share a batch, and one is done before the other begins. Only a sample of the batch is sent, which
// leaves as many bitmaps in the window as all of it would.
TEST_F(AtMostOnceWithGaps, HundredThousandCommandsRunInAnyOrder) {
  std::vector<GuardedCommand> first, second;
  for (int i = 0; i < 100'000; ++i) {
    GuardedCommand command = increment(lease);
    if (i % 45 == 0)
      first.push_back(std::move(command));
    else if (i % 450 == 1)
      second.push_back(std::move(command));
  }
  std::ranges::shuffle(first, std::mt19937(1));
  for (const GuardedCommand& command : first) ASSERT_EQ(send(command), "ran");
  for (const GuardedCommand& command : second) {
    ASSERT_EQ(send(command), "ran");
    ASSERT_EQ(send(command), "ALREADYDONE");
  }
  EXPECT_EQ(data.get("count"), std::to_string(first.size() + second.size()));
}

TEST_F(AtMostOnceWithGaps, CommandIsTooOldAfterThousandsOfFailures) {
  const auto done = increment(lease), too_old = increment(lease);
  EXPECT_EQ(send(done), "ran");
  const auto failing = [&] { return if_held(lease, {{"LPOP", "count"}}); };
  const auto failed = failing();
  EXPECT_EQ(send(failed), "WRONGTYPE");
  for (int i = 0; i < 7'000; ++i) ASSERT_EQ(send(failing()), "WRONGTYPE");
  for (const GuardedCommand& command : {done, too_old, failed}) EXPECT_EQ(send(command), "TOOOLD");
  EXPECT_EQ(send(increment(lease)), "ran");
  EXPECT_LT(window_size(), 60'200);
}

TEST_F(AtMostOnceWithGaps, OldOnesAreDroppedOnlyIfThereAreMany) {
  const auto in_time = increment(lease), too_old = increment(lease);
  leave_gaps(1, 0);
  leave_gaps(1, 110'000);
  EXPECT_EQ(send(in_time), "ran");
  leave_gaps(300, 40);
  EXPECT_EQ(send(too_old), "TOOOLD");
  EXPECT_EQ(send(in_time), "TOOOLD");
}

TEST_F(AtMostOnce, ForgottenAdopterRepeatsNothingButGoesOnWriting) {
  const auto lease = client.acquire<Lease>("lock", patient);
  const auto write = increment(lease);
  EXPECT_EQ(send(write), "ran");
  for (int i = 1; i <= 300; ++i) {
    Lease adopted = adopt(lease);
    ASSERT_EQ(send(increment(adopted)), "ran");
    adopted.abandon();
    ASSERT_EQ(send(write), i <= 200 ? "ALREADYDONE" : "TOOOLD") << i;
  }
  EXPECT_EQ(send(increment(lease)), "ran");
  EXPECT_EQ(send(write), "TOOOLD");
  EXPECT_LT(window_size(), 10'000);
}

// The one who renews need not be the one who has written.
TEST_F(AtMostOnce, RenewalsExtendTheWindow) {
  const Client forgetful(server.unix_url(), {.fence_retention = 1s});
  for (const LeaseOptions& options : {LeaseOptions{.op_timeout = 5s}, LeaseOptions{.op_timeout = 5s, .fenced = false},
                                      LeaseOptions{.op_timeout = 5s, .min_hold = 1ms}}) {
    auto lease = forgetful.acquire<Lease>("lock", options);
    Lease adopted = forgetful.adopt("lock", lease.token(), options);
    ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
    ASSERT_EQ(send(increment(adopted)), "ran");
    adopted.abandon();
    EXPECT_LT(Millis(data.pttl(window)), 1min);
    ASSERT_EQ(lease.renew(1h), RenewOutcome::renewed);
    EXPECT_GT(data.pttl(window), data.pttl("lock"));
  }
}

TEST_F(AtMostOnce, WindowOfALeaseWithoutAFenceOutlastsIt) {
  const auto lease = client.acquire<Lease>("lock", {.ttl = 1h, .op_timeout = 10s, .fenced = false});
  ASSERT_EQ(send(increment(lease)), "ran");
  EXPECT_GT(data.pttl(window), data.pttl("lock"));
}

TEST_F(AtMostOnce, WindowLastsUntilTheRenewerExtendsItWhoeverHasWritten) {
  const Client forgetful(server.unix_url(), {.fence_retention = 1s});
  const auto lease = client.acquire<Lease>("lock", patient);
  Lease adopted = forgetful.adopt("lock", lease.token(), patient);
  ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
  ASSERT_EQ(send(increment(adopted)), "ran");
  EXPECT_GT(Millis(data.pttl(window) - data.pttl("lock")), ClientOptions{}.fence_retention);
}

// These commands take the window away, but leave the script in its database.
TEST_F(AtMostOnce, FailureIsRecordedAfterAFlushOrASwap) {
  for (const std::vector<std::string>& command :
       {std::vector<std::string>{"FLUSHDB"}, {"FLUSHALL"}, {"SWAPDB", "0", "1"}}) {
    const auto lease = client.acquire<Lease>("lock", patient);
    const auto write = if_held(lease, {command, {"INCR", "count"}, {"LPOP", "count"}});
    EXPECT_EQ(send(write), "WRONGTYPE");
    EXPECT_TRUE(contains(data.command({write.begin(), write.end()}).text, "command 3 has failed"));
    EXPECT_EQ(data.get("count"), "1");
  }
}

TEST_F(AtMostOnce, FullServerStillRunsWhatFreesMemory) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "jobs:publish", "a", "b", "c", "d"});
  data.config_set("maxmemory", "1");
  for (const GuardedCommand& pop : {if_held(lease, {{"LPOP", "jobs:publish"}, {"LLEN", "jobs:publish"}}),
                                    if_held(lease, {{"LPOP", "jobs:publish"}, {"PUBLISH", "news", "a"}})}) {
    EXPECT_EQ(send(pop), "ran");
    EXPECT_EQ(send(pop), "ALREADYDONE");
  }
  // A message without a write is refused too, since the server could not record that it was sent.
  for (const GuardedCommand& refused : {increment(lease), if_held(lease, {{"publish", "news", "a"}})})
    EXPECT_TRUE(contains(data.command({refused.begin(), refused.end()}).text, "OOM "));
}

TEST_F(AtMostOnce, FullServerReportsAFailureOnlyIfItHasRecordedThat) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "list", "a", "b"});
  data.config_set("maxmemory", "1");
  const auto refused = increment(lease), failed = if_held(lease, {{"LPOP", "list"}, {"INCR", "list"}});
  const auto text_of = [&](const GuardedCommand& write) { return data.command({write.begin(), write.end()}).text; };
  EXPECT_TRUE(text_of(refused).ends_with("this attempt has written nothing"));
  EXPECT_TRUE(contains(text_of(failed), "command 2, INCR, has failed"));
  data.config_set("maxmemory", "0");
  EXPECT_EQ(send(refused), "ran");
  EXPECT_TRUE(contains(text_of(failed), "command 2 has failed"));
}

}  // namespace
}  // namespace redlease
