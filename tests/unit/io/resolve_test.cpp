// Tests host name resolution, with fake lookup functions that fail or hang.
#include "redlease/detail/io/resolve.hpp"

#include <netdb.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <stop_token>
#include <thread>

#include "framework/servers/listener.hpp"
#include "framework/test_kit.hpp"

namespace redlease::inline v0 {
using namespace detail;
namespace {

using namespace std::chrono_literals;

Result<Resolved> resolve_blocking(const std::string& host, std::uint16_t port, const Cancellation& cancellation,
                                  Lookup lookup) {
  Loop loop("test-loop");
  return loop.run([&] { return resolve(loop, host, port, cancellation, lookup); });
}

// slow_lookup imitates a name server that blocks every lookup until `answering` is set. `asked` and `answered` count
// the lookups that have started and finished.
std::atomic<bool> answering{false};
std::atomic<int> asked{0};
std::atomic<int> answered{0};

Found slow_lookup(const std::string&) {
  ++asked;
  answering.wait(false);
  Found found;
  found.addresses.push_back(ip_address("192.0.2.1", 0));
  found.addresses.push_back(ip_address("2001:db8::1", 0));
  ++answered;
  return found;
}

class SlowResolver : public testing::Test {
 public:
  SlowResolver() {
    answering = false;
    asked = answered = 0;
  }
  ~SlowResolver() override { finish(); }

 protected:
  static void finish() {
    answering = true;
    answering.notify_all();
    EXPECT_TRUE(eventually([] { return asked == answered; }));
  }
};

TEST(Resolve, LiteralAddressNeedsNoLookup) {
  const auto v4 = resolve_blocking("127.0.0.1", 80, within(0ms), slow_lookup);
  ASSERT_TRUE(v4.has_value()) << v4.error().detail;
  ASSERT_EQ(v4.value().addresses.size(), 1U);
  EXPECT_EQ(numeric_host(v4.value().addresses[0]), "127.0.0.1");
  const auto v6 = resolve_blocking("::1", 80, within(0ms), slow_lookup);
  ASSERT_TRUE(v6.has_value()) << v6.error().detail;
  EXPECT_EQ(numeric_host(v6.value().addresses[0]), "::1");
}

TEST(Resolve, LookupErrorReportsNameAndReason) {
  const auto none =
      resolve_blocking("nowhere.test", 80, within(5s), [](const std::string&) { return Found{EAI_NONAME, 0, {}}; });
  ASSERT_FALSE(none.has_value());
  EXPECT_EQ(none.error().code, Errc::resolve_failed);
  EXPECT_EQ(none.error().detail, std::string("the host name 'nowhere.test' could not be resolved: ") +
                                     ::gai_strerror(EAI_NONAME) + "; nothing was sent");
  const auto broken =
      resolve_blocking("x.test", 80, within(5s), [](const std::string&) { return Found{EAI_SYSTEM, EMFILE, {}}; });
  ASSERT_FALSE(broken.has_value());
  EXPECT_NE(broken.error().detail.find(std::strerror(EMFILE)), std::string::npos) << broken.error().detail;
  EXPECT_FALSE(resolve_blocking("empty.test", 80, within(5s), [](const std::string&) { return Found{}; }).has_value());
}

TEST_F(SlowResolver, SlowLookupIsAbandonedAtDeadline) {
  const Stopwatch watch;
  const auto late = resolve_blocking("slow.test", 80, within(100ms), slow_lookup);
  ASSERT_FALSE(late.has_value());
  EXPECT_EQ(late.error().code, Errc::timed_out);
  EXPECT_NE(late.error().detail.find("'slow.test'"), std::string::npos);
  EXPECT_GE(watch.elapsed(), 100ms);
  EXPECT_LT(watch.elapsed(), 105ms);
  EXPECT_TRUE(eventually([] { return asked >= 1; }));
}

TEST_F(SlowResolver, SlowLookupIsAbandonedOnStop) {
  std::stop_source source;
  Result<Resolved> result = Error{};
  std::jthread waiting(
      [&] { result = resolve_blocking("stopped.test", 80, within(30s, source.get_token()), slow_lookup); });
  ASSERT_TRUE(eventually([] { return asked == 1; }));
  const Stopwatch watch;
  source.request_stop();
  waiting.join();
  EXPECT_LE(watch.elapsed_ms(), 10s);
  ASSERT_FALSE(result.has_value());
  EXPECT_EQ(result.error().code, Errc::cancelled);
}

TEST_F(SlowResolver, ConcurrentCallersShareOneLookup) {
  std::atomic<int> got{0};
  {
    std::vector<std::jthread> threads;
    for (std::uint16_t port = 1; port <= 40; ++port) {
      threads.emplace_back([&got, port] {
        const auto result = resolve_blocking("shared.test", port, within(30s), slow_lookup);
        ASSERT_TRUE(result.has_value()) << result.error().detail;
        EXPECT_EQ(numeric_host(result.value().addresses.at(1)), "2001:db8::1");
        EXPECT_EQ(reinterpret_cast<const sockaddr_in&>(result.value().addresses[0].storage).sin_port, htons(port));
        ++got;
      });
    }
    std::this_thread::sleep_for(1s);
    finish();
  }
  EXPECT_EQ(got, 40);
  EXPECT_EQ(asked, 1);
}

TEST_F(SlowResolver, LateReplyInvalidatesOnlyChangedAddresses) {
  static std::atomic<bool> moved;
  const Lookup lookup = [](const std::string& host) {
    Found found = slow_lookup(host);
    if (moved) found.addresses = {ip_address("192.0.2.2", 0)};
    return found;
  };
  const auto is_fresh = [&] {
    return !resolve_blocking("moving.test", 80, within(30s), lookup).value().outdated.stop_possible();
  };
  moved = false;
  finish();
  ASSERT_TRUE(is_fresh());
  for (const bool moves : {false, true}) {
    answering = false;
    const Resolved old = resolve_blocking("moving.test", 80, within(10ms), lookup).value();
    EXPECT_EQ(numeric_host(old.addresses.at(0)), "192.0.2.1");
    EXPECT_FALSE(old.outdated.stop_requested());
    moved = moves;
    finish();
    ASSERT_TRUE(is_fresh());
    EXPECT_EQ(old.outdated.stop_requested(), moves);
  }
}

TEST_F(SlowResolver, HungLookupsUseAtMostSixteenThreads) {
  for (int i = 0; i < 16; ++i) {
    EXPECT_EQ(resolve_blocking("hung" + std::to_string(i) + ".test", 80, within(0ms), slow_lookup).error().code,
              Errc::timed_out);
  }
  const auto refused = resolve_blocking("one.more.test", 80, within(30s), slow_lookup);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Errc::resolve_failed);
  EXPECT_NE(refused.error().detail.find("16 other lookups"), std::string::npos) << refused.error().detail;
  EXPECT_EQ(resolve_blocking("hung3.test", 80, within(0ms), slow_lookup).error().code, Errc::timed_out)
      << "it may still wait";

  EXPECT_TRUE(eventually([] { return asked == 16; }));
  finish();
  EXPECT_TRUE(eventually([] { return resolve_blocking("one.more.test", 80, within(5s), slow_lookup).has_value(); }));
}

TEST_F(SlowResolver, HungLookupDoesNotCrashProcessExit) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        (void)resolve_blocking("slow.test", 80, within(1ms), slow_lookup);
        std::exit(0);
      },
      testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace redlease::inline v0
