// Tests which events an observer gets for the calls of a Client and a Lease. It also tests that
// ClientOptions::key_prefix is put in front of every key.
#include <atomic>
#include <cmath>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/testing/manual_clock.hpp"

namespace redlease {
namespace {

using namespace testing_support;

struct Counts : Observer {
  std::atomic<int> acquisitions{0}, refusals{0}, unknown_events{0}, unavailable_events{0}, waiters{0}, waits{0},
      renewals{0}, failed_renewals{0}, losses{0}, releases{0}, failed_releases{0}, connections{0}, wrong{0};
  std::string server{"127.0.0.1"};

  void check(const Event& event, bool has_key) {
    const bool fine = event.elapsed >= 0ns && event.held >= 0ns && event.slack >= 0ns && event.key.empty() != has_key &&
                      contains(event.server, server);
    if (!fine) ++wrong;
  }
  void on_event(const Event& e) noexcept override {
    using enum Event::Kind;
    check(e, e.kind != connected && e.kind != connect_failed && e.kind != stalled);
    switch (e.kind) {
      case acquired: ++acquisitions; break;
      case busy: ++refusals; break;
      case unknown: unknown_events += e.error != nullptr; break;
      case unavailable: unavailable_events += e.error != nullptr; break;
      case wait_started: ++waiters; break;
      case wait_ended:
        --waiters;
        waits += e.attempts > 0;
        break;
      case renewed: ++renewals; break;
      case renew_failed: failed_renewals += e.error != nullptr; break;
      case lost: losses += e.loss.has_value(); break;
      case released: ++releases; break;
      case release_failed: ++failed_releases; break;
      case connected: ++connections; break;
      default: break;
    }
  }
};

class ObservedLeaseCalls : public ::testing::Test {
 protected:
  RedisServer& server{shared_server()};
  RawClient raw{server.url()};
  // The tests append numbers to this key. The slash keeps the results distinct from the keys of other tests.
  const std::string key{fresh_key() + "/"};
  std::shared_ptr<Counts> seen{std::make_shared<Counts>()};
};

TEST_F(ObservedLeaseCalls, ObserverReceivesExactEventCounts) {
  FaultProxy proxy(server.url());
  Client client(proxy.url(), {.observer = seen});
  std::vector<Lease> five;
  for (int i = 0; i < 5; ++i) five.push_back(acquire_lease(client, key + std::to_string(i)));
  for (int i = 0; i < 2; ++i) busy_of(client.try_acquire<Lease>(key + "0"));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(five[0].renew(), RenewOutcome::renewed);
  raw.del(key + "1");
  EXPECT_EQ(five[1].renew(), RenewOutcome::lost);
  five[2].release();
  raw.del(key + "3");
  five[3].release();
  EXPECT_EQ(seen->connections, 1);
  proxy.withhold_replies();
  (void)unknown_of(client.try_acquire<Lease>(key + "5", with_op_timeout(100ms)));
  proxy.refuse();
  proxy.cut_all();
  EXPECT_NE(five[4].renew(), RenewOutcome::renewed);
  error_of(client.try_acquire<Lease>(key + "6"));
  proxy.heal();
  proxy.refuse(false);
  busy_of(client.try_acquire<Lease>(key + "4"));
  const int busy_before = seen->refusals;
  lease_of(client.try_acquire<Lease>(key + "7", {.wait = 1s})).abandon();

  EXPECT_EQ(seen->acquisitions, 6);
  EXPECT_GE(busy_before, 3);
  EXPECT_EQ(seen->refusals, busy_before);
  EXPECT_EQ(seen->unknown_events, 1);
  EXPECT_EQ(seen->unavailable_events, 1);
  EXPECT_EQ(seen->renewals, 3);
  EXPECT_EQ(seen->failed_renewals, 1);
  EXPECT_EQ(seen->losses, 2) << "one was found by a renewal, and one by a release";
  EXPECT_EQ(seen->releases, 1);
  EXPECT_EQ(seen->failed_releases, 1);
  EXPECT_EQ(seen->waits, 1) << "an acquire without a wait is a try";
  EXPECT_EQ(seen->waiters, 0);
  EXPECT_EQ(seen->wrong, 0);
}

TEST_F(ObservedLeaseCalls, ALeaseIsCountedDownOnceHoweverItEnds) {
  ManualClock clock;
  const auto metrics = std::make_shared<Metrics>();
  Client client(server.url(), {.observer = metrics, .clock = &clock});
  Lease late = acquire_lease(client, key + "1"), handed = acquire_lease(client, key + "2"),
        stale = acquire_lease(client, key + "3");
  const Lease kept = acquire_lease(client, key + "4", {.ttl = 1h});
  handed.abandon();
  EXPECT_EQ(metrics->snapshot().held, 3U);
  clock.advance(60s);
  EXPECT_EQ(late.release(), ReleaseOutcome::not_held);
  EXPECT_EQ(metrics->snapshot().released, 1U) << "the server still had it";
  stale.abandon();
  EXPECT_EQ(metrics->snapshot().held, 1U);
  EXPECT_EQ(metrics->snapshot().lost_by_deadline, 2U);
}

TEST_F(ObservedLeaseCalls, PrefixIsPrependedToEveryKeySent) {
  Client client(server.url(), {.key_prefix = "prod:"});
  Monitor monitor(server.url());
  Lease lease = acquire_lease(client, key);
  EXPECT_EQ(lease.key().str(), key) << "the prefix is not part of the name";
  EXPECT_EQ(raw.get("prod:" + key), lease.token().str());
  (void)lease.renew();
  busy_of(client.try_acquire<Lease>(key));
  (void)client.inspect(key);
  Lease adopted = client.adopt(key, lease.token());
  (void)adopted.renew();
  adopted.abandon();
  (void)fenced_set(client, key + "-resource", "v", FencingToken{1});
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists("prod:" + key));
  acquire_lease(client, key).abandon();
  EXPECT_TRUE(client.break_lease(key).value());
  int checked = 0;
  for (const auto& line : monitor.lines()) {
    if (line.argv.size() < 2 || line.name() == "CLIENT") continue;
    // Skip the commands that the test itself has sent, since the library's are all scripts.
    if (line.client != "lua" && !line.name().starts_with("EVAL")) continue;
    if (line.name() == "TIME") continue;
    const std::size_t first = line.by_script() ? 1 : 3;
    const std::size_t keys = line.by_script() ? 1 : std::stoul(line.argv.at(2));
    for (std::size_t i = 0; i < keys; ++i, ++checked) {
      EXPECT_TRUE(line.argv.at(first + i).starts_with("prod:" + key)) << line.line;
    }
  }
  EXPECT_GT(checked, 30);
}

TEST_F(ObservedLeaseCalls, ConcatenatedPrefixAndNameIdentifyTheKey) {
  Client one(server.url(), {.key_prefix = "prod:"});
  Client two(server.url(), {.key_prefix = "prod2:"});
  Client none(server.url());
  const Lease first = acquire_lease(one, key);
  const Lease second = acquire_lease(two, key);
  const Lease third = acquire_lease(none, key);
  EXPECT_EQ(outcome_of(none.try_acquire<Lease>("prod:" + key)), AcquireOutcome::busy)
      << "the key on the server is prefix + name";
}

TEST_F(ObservedLeaseCalls, NoEventContainsAPassword) {
  struct Details : Observer {
    std::string all;
    void on_event(const Event& e) noexcept override {
      all += std::string(e.key) + std::string(e.server);
      if (e.error != nullptr) all += e.error->detail;
    }
  };
  const auto details = std::make_shared<Details>();
  Client client("redis://me:" + test_password + "@127.0.0.1:" + std::to_string(server.port()), {.observer = details});
  expect_helpful_error(error_of(client.try_acquire<Lease>(key)), key, "127.0.0.1");
  EXPECT_FALSE(contains(details->all, test_password)) << details->all;
  EXPECT_TRUE(contains(details->all, "127.0.0.1"));
}

}  // namespace
}  // namespace redlease
