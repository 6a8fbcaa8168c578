// Cuts the connection after each byte of a request and of its reply, and checks that the outcome which the caller gets
// agrees with the server's state.
#include <array>
#include <set>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// The point at which the connection is cut: after `bytes` bytes of the request have reached the server (up), or after
// `bytes` bytes of the reply have reached the client (down).
struct Cut {
  enum Side { up, down } side;
  std::uint64_t bytes;
};
std::string text(const Cut& cut) { return (cut.side == Cut::up ? " up " : " down ") + std::to_string(cut.bytes); }

struct Size {
  std::uint64_t up, down;
};

// If a connection has been unused for over a millisecond, the Client checks that it is still open before it sends on
// it. After this pause, the Client therefore knows about a cut that came before the request's first byte.
constexpr Millis pause_before_request{2};

class CutConnection : public EachTransport {
 protected:
  // Returns the cuts to try for a request and a reply of this size. There is one after every `step` bytes, and always
  // one after the last byte. In the reply, the step is at most 5.
  static std::vector<Cut> cuts(const Size& size, std::uint64_t step = 1) {
    std::vector<Cut> all;
    for (std::uint64_t i = 0; i < size.up; i += step) all.push_back({Cut::up, i});
    all.push_back({Cut::up, size.up});
    for (std::uint64_t i = 1; i < size.down; i += std::min<std::uint64_t>(step, 5)) all.push_back({Cut::down, i});
    all.push_back({Cut::down, size.down});
    // The reply's length varies with the digits of a time in it. This cut is far enough beyond it never to be reached.
    all.push_back({Cut::down, size.down + 16});
    return all;
  }

  // Returns the proxy's faults for this cut, on a connection that has already carried `moved` bytes.
  static Faults faults_of(const Cut& cut, const Size& moved = {0, 0}) {
    Faults faults;
    if (cut.side == Cut::up) faults.up.cut_after = moved.up + cut.bytes;
    if (cut.side == Cut::down) faults.down.cut_after = moved.down + cut.bytes;
    faults.reset = cut.bytes % 2 == 1;
    return faults;
  }

  void cut_newest_at(const Cut& cut) { proxy.on_newest(faults_of(cut, {proxy.newest().up, proxy.newest().down})); }

  // Returns how many bytes `call` sends and receives on a connection that is already open.
  template <class Call>
  Size measure(Call call) {
    EXPECT_TRUE(reachable(cut_off));
    const auto before = proxy.newest();
    call();
    EXPECT_EQ(proxy.connections(), 1U);
    const auto after = proxy.newest();
    return {after.up - before.up, after.down - before.down};
  }

  // Returns a new lease name. All these names have the same length, so that the requests do too.
  std::string name() { return key + ":" + std::to_string(++names); }

  void warm_up() {
    proxy.heal();
    proxy.refuse(false);
    ASSERT_TRUE(reachable(cut_off));
  }

  // Tries to acquire the lease `lease_name` over a connection that is about to be cut. Then checks that the outcome
  // agrees with the server's state, once the server has run all that it received.
  void acquire_and_check(const Client& client, const std::string& lease_name, const Cut& cut) {
    auto result = client.try_acquire<Lease>(lease_name, options);
    ASSERT_TRUE(proxy.settled());
    const auto on_server = raw.get(lease_name);
    const std::string where = describe(result) + text(cut);
    ++seen[static_cast<std::size_t>(result.outcome())];
    switch (result.outcome()) {
      case AcquireOutcome::acquired: {
        Lease lease = lease_of(std::move(result));
        EXPECT_EQ(on_server, lease.token().str()) << where;
        const std::string remembered = raw.get(meta_key_of(lease_name)).value_or("");
        EXPECT_TRUE(remembered.starts_with("v1 " + std::to_string(fence_of(lease)) + " " + lease.token().str()))
            << where;
        proxy.heal();  // if the acquire did not reach the cut, the release must not hit it
        EXPECT_EQ(lease.release(), ReleaseOutcome::released) << where;
        break;
      }
      case AcquireOutcome::busy: ADD_FAILURE() << "a free key told busy: " << where; break;
      case AcquireOutcome::unavailable:
        EXPECT_EQ(on_server, std::nullopt) << where;
        expect_helpful_error(result.unavailable()->error, lease_name, "");
        reported_unavailable.insert(lease_name);
        break;
      case AcquireOutcome::unknown: {
        expect_helpful_error(result.error(), lease_name, "");
        proxy.heal();
        expect_withdrawn(client, lease_name, cut);
      }
    }
  }

