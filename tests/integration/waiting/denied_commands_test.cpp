// Tests waiters whose ACL user may not run PUBLISH, SUBSCRIBE or PUBSUB, which are needed to wake them. The command is
// denied either from the start, or while they are already waiting.
#include <time.h>

#include <mutex>

#include "waiters_fixture.hpp"

namespace redlease {
namespace {

using namespace testing_support;

struct PollingObserver : Observer {
  std::atomic<int> notified{0};
  void on_event(const Event& event) noexcept override {
    if (event.kind != Event::Kind::polling) return;
    ++notified;
    with_error = event.error != nullptr && event.error->code == Errc::denied;
  }
  std::atomic<bool> with_error{false};
};

struct Denial {
  const char* command;
  bool from_the_start;
  const char* name;
};

class QueueAclDenials : public QueueFaults, public ::testing::WithParamInterface<Denial> {
 protected:
  void SetUp() override {
    if (GetParam().from_the_start) deny();
  }

  void deny() {
    EXPECT_EQ(raw.command({"ACL", "SETUSER", "limited", std::string("-") + GetParam().command}).text, "OK");
    // Denying SUBSCRIBE does not end existing subscriptions, so kill them to make the waiters subscribe again.
    if (is("subscribe")) raw.command({"CLIENT", "KILL", "TYPE", "pubsub"});
  }
  static bool is(std::string_view command) { return command == GetParam().command; }
  const std::shared_ptr<PollingObserver> observer{std::make_shared<PollingObserver>()};
  const std::string url{url_with_rule("+@all")};
  Client restricted{url, {.observer = observer}};
};

TEST_P(QueueAclDenials, AclDenialKeepsOrderAndIsReportedOnce) {
  Client releaser(url);
  Lease lease = acquire_lease(releaser, key);
  auto waiters = enqueue_many(6, restricted, fast_heartbeat);
  if (!GetParam().from_the_start) {
    deny();
    // Give the waiters time to notice the denial and fall back to polling. A release before that could skip a waiter
    // whose subscription is gone.
    if (!is("publish")) std::this_thread::sleep_for(2s);
  }
  EXPECT_TRUE(!is("subscribe") || polling() == 6);
  lease.release();
  expect_served_in_order(waiters, 6s);
  EXPECT_EQ(observer->notified, 1);
  EXPECT_TRUE(observer->with_error);
  expect_nothing_left();
}

TEST_P(QueueAclDenials, WaitersTakeTurnsDespiteAclDenial) {
  bool denied = GetParam().from_the_start;
  take_turns(restricted, 4, 12, [&] {
    if (!std::exchange(denied, true)) deny();
  });
  EXPECT_LE(observer->notified, 1);
  expect_nothing_left();
}

TEST_P(QueueAclDenials, AclDenialCostsFewRequests) {
  const Lease lease = hold();
  raw.command({"CONFIG", "RESETSTAT"});
  auto waiter = enqueue(restricted, wait_options(6s, 1'500ms));
  if (!GetParam().from_the_start) deny();
  EXPECT_EQ(waiter.get().outcome, AcquireOutcome::busy);
  const std::string evals = raw.command({"INFO", "commandstats"}).text;
  const auto at = evals.find("cmdstat_evalsha:calls=");
  ASSERT_NE(at, evals.npos);
  EXPECT_LE(std::stoi(evals.substr(at + 22)), 40);
}

INSTANTIATE_TEST_SUITE_P(Of, QueueAclDenials,
                         ::testing::Values(Denial{"publish", true, "PublishFromTheStart"},
                                           Denial{"publish", false, "PublishInTheMiddle"},
                                           Denial{"subscribe", true, "SubscribeFromTheStart"},
                                           Denial{"subscribe", false, "SubscribeInTheMiddle"},
                                           Denial{"pubsub", true, "PubsubFromTheStart"},
                                           Denial{"pubsub", false, "PubsubInTheMiddle"}),
                         [](const auto& of) { return std::string(of.param.name); });

}  // namespace
}  // namespace redlease
