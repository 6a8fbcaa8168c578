// The connection cut after each byte written and after each byte read, compared with the server's truth.
#include <array>
#include <set>

#include "framework/fixtures/leases.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Where the connection ends: once so many bytes of the request have reached the server, or so many of the reply the
// client.
struct Cut {
  enum Side { up, down } side;
  std::uint64_t bytes;
};
std::string text(const Cut& cut) { return (cut.side == Cut::up ? " up " : " down ") + std::to_string(cut.bytes); }

struct Size {
  std::uint64_t up, down;
};

class CutConnection : public EachTransport {
 protected:
  // Behind each byte (or every step-th) of an exchange of this size, the last included.
  static std::vector<Cut> cuts(const Size& size, std::uint64_t step = 1) {
    std::vector<Cut> all;
    for (std::uint64_t i = 0; i < size.up; i += step) all.push_back({Cut::up, i});
    all.push_back({Cut::up, size.up});
    for (std::uint64_t i = 1; i < size.down; i += std::min<std::uint64_t>(step, 5)) all.push_back({Cut::down, i});
    all.push_back({Cut::down, size.down});
    all.push_back({Cut::down, size.down + 16});  // never reached: the digits of a time may be fewer or more
    return all;
  }

  // On a connection that has moved so much already.
  static Faults faults_of(const Cut& cut, const Size& moved = {0, 0}) {
    Faults faults;
    if (cut.side == Cut::up) faults.up.cut_after = moved.up + cut.bytes;
    if (cut.side == Cut::down) faults.down.cut_after = moved.down + cut.bytes;
    faults.reset = cut.bytes % 2 == 1;
    return faults;
  }

  void cut_newest_at(const Cut& cut) { proxy.on_newest(faults_of(cut, {proxy.newest().up, proxy.newest().down})); }

  // What one call moves, on a connection that stands.
  template <class Call>
  Size measure(Call call) {
    EXPECT_TRUE(reachable(cut_off));
    const auto before = proxy.newest();
    call();
    EXPECT_EQ(proxy.connections(), 1U);
    const auto after = proxy.newest();
    return {after.up - before.up, after.down - before.down};
  }

  // A name as long as all others, so that all requests are.
  std::string name() { return key + ":" + std::to_string(++names); }

  void warm_up() {
    proxy.heal();
    proxy.refuse(false);
    ASSERT_TRUE(reachable(cut_off));
  }

  // After a cut, with the server done: is what was told true, and will it stay true?
  void acquire_and_check(const Client& client, const std::string& of, const Cut& cut) {
    auto result = client.try_acquire<Lease>(of, options);
    ASSERT_TRUE(proxy.settled());
    const auto on_server = raw.get(of);
    const std::string where = describe(result) + text(cut);
    ++seen[static_cast<std::size_t>(result.outcome())];
    switch (result.outcome()) {
      case AcquireOutcome::acquired: {
        Lease lease = lease_of(std::move(result));
        EXPECT_EQ(on_server, lease.token().str()) << where;
        const std::string remembered = raw.get(meta_key_of(of)).value_or("");
        EXPECT_TRUE(remembered.starts_with("v1 " + std::to_string(fence_of(lease)) + " " + lease.token().str()))
            << where;
        proxy.heal();  // a cut that was not reached
        EXPECT_EQ(lease.release(), ReleaseOutcome::released) << where;
        break;
      }
      case AcquireOutcome::busy: ADD_FAILURE() << "a free key told busy: " << where; break;
      case AcquireOutcome::unavailable:
        EXPECT_EQ(on_server, std::nullopt) << where;
        expect_helpful_error(result.unavailable()->error, of, "");
        never.insert(of);
        break;
      case AcquireOutcome::unknown: {
        expect_helpful_error(result.error(), of, "");
        proxy.heal();
        expect_withdrawn(client, of, cut);
      }
    }
  }

