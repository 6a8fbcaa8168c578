// What is sent for each script, and what its answers mean. There is no server and no connection: only bytes.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "store/redis/acquire_command.hpp"
#include "store/redis/fenced_set_command.hpp"
#include "store/redis/inspect_command.hpp"
#include "store/redis/queue_entry.hpp"
#include "store/redis/redis_node.hpp"
#include "store/redis/release_command.hpp"
#include "store/redis/renew_command.hpp"
#include "store/redis/replica_acks.hpp"
#include "store/redis/scripts.hpp"
#include "wire/resp.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace std::chrono_literals;

// The same answer however the reply is split, and doubt wherever it breaks off.
template <class Command, class IsRight, class IsDoubt>
void expect_answer(const Command& command, const std::string& reply, IsRight is_right, IsDoubt is_doubt) {
  for (std::size_t split = 0; split <= reply.size(); ++split) {
    ReplyReader reader;
    reader.feed(std::string_view(reply).substr(0, split));
    if (split < reply.size()) {
      ASSERT_EQ(reader.next(), ReplyReader::State::needs_more) << split;
      EXPECT_TRUE(is_doubt(command.decode({.delivery = Delivery::in_doubt, .error = {Errc::connection_closed, "x"}})));
      reader.feed(std::string_view(reply).substr(split));
    }
    ASSERT_EQ(reader.next(), ReplyReader::State::ready) << split;
    EXPECT_TRUE(is_right(command.decode({.delivery = Delivery::answered, .replied = true, .reply = &reader.reply()})))
        << split;
  }
}

std::string frame_of(const ScriptCall& call) {
  std::string frame;
  append_evalsha(frame, call);
  for (std::size_t at = 0; (at = frame.find("\r\n", at)) != frame.npos;) frame.replace(at, 2, " ");
  return frame;
}

TEST(Commands, NameTheirKeysAndArguments) {
  const std::string sha(Scripts::renew.sha());
  EXPECT_EQ(frame_of(RenewCommand(9s, "k", "t", 30s, MetaRefresh::no)),
            "*6 $7 EVALSHA $40 " + sha + " $1 1 $1 k $1 t $5 30000 ");
  EXPECT_NE(frame_of(AdoptCommand(9s, "k", "t", 30s)).find("$1 2 $1 k $15 k:{k}lease:meta $1 t $5 30000 "),
            std::string::npos);
  EXPECT_TRUE(frame_of(ReleaseCommand(9s, "k", "t", Leaving::release)).ends_with("$15 k:{k}lease:seen $1 t $4 9000 "));
  EXPECT_TRUE(frame_of(ReleaseCommand(9s, "k", "t", Leaving::withdraw, "entry")).ends_with("$1 t $4 9000 $5 entry "));
  EXPECT_TRUE(frame_of(ReleaseCommand(9s, "k", "t", Leaving::release, {}, 5s)).ends_with("$1 t $4 9000 $0  $4 5000 "));
  EXPECT_TRUE(frame_of(FencedSetCommand("k", "v", FencingToken{7})).ends_with("$1 1 $1 k $1 7 $1 v "));
}

TEST(MetaRefreshes, HappenHourlyEvenIfEachRenewalIsAsLateAsItCanBe) {
  for (const Millis ttl : std::initializer_list<Millis>{7s, 30s, 59min, 24h}) {
    int refreshes = 0;
    Millis last{0};
    for (Millis uptime = ttl; uptime < 100h; uptime += ttl) {
      if (meta_refresh(ttl, uptime) == MetaRefresh::yes) ++refreshes, last = uptime;
      ASSERT_LE(uptime - last, 1h) << ttl.count();
    }
    EXPECT_LE(refreshes, 100) << ttl.count();
  }
}

// An AcquireCommand needs a connection's estimate of the server's time. Its answers do not.
struct AcquireAnswers {
  static AcquireAnswer decode(ScriptAnswer&& answer) {
    return AcquireCommand::decode(std::move(answer), Deadline::max());
  }
};

