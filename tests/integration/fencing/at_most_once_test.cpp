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
  Lease lease = client.acquire<Lease>("lock", patient);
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
  const Lease first = client.acquire<Lease>("lock", patient);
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

TEST_F(AtMostOnceWithGaps, CommandIsTooOldOnlyAfterThousandsOfThem) {
  const auto done = increment(lease), in_time = increment(lease), too_old = increment(lease);
  EXPECT_EQ(send(done), "ran");
  leave_gaps(2'000, 1);
  EXPECT_EQ(send(in_time), "ran");
  leave_gaps(3'000, 1);
  EXPECT_EQ(send(too_old), "TOOOLD");
  EXPECT_EQ(send(done), "TOOOLD");
  EXPECT_EQ(data.get("count"), "5002");
  EXPECT_LT(window_size(), 33'000);
}

TEST_F(AtMostOnceWithGaps, OldOnesAreDroppedOnlyIfThereAreMany) {
  const auto in_time = increment(lease), too_old = increment(lease);
  leave_gaps(1, 0);
  leave_gaps(1, 110'000);
  EXPECT_EQ(send(in_time), "ran");
  leave_gaps(300, 1);
  EXPECT_EQ(send(too_old), "TOOOLD");
}

TEST_F(AtMostOnce, ForgottenAdopterRepeatsNothingButGoesOnWriting) {
  const Lease lease = client.acquire<Lease>("lock", patient);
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
    Lease lease = forgetful.acquire<Lease>("lock", options);
    Lease adopted = forgetful.adopt("lock", lease.token(), options);
    ASSERT_EQ(adopted.renew(), RenewOutcome::renewed);
    ASSERT_EQ(send(increment(adopted)), "ran");
    adopted.abandon();
    EXPECT_LT(Millis(data.pttl(window)), 1min);
    ASSERT_EQ(lease.renew(1h), RenewOutcome::renewed);
    EXPECT_GT(data.pttl(window), data.pttl("lock"));
  }
}

TEST_F(AtMostOnce, FullServerStillRunsWhatFreesMemory) {
  const auto lease = client.acquire("lock", patient);
  data.command({"RPUSH", "list", "a", "b"});
  data.config_set("maxmemory", "1");
  const auto pop = if_held(lease, {{"LPOP", "list"}});
  EXPECT_EQ(send(pop), "ran");
  EXPECT_EQ(send(pop), "ALREADYDONE");
  // A message is refused too, since the server could not record that it was sent.
  for (const GuardedCommand& refused : {increment(lease), if_held(lease, {{"publish", "news", "a"}})})
    EXPECT_TRUE(contains(data.command({refused.begin(), refused.end()}).text, "OOM "));
}

}  // namespace
}  // namespace redlease
