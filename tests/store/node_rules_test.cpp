// What a call proves, and until when an unanswered one may still be executed. The server says what the test wants.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "redlease/testing/fault_proxy.hpp"
#include "redlease/testing/redis_server.hpp"
#include "store/redis/not_after.hpp"
#include "store/redis/redis_doubt.hpp"
#include "store/redis/redis_node.hpp"
#include "store/redis/redis_wait_session.hpp"
#include "support/scripted_server.hpp"
#include "support/sleepless.hpp"
#include "support/stub_cluster_member.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;

std::string bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}
const std::string silence;
const std::string server_time = "1700000000000000";
const std::string too_late = "*2\r\n:-1\r\n" + bulk(server_time);
const std::string granted = bulk("7 " + server_time);

class AtANode : public ::testing::Test {
 protected:
  // What the server says to the next scripts, in order; the last of them to all that follow.
  void answer(std::vector<std::string> answers) {
    const std::lock_guard lock(mutex);
    scripted = std::move(answers);
  }
  // What the server pushes to each subscriber at once.
  void push(std::string messages) {
    const std::lock_guard lock(mutex);
    pushed = std::move(messages);
  }
  std::size_t scripts() {
    std::size_t count = 0;
    for (const auto& command : server.commands()) count += command.at(0).starts_with("EVAL");
    return count;
  }

  Limits within(Millis limit) { return {deadline_in(limit), {}}; }
  std::unique_ptr<Connection> connection() { return node.pool().take(within(5s)).value().keep(); }
  // A connection on which a request has no answer.
  std::unique_ptr<Connection> owing() {
    auto fresh = connection();
    EXPECT_TRUE(fresh->send("*1\r\n$7\r\nSILENCE\r\n", within(5s)));
    return fresh;
  }

  std::mutex mutex;
  std::vector<std::string> scripted{silence};
  std::string pushed;
  ScriptedServer server{[this](const ScriptedServer::Command& command) -> std::string {
    const std::lock_guard lock(mutex);
    if (command.at(0) == "TIME") return "*2\r\n" + bulk("1700000000") + bulk("0");
    if (command[0] == "SUBSCRIBE") return "*3\r\n" + bulk("subscribe") + bulk(command.at(1)) + ":1\r\n" + pushed;
    if (command[0] == "SILENCE") return silence;
    if (!command[0].starts_with("EVAL")) return "+OK\r\n";
    const std::string next = scripted.front();
    if (scripted.size() > 1) scripted.erase(scripted.begin());
    return next;
  }};
  FaultProxy proxy{server.url()};
  RedisNode node{parse_endpoint(proxy.url()), 4, nullptr, Clock::real(), 4};
  const AcquireRequest request{.key = "key", .token = "token", .ttl = 30s, .holder = "host:1", .op_timeout = 100ms};
};

class AnAcquire : public AtANode {};

TEST_F(AnAcquire, ThatCameTooLateIsSentOnceMore) {
  answer({too_late, granted});
  const RedisNode::Asked asked = node.ask(request, within(5s), Pool::Turn::first);
  EXPECT_TRUE(std::holds_alternative<Granted>(asked.answer.outcome));
  EXPECT_EQ(scripts(), 2U);
}