TEST(Commands, AnAcquireIsGrantedBusyRefusedOrInDoubt) {
  const AcquireAnswers acquire;
  const auto doubt = [](const AcquireAnswer& a) { return std::holds_alternative<Doubtful>(a.outcome); };
  const auto granted = [](const AcquireAnswer& a) {
    const Granted* grant = std::get_if<Granted>(&a.outcome);
    return grant != nullptr && grant->fence == FencingToken{1700000000000001} && a.server_time == 1700000000000002;
  };
  expect_answer(acquire, "$33\r\n1700000000000001 1700000000000002\r\n", granted, doubt);
  const auto busy = [](const AcquireAnswer& a) {
    const Busy* found = std::get_if<Busy>(&a.outcome);
    return found != nullptr && found->remaining == 1500ms && found->holder == "host:1 job" && !a.place;
  };
  expect_answer(acquire, "*3\r\n:0\r\n:1500\r\n$11\r\n host:1 job\r\n", busy, doubt);
  const auto queued = [](const AcquireAnswer& a) {
    return std::holds_alternative<Busy>(a.outcome) && a.place && a.place->ahead == 3 && a.place->heard &&
           a.arrival == 1700000000000000 && a.server_time == 1700000000000002;
  };
  expect_answer(acquire,
                "*7\r\n:0\r\n:1500\r\n$11\r\n host:1 job\r\n$16\r\n1700000000000002\r\n:3\r\n"
                "$16\r\n1700000000000000\r\n:1\r\n",
                queued, doubt);
  const auto too_late = [](const AcquireAnswer& a) {
    const Error* error = std::get_if<Error>(&a.outcome);
    return error != nullptr && error->code == Errc::timed_out && a.again && a.server_time == 1700000000000002;
  };
  expect_answer(acquire, "*2\r\n:-1\r\n$16\r\n1700000000000002\r\n", too_late, doubt);
  const auto no_fence = [](const AcquireAnswer& a) { return std::holds_alternative<Error>(a.outcome) && !a.again; };
  expect_answer(acquire, "*1\r\n:-3\r\n", no_fence, doubt);
  expect_answer(acquire, "$4\r\nnope\r\n", doubt, doubt);
}

TEST(Commands, ARenewalIsRenewedLostOrInDoubt) {
  const RenewCommand renew(9s, "k", "t", 30s, MetaRefresh::no);
  const auto doubt = [](const Renewal& r) { return r.outcome == RenewOutcome::unknown; };
  expect_answer(
      renew, ":1\r\n", [](const Renewal& r) { return r.outcome == RenewOutcome::renewed; }, doubt);
  expect_answer(
      renew, ":0\r\n", [](const Renewal& r) { return r.cause == LossCause::gone; }, doubt);
  expect_answer(
      renew, ":-1\r\n", [](const Renewal& r) { return r.cause == LossCause::taken; }, doubt);
  for (const std::string nonsense : {":2\r\n", ":-2\r\n", "+OK\r\n", "$-1\r\n", "*0\r\n", "*1\r\n:1\r\n"}) {
    expect_answer(renew, nonsense, doubt, doubt);
  }
}

TEST(Commands, AnAdoptionTellsTheFence) {
  const AdoptCommand adopt(9s, "k", "t", 30s);
  const auto doubt = [](const Renewal& r) { return r.outcome == RenewOutcome::unknown; };
  expect_answer(
      adopt, "*2\r\n:1\r\n$2\r\n17\r\n", [](const Renewal& r) { return r.fence == FencingToken{17}; }, doubt);
  expect_answer(
      adopt, "*1\r\n:0\r\n", [](const Renewal& r) { return r.cause == LossCause::gone; }, doubt);
  expect_answer(
      adopt, "*1\r\n:-3\r\n", [](const Renewal& r) { return r.outcome == RenewOutcome::unavailable && r.error.code; },
      doubt);
  expect_answer(adopt, "*2\r\n:1\r\n$1\r\n0\r\n", doubt, doubt);
}

