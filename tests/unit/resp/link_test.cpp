// Tests Link against fake peers. The tests cover its backlog of unsent requests, reconnecting, replacing a stalled
// connection, and subscriptions.
#include <algorithm>
#include <string>

#include "framework/fixtures/simulated_link.hpp"

namespace redlease::inline v0 {
namespace {

class LinkTest : public SimulatedLink {
 protected:
  // Opens a connection and sends as many requests as may be in flight, so that further ones wait in the backlog.
  FakePeer& fill_window() {
    FakePeer& peer = open_peer();
    for (int i = 0; i < 512; ++i) submit(".");
    EXPECT_EQ(std::exchange(peer.received, "").size(), 512U);
    return peer;
  }

  // Sends a request and lets it time out without a reply, so that its connection counts as stalled.
  const Call& stall() {
    const Call& overdue = submit("!", {.timeout = 500ms});
    advance(501ms);
    return overdue;
  }
};

TEST_F(LinkTest, OneShortTimeoutHarmsNoOtherRequest) {
  FakePeer& peer = open_peer();
  const Call& before = submit("a");
  submit("b", {.timeout = 1ms});
  advance(20ms);
  const Call& after = submit("c");
  respond(peer, "+A\r\n+B\r\n+C\r\n");
  EXPECT_EQ(before.reply.text, "A");
  EXPECT_EQ(after.reply.text, "C");
  EXPECT_EQ(system_.peers.size(), 1U);
}

TEST_F(LinkTest, SlowConnectionIsKeptWhileRepliesCome) {
  FakePeer& peer = open_peer();
  for (int i = 0; i < 20; ++i) submit("a", {.timeout = 1ms});
  advance();
  ASSERT_EQ(peer.received.size(), 20U);
  for (int i = 0; i < 20; ++i) {
    advance(30ms);
    ASSERT_TRUE(link_->is_usable()) << "after " << i << " replies";
    respond(peer, "+A\r\n");
  }
  EXPECT_EQ(system_.peers.size(), 1U);
}

TEST_F(LinkTest, StalledConnectionIsReplacedAndDrains) {
  FakePeer& old = open_peer();
  const Call &long_timeout = submit("a"), &overdue = stall();
  submit("b");
  advance();
  submit("w", {.behind = overdue.connection});
  EXPECT_EQ(old.received, "a!w");
  respond(old, "+A\r\n+!\r\n");
  EXPECT_EQ(long_timeout.reply.text, "A");
  EXPECT_FALSE(old.closed);
  respond(old, "+W\r\n");
  EXPECT_TRUE(old.closed);
  EXPECT_NE(submit("x", {.behind = overdue.connection}).connection, overdue.connection);
  EXPECT_EQ(system_.peers.at(1).received, "bx");
}

TEST_F(LinkTest, StalledConnectionIsKeptIfItRecoversFirst) {
  FakePeer& old = open_peer();
  stall();
  system_.upcoming = {{.room = 0}};
  submit("a");
  respond(old, "+!\r\n");
  EXPECT_EQ(old.received, "!a");
  system_.peers.at(1).room = 1;
  advance();
  EXPECT_TRUE(system_.peers.at(1).closed);
}

TEST_F(LinkTest, DrainingConnectionsAreBounded) {
  for (const auto& [limit, open] : {std::pair{std::size_t{0}, 1}, {2, 3}, {Link::Options().max_draining, 9}}) {
    link_.emplace(dialer_, Link::Options{.max_draining = limit});
    for (int i = 0; i < 12; ++i) stall();
    EXPECT_EQ(std::ranges::count(system_.peers, false, &FakePeer::closed), open);
  }
}

TEST_F(LinkTest, AwaitedConnectionOutlastsManyReplacements) {
  const Call& patient = submit("a");
  for (int i = 0; i < 12; ++i) stall();
  EXPECT_EQ(system_.peers.size(), 12U);
  EXPECT_TRUE(patient.pending());
}

TEST_F(LinkTest, NoConnectionIsReplacedWhileAllAreAwaited) {
  link_.emplace(dialer_, Link::Options{.max_draining = 1});
  const Call& first = submit("a", {.timeout = 3s});
  for (int i = 0; i < 4; ++i) {
    stall();
    submit("b");
  }
  EXPECT_TRUE(first.pending());
  advance(1s);
  EXPECT_EQ(system_.peers.at(2).received, "bbb");
}

TEST_F(LinkTest, DroppedConnectionLeavesItsRequestsInDoubt) {
  open_peer();
  const Call& pending = submit("a");
  locked([&] { link_->disconnect(); });
  EXPECT_EQ(pending.failure(), in_doubt(Errc::connection_closed));
}

TEST_F(LinkTest, BacklogIsServedInOrderWithReleasesFirst) {
  FakePeer& peer = fill_window();
  submit("a");
  submit("R", {.priority = Link::Priority::release});
  submit("b");
  submit("S", {.priority = Link::Priority::release});
  EXPECT_EQ(peer.received, "");
  respond(peer, "+\r\n");
  EXPECT_EQ(peer.received, "R");
  peer.replies = {"+\r\n+\r\n+\r\n+\r\n"};
  // This call itself reads the replies that make room in the window, but must not overtake the backlog.
  submit("c");
  EXPECT_EQ(peer.received, "RSabc");
}

TEST_F(LinkTest, UnsentOutputFillsTheWindow) {
  FakePeer& peer = open_peer();
  peer.room = 0;
  submit(std::string(300'000, '.'));
  EXPECT_EQ(submit("a").connection, 0U);
  peer.room = FakePeer::unlimited;
  advance();
  EXPECT_TRUE(peer.received.ends_with(".a"));
}

TEST_F(LinkTest, RequestAbandonedInTheBacklogIsNeverSent) {
  FakePeer& peer = fill_window();
  std::stop_source stop;
  const Call &late = submit("a", {.timeout = 1ms}), &stopped = submit("b", {.stop = stop.get_token()});
  abandon(submit("c"));
  submit("d");
  stop.request_stop();
  advance(2ms);
  respond(peer, "+\r\n+\r\n+\r\n+\r\n");
  EXPECT_EQ(peer.received, "d");
  EXPECT_EQ(late.failure(), not_executed(Errc::overloaded));
  EXPECT_EQ(stopped.failure(), not_executed(Errc::cancelled));
}

TEST_F(LinkTest, ReleaseThatExpiredInTheBacklogIsNotSentWhenRoomComes) {
  FakePeer& peer = fill_window();
  const Call& late = submit("a", {.timeout = 1ms, .priority = Link::Priority::release});
  submit("b");
  system_.time += 2ms;
  respond(peer, "+\r\n+\r\n");
  EXPECT_EQ(peer.received, "b");
  EXPECT_EQ(late.failure(), not_executed(Errc::overloaded));
}

TEST_F(LinkTest, FullBacklogRefusesAcquiresButNotReleases) {
  Call& first = submit("a");
  for (std::size_t i = 1; i < Link::max_backlog; ++i) ASSERT_TRUE(submit("a").pending());
  const Call& refused = submit("b");
  EXPECT_EQ(refused.failure(), not_executed(Errc::overloaded));
  EXPECT_EQ(refused.error.detail,
            "this Client has reached its own limit of 16384 requests that wait to be sent to redis://test:6379/0; "
            "nothing was sent. Start fewer calls at a time, or use several Clients");
  EXPECT_TRUE(submit("R", {.priority = Link::Priority::release}).pending());
  abandon(first);
  EXPECT_TRUE(submit("c").pending());
}

TEST_F(LinkTest, BacklogMovesToANewConnectionWhenOneBreaks) {
  FakePeer& peer = fill_window();
  submit("a");
  peer.hung_up = true;
  pass_backoff();
  EXPECT_EQ(system_.peers.at(1).received, "a");
}

TEST_F(LinkTest, AttemptOutlastsTheRequestThatBeganIt) {
  system_.upcoming = {{.room = 0}};
  const Call& hasty = submit("a", {.timeout = 1ms});
  submit("b");
  advance(500ms);
  EXPECT_EQ(hasty.failure(), not_executed(Errc::timed_out));
  system_.peers.at(0).room = 1;
  advance();
  EXPECT_EQ(system_.peers.at(0).received, "b");
}

TEST_F(LinkTest, ConnectTimeoutFailsOnlyTheRequestThatSetIt) {
  system_.upcoming = {{.room = 0}};
  const Call& hasty = submit("a", {.timeout = 1s});
  submit("b");
  advance(1'002ms);
  EXPECT_EQ(hasty.failure(), not_executed(Errc::timed_out));
  EXPECT_EQ(system_.peers.at(1).received, "b");
}

TEST_F(LinkTest, HungConnectIsOvertakenByASecondAttempt) {
  system_.upcoming = {{.room = 0}};
  submit("a");
  advance(2s);
  submit("b", {.timeout = 1s});
  advance();
  EXPECT_TRUE(system_.peers.at(0).closed);
  EXPECT_EQ(system_.peers.at(1).received, "ab");
}

// The first of two addresses never answers, and must not get more time when the attempts do.
TEST_F(LinkTest, HundredthReconnectIsAsQuickAsTheFirst) {
  system_.resolved.addresses.resize(2);
  system_.upcoming.assign(100, {.room = 0});
  for (int i = 0; i < 3; ++i) {  // During this outage, each attempt gets twice the time of the one before.
    submit("a", {.timeout = 1s});
    advance(5s);
  }
  for (int i = 0; i < 100; ++i) {
    locked([&] { link_->disconnect(); });
    advance(ReconnectBackoff::reset_after);
    system_.upcoming = {{.room = 0}};
    submit("a", {.timeout = 1s});
    advance(510ms);
    ASSERT_TRUE(link_->is_usable()) << "reconnect " << i;
  }
}

TEST_F(LinkTest, RequestsShareTheBackoffFromARefusingServer) {
  system_.upcoming.assign(1'000, {.connect_error = make_error_code(std::errc::connection_refused)});
  const Call& first = submit("a");
  for (int i = 0; i < 1'000; ++i) {
    advance();
    submit("a");
  }
  EXPECT_EQ(first.failure(), not_executed(Errc::connect_failed));
  EXPECT_GE(system_.peers.size(), 4U);
  EXPECT_LE(system_.peers.size(), 5U);
}

TEST_F(LinkTest, OutdatedConnectionServesUntilAnotherIsOpen) {
  FakePeer& old = open_peer();
  system_.upcoming = {{.room = 0}};
  const std::uint64_t id = submit("a").connection;
  locked([&] { link_->replace(id); });
  pass_backoff();
  submit("b");
  system_.peers.at(1).room = 1;
  advance();
  submit("c");
  EXPECT_EQ(old.received, "ab");
  EXPECT_EQ(system_.peers.at(1).received, "c");
}

TEST_F(LinkTest, RenewalsGoBeforeReleases) {
  FakePeer& peer = fill_window();
  submit("R", {.priority = Link::Priority::release});
  submit("N", {.priority = Link::Priority::renewal});
  respond(peer, "+\r\n+\r\n");
  EXPECT_EQ(peer.received, "NR");
}

// Starts each test with a Link that has seen its server take one second to answer 100 requests.
class SlowServer : public LinkTest {
 protected:
  SlowServer() {
    for (int i = 0; i < 100; ++i) submit(".");
    reply(32);
    advance(1s);
    reply(68);
    peer.received.clear();
  }
  void reply(int count) {
    std::string replies;
    for (int i = 0; i < count; ++i) replies += "+\r\n";
    respond(peer, replies);
  }

  FakePeer& peer{open_peer()};
};

TEST_F(SlowServer, WindowFollowsTheTimeout) {
  for (int i = 0; i < 200; ++i) submit("a", {.timeout = 2s});
  advance();
  EXPECT_NEAR(static_cast<double>(peer.received.size()), 50, 2) << "a quarter of the timeout";
  const Call& held_back = submit("b", {.timeout = 100ms});
  submit("c", {.timeout = 1min});
  submit("R", {.timeout = 100ms, .priority = Link::Priority::release});
  advance(100ms);
  EXPECT_TRUE(peer.received.ends_with("acR"));
  EXPECT_EQ(held_back.failure(), not_executed(Errc::overloaded));
}

TEST_F(SlowServer, NewestGoesFirstWhenTheOldestIsTooLate) {
  for (int i = 0; i < 32; ++i) submit(".", {.timeout = 1s});
  const Call& oldest = submit("a", {.timeout = 1s});
  advance(800ms);
  submit("b", {.timeout = 1s});
  submit("c", {.timeout = 1s});
  reply(28);
  EXPECT_TRUE(peer.received.ends_with(".cb")) << peer.received;
  advance(200ms);
  EXPECT_EQ(oldest.failure(), not_executed(Errc::overloaded));
}

TEST_F(LinkTest, PushedMessageIsNotTakenForAReply) {
  std::string events;
  const auto on_message = [&](std::string_view channel, std::string_view text) { events.append(channel).append(text); };
  link_.emplace(dialer_, Link::Options{.on_message = on_message, .on_disconnect = [&] { events += " closed"; }});
  FakePeer& peer = open_peer();
  const Call& call = submit("a");
  peer.hung_up = true;
  respond(peer, "*3\r\n+message\r\n+c\r\n+1\r\n+A\r\n*3\r\n+message\r\n+c\r\n+2\r\n");
  EXPECT_EQ(call.reply.text, "A");
  EXPECT_EQ(events, "c1c2 closed");
}

class SubscriberLink : public SimulatedLink {
 protected:
  SubscriberLink() {
    const auto on_message = [this](std::string_view channel, std::string_view) { pushed += channel; };
    link_.emplace(dialer_, Link::Options{.on_message = on_message, .on_disconnect = [this] { ++disconnects; }});
  }
  static std::string confirmation(const std::string& command, const std::string& channel) {
    return "*3\r\n+" + command + "\r\n+" + channel + "\r\n:1\r\n";
  }

  std::string pushed;
  int disconnects{0};
};

TEST_F(SubscriberLink, ReplyOrConfirmationThatNobodyAskedForClosesTheConnection) {
  for (const std::string& unasked : {std::string("+OK\r\n"), std::string("-ERR stray\r\n"), std::string("*1\r\n*0\r\n"),
                                     confirmation("subscribe", "a"), confirmation("unsubscribe", "a")}) {
    disconnects = 0;
    respond(open_peer(), unasked);
    EXPECT_EQ(disconnects, 1) << unasked;
  }
}

TEST_F(SubscriberLink, ConfirmationOfAnotherCommandOrChannelIsNoReply) {
  for (const std::string& wrong : {confirmation("ssubscribe", "a"), confirmation("subscribe", "b"),
                                   confirmation("unsubscribe", "a"), std::string("+OK\r\n")}) {
    FakePeer& peer = open_peer();
    const Call& call = submit("SUBSCRIBE", {.channel = "a"});
    respond(peer, wrong);
    EXPECT_EQ(call.failure(), in_doubt(Errc::bad_reply)) << wrong;
  }
}

TEST_F(SubscriberLink, ServerMayEndAShardSubscriptionAtAnyTime) {
  FakePeer& peer = open_peer();
  respond(peer, confirmation("sunsubscribe", "a"));
  const Call& begins = submit("SSUBSCRIBE", {.channel = "b"});
  const Call& ends = submit("SUNSUBSCRIBE", {.channel = "c"});
  respond(peer,
          confirmation("sunsubscribe", "b") + confirmation("ssubscribe", "b") + confirmation("sunsubscribe", "d"));
  EXPECT_EQ(begins.delivery, Delivery::replied);
  EXPECT_TRUE(ends.pending());
  respond(peer, confirmation("sunsubscribe", "c") + confirmation("sunsubscribe", "c"));
  EXPECT_EQ(ends.delivery, Delivery::replied);
  EXPECT_EQ(pushed, "abdcc");
  EXPECT_EQ(disconnects, 0);
}

}  // namespace
}  // namespace redlease::inline v0
