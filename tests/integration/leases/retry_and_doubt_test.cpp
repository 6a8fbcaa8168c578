// Tests when a request is sent again, and how long an unanswered request stays in doubt. An acquire carries a cutoff,
// which is the time after which the server must refuse it. The server here is a fake whose replies each test chooses.
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "framework/clients/blocking_waiter.hpp"
#include "framework/fixtures/scripted_backend.hpp"
#include "framework/servers/grant_message.hpp"
#include "redlease/detail/resp/encoder.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

class NodeAcquireRules : public ScriptedBackend {};

TEST_F(NodeAcquireRules, LateAcquireIsResentOnce) {
  set_replies({script_result({"late", server_time}), granted});
  EXPECT_TRUE(std::holds_alternative<Granted>(backend.acquire(request, within(10s))));
  EXPECT_EQ(scripts(), 2);
}

TEST_F(NodeAcquireRules, AcquireCutoffIncludesServerClockUncertainty) {
  proxy.delay(150ms);
  set_replies({granted, closed});
  ASSERT_TRUE(std::holds_alternative<Granted>(backend.acquire(request, within(10s))));
  const Cancellation cancellation = within(5s);
  InDoubtRequests in_doubt_requests;
  ASSERT_TRUE(std::holds_alternative<InDoubt>(backend.acquire(request, cancellation, &in_doubt_requests)));
  EXPECT_GE(in_doubt_requests.refused_after(), cancellation.deadline + 300ms);
}

// The client computes the cutoff from a reading of the server's clock. It must assume that the server took that reading
// as early as possible, at the moment when the request for it was sent.
TEST_F(NodeAcquireRules, AcquireCutoffIsNeverBeforeTheDeadline) {
  proxy.delay(150ms);
  set_replies({granted});
  ASSERT_TRUE(std::holds_alternative<Granted>(backend.acquire(request, within(10s))));
  const Deadline clock_read_by = LeaseClock::now() - 150ms;
  const Cancellation cancellation = within(5s);
  ASSERT_TRUE(std::holds_alternative<Granted>(backend.acquire(request, cancellation)));
  const std::chrono::microseconds cutoff(std::stoll(server.commands().back().at(10)) - server_time);
  EXPECT_GE(cutoff, cancellation.deadline - clock_read_by);
}

