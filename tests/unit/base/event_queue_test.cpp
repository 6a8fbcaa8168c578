// Tests EventQueue, which stores events until they can be delivered to an observer that may be slow.
#include "redlease/detail/base/event_queue.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace redlease::inline v0 {
using namespace detail;
namespace {

using Kind = Event::Kind;

struct Listener : Observer {
  void on_event(const Event& e) noexcept override {
    if (e.kind == Kind::dropped) {
      missing += e.count;
      return;
    }
    const std::string what(e.error != nullptr ? e.error->detail : to_string(e.kind));
    events.push_back(what + " " + std::string(e.key) + "@" + std::string(e.server));
    if (stop != nullptr) *stop = Deadline::min();
  }
  std::vector<std::string> events;
  std::uint64_t missing{0};
  std::atomic<Deadline>* stop{nullptr};
};

const std::string long_name(300, 'n');

TEST(EventQueueDelivery, EventsAreDeliveredOnceInOrderWithAllFields) {
  EventQueue first, second, third;
  first.add({.kind = Kind::lost, .key = "a"});
  const Error failed{Errc::connect_failed, "failed"};
  first.add({.kind = Kind::connect_failed, .error = &failed});
  second.add({.kind = Kind::renewed, .key = long_name});
  second.add({.kind = Kind::lost, .key = ""});
  third.take(first);
  third.take(second);
  EXPECT_TRUE(first.empty() && second.empty());
  first.add({.kind = Kind::lost, .key = "b"});
  third.take(first);
  Listener listener;
  third.deliver(listener, "s", Deadline::max());
  EXPECT_EQ(listener.events,
            (std::vector<std::string>{"lost a@s", "failed @s", "renewed " + long_name + "@s", "lost @s", "lost b@s"}));
  EXPECT_EQ(listener.missing, 0U);
  EXPECT_TRUE(third.empty());
  third.deliver(listener, "s", Deadline::max());
  EXPECT_EQ(listener.events.size(), 5U);
}

// The queue must copy an event's strings, because the lease that owns them may be destroyed before the event is
// delivered.
TEST(EventQueueDelivery, TextsAndErrorsAreCopies) {
  EventQueue first, second;
  for (const std::string number : {"1", "2"}) {
    std::string key = "key" + number, server = "server" + number, holder = "host:" + number, label = long_name + number;
    Error error{Errc::lost, "error" + number};
    EventQueue& queue = first.empty() ? first : second;
    queue.add({.kind = Kind::lost,
               .key = key,
               .server = server,
               .fence = FencingToken{7},
               .holder = holder,
               .label = label,
               .error = &error,
               .loss = LossCause::taken});
    for (std::string* text : {&key, &server, &holder, &label, &error.detail}) text->assign(text->size(), '?');
  }
  second.add({.kind = Kind::released, .label = "no holder"});
  first.take(second);

  std::vector<std::string> lines;
  Logger logger([&](Logger::Level, std::string_view line) { lines.emplace_back(line); });
  first.deliver(logger, "default", Deadline::max());
  const std::vector<std::string> expected{
      R"(lost key="key1" server=server1 fence=7 holder=host:1 label=")" + long_name + R"(1" loss=taken error="error1")",
      R"(lost key="key2" server=server2 fence=7 holder=host:2 label=")" + long_name + R"(2" loss=taken error="error2")",
      R"(released server=default label="no holder")"};
  EXPECT_EQ(lines, expected);
}

TEST(EventQueueDelivery, FullQueueDropsRenewalsFirstAndCountsDrops) {
  EventQueue queue;
  for (std::size_t i = 0; i < EventQueue::max_frequent + 10; ++i) queue.add({.kind = Kind::renewed, .key = "r"});
  EventQueue more;
  for (int i = 0; i < 5; ++i) more.add({.kind = Kind::renewed, .key = "late"});
  more.add({.kind = Kind::lost, .key = "l"});
  queue.take(more);
  Listener listener;
  queue.deliver(listener, "s", Deadline::max());
  EXPECT_EQ(listener.missing, 15U);
  ASSERT_EQ(listener.events.size(), EventQueue::max_frequent + 1);
  EXPECT_EQ(listener.events.back(), "lost l@s");

  for (std::size_t i = 0; i < EventQueue::max_events + 3; ++i) queue.add({.kind = Kind::lost});
  Listener other;
  queue.deliver(other, "s", Deadline::max());
  EXPECT_EQ(other.missing, 3U);
  EXPECT_EQ(other.events.size(), EventQueue::max_events);
}

TEST(EventQueueDelivery, EventsUndeliveredAtDeadlineAreCounted) {
  struct Slow : Listener {
    void on_event(const Event& e) noexcept override {
      Listener::on_event(e);
      *until = LeaseClock::now();
    }
    std::atomic<Deadline>* until{nullptr};
  };
  std::atomic<Deadline> until{Deadline::max()};
  EventQueue queue;
  for (const std::string_view key : {"a", "b", "c"}) queue.add({.kind = Kind::lost, .key = key});
  Slow listener;
  listener.until = &until;
  queue.deliver(listener, "s", until);
  EXPECT_EQ(listener.events, std::vector<std::string>{"lost a@s"});
  EXPECT_EQ(listener.missing, 2U);
}

TEST(EventQueueDelivery, DeliveryStopsMidBatchAtDeadline) {
  std::atomic<Deadline> until{Deadline::max()};
  EventQueue queue;
  queue.add({.kind = Kind::lost, .key = "a"});
  queue.add({.kind = Kind::lost, .key = "b"});
  Listener listener;
  listener.stop = &until;
  queue.deliver(listener, "s", until);
  EXPECT_EQ(listener.events, std::vector<std::string>{"lost a@s"});
  EXPECT_TRUE(queue.empty());
}

}  // namespace
}  // namespace redlease::inline v0