TEST(Commands, AReleaseIsReleasedNotHeldOrInDoubt) {
  const ReleaseCommand release(9s, "k", "t", Leaving::release);
  const auto doubt = [](const Released& r) { return r.outcome == ReleaseOutcome::unknown; };
  expect_answer(
      release, ":1\r\n", [](const Released& r) { return r.outcome == ReleaseOutcome::released; }, doubt);
  expect_answer(
      release, ":2\r\n", [](const Released& r) { return r.unheard; }, doubt);
  expect_answer(
      release, ":3\r\n", [](const Released& r) { return r.cause == LossCause::gone; }, doubt);
  expect_answer(
      release, ":-1\r\n", [](const Released& r) { return r.cause == LossCause::taken; }, doubt);
  const ReleaseCommand withdrawal(9s, "k", "t", Leaving::withdraw);
  expect_answer(
      withdrawal, ":3\r\n", [](const Released& r) { return r.outcome == ReleaseOutcome::released; }, doubt);
  // A second sending that finds nothing does not tell what the first one did.
  Reply gone;
  gone.kind = Reply::Kind::integer;
  EXPECT_TRUE(
      doubt(release.decode({.delivery = Delivery::answered, .replied = true, .reply = &gone, .doubted = true})));
}

TEST(Commands, ABreakTellsWhetherThereWasALeaseOrWhyItWasLeftAlone) {
  const BreakCommand command(9s, "k");
  const auto doubt = [](const Result<bool>& r) { return r.error().code == Errc::unknown_outcome; };
  expect_answer(
      command, ":1\r\n", [](const Result<bool>& r) { return r.value(); }, doubt);
  expect_answer(
      command, ":0\r\n", [](const Result<bool>& r) { return !r.value(); }, doubt);
  expect_answer(
      command, "*2\r\n:-4\r\n:300\r\n", [](const Result<bool>& r) { return r.error().code == Errc::not_a_lease; },
      doubt);
}

TEST(Commands, AFencedSetIsAcceptedRefusedOrNotForThisKey) {
  const FencedSetCommand command("k", "v", FencingToken{7});
  const auto doubt = [](const Result<Fenced>& r) { return r.error().code == Errc::unknown_outcome; };
  expect_answer(
      command, "*2\r\n:1\r\n$1\r\n7\r\n", [](const Result<Fenced>& r) { return r.value().accepted; }, doubt);
  expect_answer(
      command, "*2\r\n:0\r\n$1\r\n9\r\n",
      [](const Result<Fenced>& r) { return r.value().highest_seen == FencingToken{9}; }, doubt);
  expect_answer(
      command, "*1\r\n:-4\r\n", [](const Result<Fenced>& r) { return r.error().code == Errc::not_a_lease; }, doubt);
}

TEST(Commands, InspectReadsTheHolderAndWhoWaits) {
  const InspectCommand command("k");
  const auto doubt = [](const Result<LeaseInfo>& r) { return r.error().code == Errc::unknown_outcome; };
  const std::string reply =
      "*8\r\n:1\r\n:1000\r\n$1\r\n7\r\n$7\r\n1000000\r\n$7\r\n5000000\r\n$10\r\n h:1 a job\r\n:1\r\n"
      "*2\r\n$24\r\nt 30000 60000 0 - h:2 me\r\n$7\r\n3000000\r\n";
  expect_answer(
      command, reply,
      [](const Result<LeaseInfo>& r) {
        const LeaseInfo& info = r.value();
        return info.held && info.holder == "h:1" && info.label == "a job" && info.held_for == 4s &&
               info.remaining == 1s && info.waiting.at(0).holder == "h:2" && info.waiting.at(0).label == "me" &&
               info.waiting.at(0).waited == 2s;
      },
      doubt);
}