  // Expects that the Client withdraws an acquire whose outcome was unknown. Waits until the withdrawal has ended, so
  // that the next cut cannot hit it.
  void expect_withdrawn(const Client& client, const std::string& lease_name, const Cut& cut) {
    // The helper key remains after a withdrawal, so it shows whether the server has executed the acquire.
    raw.exists(meta_key_of(lease_name)) ? ++executed : ++not_executed;
    // Sometimes the caller tries again, and a withdrawal must not end that lease.
    std::optional<Lease> next;
    if (cut.bytes % 61 == 7) next = lease_of(client.try_acquire<Lease>(lease_name, {.ttl = 50s, .wait = 5s}));
    std::this_thread::sleep_for(not_after);
    EXPECT_TRUE(eventually([&] { return metrics->snapshot().withdrawn >= metrics->snapshot().unknown; }));
    EXPECT_EQ(raw.get(lease_name).value_or(""), next ? next->token().str() : "") << text(cut);
  }

  // Expects that no acquire which was reported as unavailable has taken effect, even after the time within which the
  // server would still have accepted it.
  void expect_never_executed() {
    std::this_thread::sleep_for(not_after);
    for (const std::string& lease_name : reported_unavailable) EXPECT_FALSE(raw.exists(lease_name)) << lease_name;
  }

  int count(AcquireOutcome outcome) const { return seen[static_cast<std::size_t>(outcome)]; }

  static constexpr Millis op_timeout = 2s, not_after = op_timeout + 200ms;
  const LeaseOptions options = with_op_timeout(op_timeout, 50s);
  FaultProxy proxy{url};
  const std::shared_ptr<Metrics> metrics{std::make_shared<Metrics>()};
  Client cut_off{proxy.url(), {.observer = metrics}};
  int names{1000};
  std::array<int, 4> seen{};
  int executed{0}, not_executed{0};
  std::set<std::string> reported_unavailable;
};
INSTANTIATE_TEST_SUITE_P(Over, CutConnection, all_transports, transport_name);

TEST_P(CutConnection, CutAcquireOnOpenConnectionIsNeverMisreported) {
  lease_of(cut_off.try_acquire<Lease>(name(), options)).release();  // the server knows the scripts now
  const std::string measured = name();
  std::optional<Lease> lease;
  const Size whole = measure([&] { lease = lease_of(cut_off.try_acquire<Lease>(measured, options)); });
  lease.reset();
  ASSERT_GT(whole.up, 200U);
  for (const Cut& cut : cuts(whole)) {
    warm_up();
    const std::string lease_name = name();
    cut_newest_at(cut);
    acquire_and_check(cut_off, lease_name, cut);
  }
  EXPECT_GT(count(AcquireOutcome::acquired), 0);
  EXPECT_GT(count(AcquireOutcome::unknown), 0);
  EXPECT_GT(executed, 0);
  EXPECT_GT(not_executed, 0);
}

TEST_P(CutConnection, CutAcquireOnNewConnectionIsNeverMisreported) {
  lease_of(cut_off.try_acquire<Lease>(name(), options)).release();
  const auto connected = proxy.connections();
  const std::string measured = name();
  Client first(proxy.url());
  lease_of(first.try_acquire<Lease>(measured, options)).abandon();
  ASSERT_EQ(proxy.connections(), connected + 1);
  const auto whole = proxy.newest();
  for (const Cut& cut : cuts({whole.up, whole.down})) {
    const std::string lease_name = name();
    proxy.heal();
    // If a connection is closed during its handshake, the Client connects once more. So cut both connections.
    for (int connections = 0; connections < 2; ++connections) proxy.on_next(faults_of(cut));
    Client fresh(proxy.url(), {.observer = metrics});
    acquire_and_check(fresh, lease_name, cut);
  }
  EXPECT_GT(count(AcquireOutcome::acquired), 0);
  EXPECT_GT(count(AcquireOutcome::unknown), 0);
  EXPECT_GT(count(AcquireOutcome::unavailable), 0);
  expect_never_executed();
}

