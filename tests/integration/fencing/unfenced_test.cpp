// Tests leases with LeaseOptions::fenced = false, which have no fencing token and are usually taken with a plain SET
// NX.
#include <optional>
#include <string>
#include <vector>

#include "framework/clients/event_loop.hpp"
#include "framework/fixtures/each_backend.hpp"
#include "framework/servers/scripted_server.hpp"
#include "framework/sim/kernel/network.hpp"
#include "redlease/once.hpp"

namespace redlease::each_backend {
namespace {

using Unfenced = EachBackend;
INSTANTIATE_TEST_SUITE_P(, Unfenced, all_backends, backend_name);

TEST_P(Unfenced, GuardIsRenewedAndLostAsUsualButHasNoFence) {
  const LeaseGuard guard{client, "cache", {.ttl = 1s, .fenced = false}};
  EXPECT_TRUE(contains(thrown_by<std::logic_error>([&] { (void)guard.fencing_token(); }).what(), "fenced = false"));
  EXPECT_EQ(guard.grants().at(0).fence, 0U);
  sleep_for(5s);
  EXPECT_NO_THROW(guard.ensure_held());
  break_lease("cache");
  sleep_for(1s);
  EXPECT_TRUE(guard.stop_token().stop_requested());
}

TEST_P(Unfenced, FencedAndUnfencedCallersExcludeEachOtherAndHandOver) {
  std::string history;
  const auto take_turn = [&](bool fenced) {
    return start([&, fenced] {
      const LeaseGuard guard{other, "cache", {.wait = 1min, .fenced = fenced}};
      history += fenced ? "[" : "(";
      sleep_for(10ms);
      history += fenced ? "]" : ")";
    });
  };
  auto first = client.acquire<Lease>("cache", {.fenced = false});
  EXPECT_FALSE(first.fencing_token());
  const auto refused = other.try_acquire<Lease>("cache", {.fenced = false});
  ASSERT_NE(refused.busy(), nullptr);
  EXPECT_GT(refused.busy()->remaining, 20s);
  const auto second = take_turn(true), third = take_turn(false), fourth = take_turn(true);
  EXPECT_EQ(history, "");
  EXPECT_EQ(first.release(), ReleaseOutcome::released);
  sleep_for(GetParam() == "quorum" ? 1s : 50ms);
  EXPECT_EQ(history, "[]()[]");
}

TEST_P(Unfenced, LeaseCanBeAdopted) {
  auto giver = client.acquire<Lease>("cache", {.fenced = false});
  giver.abandon();
  Lease taker = other.adopt("cache", giver.token(), {.fenced = false});
  EXPECT_EQ(taker.renew(), RenewOutcome::renewed);
  EXPECT_FALSE(taker.fencing_token());
  EXPECT_EQ(taker.release(), ReleaseOutcome::released);
}

// These tests leave out the quorum. It always acquires with a script, and so records even a holder that has no fence.
using UnfencedHolder = EachBackend;
INSTANTIATE_TEST_SUITE_P(, UnfencedHolder, backends_with_queue, backend_name);

TEST_P(UnfencedHolder, FreeLeaseIsTakenWithoutATrace) {
  auto lease = client.acquire<Lease>("cache", {.fenced = false});
  const auto refused = other.try_acquire("cache");
  EXPECT_EQ(refused.busy()->holder, "");
  const LeaseInfo held = info("cache");
  EXPECT_EQ(held.fence, FencingToken{0});
  EXPECT_EQ(held.holders.at(0).holder, "");
  EXPECT_EQ(held.holders.at(0).fence, FencingToken{0});
  EXPECT_FALSE(held.holders.at(0).held_for);
  EXPECT_FALSE(other.break_lease("cache", FencingToken{0}).value());
  lease.release();
  EXPECT_FALSE(info("cache").last_holder);
}

TEST_P(UnfencedHolder, EarlierGrantStaysOnRecordUntilAnAdoptionNeedsAFence) {
  LeaseGuard earlier = client.acquire("cache", {.label = "earlier"});
  const FencingToken fence = earlier.fencing_token();
  earlier.release();
  client.acquire("cache", {.fenced = false}).release();
  EXPECT_EQ(info("cache").fence, fence);
  EXPECT_EQ(info("cache").last_holder.value().label, "earlier");

  auto giver = client.acquire<Lease>("cache", {.fenced = false});
  giver.abandon();
  const LeaseGuard taker{other, other.adopt("cache", giver.token())};
  EXPECT_GT(taker.fencing_token(), fence);
  EXPECT_EQ(info("cache").holders.at(0).fence, taker.fencing_token());
}

class UnfencedRequests : public OneServer {
 protected:
  UnfencedRequests() {
    servers.primary().redis().observe([this](std::string_view, auto words, std::string_view) {
      commands.push_back(fmt::format("{}", fmt::join(words, " ")));
    });
  }
  ~UnfencedRequests() override { servers.primary().redis().observe(nullptr); }
  std::size_t keys() { return servers.primary().redis().snapshot().keys.size(); }