TEST_F(AnAcquire, MayBeExecutedForAsLongAsTheServersClockIsUncertain) {
  const auto on = connection();
  const Deadline now = LeaseClock::now();
  on->saw_server_time(now - 400ms, now, 1'700'000'000'000'000);
  const Limits limits = within(30ms);
  const AcquireAnswer asked = node.ask(*on, request, limits);
  ASSERT_TRUE(std::holds_alternative<Doubtful>(asked.outcome));
  EXPECT_GE(asked.refused_after, limits.deadline + 400ms);
}

// A server that closes each new connection would be asked for ever.
TEST_F(AnAcquire, ThatANewConnectionDidNotTakeIsNotSentOnAnother) {
  const RedisServer real;
  FaultProxy closing(real.unix_url());  // there the client learns of the end before it writes
  RedisNode behind(parse_endpoint(closing.url()), 4, nullptr, Clock::real(), 4);
  ASSERT_TRUE(behind.pool().take(within(5s)).has_value());
  const auto handshake = closing.newest().down;
  (void)behind.pool().take(within(5s)).value().keep();
  Faults closes;
  closes.down.cut_after = handshake;
  closing.on_new(closes);
  // Now and then the request leaves before the connection is closed, which proves nothing.
  for (int i = 0; i < 100; ++i) {
    const std::size_t before = closing.connections();
    const RedisNode::Asked asked = behind.ask(request, within(5s), Pool::Turn::first);
    if (!std::holds_alternative<Error>(asked.answer.outcome)) continue;
    EXPECT_EQ(closing.connections(), before + 1);
    return;
  }
  FAIL() << "the request always left";
}

// After a failover, the new primary may have the lease with less time left.
TEST(ALeaseThatReplicasMustHave, MustBeWholeHoweverLongTheyTake) {
  const ScriptedServer server([](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n" + bulk("1700000000") + bulk("0");
    if (command[0].starts_with("EVAL")) return ":19000\r\n";
    if (command[0] != "WAIT") return "+OK\r\n";
    std::this_thread::sleep_for(1200ms);
    return ":1\r\n";
  });
  RedisNode node(parse_endpoint(server.url()), 1, nullptr, Clock::real(), 1, {.replicas = 1});
  const auto error = node.await_acks({"key", "token", 20s, LeaseClock::now()}, {deadline_in(5s), {}});
  ASSERT_TRUE(error);
  EXPECT_EQ(error->code, Errc::too_few_acks) << error->detail;
}

// A cluster's store would send the request again after a broken connection, and the release may still be on its way.
TEST(ALeaseThatReplicasMustHave, IsNotAskedForAgainWithATokenThatWasGivenBack) {
  struct Withdrawn final : Doubt {
    bool can_retry() noexcept override { return false; }
    Acquisition retry(const AcquireRequest&, const Limits&) override { return Error{}; }
    Released withdraw(const Limits&) override { return {ReleaseOutcome::released, {}, {}}; }
    void abandon() noexcept override {}
  };
  const Acquisition outcome = given_back(std::make_unique<Withdrawn>(), {Errc::connection_closed, "it broke"}, {});
  EXPECT_EQ(std::get<Error>(outcome).code, Errc::too_few_acks);
}

// A wait goes on then.
TEST(ALeaseThatReplicasMustHave, IsAskedForAgainIfItsNodeIsReplaced) {
  StubClusterMember member;
  std::atomic<bool> moved{true};
  const ScriptedServer server([&](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n" + bulk("1700000000") + bulk("0");
    if (command[0].starts_with("EVAL")) return moved ? "-MOVED 1 127.0.0.1:1\r\n" : ":20000\r\n";
    if (command[0] == "WAIT" && moved) return "-ERR WAIT cannot be used with replica instances.\r\n";
    return command[0] == "WAIT" ? "-UNBLOCKED force unblock from blocking operation\r\n" : "+OK\r\n";
  });
  RedisNode node(parse_endpoint(server.url()), 1, nullptr, Clock::real(), 1, {.replicas = 1});
  node.dialer().join(member, Asking::no);
  for (const bool by_now : {true, false}) {
    moved = by_now;
    const auto error = node.await_acks({"key", "token", 20s, LeaseClock::now()}, {deadline_in(5s), {}});
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code, Errc::not_ready) << error->detail;
  }
}

// The server's clock runs faster than ours, by less than the 1 % that is allowed for.
TEST(ALeaseThatReplicasMustHave, IsWholeThoughTheServersClockIsSlewed) {
  const ScriptedServer server([](const ScriptedServer::Command& command) -> std::string {
    if (command.at(0) == "TIME") return "*2\r\n" + bulk("1700000000") + bulk("0");
    if (command[0].starts_with("EVAL")) return ":9920\r\n";
    return command[0] == "WAIT" ? ":1\r\n" : "+OK\r\n";
  });
  RedisNode node(parse_endpoint(server.url()), 1, nullptr, Clock::real(), 1, {.replicas = 1});
  const auto error = node.await_acks({"key", "token", 20s, LeaseClock::now() - 10s}, {deadline_in(5s), {}});
  EXPECT_FALSE(error) << error->detail;
}