TEST_P(CutConnection, CutAcquireWithScriptTextIsNeverMisreported) {
  lease_of(cut_off.try_acquire<Lease>(name(), options)).release();
  raw.command({"SCRIPT", "FLUSH"});
  const std::string measured = name();
  std::optional<Lease> lease;
  const Size whole = measure([&] { lease = lease_of(cut_off.try_acquire<Lease>(measured, options)); });
  lease.reset();
  ASSERT_GT(whole.up, 1'500U) << "the text was not sent";
  for (const Cut& cut : cuts(whole, 23)) {
    warm_up();
    raw.command({"SCRIPT", "FLUSH"});
    const std::string lease_name = name();
    cut_newest_at(cut);
    acquire_and_check(cut_off, lease_name, cut);
  }
  EXPECT_GT(executed, 0);
  EXPECT_GT(not_executed, 0);
}

TEST_P(CutConnection, AHeldKeyIsBusyOrUnknownAndItsHolderIsLeftAlone) {
  raw.command({"SET", key, "another", "PX", "600000"});
  lease_of(cut_off.try_acquire<Lease>(name(), options)).release();
  const Size whole = measure([&] { busy_of(cut_off.try_acquire<Lease>(key, options)); });
  for (const Cut& cut : cuts(whole)) {
    warm_up();
    cut_newest_at(cut);
    const auto result = cut_off.try_acquire<Lease>(key, options);
    ++seen[static_cast<std::size_t>(result.outcome())];
    ASSERT_TRUE(proxy.settled());
    ASSERT_EQ(raw.get(key), "another") << text(cut);
  }
  EXPECT_EQ(count(AcquireOutcome::acquired), 0);
  EXPECT_GT(count(AcquireOutcome::busy), 0);
  EXPECT_GT(count(AcquireOutcome::unknown), 0);
}

TEST_P(CutConnection, CutRenewalIsNeverMisreported) {
  Lease lease = lease_of(cut_off.try_acquire<Lease>(key, options));
  ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
  const Size whole = measure([&] { (void)lease.renew(); });
  std::array<int, 4> outcomes{};
  for (const bool comes_back : {true, false}) {
    for (const Cut& cut : cuts(whole)) {
      warm_up();
      // Keep the lease alive, because the reconnect backoffs of all rounds add up to several ttls.
      ASSERT_EQ(lease.renew(), RenewOutcome::renewed);
      raw.command({"PEXPIRE", key, "30000"});
      const Deadline before = lease.deadline();
      if (!comes_back) proxy.refuse();
      cut_newest_at(cut);
      std::this_thread::sleep_for(pause_before_request);
      const RenewOutcome outcome = lease.renew();
      ASSERT_TRUE(proxy.settled());
      ++outcomes[static_cast<std::size_t>(outcome)];
      const bool longer = raw.pttl(key) > 40'000;
      const auto where = std::string(to_string(outcome)) + text(cut) + ": " + lease.last_error().detail;
      ASSERT_NE(outcome, RenewOutcome::lost) << where;
      EXPECT_TRUE(lease.held()) << where;
      if (outcome == RenewOutcome::renewed) {
        EXPECT_TRUE(longer) << where;
        EXPECT_GT(lease.deadline(), before) << where;
      } else {
        EXPECT_EQ(lease.deadline(), before) << where;
        expect_helpful_error(lease.last_error(), key, "");
      }
      if (outcome == RenewOutcome::unavailable) {
        EXPECT_FALSE(longer) << where;
      }
    }
  }
  EXPECT_GT(outcomes[static_cast<std::size_t>(RenewOutcome::renewed)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(RenewOutcome::unknown)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(RenewOutcome::unavailable)], 0);
}

TEST_P(CutConnection, CutReleaseIsNeverMisreported) {
  std::string lease_name = name();
  Lease lease = lease_of(cut_off.try_acquire<Lease>(lease_name, options));
  lease.release();
  lease_name = name();
  lease = lease_of(cut_off.try_acquire<Lease>(lease_name, options));
  const Size whole = measure([&] { lease.release(); });
  std::array<int, 4> outcomes{};
  for (const bool comes_back : {true, false}) {
    for (const Cut& cut : cuts(whole)) {
      warm_up();
      lease_name = name();
      lease = lease_of(cut_off.try_acquire<Lease>(lease_name, options));
      if (!comes_back) proxy.refuse();
      cut_newest_at(cut);
      std::this_thread::sleep_for(pause_before_request);
      const ReleaseOutcome outcome = lease.release();
      ASSERT_TRUE(proxy.settled());
      ++outcomes[static_cast<std::size_t>(outcome)];
      const bool there = raw.exists(lease_name);
      const auto where = std::string(to_string(outcome)) + text(cut) + ": " + lease.last_error().detail;
      EXPECT_FALSE(lease.held()) << where;
      ASSERT_NE(outcome, ReleaseOutcome::not_held) << where;
      if (outcome == ReleaseOutcome::released) {
        EXPECT_FALSE(there) << where;
      } else {
        expect_helpful_error(lease.last_error(), lease_name, "");
      }
      if (outcome == ReleaseOutcome::unavailable) {
        EXPECT_TRUE(there) << where;
      }
      if (comes_back) {
        EXPECT_FALSE(there) << "with a server to be reached it is released: " << where;
      }
      raw.del(lease_name);
    }
  }
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::released)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::unknown)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::unavailable)], 0);
}

}  // namespace
}  // namespace redlease
