// Tests that an acquire keeps its four outcomes apart: acquired, busy, unavailable and unknown.
#include "framework/fixtures/leases.hpp"
#include "framework/servers/scripted_server.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class FourOutcomes : public EachTransport {};
INSTANTIATE_TEST_SUITE_P(Over, FourOutcomes, all_transports, transport_name);

TEST_P(FourOutcomes, AFreeKeyIsAcquired) {
  auto result = client.try_acquire<Lease>(key);
  ASSERT_EQ(result.outcome(), AcquireOutcome::acquired) << describe(result);
  EXPECT_EQ(result.busy(), nullptr);
  EXPECT_EQ(result.unavailable(), nullptr);
  const Lease lease = lease_of(std::move(result));
  EXPECT_TRUE(lease.held());
  EXPECT_EQ(raw.get(key), lease.token().str());
}

TEST_P(FourOutcomes, HeldKeyIsBusyAndReportsHolderAndTtl) {
  const Lease lease = acquire_lease(client, key, {.ttl = 30s, .label = "nightly run"});
  Client other(url);
  const Busy busy = busy_of(other.try_acquire<Lease>(key));
  ASSERT_TRUE(busy.remaining);
  EXPECT_LE(*busy.remaining, 30s);
  EXPECT_GT(*busy.remaining, 15s);
  EXPECT_TRUE(busy.holder.ends_with(":" + std::to_string(::getpid()) + " nightly run")) << busy.holder;
}

TEST_P(FourOutcomes, ARequestWithoutAReplyIsUnknownWhateverTheServerDid) {
  FaultProxy proxy(url);
  Client cut_off(proxy.url());
  for (const bool executed : {true, false}) {
    const std::string name = key + (executed ? "yes" : "no");
    ASSERT_TRUE(reachable(cut_off));
    executed ? proxy.withhold_replies() : proxy.withhold_requests();
    const Error error = unknown_of(cut_off.try_acquire<Lease>(name, with_op_timeout(1s)));
    EXPECT_EQ(raw.exists(meta_key_of(name)), executed) << "a grant leaves its fence there, even if it is withdrawn";
    EXPECT_EQ(error.code, Errc::unknown_outcome);
    expect_helpful_error(error, name, host_or_path_of(proxy.url()));
    proxy.heal();
  }
}

TEST_P(FourOutcomes, UnreachableServerIsUnavailable) {
  FaultProxy proxy(url);
  proxy.refuse();
  Client nobody(proxy.url());
  const Error error = error_of(nobody.try_acquire<Lease>(key));
  EXPECT_EQ(error.code, Errc::connect_failed);
  expect_helpful_error(error, key, host_or_path_of(proxy.url()));
  EXPECT_TRUE(contains(error.detail, "nothing was sent")) << error.detail;
}

TEST_P(FourOutcomes, AGuardNeverRunsItsScopeWithoutTheLease) {
  const Lease lease = acquire_lease(client, key);
  Client other(url);
  bool ran = false;
  try {
    LeaseGuard guard(other, key);
    ran = true;
  } catch (const AcquireError& error) {
    EXPECT_EQ(error.outcome(), AcquireOutcome::busy);
    EXPECT_EQ(error.code(), Errc::busy);
    EXPECT_TRUE(contains(error.what(), key)) << error.what();
    EXPECT_TRUE(contains(error.what(), ":" + std::to_string(::getpid()))) << error.what();
  }
  EXPECT_FALSE(ran);
}

TEST_P(FourOutcomes, GuardDistinguishesUnknownFromUnavailableAndWithdraws) {
  FaultProxy proxy(url);
  Client cut_off(proxy.url());
  ASSERT_TRUE(reachable(cut_off));
  proxy.withhold_replies();
  try {
    LeaseGuard guard(cut_off, key, with_op_timeout(1s));
    FAIL() << "a lease without an answer";
  } catch (const AcquireError& error) {
    EXPECT_EQ(error.outcome(), AcquireOutcome::unknown);
    EXPECT_EQ(error.code(), Errc::unknown_outcome);
  }
  EXPECT_TRUE(eventually([&] { return !raw.exists(key); })) << "the request was not withdrawn";
  proxy.cut_all();
  proxy.refuse();
  try {
    LeaseGuard guard(cut_off, key, with_op_timeout(1s));
    FAIL() << "a lease without a server";
  } catch (const AcquireError& error) {
    EXPECT_EQ(error.outcome(), AcquireOutcome::unavailable);
    EXPECT_EQ(error.code(), Errc::connect_failed);
  }
}

TEST_P(FourOutcomes, ABareErrorFromWithinAScriptIsUnknown) {
  // This server answers the acquire with a plain ERR. Such an error may come from the middle of the script, so the
  // client cannot know whether the lease was granted.
  ScriptedServer odd([](const ScriptedServer::Command& command) -> std::string {
    if (command[0] == "TIME") return "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n";
    if (command[0] == "EVALSHA") return "-ERR something broke\r\n";
    if (command[0] == "EVAL") return ":0\r\n";
    return "+OK\r\n";
  });
  Client asked(odd.url());
  const Error error = unknown_of(asked.try_acquire<Lease>(key));
  EXPECT_TRUE(contains(error.detail, "ERR something broke")) << error.detail;
}

}  // namespace
}  // namespace redlease