  std::vector<std::string> commands;
};

TEST_F(UnfencedRequests, FreeLeaseIsTakenBySetAndLeavesNothing) {
  ASSERT_TRUE(client.ping().has_value());
  commands.clear();
  {
    const LeaseGuard guard{client, "cache", {.wait = 1s, .fenced = false}};
    const std::string set = "SET cache " + guard.token().str() + " NX PX 30000";
    EXPECT_EQ(commands, (std::vector<std::string>{set, "GETRANGE cache 0 49"}));
    sleep_for(2h);
  }
  EXPECT_EQ(keys(), 0U);
}

TEST_F(UnfencedRequests, AsynchronousCallSendsTheSame) {
  testing_support::AsyncCaller caller(client);
  std::optional<AsyncResult> pending;
  caller.leases->try_acquire("cache", {.fenced = false}, {}, testing_support::into(pending));
  const AsyncResult result = caller.loop.await(pending);
  ASSERT_TRUE(result);
  EXPECT_EQ(commands.back(), "GETRANGE cache 0 49");
  EXPECT_EQ(keys(), 1U);
}

TEST_F(UnfencedRequests, WaiterDoesNotPollBehindSuchAHolder) {
  const LeaseGuard guard{client, "cache", {.renew_interval = 10s, .fenced = false}};
  const auto waiter = start([&] { (void)other.try_acquire<Lease>("cache", {.wait = 4s}); });
  commands.clear();
  sleep_for(3s);
  EXPECT_TRUE(commands.empty()) << commands.size();
}

TEST_F(UnfencedRequests, LostReplyIsUnknownAndWithdrawn) {
  ASSERT_TRUE(client.ping().has_value());
  sim::block(servers.primary().host(), sim::Host::current());
  const auto result = client.try_acquire<Lease>("cache", {.fenced = false});
  EXPECT_EQ(result.outcome(), AcquireOutcome::unknown);
  sim::unblock(servers.primary().host(), sim::Host::current());
  sleep_for(5s);
  EXPECT_EQ(keys(), 0U);
}

TEST_F(UnfencedRequests, RefusalOfSetIsReportedAndSharesAreBusy) {
  const SharedLeaseGuard reader{other, "catalog"};
  EXPECT_TRUE(
      contains(thrown_by([&] { (void)LeaseGuard(client, "catalog", {.fenced = false}); }).what(), "no holder is left"));
  servers.primary().redis().command({"CONFIG", "SET", "maxmemory", "1"});
  EXPECT_EQ(thrown_by([&] { (void)LeaseGuard(client, "cache", {.fenced = false}); }).code(), Errc::not_ready);
}

TEST_F(UnfencedRequests, UserWithoutGetrangeGetsTheLeaseFromTheScript) {
  servers.primary().redis().command({"ACL", "SETUSER", "default", "-getrange"});
  const LeaseGuard guard{client, "cache", {.fenced = false}};
  EXPECT_EQ(servers.primary().redis().find("cache")->text, guard.token().str());
}

TEST_F(UnfencedRequests, LargeValueAtTheKeyDoesNotDisturbOtherCalls) {
  servers.primary().redis().command({"SET", "document", std::string(2'000'000, 'x')});
  testing_support::AsyncCaller caller(client);
  std::optional<AsyncResult> of_document, of_cache;
  caller.leases->try_acquire("document", {.fenced = false}, {}, testing_support::into(of_document));
  caller.leases->try_acquire("cache", {}, {}, testing_support::into(of_cache));
  const AsyncResult document = caller.loop.await(of_document), cache = caller.loop.await(of_cache);
  EXPECT_EQ(document.outcome(), AcquireOutcome::busy) << document.error().detail;
  EXPECT_EQ(cache.outcome(), AcquireOutcome::acquired) << cache.error().detail;
  EXPECT_EQ(servers.primary().usage.connections, 1U);
}

TEST_F(UnfencedRequests, LeaseThatCannotBeReadBackIsWithdrawn) {
  servers.primary().redis().command({"ACL", "SETUSER", "default", "-get", "-getrange"});
  const auto result = client.try_acquire<Lease>("cache", {.fenced = false});
  EXPECT_EQ(result.outcome(), AcquireOutcome::unknown) << result.error().detail;
  servers.primary().redis().command({"ACL", "SETUSER", "default", "+get"});
  sleep_for(5s);
  EXPECT_EQ(keys(), 0U);
}

TEST_F(UnfencedRequests, WhatNeedsTheFenceIsRefusedBeforeAnythingIsSent) {
  const auto refused = thrown_by<std::invalid_argument>;
  for (const LeaseOptions& options :
       {LeaseOptions{.min_hold = 1s, .fenced = false}, LeaseOptions{.fence_floor = FencingToken{7}, .fenced = false},
        LeaseOptions{.fenced = false, .label = "x"}})
    EXPECT_TRUE(contains(refused([&] { (void)client.try_acquire<Lease>("cache", options); }).what(), "fenced = false"));
  const LeaseOptions plain{.fenced = false};
  const auto work = [](const LeaseGuard&, const RunRecord&) { return 0; };
  EXPECT_TRUE(contains(refused([&] { (void)SharedLeaseGuard(client, "cache", plain); }).what(), "fenced = false"));
  EXPECT_TRUE(contains(refused([&] { (void)run_once(client, "cache", {.period = 1h}, plain, work); }).what(),
                       "fenced = false"));
  EXPECT_TRUE(commands.empty());
  auto lease = client.acquire<Lease>("cache", plain);
  EXPECT_TRUE(contains(refused([&] { (void)LeaseGuard(client, std::move(lease), {.min_hold = 1s}); }).what(),
                       "fenced = false"));
}

// The key moves to another node between the SET and the GETRANGE that reads it back. So the read is redirected with ASK
// until the migration ends 5 s later.
TEST(UnfencedRetry, DeadlineIsBeforeTheExpiryIfOnlySetSucceeded) {
  BackendUnderTest backend{"cluster"};
  sim::Deployment& cluster = backend.servers;
  const std::size_t source = cluster.shard_of("cache"), target = (source + 1) % cluster.shards();
  bool has_moved = false;
  cluster.primary(source).redis().observe([&](std::string_view, auto words, std::string_view) {
    if (words[0] != "SET" || std::exchange(has_moved, true)) return;
    cluster.begin_migration("cache", target);
    cluster.migrate_key();
    sim::after(5s, [&] { cluster.finish_migration(); });
  });
  const Deadline begun = LeaseClock::now();
  const auto lease = backend.client.acquire<Lease>("cache", {.ttl = 6s, .wait = 20s, .fenced = false});
  cluster.primary(source).redis().observe(nullptr);

  ASSERT_GE(LeaseClock::now() - begun, 5s);
  const std::string pttl = cluster.primary(target).redis().command({"PTTL", "cache"});
  EXPECT_LE(lease.remaining().count(), std::stol(pttl.substr(1)));
  EXPECT_GT(lease.remaining(), 5s);
}

// A proxy reports an error for SET, although it may have passed the command on. The following commands get LOADING,
// which proves only that they have not run themselves. So the SET stays in doubt.
class UnfencedBehindProxy : public ::testing::Test {
 protected:
  std::ptrdiff_t count(const std::string& name) const {
    return std::ranges::count_if(proxy.commands(), [&](const auto& command) { return command.at(0) == name; });
  }