// The server's clock may run 1 % slower than the client's. So the client can be sure only after 101 s that the server
// has reached a cutoff which is 100 s away.
TEST(PendingRequestRules, PendingRequestCutoffAllowsForSlowServerClock) {
  std::string output;
  ConnectionState connection;
  const Deadline now = LeaseClock::now();
  connection.clock.on_sample(now, now, 1'000'000);
  Encoder encoder{output, connection};
  EXPECT_EQ(encoder.not_after(now + 99'950ms), 101'000'000);
  EXPECT_EQ(encoder.refused_after, now + 101s);
}

class Retry : public ScriptedBackend {};

TEST_F(Retry, RenewalTriesThreeConnectionsAtMost) {
  set_replies({closed});
  EXPECT_EQ(backend.renew("key", "token", 30s, within(20s)).outcome, RenewOutcome::unknown);
  EXPECT_EQ(scripts(), 3);
}

TEST_F(Retry, AcquireAndBreakInDoubtAreNotResent) {
  set_replies({closed});
  EXPECT_TRUE(std::holds_alternative<InDoubt>(backend.acquire(request, within(10s))));
  EXPECT_EQ(backend.break_lease("key", within(10s)).error().code, Errc::unknown_outcome);
  EXPECT_EQ(scripts(), 2);
}

TEST_F(Retry, RefusedResendLeavesFirstAttemptInDoubt) {
  set_replies({closed, "-LOADING wait\r\n"});
  EXPECT_EQ(backend.renew("key", "token", 30s, within(10s)).outcome, RenewOutcome::unknown);
}

// The first attempt at release.lua got no reply. It may still arrive, and would delete the key once the waiters are
// gone. So the outcome is unknown, although the server has refused the script that hands the lease over.
TEST_F(Retry, ReleaseStaysInDoubtIfItsSecondScriptIsRefused) {
  set_replies({closed, script_result({"waiters"}), "-LOADING the data\r\n"});
  const ReleaseRequest release{.key = "key", .token = "token", .fence = FencingToken{7}};
  EXPECT_EQ(backend.release(release, within(10s)).outcome, ReleaseOutcome::unknown);
  EXPECT_EQ(scripts(), 3);
}

TEST_F(Retry, ScriptTextIsResentIfItsConnectionBreaks) {
  set_replies({"-NOSCRIPT none\r\n", closed, "-NOSCRIPT none\r\n", renewed});
  EXPECT_EQ(backend.renew("key", "token", 30s, within(10s)).outcome, RenewOutcome::renewed);
  EXPECT_EQ(server.commands().back().at(0), "EVAL");
}

// The connection has already run the renewal's script once. The tests then make the server reply NOSCRIPT, as if it had
// lost its script cache.
class ForgottenScript : public ScriptedBackend {
 protected:
  ForgottenScript() {
    set_replies({renewed});
    renew_at_once(1);
  }
  void renew_at_once(std::size_t count) {
    std::vector<std::jthread> callers(count);
    for (std::jthread& caller : callers) {
      caller = std::jthread(
          [this] { EXPECT_EQ(backend.renew("key", "token", 30s, within(10s)).outcome, RenewOutcome::renewed); });
    }
  }

  const std::string noscript{"-NOSCRIPT none\r\n"};
};

TEST_F(ForgottenScript, TextInFlightServesALaterNoscript) {
  set_replies({silence, noscript, noscript, renewed + renewed});
  renew_at_once(2);
  EXPECT_EQ(server.commands().back().at(0), "EVALSHA");
}

// Behind a proxy, the text that another request has sent may have reached another server.
TEST_F(ForgottenScript, SecondNoscriptIsAnsweredWithTheText) {
  set_replies(
      {silence, silence, noscript + noscript + noscript, silence, silence, renewed + noscript + noscript, renewed});
  renew_at_once(3);
  EXPECT_EQ(server.commands().back().at(0), "EVAL");
}

class InDoubtAcquireRules : public ScriptedBackend {
 protected:
  Acquisition acquire(const Cancellation& cancellation) {
    return backend.acquire(request, cancellation, &in_doubt_requests);
  }
  ReleaseOutcome withdraw(const Cancellation& cancellation) {
    return backend.withdraw(request, in_doubt_requests, cancellation).outcome;
  }
  // Makes `client` try an acquire that gets no reply. It uses the proxy's connection number 1, because the fixture's
  // backend has number 0.
  void try_without_reply() {
    EXPECT_TRUE(reachable(client));
    unknown_of(client.try_acquire<Lease>("key", with_op_timeout(300ms)));
  }

  InDoubtRequests in_doubt_requests;
  Client client{proxy.url()};
};

TEST_F(InDoubtAcquireRules, RetriedInDoubtAcquireKeepsLatestCutoff) {
  const Deadline later = deadline_in(1h);
  in_doubt_requests.add_unordered(later);
  ASSERT_TRUE(std::holds_alternative<InDoubt>(acquire(within(300ms))));
  EXPECT_EQ(in_doubt_requests.refused_after(), later);
}

// Some servers drop the pending commands of a closed connection, which could include the withdrawal. So the Client must
// leave the connection open.
TEST_F(InDoubtAcquireRules, InDoubtAcquireLeavesConnectionOpen) {
  try_without_reply();
  ASSERT_TRUE(reachable(client));
  EXPECT_TRUE(proxy.stats(1).open);
}

TEST_F(InDoubtAcquireRules, InDoubtAcquireIsWithdrawnBehindItsRequest) {
  try_without_reply();
  EXPECT_TRUE(eventually([&] { return scripts() == 2; }));
  EXPECT_EQ(proxy.connections(), 2U);
}

// The acquire's connection is closed, so the first withdrawal uses another one and may overtake the acquire. The Client
// must therefore withdraw again once the server would refuse the acquire as too late.
TEST_F(InDoubtAcquireRules, AcquireStaysInDoubtUntilServerWouldRefuseIt) {
  set_replies({closed, gone});
  const Deadline refused_after = deadline_in(300ms);
  try_without_reply();
  EXPECT_TRUE(eventually([&] { return scripts() == 2; }));
  EXPECT_LT(LeaseClock::now(), refused_after);
  EXPECT_TRUE(eventually([&] { return scripts() == 3; }));
  EXPECT_GE(LeaseClock::now(), refused_after);
}

TEST_F(InDoubtAcquireRules, SecondWithdrawalLeavesSilentConnection) {
  set_replies({released});
  proxy.withhold_requests();
  ASSERT_TRUE(std::holds_alternative<InDoubt>(acquire(within(500ms))));
  EXPECT_EQ(withdraw(within(500ms)), ReleaseOutcome::unknown);
  EXPECT_EQ(withdraw(within(10s)), ReleaseOutcome::released);
}

TEST_F(InDoubtAcquireRules, WithdrawalOfLaterGrantLeavesLostRequestInDoubt) {
  set_replies({closed, granted, released});
  const Cancellation first = within(1h);
  ASSERT_TRUE(std::holds_alternative<InDoubt>(acquire(first)));
  ASSERT_TRUE(std::holds_alternative<Granted>(acquire(within(10s))));
  EXPECT_EQ(withdraw(within(10s)), ReleaseOutcome::released);
  EXPECT_GE(in_doubt_requests.refused_after(), first.deadline);
}

class NodeWaiterRules : public ScriptedBackend {
 protected:
  template <class Outcome>
  bool gets(const Cancellation& cancellation) {
    return std::holds_alternative<Outcome>(waiter.request(QueueMode::once, 10s, cancellation).outcome);
  }
  Notification notification() {
    EXPECT_EQ(waiter.subscribe(within(10s)), Subscribed::yes);
    return waiter.listen(within(10s)).value();
  }
  BlockingWaiter waiter{backend, request};
};

TEST_F(NodeWaiterRules, WaiterUsesNewConnectionAfterClose) {
  set_replies({silence, granted});
  ASSERT_TRUE(gets<InDoubt>(within(300ms)));
  ASSERT_TRUE(eventually([&] { return scripts() == 1; }));
  proxy.cut_all();
  std::this_thread::sleep_for(50ms);
  EXPECT_TRUE(gets<Granted>(within(10s)));
}

TEST_F(NodeWaiterRules, WaiterFollowsPendingRequestOncePerConnection) {
  for (const std::size_t connections : {1U, 1U, 2U, 2U}) {
    ASSERT_TRUE(gets<InDoubt>(within(700ms)));
    EXPECT_EQ(proxy.connections(), connections);
  }
}

TEST_F(NodeWaiterRules, WaiterKeepsLatestCutoffOfLostRequests) {
  set_replies({closed});
  const Cancellation longer = within(1h);
  ASSERT_TRUE(gets<InDoubt>(longer));
  ASSERT_TRUE(gets<InDoubt>(within(10s)));
  EXPECT_GE(waiter.in_doubt_requests().refused_after(), longer.deadline);
}

TEST_F(NodeWaiterRules, ReplySettlesOnlyRequestsOfItsOwnConnection) {
  set_replies({closed, silence, granted + granted});
  const Cancellation lost = within(1h);
  ASSERT_TRUE(gets<InDoubt>(lost));
  ASSERT_TRUE(backend.ping(within(20s)).has_value());
  ASSERT_TRUE(gets<InDoubt>(within(700ms)));
  ASSERT_TRUE(gets<Granted>(within(10s)));
  EXPECT_GE(waiter.in_doubt_requests().refused_after(), lost.deadline);
}

TEST_F(NodeWaiterRules, WaiterSendsLeaveBehindPendingRequest) {
  ASSERT_TRUE(gets<InDoubt>(within(300ms)));
  (void)waiter.leave(within(300ms));
  EXPECT_TRUE(eventually([&] { return scripts() == 2; }));
  EXPECT_EQ(proxy.connections(), 1U) << "on another connection it could overtake the request";
}

TEST_F(NodeWaiterRules, SubscriptionOfDestroyedQueuedWaiterIsNotReused) {
  set_replies({script_result(
      {"queued", Element::array({"held", 1'000, "other", ""}), server_time, server_time, 0, "reachable"})});
  {
    BlockingWaiter gone(backend, request);
    ASSERT_EQ(gone.subscribe(within(10s)), Subscribed::yes);
    ASSERT_TRUE(gone.request(QueueMode::queue, 10s, within(10s)).position);
  }
  const BlockingWaiter next(backend, request);
  EXPECT_FALSE(next.subscribed_at_once()) << "the former waiter may still be granted the lease there";
}

// The request to join the queue is lost with its connection, so it may still arrive after the waiter has left. If the
// channel had a subscriber then, the server would hand the lease to a waiter that is gone.
TEST_F(NodeWaiterRules, SubscriptionIsNotReusedWhileARequestToJoinMayStillArrive) {
  set_replies({closed, gone});
  ASSERT_EQ(waiter.subscribe(within(10s)), Subscribed::yes);
  ASSERT_TRUE(std::holds_alternative<InDoubt>(waiter.request(QueueMode::queue, 10s, within(10s)).outcome));
  ASSERT_EQ(waiter.leave(within(10s)).outcome, ReleaseOutcome::not_held);
  const BlockingWaiter next(backend, request);
  EXPECT_FALSE(next.subscribed_at_once());
}

TEST_F(NodeWaiterRules, WaiterTreatsGrantForOtherKeyAsHint) {
  push({grant_message("17 1700000000000000", "another", waiter.token().str())});
  const Notification hint = notification();
  EXPECT_EQ(hint.kind, Notification::Kind::hint);
  EXPECT_EQ(hint.fence, FencingToken{});
}

TEST_F(NodeWaiterRules, WaiterTreatsGrantForAnotherWaiterAsHint) {
  push({grant_message("17 1700000000000000", "key", "another")});
  const Notification hint = notification();
  EXPECT_EQ(hint.kind, Notification::Kind::hint);
  EXPECT_EQ(hint.fence, FencingToken{});
}

TEST_F(NodeWaiterRules, MessageForFormerWaiterHidesNoGrant) {
  const std::string stale = grant_message("17 1700000000000000", "key", "another");
  push({stale, grant_message("18 1700000000000000", "key", waiter.token().str())});
  EXPECT_EQ(notification().fence, FencingToken{18});
}

}  // namespace
}  // namespace redlease