TEST(Commands, AnAckedLeaseMustStillHaveItsTtl) {
  EXPECT_TRUE(has_its_ttl(30'000, 30s, 0s));
  EXPECT_TRUE(has_its_ttl(20'000, 30s, 10s));
  EXPECT_TRUE(has_its_ttl(19'900, 30s, 10s)) << "the clocks may differ by 1 %";
  EXPECT_FALSE(has_its_ttl(19'800, 30s, 10s)) << "an older lease, whose renewal was lost in a failover";
  EXPECT_TRUE(has_its_ttl(-1, 30s, 0s)) << "it never expires";
  EXPECT_FALSE(has_its_ttl(-2, 30s, 60s)) << "it is gone";
}

TEST(Commands, AScriptThatTheServerDoesNotKnowIsSentAsText) {
  const RenewCommand renew(9s, "k", "t", 30s, MetaRefresh::no);
  ScriptExchange exchange(renew);
  std::string frame;
  EXPECT_EQ(exchange.append_next(frame), 1U);
  EXPECT_NE(frame.find("EVALSHA"), frame.npos);
  Reply unknown;
  unknown.kind = Reply::Kind::error;
  unknown.text = "NOSCRIPT No matching script";
  EXPECT_FALSE(exchange.saw_reply(unknown));
  frame.clear();
  EXPECT_EQ(exchange.append_next(frame), 1U);
  EXPECT_NE(frame.find(Scripts::renew.source()), frame.npos);
  EXPECT_TRUE(exchange.saw_reply(unknown)) << "the text is the last word";
}

TEST(Commands, AHandOverHasAPingInFrontAndOnlyOnce) {
  const ReleaseCommand release(9s, "k", "t", Leaving::hand_over);
  ScriptExchange exchange(release);
  std::string frame;
  EXPECT_EQ(exchange.append_next(frame), 2U);
  EXPECT_NE(frame.find("PING"), frame.npos);
  Reply unknown;
  unknown.kind = Reply::Kind::error;
  unknown.text = "NOSCRIPT";
  EXPECT_FALSE(exchange.saw_reply(unknown));
  frame.clear();
  EXPECT_EQ(exchange.append_next(frame), 1U);
  EXPECT_EQ(frame.find("PING"), frame.npos);
}

TEST(QueueTexts, AnEntryIsReadAsItWasWrittenAndAGrantOnlyForItsKey) {
  std::string entry = "old";
  QueueEntry::write(entry, "t",
                    {.key = "k", .token = {}, .ttl = 30s, .floor = FencingToken{5}, .holder = "h:1", .label = "a b"},
                    60s, "inbox");
  EXPECT_EQ(entry, "t 30000 60000 5 inbox h:1 a b");
  EXPECT_EQ(QueueEntry::holder(entry), "h:1 a b");
  EXPECT_EQ(QueueEntry::holder("t 30000 60000 5 - h:1 "), "h:1");
  EXPECT_EQ(QueueEntry::holder(""), "");
  const GrantMessage grant = GrantMessage::read("t 17 1000 a key", "a key");
  EXPECT_EQ(grant.fence, FencingToken{17});
  EXPECT_EQ(grant.server_time, 1000);
  EXPECT_EQ(GrantMessage::read("t 17 1000 a key", "key").fence, FencingToken{});
  EXPECT_EQ(GrantMessage::read("t", "k").fence, FencingToken{}) << "only a hint";
  EXPECT_TRUE(GrantMessage::is_for("t 17", "t"));
  EXPECT_FALSE(GrantMessage::is_for("t2 17", "t"));
}

TEST(Resending, HappensWhereAConnectionProvedStaleAndNotAfterDoubtUnlessHarmless) {
  const ScriptAnswer stale{.error = {Errc::connection_closed, "closed"}};
  const ScriptAnswer doubtful{.delivery = Delivery::in_doubt, .error = {Errc::connection_closed, "closed"}};
  Resend harmless(AfterDoubt::again);
  EXPECT_TRUE(harmless.saw_failure(doubtful, true));
  EXPECT_TRUE(harmless.saw_failure(stale, true));
  EXPECT_FALSE(harmless.saw_failure(stale, true)) << "three are enough";
  EXPECT_EQ(harmless.conclude(stale).delivery, Delivery::in_doubt) << "the first may have been executed";
  Resend careful(AfterDoubt::tell);
  EXPECT_FALSE(careful.saw_failure(doubtful, true));
  Resend late(AfterDoubt::again);
  EXPECT_FALSE(late.saw_failure(stale, false));
  EXPECT_EQ(late.conclude(stale).delivery, Delivery::not_executed);
  Resend denied(AfterDoubt::again);
  EXPECT_FALSE(denied.saw_failure({.error = {Errc::denied, "no"}}, true));
}

}  // namespace
}  // namespace redlease
