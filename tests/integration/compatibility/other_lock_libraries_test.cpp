// Tests that leases coexist with the locks of other libraries. A lease's key is a plain string that contains the owner
// token, so a lease and any lock that uses SET NX PX exclude each other.
#include <thread>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/monitor.hpp"
#include "redlease/detail/base/key_names.hpp"

namespace redlease {
namespace {

using namespace testing_support;

class OtherLockLibraries : public EachTransport {
 protected:
  bool plain_lock(const std::string& name, const std::string& token, const std::string& px = "60000") {
    return raw.command({"SET", name, token, "NX", "PX", px}).text == "OK";
  }
  // Deletes the key if it contains `token`, which is how other lock libraries unlock.
  bool plain_unlock(const std::string& name, const std::string& token) {
    return raw.command({"EVAL",
                        "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) end return 0", "1",
                        name, token})
               .integer == 1;
  }
};
INSTANTIATE_TEST_SUITE_P(Over, OtherLockLibraries, all_transports, transport_name);

TEST_P(OtherLockLibraries, KeyHoldsOnlyTokenWithTtl) {
  const Lease lease = acquire_lease(client, key, with_op_timeout(1s, 20s));
  EXPECT_EQ(raw.command({"TYPE", key}).text, "string");
  EXPECT_EQ(raw.get(key), lease.token().str());
  EXPECT_LE(raw.pttl(key), 20'000);
  EXPECT_GT(raw.pttl(key), 15'000);
  EXPECT_EQ(lease.token().str().size(), 49U);
  EXPECT_EQ(lease.token().str()[16], '.');
}

TEST_P(OtherLockLibraries, LeaseLeavesOnlyHelperKeyBehind) {
  acquire_lease(client, key, with_op_timeout(10s)).release();
  EXPECT_EQ(raw.keys("*" + key + "*"), std::vector<std::string>{meta_key_of(key)});
}

TEST_P(OtherLockLibraries, PlainLockExcludesLeaseUntilReleased) {
  ASSERT_TRUE(plain_lock(key, "plain"));
  const Busy busy = busy_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(busy.holder, "") << "it is not one of ours";
  ASSERT_TRUE(busy.remaining);
  EXPECT_GT(*busy.remaining, 30s);
  EXPECT_TRUE(plain_unlock(key, "plain"));
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::acquired);
}

TEST_P(OtherLockLibraries, LeaseExcludesPlainLockAndUnlock) {
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  EXPECT_FALSE(plain_lock(key, "plain"));
  EXPECT_FALSE(plain_unlock(key, "plain"));
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_TRUE(plain_lock(key, "plain"));
}

TEST_P(OtherLockLibraries, EmptyValueCountsAsForeignLock) {
  raw.command({"SET", key, "", "PX", "60000"});
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, with_op_timeout(10s))), AcquireOutcome::busy);
  EXPECT_EQ(raw.get(key), "");
}

TEST_P(OtherLockLibraries, ForeignSuccessorIsReportedAsForeign) {
  Lease ours = acquire_lease(client, key, {.label = "mine"});
  raw.command({"SET", key, "plain", "PX", "60000"});
  const LeaseInfo info = client.inspect(key).value();
  EXPECT_TRUE(info.held);
  EXPECT_EQ(info.holders.at(0).holder, "");
  EXPECT_EQ(info.holders.at(0).label, "");
  EXPECT_EQ(info.holders.at(0).held_for, std::nullopt);
  EXPECT_EQ(busy_of(client.try_acquire<Lease>(key, with_op_timeout(10s))).holder, "");
  ours.abandon();
}

TEST_P(OtherLockLibraries, WrongTypeKeyIsRejectedImmediatelyAndUnchanged) {
  const std::vector<std::vector<std::string>> makers{{"HSET", key, "f", "v"},
                                                     {"RPUSH", key, "v"},
                                                     {"SADD", key, "v"},
                                                     {"ZADD", key, "1", "v"},
                                                     {"XADD", key, "1-1", "f", "v"}};
  for (const auto& make : makers) {
    raw.command(make);
    const std::string dump = raw.command({"DUMP", key}).text;
    const Error error = error_of(client.try_acquire<Lease>(key, {.wait = forever}));
    EXPECT_EQ(error.code, Errc::not_a_lease) << make[0];
    expect_helpful_error(error, key, host_or_path_of(url));
    EXPECT_EQ(client.inspect(key).error().code, Errc::not_a_lease);
    EXPECT_EQ(client.break_lease(key).error().code, Errc::not_a_lease);
    EXPECT_EQ(raw.command({"DUMP", key}).text, dump);
    EXPECT_EQ(raw.keys("*" + key + "*"), std::vector<std::string>{key}) << "something was left behind";
    raw.del(key);
  }
}

TEST_P(OtherLockLibraries, WrongTypeHelperKeyDoesNotBlockRelease) {
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  raw.del(meta_key_of(key));
  raw.command({"RPUSH", meta_key_of(key), "v"});
  EXPECT_EQ(lease.renew(), RenewOutcome::renewed);
  EXPECT_EQ(lease.release(), ReleaseOutcome::released);
  EXPECT_FALSE(raw.exists(key));
  const Error error = error_of(client.try_acquire<Lease>(key, with_op_timeout(10s)));
  EXPECT_EQ(error.code, Errc::not_a_lease);
  EXPECT_TRUE(contains(error.detail, "lease:meta")) << error.detail;
  EXPECT_FALSE(raw.exists(key));
}

TEST_P(OtherLockLibraries, ForcedBreakTakesAPlainLockButNoLongText) {
  ASSERT_TRUE(plain_lock(key, "plain"));
  EXPECT_TRUE(client.break_lease(key, BreakMode::force).value());
  EXPECT_FALSE(raw.exists(key));
  raw.set(key, std::string(257, 'x'));
  const auto refused = client.break_lease(key, BreakMode::force);
  EXPECT_EQ(refused.error().code, Errc::not_a_lease);
  EXPECT_TRUE(contains(refused.error().detail, "257")) << refused.error().detail;
  EXPECT_TRUE(raw.exists(key));
}

TEST_P(OtherLockLibraries, ScriptsTouchOnlyDeclaredKeys) {
  Monitor monitor(server.url());
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  (void)lease.renew();
  (void)client.inspect(key);
  Lease adopted = client.adopt(key, lease.token(), with_op_timeout(10s));
  (void)adopted.renew();
  adopted.abandon();
  lease.release();
  for (const auto& line : monitor.lines()) {
    if (!line.by_script()) continue;
    if (line.name() == "TIME") continue;
    ASSERT_GE(line.argv.size(), 2U) << line.line;
    EXPECT_TRUE(line.argv[1] == key || line.argv[1] == meta_key_of(key) || line.argv[1] == queue_key_of(key))
        << line.line;
  }
}

TEST_P(OtherLockLibraries, EachCallIsOneRequest) {
  (void)acquire_lease(client, key, with_op_timeout(10s)).renew();
  Monitor monitor(server.url());
  Lease lease = acquire_lease(client, key, with_op_timeout(10s));
  (void)lease.renew();
  lease.release();
  std::vector<std::string> names;
  for (const auto& line : monitor.lines()) {
    if (!line.by_script()) names.push_back(line.name());
  }
  EXPECT_EQ(names, (std::vector<std::string>{"EVALSHA", "EVALSHA", "EVALSHA"}));
}

}  // namespace
}  // namespace redlease
