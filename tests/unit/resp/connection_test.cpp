// Tests Connection against fake peers. The tests check that replies are matched to the right requests, and whether a
// failed request counts as not executed or as in doubt.
#include <string>
#include <vector>

#include "framework/fixtures/simulated_link.hpp"

namespace redlease::inline v0 {
namespace {

using ConnectionTest = SimulatedLink;

TEST_F(ConnectionTest, AnyUnsentByteProvesNonExecution) {
  for (std::size_t taken = 0; taken <= 9; ++taken) {
    FakePeer& peer = open_peer();
    peer.room = taken;
    const std::vector calls{&submit("aaa"), &submit("bbb"), &submit("ccc")};
    peer.hung_up = true;
    advance();
    for (std::size_t i = 0; i < calls.size(); ++i) {
      EXPECT_EQ(calls[i]->failure(), (i < taken / 3 ? in_doubt : not_executed)(Errc::connection_closed)) << taken;
    }
    EXPECT_EQ(system_.peers.size(), taken + 1) << "nothing is resent";
  }
}

TEST_F(ConnectionTest, ARequestIsInDoubtOnceItsFirstCommandWasSent) {
  const std::size_t command_size = std::string("*1\r\n$1\r\na\r\n").size();
  for (std::size_t taken = 0; taken <= 2 * command_size; ++taken) {
    FakePeer& peer = open_peer();
    peer.room = taken;
    const Call& call = submit("a", {.second_command = "b"});
    peer.hung_up = true;
    advance();
    EXPECT_EQ(call.failure(), (taken >= command_size ? in_doubt : not_executed)(Errc::connection_closed)) << taken;
  }
}

TEST_F(ConnectionTest, AReplyCutAnywhereIsInDoubt) {
  const std::string replies = "$3\r\none\r\n$3\r\ntwo\r\n";
  for (std::size_t came = 0; came <= replies.size(); ++came) {
    FakePeer& peer = open_peer();
    const Call &first = submit("a"), &second = submit("b");
    for (const char byte : replies.substr(0, came)) peer.replies.emplace_back(1, byte);
    peer.hung_up = true;
    advance();
    EXPECT_EQ(first.delivery, came >= replies.size() / 2 ? Delivery::replied : Delivery::in_doubt) << came;
    EXPECT_EQ(second.delivery, came == replies.size() ? Delivery::replied : Delivery::in_doubt) << came;
  }
}

class WritingAtOnce : public SimulatedLink {
 protected:
  // Returns whether a caller writes its request to the socket itself, although another thread is polling. `distance` is
  // the round-trip time to the server, and `in_flight` is the number of requests in flight, including this one.
  bool caller_writes(LeaseClock::duration distance, std::size_t in_flight) {
    FakePeer& peer = open_peer();
    submit("measures the distance");
    system_.time += distance;
    respond(peer, "+OK\r\n");
    for (std::size_t i = 1; i < in_flight; ++i) submit("earlier");

    bool was_written = false;
    system_.during_next_poll = [&] {
      submit("latest");
      was_written = peer.received.ends_with("latest");
    };
    advance();
    EXPECT_TRUE(peer.received.ends_with("latest")) << "otherwise the polling thread writes it";
    return was_written;
  }
};

TEST_F(WritingAtOnce, CallerWritesOnAnIdleConnection) { EXPECT_TRUE(caller_writes(20us, 1)); }
TEST_F(WritingAtOnce, CallersOfANearServerShareAWrite) { EXPECT_FALSE(caller_writes(90us, 2)); }
TEST_F(WritingAtOnce, CallerWritesToAServerThatIsNotNear) { EXPECT_TRUE(caller_writes(100us, 32)); }
TEST_F(WritingAtOnce, ManyCallersShareAWriteAtAnyDistance) { EXPECT_FALSE(caller_writes(1ms, 33)); }

TEST_F(ConnectionTest, ShortWritesKeepBytesAndOffsetsExact) {
  FakePeer& peer = open_peer();
  std::string all;
  std::vector<Call*> calls;
  for (int number = 100; number < 130; ++number) {
    peer.room = 2;
    all += std::to_string(number);
    calls.push_back(&submit(std::to_string(number)));
  }
  peer.room = 15;
  advance();
  EXPECT_EQ(peer.received, all.substr(0, 75));
  peer.hung_up = true;
  advance();
  EXPECT_EQ(calls[24]->failure(), in_doubt(Errc::connection_closed));
  EXPECT_EQ(calls[25]->failure(), not_executed(Errc::connection_closed));
}

TEST_F(ConnectionTest, HalfWrittenRequestIsCompletedIfOthersFollow) {
  FakePeer& peer = open_peer();
  peer.room = 2;
  const Call &half = submit("aaaa", {.timeout = 1ms}), &next = submit("b");
  advance(2ms);
  EXPECT_EQ(half.failure(), in_doubt(Errc::timed_out));
  peer.room = FakePeer::unlimited;
  advance();
  EXPECT_EQ(peer.received, "aaaab");
  respond(peer, "+A\r\n+B\r\n");
  EXPECT_EQ(next.reply.text, "B");
}

TEST_F(ConnectionTest, LateReplyIsNeverMatchedToLaterRequest) {
  FakePeer& peer = open_peer();
  std::stop_source stop;
  const Call &late = submit("a", {.timeout = 1ms}), &stopped = submit("b", {.stop = stop.get_token()});
  abandon(submit("c"));
  stop.request_stop();
  advance(2ms);
  const Call& own = submit("d");
  respond(peer, "+A\r\n+B\r\n+C\r\n");
  EXPECT_TRUE(own.pending());
  respond(peer, "+D\r\n");
  EXPECT_EQ(own.reply.text, "D");
  EXPECT_EQ(late.failure(), in_doubt(Errc::timed_out));
  EXPECT_EQ(stopped.failure(), in_doubt(Errc::cancelled));
}

TEST_F(ConnectionTest, ConnectionSettlesWhenPendingRepliesArrive) {
  FakePeer& peer = open_peer();
  submit("a", {.timeout = 1ms});
  advance(1s);
  peer.replies = {"+la", "te\r\n"};
  const Call& next = submit("b");
  EXPECT_EQ(peer.received, "ab");
  respond(peer, "+B\r\n");
  EXPECT_EQ(next.reply.text, "B");
}

TEST_F(ConnectionTest, CloseWhileNobodyPollsPutsNoRequestInDoubt) {
  FakePeer& peer = open_peer();
  abandon(submit("a"));
  peer.replies = {"+A\r\n"};
  peer.hung_up = true;
  system_.time += 1ms;
  submit("b");
  pass_backoff();
  EXPECT_EQ(peer.received, "a");
  EXPECT_EQ(system_.peers.at(1).received, "b");
}

TEST_F(ConnectionTest, ReplyThatHasArrivedWinsOverDeadlineAndStop) {
  FakePeer& peer = open_peer();
  std::stop_source stop;
  const Call& call = submit("a", {.stop = stop.get_token()});
  system_.time += 1min;
  stop.request_stop();
  respond(peer, "+A\r\n");
  EXPECT_EQ(call.reply.text, "A");
}

TEST_F(ConnectionTest, PausedProcessReadsAWholeWindowOfRepliesBeforeTimingOut) {
  FakePeer& peer = open_peer();
  std::string replies;
  const Call* last = nullptr;
  for (int i = 0; i < 512; ++i) {
    last = &submit("a");
    replies += std::string(100, '+') + "\r\n";
  }
  system_.time += 1min;
  respond(peer, replies);
  EXPECT_TRUE(last->has_reply());
}

TEST_F(ConnectionTest, GarbageIsABadReplyAndTheEndOfTheConnection) {
  FakePeer& peer = open_peer();
  const Call& call = submit("a");
  respond(peer, "HTTP/1.1 400 Bad Request\r\n");
  EXPECT_EQ(call.failure(), in_doubt(Errc::bad_reply));
  EXPECT_TRUE(peer.closed);
}

TEST_F(ConnectionTest, UnsolicitedReplyMatchesNoRequest) {
  for (const std::string surplus : {"+surplus\r\n", "+sur"}) {
    FakePeer& peer = open_peer();
    const Call& call = submit("a");
    respond(peer, "+A\r\n" + surplus);
    EXPECT_EQ(call.reply.text, "A");
    EXPECT_TRUE(peer.closed);
  }
}

TEST_F(ConnectionTest, TricklingBytesDoNotExtendTimeout) {
  FakePeer& peer = open_peer();
  const Call& call = submit("a", {.timeout = 100us});
  peer.replies.assign(1'000, "+");
  advance(200us);
  EXPECT_EQ(call.failure(), in_doubt(Errc::timed_out));
  EXPECT_FALSE(peer.replies.empty());
}

TEST_F(ConnectionTest, OutdatedAddressClosesTheConnection) {
  std::stop_source outdated;
  system_.resolved.outdated = outdated.get_token();
  const FakePeer& peer = open_peer();
  const Call& sent = submit("a");
  outdated.request_stop();
  const Call& unsent = submit("b");
  advance();
  EXPECT_TRUE(peer.closed);
  EXPECT_EQ(sent.failure(), in_doubt(Errc::connection_closed));
  EXPECT_EQ(unsent.failure(), not_executed(Errc::connection_closed));
}

TEST(ServerClock, ServerTimeEstimateIsNeverTooEarly) {
  ServerClock clock;
  const Deadline sent{1s};
  clock.on_sample(sent, sent + 30ms, 5'000'000);
  EXPECT_EQ(clock.upper_bound(sent + 30ms), 5'030'000);
  EXPECT_EQ(clock.error(sent), 30ms);
  EXPECT_EQ(clock.error(sent + 1000s), 30ms + 10s) << "clocks drift apart";
}

}  // namespace
}  // namespace redlease::inline v0
