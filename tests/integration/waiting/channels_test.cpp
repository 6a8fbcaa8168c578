// Tests how the Pub/Sub channels of waiters are subscribed, reused and unsubscribed on the connection that they share.
#include "framework/fixtures/queue_scripts.hpp"

namespace redlease {
using namespace detail;
namespace {

using namespace testing_support;

// The waiter `staying` is subscribed from the start, while other waiters come and go on the same connection.
class QueueChannels : public QueueTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(raw.command({"ACL", "SETUSER", "channels", "reset", "on", ">pw", "~*", "&*", "+@all"}).text, "OK");
    hold();
    staying.subscribe();
  }
  void deny_unsubscribe() { ASSERT_EQ(raw.command({"ACL", "SETUSER", "channels", "-unsubscribe"}).text, "OK"); }

  enum class Exit { clean, unclean };
  // Lets another waiter join the queue and then destroys it, and returns its channel. With Exit::clean, the waiter
  // leaves the queue first.
  std::string visit(Exit how) {
    TestWaiter visitor(shared, key, "visitor");
    visitor.enqueue();
    std::string channel = subscription_of(visitor);
    if (how == Exit::clean) visitor.blocking().leave(generous_timeout());
    return channel;
  }
  bool is_unsubscribed_soon(const std::string& channel) {
    return eventually([&] { return listeners(channel) == 0; }, 10s);
  }
  bool is_closed_soon(std::size_t connection) {
    return eventually([&] { return !proxy.stats(connection).open; }, 10s);
  }
  void expect_staying_is_notified() {
    EXPECT_TRUE(staying.enqueue().position.subscribed);
    release();
    EXPECT_EQ(holder(), staying.token());
    EXPECT_TRUE(staying.receive());
  }

  FaultProxy proxy{"redis://channels:pw@127.0.0.1:" + std::to_string(server.port())};
  BlockingBackend shared{proxy.url()};
  TestWaiter staying{shared, key, "staying"};
};

TEST_F(QueueChannels, UncleanExitKeepsOtherWaitersSubscribed) {
  EXPECT_TRUE(is_unsubscribed_soon(visit(Exit::unclean)));
  expect_staying_is_notified();
  EXPECT_EQ(proxy.connections(), 2U);
}

TEST_F(QueueChannels, SubscribeTimeoutKeepsOtherWaitersSubscribedAndLeaksNoChannel) {
  proxy.withhold_replies();
  EXPECT_EQ(TestWaiter(shared, key, "hasty").blocking().subscribe({deadline_in(500ms), {}}), Subscribed::no);
  proxy.heal();
  EXPECT_TRUE(eventually([&] { return raw.command({"PUBSUB", "CHANNELS"}).elements.size() == 1; }));
  expect_staying_is_notified();
}

TEST_F(QueueChannels, IdleChannelIsUnsubscribedAndLastWaiterClosesConnection) {
  EXPECT_TRUE(is_unsubscribed_soon(visit(Exit::clean)));
  expect_staying_is_notified();
  staying.destroy();
  EXPECT_TRUE(is_closed_soon(0));
}

TEST_F(QueueChannels, IdleChannelIsKeptForReuseIfUnsubscribeIsDenied) {
  deny_unsubscribe();
  const std::string channel = visit(Exit::clean);
  std::this_thread::sleep_for(2s);  // By now the channel has been idle for so long that UNSUBSCRIBE was tried.
  ASSERT_TRUE(eventually([&] { return TestWaiter(shared, key, "probe").blocking().subscribed_at_once(); }));
  EXPECT_EQ(visit(Exit::clean), channel);
  expect_staying_is_notified();
  staying.destroy();
  EXPECT_TRUE(is_unsubscribed_soon(channel));
}

TEST_F(QueueChannels, UncleanExitClosesConnectionIfUnsubscribeIsDenied) {
  deny_unsubscribe();
  EXPECT_TRUE(is_unsubscribed_soon(visit(Exit::unclean)));
  EXPECT_EQ(staying.blocking().listen(generous_timeout()).value().kind, Notification::Kind::subscription_lost);
  staying.subscribe();
  expect_staying_is_notified();
}

TEST_F(QueueChannels, SubscriberStopsConnectingAfterLastWaiterLeft) {
  BlockingBackend other(proxy.url());
  proxy.on_next({.down = {.delay = 2s}});
  std::stop_source source;
  const std::jthread stopper([&] {
    EXPECT_TRUE(eventually([&] { return proxy.connections() == 2; }));
    source.request_stop();
  });
  EXPECT_EQ(TestWaiter(other, key, "stopped").blocking().subscribe({deadline_in(60s), source.get_token()}),
            Subscribed::no);
  EXPECT_TRUE(is_closed_soon(1));
}

TEST_F(QueueChannels, NextWaiterReusesSubscription) {
  const std::string channel = visit(Exit::clean);
  TestWaiter next(shared, key, "next");
  EXPECT_TRUE(next.blocking().subscribed_at_once());
  next.enqueue();
  EXPECT_EQ(subscription_of(next), channel);
  release();
  EXPECT_TRUE(next.receive());
}

}  // namespace
}  // namespace redlease