// The server's clock may run slower than ours until the end.
TEST(AnUnansweredRequest, IsRefusedOnceTheServersClockHasReachedTheLimitThoughItIsSlow) {
  const RedisServer real;
  Dialer dialer(parse_endpoint(real.url()));
  const auto connection = dialer.open({deadline_in(5s), {}}).value();
  const Deadline now = connection->called_at();
  connection->saw_server_time(now, now, 1'000'000);
  const NotAfter limit(*connection, now + 99'950ms, now);
  EXPECT_EQ(limit.server_time, 101'000'000);
  EXPECT_EQ(limit.refused_after, now + 101s);
}

class ADoubt : public AtANode {
 protected:
  std::unique_ptr<RedisDoubt> doubt(std::unique_ptr<Connection> on, Deadline refused_after) {
    return std::make_unique<RedisDoubt>(node, std::move(on), request, refused_after);
  }
};

TEST_F(ADoubt, ThatIsRetriedRemembersTheLatestOfItsTimes) {
  const Deadline later = deadline_in(1h);
  auto first = doubt(owing(), later);
  const Acquisition again = first->retry(request, within(30ms));
  ASSERT_TRUE(std::holds_alternative<Doubtful>(again));
  EXPECT_EQ(std::get<Doubtful>(again).doubt->refused_after(), later);
}

// Some servers drop the commands of a closed connection.
TEST_F(ADoubt, ThatIsAbandonedLeavesItsConnectionOpen) {
  auto left = doubt(owing(), deadline_in(1h));
  left->abandon();
  left.reset();
  std::this_thread::sleep_for(100ms);
  EXPECT_TRUE(proxy.stats(0).open);
  EXPECT_EQ(scripts(), 0U) << "nothing is withdrawn";
}

TEST_F(ADoubt, ThatIsDroppedIsWithdrawnBehindItsRequest) {
  doubt(owing(), deadline_in(1h)).reset();
  EXPECT_TRUE(eventually([&] { return scripts() == 1; }));
  EXPECT_EQ(proxy.connections(), 1U);
}

TEST_F(ADoubt, IsOverOnlyWhenTheServerWouldRefuseItsRequest) {
  answer({":0\r\n"});
  const Deadline refused_after = deadline_in(300ms);
  EXPECT_EQ(doubt(nullptr, refused_after)->withdraw(within(5s)).outcome, ReleaseOutcome::not_held);
  EXPECT_GE(LeaseClock::now(), refused_after);
}

TEST_F(ADoubt, ThatCannotBeOverInTimeIsToldAtOnce) {
  answer({":0\r\n"});
  const Released released = doubt(nullptr, deadline_in(2s))->withdraw(within(1s));
  EXPECT_EQ(released.outcome, ReleaseOutcome::unknown);
}

class AWaiter : public AtANode {
 protected:
  static std::string message(const std::string& text) {
    return "*3\r\n" + bulk("message") + bulk("inbox") + bulk(text);
  }
  FencingToken heard() {
    EXPECT_EQ(session.subscribe(within(5s)), WaitSession::Subscribed::yes);
    const WaitSession::Heard said = session.listen(within(5s));
    const auto* const grant = std::get_if<WaitSession::Grant>(&said);
    EXPECT_NE(grant, nullptr);
    return grant != nullptr ? grant->fence : FencingToken{};
  }
  RedisWaitSession session{node, request};
};

TEST_F(AWaiter, AsksOnAnotherConnectionOnceItsOwnIsClosed) {
  ASSERT_TRUE(std::holds_alternative<WaitSession::InDoubt>(session.ask(Ask::once, 10s, within(50ms))));
  answer({granted});
  proxy.cut_all();
  std::this_thread::sleep_for(50ms);
  EXPECT_TRUE(std::holds_alternative<Granted>(session.ask(Ask::once, 10s, within(5s))));
}

TEST_F(AWaiter, RemembersTheLatestTimeOfItsLostRequests) {
  answer({std::string(hang_up)});
  const Limits longer = within(5s);
  ASSERT_TRUE(std::holds_alternative<WaitSession::InDoubt>(session.ask(Ask::once, 10s, longer)));
  ASSERT_TRUE(std::holds_alternative<WaitSession::InDoubt>(session.ask(Ask::once, 10s, within(1s))));
  EXPECT_GE(session.refused_after(), longer.deadline);
}

TEST_F(AWaiter, LeavesBehindItsUnansweredRequest) {
  ASSERT_TRUE(std::holds_alternative<WaitSession::InDoubt>(session.ask(Ask::once, 10s, within(50ms))));
  (void)session.leave(within(50ms));
  EXPECT_EQ(proxy.connections(), 1U) << "on another connection it could overtake the request";
}

TEST_F(AWaiter, ThatGoesAwayInTheQueueLeavesItsInboxToNobody) {
  answer({"*7\r\n:0\r\n:1000\r\n" + bulk("") + bulk(server_time) + ":0\r\n" + bulk(server_time) + ":1\r\n"});
  {
    RedisWaitSession gone(node, request);
    ASSERT_EQ(gone.subscribe(within(5s)), WaitSession::Subscribed::yes);
    ASSERT_TRUE(std::holds_alternative<WaitSession::Queued>(gone.ask(Ask::queue, 10s, within(5s))));
  }
  const RedisWaitSession next(node, request);
  EXPECT_FALSE(next.has_inbox()) << "the former waiter may still be granted the lease there";
}

TEST_F(AWaiter, TakesAGrantOfAnotherKeyForAHint) {
  push(message(session.token().str() + " 17 1700000000000000 another"));
  EXPECT_EQ(heard(), FencingToken{});
}

TEST_F(AWaiter, DoesNotHearWhatWasSaidToAnother) {
  push(message("another 17 1700000000000000 key") + message(session.token().str() + " 18 1700000000000000 key"));
  EXPECT_EQ(heard(), FencingToken{18});
}

}  // namespace
}  // namespace redlease