  // Returns when the Client has ended its withdrawal, so that none of it meets the next cut.
  void expect_withdrawn(const Client& client, const std::string& of, const Cut& cut) {
    raw.exists(meta_key_of(of)) ? ++executed : ++not_executed;  // the fence outlasts the withdrawal
    // Sometimes the caller tries again, and a withdrawal must not end that lease.
    std::optional<Lease> next;
    if (cut.bytes % 61 == 7) next = lease_of(client.try_acquire<Lease>(of, {.ttl = 50s, .wait = 5s}));
    std::this_thread::sleep_for(not_after);
    EXPECT_TRUE(eventually([&] { return metrics->snapshot().withdrawn >= metrics->snapshot().unknown; }));
    EXPECT_EQ(raw.get(of).value_or(""), next ? next->token().str() : "") << text(cut);
  }

  // What was told as not executed stays so when its time is over.
  void expect_never_executed() {
    std::this_thread::sleep_for(not_after);
    for (const std::string& of : never) EXPECT_FALSE(raw.exists(of)) << of;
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
  std::set<std::string> never;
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
    const std::string of = name();
    cut_newest_at(cut);
    acquire_and_check(cut_off, of, cut);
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
    const std::string of = name();
    proxy.heal();
    // What is closed in its introduction is connected to once more.
    for (int connections = 0; connections < 2; ++connections) proxy.on_next(faults_of(cut));
    Client fresh(proxy.url(), {.observer = metrics});
    acquire_and_check(fresh, of, cut);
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
    const std::string of = name();
    cut_newest_at(cut);
    acquire_and_check(cut_off, of, cut);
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
  const Size whole = measure([&] { lease.renew(); });
  std::array<int, 4> outcomes{};
  for (const bool comes_back : {true, false}) {
    for (const Cut& cut : cuts(whole)) {
      warm_up();
      ASSERT_EQ(lease.renew(), RenewOutcome::renewed);  // the backoffs between connections add up to several ttls
      raw.command({"PEXPIRE", key, "30000"});
      const Deadline before = lease.deadline();
      if (!comes_back) proxy.refuse();
      cut_newest_at(cut);
      std::this_thread::sleep_for(2ms);  // after a pause, the Client notices a closed connection before it sends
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
  std::string of = name();
  Lease lease = lease_of(cut_off.try_acquire<Lease>(of, options));
  lease.release();
  of = name();
  lease = lease_of(cut_off.try_acquire<Lease>(of, options));
  const Size whole = measure([&] { lease.release(); });
  std::array<int, 4> outcomes{};
  for (const bool comes_back : {true, false}) {
    for (const Cut& cut : cuts(whole)) {
      warm_up();
      of = name();
      lease = lease_of(cut_off.try_acquire<Lease>(of, options));
      if (!comes_back) proxy.refuse();
      cut_newest_at(cut);
      std::this_thread::sleep_for(2ms);  // as above
      const ReleaseOutcome outcome = lease.release();
      ASSERT_TRUE(proxy.settled());
      ++outcomes[static_cast<std::size_t>(outcome)];
      const bool there = raw.exists(of);
      const auto where = std::string(to_string(outcome)) + text(cut) + ": " + lease.last_error().detail;
      EXPECT_FALSE(lease.held()) << where;
      ASSERT_NE(outcome, ReleaseOutcome::not_held) << where;
      if (outcome == ReleaseOutcome::released) {
        EXPECT_FALSE(there) << where;
      } else {
        expect_helpful_error(lease.last_error(), of, "");
      }
      if (outcome == ReleaseOutcome::unavailable) {
        EXPECT_TRUE(there) << where;
      }
      if (comes_back) {
        EXPECT_FALSE(there) << "with a server to be reached it is released: " << where;
      }
      raw.del(of);
    }
  }
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::released)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::unknown)], 0);
  EXPECT_GT(outcomes[static_cast<std::size_t>(ReleaseOutcome::unavailable)], 0);
}

}  // namespace
}  // namespace redlease
