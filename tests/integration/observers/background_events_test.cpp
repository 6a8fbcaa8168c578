// Tests the delivery of events to an Observer, mostly from the library's background threads. The observer may be slow,
// or may destroy the Client while it handles any event, and the events must still arrive in order.
#include <algorithm>
#include <set>

#include "framework/fixtures/renewal.hpp"
#include "framework/polled_clock.hpp"
#include "framework/process/callback_threads.hpp"
#include "framework/process/in_child.hpp"

namespace redlease {
namespace {

using namespace testing_support;
using Kind = Event::Kind;

// An observer that sleeps for each event that one of the library's threads delivers, except for `dropped`, which
// reports how many events it has missed. `misplaced` counts calls on the renewal thread, which must never happen.
struct Slow : Observer {
  explicit Slow(Millis each) : takes(each) {}
  void on_event(const Event& event) noexcept override {
    misplaced += on_renewal_thread();
    if (!on_library_thread() || event.kind == Kind::dropped) return;
    sleep_for(takes);
    const std::scoped_lock lock(mutex);
    calls.push_back(event.kind);
  }
  int times(Kind kind) {
    const std::scoped_lock lock(mutex);
    return static_cast<int>(std::count(calls.begin(), calls.end(), kind));
  }
  const Millis takes;
  std::atomic<int> misplaced{0};
  std::mutex mutex;
  std::vector<Kind> calls;
};

TEST(SlowObserverDelivery, SlowObserverCostsNoLeaseAndDelaysNoSignal) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  const auto slow = std::make_shared<Slow>(1'500ms);
  Client client(proxy.url(), {.observer = slow});
  Lease connected = acquire_lease(client, "connected");
  const LeaseGuard other = acquire_guard(client, "other", with_ttl(900ms));
  const LeaseGuard lost = acquire_guard(client, "lost", without_renewal(1'200ms));
  const StopTime stop(lost.stop_token());
  // By the end of this sleep, the observer is busy with the event of the first renewal.
  sleep_for(400ms);
  // Cutting the connections forces a reconnect, which is another event for the slow observer.
  proxy.cut_all();
  sleep_for(3s);
  EXPECT_TRUE(other.held());
  EXPECT_EQ(slow->misplaced, 0);
  EXPECT_GT(slow->times(Kind::renewed), 0);
  EXPECT_EQ(timing_error("the stop", stop.at(), lost.deadline()), "");
}

TEST(SlowObserverDelivery, SlowObserverDelaysShutdownAtMostOneEventAndOpTimeout) {
  PolledClock clock;
  const auto slow = std::make_shared<Slow>(300ms);
  std::vector<LeaseGuard> guards;
  std::optional<Client> client(std::in_place, "memory:", ClientOptions{.observer = slow, .clock = &clock});
  for (int i = 0; i < 100; ++i) {
    guards.emplace_back(*client, "lease " + std::to_string(i),
                        LeaseOptions{.ttl = 10s, .op_timeout = 500ms, .renew = false});
  }
  clock.advance(10s);
  EXPECT_TRUE(eventually([&] { return slow->times(Kind::lost) > 0; }));
  const Stopwatch watch;
  client.reset();
  guards.clear();
  EXPECT_LE(watch.elapsed_ms(), 810ms);
  const int calls = slow->times(Kind::lost);
  sleep_for(350ms);
  EXPECT_EQ(slow->times(Kind::lost), calls) << "behind its Client's end";
}

TEST(ObserverDelivery, ObserverReceivesBackgroundEventsInOrder) {
  struct Order : Observer {
    void on_event(const Event& event) noexcept override {
      if (event.kind != Kind::lost) return;
      const std::scoped_lock lock(mutex);
      keys.emplace_back(event.key);
    }
    std::mutex mutex;
    std::vector<std::string> keys;
  };
  PolledClock clock;
  const auto order = std::make_shared<Order>();
  std::vector<LeaseGuard> guards;
  std::vector<std::string> names;
  {
    Client client("memory:", {.key_prefix = "prefix:", .observer = order, .clock = &clock});
    for (int i = 0; i < 500; ++i) {
      names.push_back("a name that is longer than a short string, " + std::to_string(i));
      guards.emplace_back(client, names.back(), without_renewal(Millis(10'000 + 1'000 * i)));
    }
    for (int i = 0; i < 5; ++i) {
      clock.advance(100s);
      sleep_for(10ms);
    }
    clock.advance(100s);
    ASSERT_TRUE(eventually([&] {
      const std::scoped_lock lock(order->mutex);
      return order->keys.size() == names.size();
    }));
  }
  EXPECT_EQ(order->keys, names);
}

// A Client and its guards. Destroying this object drops every reference to the Client's state.
struct Handles {
  Client client;
  std::vector<LeaseGuard> guards{};
};

// An observer that destroys its own Client at the first matching event. It uses its members afterwards, so the library
// must keep the observer alive until on_event() has returned.
class EndsTheClient final : public Observer {
 public:
  struct Report {
    std::atomic<Handles*> handles{nullptr};
    std::atomic<bool> ended{false}, gone{false};
    std::atomic<int> misplaced{0}, events_after_client_end{0};
  };
  // Only events of the given `kind` match, or all events if `kind` is empty. They must be delivered on one of the
  // library's threads if `background` is true, and on the caller's thread otherwise.
  EndsTheClient(Report& report, std::optional<Kind> kind, bool background)
      : report_(report), kind_(kind), background_(background) {}
  ~EndsTheClient() override {
    report_.misplaced += on_renewal_thread();
    report_.gone = true;
  }
  void on_event(const Event& event) noexcept override {
    report_.misplaced += on_renewal_thread();
    report_.events_after_client_end += background_ && report_.ended && on_library_thread();
    if (kind_.value_or(event.kind) != event.kind || on_library_thread() != background_) return;
    Handles* const handles = report_.handles.exchange(nullptr);
    if (handles == nullptr) return;
    delete handles;
    report_.ended = true;
  }

 private:
  Report& report_;
  const std::optional<Kind> kind_;
  const bool background_;
};

class BackgroundClientShutdown : public ::testing::TestWithParam<Kind> {
 protected:
  PolledClock clock;
  RedisServer server;
  FaultProxy proxy{server.url()};
};
INSTANTIATE_TEST_SUITE_P(ByItsObserver, BackgroundClientShutdown,
                         ::testing::Values(Kind::renewed, Kind::renew_failed, Kind::lost, Kind::withdrawn,
                                           Kind::connected),
                         [](const auto& of) { return std::string(to_string(of.param)); });

TEST_P(BackgroundClientShutdown, ObserverMayDestroyClientDuringManyLosses) {
  const Kind kind = GetParam();
  const auto before = thread_count();
  for (int round = 0; round < 3; ++round) {
    SCOPED_TRACE(round);
    proxy.refuse(false);
    EndsTheClient::Report report;
    std::atomic<int> calls{0};
    {
      const auto observer = std::make_shared<EndsTheClient>(report, kind, true);
      auto handles =
          std::make_unique<Handles>(Handles{Client(proxy.url(), {.drift = 0, .observer = observer, .clock = &clock})});
      ASSERT_TRUE(reachable(handles->client));
      LeaseOptions options = long_lease;
      options.on_lost = [&](LossCause) { ++calls; };
      for (int i = 0; i < 50; ++i) {
        options.renew = kind != Kind::withdrawn;
        handles->guards.push_back(
            acquire_guard(handles->client, std::to_string(round) + "/" + std::to_string(i), options));
      }
      report.handles = handles.release();
    }
    if (kind == Kind::lost) RawClient(server.url()).flushall();
    if (kind == Kind::renew_failed) proxy.refuse();
    if (kind == Kind::renew_failed || kind == Kind::connected) proxy.cut_all();
    clock.advance(kind == Kind::withdrawn ? long_lease.ttl : long_lease_renewal_time);
    ASSERT_TRUE(eventually([&] { return report.handles == nullptr; }));
    // We allow connections again, or else each guard's release would have to wait for a failing attempt to connect.
    proxy.refuse(false);
    ASSERT_TRUE(eventually([&] { return report.ended.load(); }));
    EXPECT_TRUE(eventually([&] { return report.gone.load(); })) << "something of the Client is left";
    EXPECT_EQ(report.misplaced, 0);
    EXPECT_EQ(report.events_after_client_end, 0) << "told behind its Client's end";
    EXPECT_LE(calls, 50);
    if (HasFailure()) break;
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

TEST(ClientShutdownByObserver, ObserverMayDestroyClientDuringObservedCall) {
  const RedisServer server;
  RawClient raw(server.url());
  FaultProxy proxy(server.url());
  const LeaseOptions waiting{.ttl = 3s, .wait = 50ms};
  std::optional<Lease> lease;
  std::optional<LeaseGuard> guard;
  struct Case {
    std::string name;
    std::function<void(Client&)> prepare, act;
  };
  const auto nothing = [](Client&) {};
  const auto take = [&](Client& client) { lease.emplace(acquire_lease(client, "key", {.ttl = 3s})); };
  const std::vector<Case> cases{
      {"ping", nothing, [](Client& c) { (void)c.ping(); }},
      {"inspect", nothing, [](Client& c) { (void)c.inspect("key"); }},
      {"break_lease", nothing, [](Client& c) { (void)c.break_lease("key"); }},
      {"fenced_set", nothing, [](Client& c) { (void)fenced_set(c, "resource", "value", FencingToken{1}); }},
      {"try_acquire", nothing, [](Client& c) { (void)c.try_acquire<Lease>("key"); }},
      {"acquire", nothing, [&](Client& c) { (void)c.try_acquire<Lease>("key", waiting); }},
      {"guard", nothing, [&](Client& c) { guard.emplace(c, "key", waiting); }},
      {"tried guard", nothing, [&](Client& c) { guard = c.try_acquire("key").lease(); }},
      {"busy guard", [&](Client&) { raw.set("key", "another's"); },
       [&](Client& c) { EXPECT_THROW(guard.emplace(c, "key", waiting), AcquireError); }},
      {"unavailable", [&](Client&) { proxy.refuse(); },
       [&](Client& c) { EXPECT_EQ(outcome_of(c.try_acquire<Lease>("key", waiting)), AcquireOutcome::unavailable); }},
      {"renew", take, [&](Client&) { EXPECT_EQ(lease->renew(), RenewOutcome::renewed); }},
      {"release", take, [&](Client&) { EXPECT_EQ(lease->release(), ReleaseOutcome::released); }},
      {"abandon", take, [&](Client&) { lease->abandon(); }},
      {"release of a guard", [&](Client& c) { guard.emplace(acquire_guard(c, "key", {.ttl = 3s})); },
       [&](Client&) { EXPECT_EQ(guard->release(), ReleaseOutcome::released); }},
  };
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    proxy.refuse(false);
    raw.flushall();
    EndsTheClient::Report report;
    auto* const handles =
        new Handles{Client(proxy.url(), {.observer = std::make_shared<EndsTheClient>(report, std::nullopt, false)})};
    each.prepare(handles->client);
    report.handles = handles;
    each.act(handles->client);
    lease.reset();
    guard.reset();
    EXPECT_EQ(report.handles, nullptr);
    EXPECT_TRUE(eventually([&] { return report.gone.load(); })) << "something of the Client is left";
  }
}

TEST(ObserverDelivery, ObserverMayOwnLastReferenceToAnotherClient) {
  struct Owner : Observer {
    void on_event(const Event&) noexcept override {}
    std::shared_ptr<Client> client;
  };
  const auto before = thread_count();
  PolledClock clock;
  for (int round = 0; round < 20; ++round) {
    std::atomic<bool> gone{false};
    std::shared_ptr<Client> other(new Client("memory:", {.clock = &clock}), [&](Client* last) {
      delete last;
      gone = true;
    });
    std::optional<LeaseGuard> others(acquire_guard(*other, "lease", without_renewal(10s)));
    auto owner = std::make_shared<Owner>();
    owner->client = std::move(other);
    auto* const client = new Client("memory:", {.observer = std::move(owner), .clock = &clock});
    std::vector<std::optional<LeaseGuard>> guards(20);
    std::atomic<std::size_t> ended{0};
    for (std::size_t i = 0; i < guards.size(); ++i) {
      LeaseOptions options = without_renewal(10s);
      options.on_lost = [&, i](LossCause) {
        if (i == 7) delete client;
        guards[i].reset();
        ++ended;
      };
      guards[i].emplace(*client, "lease " + std::to_string(i), options);
    }
    clock.advance(10s);
    ASSERT_TRUE(eventually([&] { return ended == guards.size(); }));
    others.reset();
    EXPECT_TRUE(eventually([&] { return gone.load(); }));
  }
  EXPECT_TRUE(eventually([&] { return thread_count() == before; }));
}

TEST(ObserverDelivery, ObserverIsNotifiedOfLossBeforeLastGuardEnds) {
  const auto metrics = std::make_shared<Metrics>();
  std::optional<Client> client(std::in_place, "memory:", ClientOptions{.observer = metrics});
  std::optional<LeaseGuard> guard(acquire_guard(*client, "lease", without_renewal(1s)));
  EXPECT_EQ(metrics->snapshot().held, 1U);
  client.reset();
  std::this_thread::sleep_for(guard->deadline() - LeaseClock::now() + 1ms);
  EXPECT_FALSE(guard->held());
  guard.reset();
  EXPECT_EQ(metrics->snapshot().held, 0U);
  EXPECT_EQ(metrics->snapshot().lost_by_deadline, 1U);
}

}  // namespace
}  // namespace redlease
