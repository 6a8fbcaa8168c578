// Events that wait for a slow observer.
#include "base/event_queue.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace redlease::inline v0 {
using namespace detail;
namespace {

struct Listener : Observer {
  void renewed(const Event& e) noexcept override { note("renewed", e); }
  void lost(const Event& e) noexcept override { note("lost", e); }
  void connected(const Event& e) noexcept override { note(e.error == nullptr ? "connected" : e.error->detail, e); }
  void missed(const Event& e) noexcept override { missing += e.count; }
  void note(const std::string& what, const Event& e) {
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
  first.add(&Observer::lost, "a", {});
  first.add(&Observer::connected, {}, {}, std::make_shared<const Error>(Error{Errc::connect_failed, "failed"}));
  second.add(&Observer::renewed, long_name, {}, {}, true);
  second.add(&Observer::lost, "", {});
  third.take(first);
  third.take(second);
  EXPECT_TRUE(first.empty() && second.empty());
  first.add(&Observer::lost, "b", {});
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

TEST(EventQueueDelivery, FullQueueDropsRenewalsFirstAndCountsDrops) {
  EventQueue queue;
  for (std::size_t i = 0; i < EventQueue::max_renewals + 10; ++i) queue.add(&Observer::renewed, "r", {}, {}, true);
  EventQueue more;
  for (int i = 0; i < 5; ++i) more.add(&Observer::renewed, "late", {}, {}, true);
  more.add(&Observer::lost, "l", {});
  queue.take(more);
  Listener listener;
  queue.deliver(listener, "s", Deadline::max());
  EXPECT_EQ(listener.missing, 15U);
  ASSERT_EQ(listener.events.size(), EventQueue::max_renewals + 1);
  EXPECT_EQ(listener.events.back(), "lost l@s");

  for (std::size_t i = 0; i < EventQueue::max_events + 3; ++i) queue.add(&Observer::connected, {}, {});
  Listener other;
  queue.deliver(other, "s", Deadline::max());
  EXPECT_EQ(other.missing, 3U);
  EXPECT_EQ(other.events.size(), EventQueue::max_events);
}

TEST(EventQueueDelivery, EventsUndeliveredAtDeadlineAreCounted) {
  struct Slow : Listener {
    void lost(const Event& e) noexcept override {
      Listener::lost(e);
      *until = LeaseClock::now();
    }
    std::atomic<Deadline>* until{nullptr};
  };
  std::atomic<Deadline> until{Deadline::max()};
  EventQueue queue;
  for (const std::string_view key : {"a", "b", "c"}) queue.add(&Observer::lost, key, {});
  Slow listener;
  listener.until = &until;
  queue.deliver(listener, "s", until);
  EXPECT_EQ(listener.events, std::vector<std::string>{"lost a@s"});
  EXPECT_EQ(listener.missing, 2U);
}

TEST(EventQueueDelivery, DeliveryStopsMidBatchAtDeadline) {
  std::atomic<Deadline> until{Deadline::max()};
  EventQueue queue;
  queue.add(&Observer::lost, "a", {});
  queue.add(&Observer::lost, "b", {});
  Listener listener;
  listener.stop = &until;
  queue.deliver(listener, "s", until);
  EXPECT_EQ(listener.events, std::vector<std::string>{"lost a@s"});
  EXPECT_TRUE(queue.empty());
}

}  // namespace
}  // namespace redlease::inline v0