  const ScriptedServer proxy{[](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "SET") return "-ERR the upstream connection timed out\r\n";
    const bool has_key = command.at(0) == "GETRANGE" || command.at(0).starts_with("EVAL");
    return has_key ? "-LOADING the dataset\r\n" : "+OK\r\n";
  }};
  const Client client{proxy.url()};
};

TEST_F(UnfencedBehindProxy, SetIsNotSentAgain) {
  (void)client.try_acquire<Lease>("cache", {.wait = 5s, .fenced = false});
  EXPECT_EQ(count("SET"), 1);
  EXPECT_GT(count("EVALSHA"), 1);
}

TEST_F(UnfencedBehindProxy, SetIsWithdrawn) {
  const auto result = client.try_acquire<Lease>("cache", {.fenced = false});
  EXPECT_EQ(result.outcome(), AcquireOutcome::unknown) << result.error().detail;
  EXPECT_GT(count("EVAL"), 0);
}

TEST(UnfencedReplies, SurplusOkIsNoGrant) {
  const ScriptedServer server([](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "SET") return "+OK\r\n$-1\r\n";
    return command.at(0) == "GETRANGE" ? "$5\r\nother\r\n" : "+OK\r\n";
  });
  const Client client{server.url()};
  const auto result = client.try_acquire<Lease>("cache", {.fenced = false});
  EXPECT_NE(result.outcome(), AcquireOutcome::acquired);
}

}  // namespace
}  // namespace redlease::each_backend
