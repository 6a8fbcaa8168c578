// An Observer may take long and may end the Client, whatever it is told of, and is told in the end.
#include <algorithm>
#include <set>

#include "handed_in.hpp"
#include "process/in_child.hpp"
#include "redlease/testing/manual_clock.hpp"
#include "renewer_support.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Takes long over everything that the library's own threads tell.
struct Slow : AllEvents {
  explicit Slow(Millis each) : takes(each) {}
  void event(std::string_view method, const Event&) noexcept override {
    misplaced += on_the_thread_that_renews();
    if (!on_a_thread_of_the_library()) return;
    pause_for(takes);
    const std::scoped_lock lock(mutex);
    calls.emplace_back(method);
  }
  int times(std::string_view method) {
    const std::scoped_lock lock(mutex);
    return static_cast<int>(std::count(calls.begin(), calls.end(), method));
  }
  const Millis takes;
  std::atomic<int> misplaced{0};
  std::mutex mutex;
  std::vector<std::string> calls;
};

TEST(SlowObserverDelivery, SlowObserverCostsNoLeaseAndDelaysNoSignal) {
  const RedisServer server;
  FaultProxy proxy(server.url());
  const auto slow = std::make_shared<Slow>(1'500ms);
  Client client(proxy.url(), {.observer = slow});
  Lease connected = taken(client, "connected");
  const LeaseGuard other = guarded(client, "other", with_ttl(900ms));
  const LeaseGuard lost = guarded(client, "lost", watched(1'200ms));
  const StopTime stop(lost.stop_token());
  pause_for(400ms);  // it is told of the first renewal by now
  proxy.cut_all();   // and will be of a new connection
  pause_for(3s);
  EXPECT_TRUE(other.held());
  EXPECT_EQ(slow->misplaced, 0);
  EXPECT_GT(slow->times("renewed"), 0);
  EXPECT_EQ(fault_of("the stop", stop.at(), lost.deadline()), "");
}

TEST(SlowObserverDelivery, SlowObserverDelaysShutdownAtMostOneEventAndOpTimeout) {
  ManualClock clock;
  const auto slow = std::make_shared<Slow>(300ms);
  std::vector<LeaseGuard> guards;
  std::optional<Client> client(std::in_place, "memory:", ClientOptions{.observer = slow, .clock = &clock});
  for (int i = 0; i < 100; ++i) {
    guards.emplace_back(*client, "lease " + std::to_string(i),
                        LeaseOptions{.ttl = 10s, .op_timeout = 500ms, .renew = false});
  }
  clock.advance(10s);
  EXPECT_TRUE(eventually([&] { return slow->times("lost") > 0; }));
  const Stopwatch watch;
  client.reset();
  EXPECT_LE(watch.elapsed_ms(), 810ms);
  const int calls = slow->times("lost");
  pause_for(350ms);
  EXPECT_EQ(slow->times("lost"), calls) << "behind its Client's end";
}

TEST(ObserverDelivery, ObserverReceivesBackgroundEventsInOrder) {
  struct Order : Observer {
    void lost(const Event& event) noexcept override {
      const std::scoped_lock lock(mutex);
      keys.emplace_back(event.key);
    }
    std::mutex mutex;
    std::vector<std::string> keys;
  };
  ManualClock clock;
  const auto order = std::make_shared<Order>();
  std::vector<LeaseGuard> guards;
  std::vector<std::string> names;
  {
    Client client("memory:", {.key_prefix = "prefix:", .observer = order, .clock = &clock});
    for (int i = 0; i < 500; ++i) {
      names.push_back("a name that is longer than a short string, " + std::to_string(i));
      guards.emplace_back(client, names.back(), watched(Millis(10'000 + 1'000 * i)));
    }
    for (int i = 0; i < 5; ++i) {
      clock.advance(100s);
      pause_for(10ms);
    }
    clock.advance(100s);
    ASSERT_TRUE(eventually([&] {
      const std::scoped_lock lock(order->mutex);
      return order->keys.size() == names.size();
    }));
  }
  EXPECT_EQ(order->keys, names);
}

// Destroys a Client when it is told of something for the first time; then it looks at itself, so it has to be there.
class EndsTheClient final : public AllEvents {
 public:
  struct Report {
    std::atomic<Client*> client{nullptr};
    std::atomic<bool> ended{false}, gone{false};
    std::atomic<int> misplaced{0}, behind{0};
  };
  // `method`: empty for any. `background`: only where it is told by a thread of the library.
  EndsTheClient(Report& report, std::string method, bool background)
      : report_(report), method_(std::move(method)), background_(background) {}
  ~EndsTheClient() override {
    report_.misplaced += on_the_thread_that_renews();
    report_.gone = true;
  }
  void event(std::string_view method, const Event&) noexcept override {
    report_.misplaced += on_the_thread_that_renews();
    report_.behind += background_ && report_.ended && on_a_thread_of_the_library();
    if ((!method_.empty() && method != method_) || on_a_thread_of_the_library() != background_) return;
    Client* const client = report_.client.exchange(nullptr);
    if (client == nullptr) return;
    delete client;
    report_.ended = true;
  }

 private:
  Report& report_;
  const std::string method_;
  const bool background_;
};

class BackgroundClientShutdown : public ::testing::TestWithParam<const char*> {
 protected:
  ManualClock clock;
  RedisServer server;
  FaultProxy proxy{server.url()};
};
INSTANTIATE_TEST_SUITE_P(ByItsObserver, BackgroundClientShutdown,
                         ::testing::Values("renewed", "renew_failed", "lost", "orphan_withdrawn", "connected"),
                         [](const auto& of) { return std::string(of.param); });

TEST_P(BackgroundClientShutdown, ObserverMayDestroyClientDuringManyLosses) {
  const std::string method = GetParam();
  const auto before = threads();
  for (int round = 0; round < 3; ++round) {
    SCOPED_TRACE(round);
    proxy.refuse(false);
    EndsTheClient::Report report;
    std::atomic<int> calls{0};
    std::vector<LeaseGuard> guards;
    {
      auto client = std::make_unique<Client>(
          proxy.url(),
          ClientOptions{
              .drift = 0, .observer = std::make_shared<EndsTheClient>(report, method, true), .clock = &clock});
      ASSERT_TRUE(reachable(*client));
      LeaseOptions options = lasting;
      options.on_lost = [&](LossCause) { ++calls; };
      for (int i = 0; i < 50; ++i) {
        options.renew = method != "orphan_withdrawn";
        guards.push_back(guarded(*client, std::to_string(round) + "/" + std::to_string(i), options));
      }
      report.client = client.release();
    }
    if (method == "lost") RawClient(server.url()).flushall();
    if (method == "renew_failed") proxy.refuse();
    if (method == "renew_failed" || method == "connected") proxy.cut_all();
    clock.advance(method == "orphan_withdrawn" ? lasting.ttl : lasting_renewal);
    ASSERT_TRUE(eventually([&] { return report.ended.load(); }));
    pause_for(20ms);
    guards.clear();
    EXPECT_TRUE(eventually([&] { return report.gone.load(); })) << "something of the Client is left";
    EXPECT_EQ(report.misplaced, 0);
    EXPECT_EQ(report.behind, 0) << "told behind its Client's end";
    EXPECT_LE(calls, 50);
    if (HasFailure()) break;
  }
  EXPECT_TRUE(eventually([&] { return threads() == before; }));
}

TEST(ClientShutdownByObserver, ObserverMayDestroyClientDuringObservedCall) {
  const RedisServer server;
  RawClient truth(server.url());
  FaultProxy proxy(server.url());
  const LeaseOptions waiting{.ttl = 3s, .wait = 50ms};
  std::optional<Lease> lease;
  std::optional<LeaseGuard> guard;
  struct Case {
    std::string name;
    std::function<void(Client&)> prepare, act;
  };
  const auto nothing = [](Client&) {};
  const auto take = [&](Client& client) { lease.emplace(taken(client, "key", {.ttl = 3s})); };
  const std::vector<Case> cases{
      {"ping", nothing, [](Client& c) { (void)c.ping(); }},
      {"inspect", nothing, [](Client& c) { (void)c.inspect("key"); }},
      {"break_lease", nothing, [](Client& c) { (void)c.break_lease("key"); }},
      {"fenced_set", nothing, [](Client& c) { (void)fenced_set(c, "resource", "value", FencingToken{1}); }},
      {"try_acquire", nothing, [](Client& c) { (void)c.try_acquire("key"); }},
      {"acquire", nothing, [&](Client& c) { (void)c.acquire("key", waiting); }},
      {"guard", nothing, [&](Client& c) { guard.emplace(c, "key", waiting); }},
      {"tried guard", nothing, [&](Client& c) { guard.emplace(c, "key", std::try_to_lock); }},
      {"busy guard", [&](Client&) { truth.set("key", "another's"); },
       [&](Client& c) { EXPECT_THROW(guard.emplace(c, "key", waiting), AcquireError); }},
      {"unavailable", [&](Client&) { proxy.refuse(); },
       [&](Client& c) { EXPECT_EQ(c.acquire("key", waiting).outcome(), AcquireOutcome::unavailable); }},
      {"renew", take, [&](Client&) { EXPECT_EQ(lease->renew(), RenewOutcome::renewed); }},
      {"release", take, [&](Client&) { EXPECT_EQ(lease->release(), ReleaseOutcome::released); }},
      {"abandon", take, [&](Client&) { lease->abandon(); }},
      {"release of a guard", [&](Client& c) { guard.emplace(guarded(c, "key", {.ttl = 3s})); },
       [&](Client&) { EXPECT_EQ(guard->release(), ReleaseOutcome::released); }},
  };
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    proxy.refuse(false);
    truth.flushall();
    EndsTheClient::Report report;
    auto* const client =
        new Client(proxy.url(), ClientOptions{.observer = std::make_shared<EndsTheClient>(report, "", false)});
    each.prepare(*client);
    report.client = client;
    each.act(*client);
    lease.reset();
    guard.reset();
    EXPECT_EQ(report.client, nullptr);
    EXPECT_TRUE(eventually([&] { return report.gone.load(); })) << "something of the Client is left";
  }
}

TEST(ObserverDelivery, ObserverMayOwnLastReferenceToAnotherClient) {
  struct Owner : Observer {
    std::shared_ptr<Client> client;
  };
  const auto before = threads();
  ManualClock clock;
  for (int round = 0; round < 20; ++round) {
    std::atomic<bool> gone{false};
    std::shared_ptr<Client> other(new Client("memory:", {.clock = &clock}), [&](Client* last) {
      delete last;
      gone = true;
    });
    std::optional<LeaseGuard> others(guarded(*other, "lease", watched(10s)));
    auto owner = std::make_shared<Owner>();
    owner->client = std::move(other);
    auto* const client = new Client("memory:", {.observer = std::move(owner), .clock = &clock});
    std::vector<std::optional<LeaseGuard>> guards(20);
    std::atomic<bool> ended{false};
    for (std::size_t i = 0; i < guards.size(); ++i) {
      LeaseOptions options = watched(10s);
      options.on_lost = [&, i](LossCause) {
        if (i == 7) delete client;  // waits for the others
        guards[i].reset();
        if (i == 7) ended = true;
      };
      guards[i].emplace(*client, "lease " + std::to_string(i), options);
    }
    clock.advance(10s);
    ASSERT_TRUE(eventually([&] { return ended.load(); }));
    guards.clear();
    others.reset();
    EXPECT_TRUE(eventually([&] { return gone.load(); }));
  }
  EXPECT_TRUE(eventually([&] { return threads() == before; }));
}

TEST(ObserverDelivery, ObserverIsNotifiedOfLossAfterClientShutdown) {
  const auto metrics = std::make_shared<Metrics>();
  std::optional<Client> client(std::in_place, "memory:", ClientOptions{.observer = metrics});
  std::optional<LeaseGuard> guard(guarded(*client, "lease", watched(1s)));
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
