// Tests that invalid names, options and URLs are refused with a clear error before anything is sent, and that the
// values at the limits are accepted.
#include <poll.h>

#include <cmath>
#include <limits>
#include <map>

#include "framework/fixtures/leases.hpp"
#include "framework/servers/listener.hpp"

namespace redlease {
namespace {

using namespace testing_support;

// Returns the message of the std::invalid_argument that `call` throws, or an empty string if it throws nothing.
template <class Call>
std::string refusal(Call call) {
  try {
    call();
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
  return "";
}

// The Client's URL leads to a socket that only listens. The test fails if anything has connected to it.
class Bounds : public ::testing::Test {
 public:
  ~Bounds() override {
    pollfd waiting{listener.fd(), POLLIN, 0};
    EXPECT_EQ(::poll(&waiting, 1, 0), 0) << "something was sent";
  }

 protected:
  void expect_refused(const LeaseOptions& options, const std::string& bound) {
    for (const std::string& text : {refusal([&] { (void)client.try_acquire<Lease>("k", options); }),
                                    refusal([&] { (void)client.acquire<Lease>("k", options); }),
                                    refusal([&] { (void)LeaseGuard(client, "k", options); }),
                                    refusal([&] { (void)client.try_acquire("k", options); }),
                                    refusal([&] { (void)client.adopt("k", OwnerToken("t"), options); })}) {
      EXPECT_TRUE(contains(text, bound)) << "\"" << bound << "\" is not in: \"" << text << "\"";
    }
  }
  void expect_refused_client(ClientOptions options, const std::string& bound) {
    const std::string text = refusal([&] { const Client never(listener.url(), options); });
    EXPECT_EQ(validate_url(listener.url(), options), text);
    EXPECT_TRUE(contains(text, bound)) << "\"" << bound << "\" is not in: \"" << text << "\"";
  }

  const Listener listener;
  Client client{listener.url()};
};

TEST_F(Bounds, InvalidTtlIsRejected) {
  for (const Millis ttl : {0ms, -1ms, Millis::min(), 9ms, Millis(24h) + 1ms, Millis::max()}) {
    expect_refused({.ttl = ttl}, "10 ms and 24 h");
  }
}

TEST_F(Bounds, InvalidRenewIntervalIsRejected) {
  expect_refused({.renew_interval = 11s}, "renew_interval must be between 10 ms and a third of ttl");
  expect_refused({.renew = false, .renew_interval = 1s}, "renew_interval needs renewals, so it excludes renew = false");
}

// Nothing watches or renews a Lease, so work that relied on these options would go on without the lease.
TEST_F(Bounds, OptionsOfAGuardAreRejectedForALease) {
  const std::map<std::string, LeaseOptions> cases{{"renew", {.renew = true}},
                                                  {"renew_interval", {.renew_interval = 1s}},
                                                  {"max_hold", {.max_hold = 1min}},
                                                  {"stop_before", {.stop_before = 1s}},
                                                  {"on_lost", {.on_lost = [](LossCause) {}}}};
  for (const auto& each : cases) {
    const std::string complaint = each.first + " needs a guard";
    const LeaseOptions& options = each.second;
    for (const std::string& text : {refusal([&] { (void)client.try_acquire<Lease>("k", options); }),
                                    refusal([&] { (void)client.acquire<Lease>("k", options); }), refusal([&] {
                                      (void)client.try_acquire<Lease>(semaphore("k", {.limit = 2}), options);
                                    }),
                                    refusal([&] { (void)client.adopt("k", OwnerToken("t"), options); })}) {
      EXPECT_TRUE(contains(text, complaint)) << text;
    }
  }
  EXPECT_EQ(refusal([&] { (void)client.adopt("k", OwnerToken("t"), {.renew = false}); }), "");
}

TEST_F(Bounds, InvalidNamesAreRejected) {
  for (const std::string& name : {std::string(), std::string(513, 'x'), std::string("alease:meta"),
                                  std::string("lease:queue"), std::string("k:lease:seen")}) {
    EXPECT_NE(refusal([&] { (void)client.try_acquire<Lease>(name); }), "") << name;
    EXPECT_EQ(validate_name(client, name), refusal([&] { (void)client.try_acquire(name); }));
    EXPECT_NE(refusal([&] { (void)client.inspect(name); }), "") << name;
    EXPECT_NE(refusal([&] { (void)client.break_lease(name); }), "") << name;
    EXPECT_NE(refusal([&] { (void)fenced_set(client, name, "v", FencingToken{1}); }), "") << name;
  }
  const char* null = nullptr;
  EXPECT_NE(refusal([&] { (void)client.try_acquire<Lease>(null); }), "");
  EXPECT_NE(refusal([&] { (void)Client(null); }), "");
  EXPECT_TRUE(contains(refusal([] { LeaseKey(std::string(513, 'x')); }), "512"));
}

// NOLINTBEGIN(bugprone-use-after-move): that it is refused is the point
TEST_F(Bounds, MovedFromArgumentsAreRejected) {
  Client prefixed(listener.url(), {.key_prefix = "app:"});
  LeaseKey key("k");
  const LeaseKey moved = std::move(key);
  for (Client* of : {&client, &prefixed}) {
    for (const std::string& text :
         {refusal([&] { (void)of->try_acquire<Lease>(key); }), refusal([&] { (void)of->acquire<Lease>(key); }),
          refusal([&] { (void)LeaseGuard(*of, key); }), refusal([&] { (void)of->inspect(key); }),
          refusal([&] { (void)of->break_lease(key); }), refusal([&] { (void)of->adopt(key, OwnerToken("t")); })}) {
      EXPECT_TRUE(contains(text, "moved from")) << text;
    }
  }
  OwnerToken token("t");
  const OwnerToken handed_on = std::move(token);
  EXPECT_TRUE(contains(refusal([&] { (void)client.adopt(moved, token); }), "moved from"));
}
// NOLINTEND(bugprone-use-after-move)

TEST_F(Bounds, PrefixAndNameAreValidatedTogether) {
  Client prefixed(listener.url(), {.key_prefix = std::string(400, 'p')});
  const std::string name(113, 'n');
  for (const std::string& text :
       {refusal([&] { (void)prefixed.try_acquire<Lease>(name); }),
        refusal([&] { (void)prefixed.acquire<Lease>(name); }), refusal([&] { (void)prefixed.inspect(name); }),
        refusal([&] { (void)prefixed.break_lease(name); }),
        refusal([&] { (void)prefixed.adopt(name, OwnerToken("t")); }),
        refusal([&] { (void)fenced_set(prefixed, name, "v", FencingToken{1}); })}) {
    EXPECT_TRUE(contains(text, "512") && contains(text, "513")) << text;
    EXPECT_EQ(validate_name(prefixed, name), text);
  }
  Client ending(listener.url(), {.key_prefix = "lease:"});
  EXPECT_NE(refusal([&] { (void)ending.try_acquire<Lease>("meta"); }), "");
}

TEST_F(Bounds, InvalidTokensAndFencesAreRejected) {
  const char* null = nullptr;
  for (const char* text : {"", null}) EXPECT_TRUE(contains(refusal([&] { (void)OwnerToken(text); }), "empty"));
  EXPECT_TRUE(contains(refusal([] { OwnerToken(std::string(257, 'x')); }), "256"));
  EXPECT_TRUE(contains(refusal([&] { (void)fenced_set(client, "k", "v", FencingToken{(std::uint64_t{1} << 53) - 1}); }),
                       "2^53 - 2"));
}

TEST_F(Bounds, InvalidClientOptionsAreRejected) {
  for (const std::string& name : {std::string("with space"), std::string("line\n"), std::string(257, 'x')}) {
    expect_refused_client({.name = name}, "printable");
  }
  expect_refused_client({.key_prefix = std::string(512, 'p')}, "511");
  for (const double drift : {-0.01, 0.5, 7.0, std::nan(""), std::numeric_limits<double>::infinity()}) {
    expect_refused_client({.drift = drift}, "at least 0 and below 0.5");
  }
  expect_refused_client({.quarantine = -1ms}, "quarantine");
  expect_refused_client({.acks = 101}, "acks must be at most 100");
  TlsOptions half;
  half.cert_file = "/some/where";
  expect_refused_client({.tls = half}, "together");
}

TEST_F(Bounds, TlsOptionsAreRejectedIfTheUrlLacksTls) {
  const std::vector<TlsOptions> each{
      {.ca_file = "ca.pem"}, {.cert_file = "c.pem", .key_file = "k.pem"}, {.server_name = "db"}, {.verify = false}};
  for (const TlsOptions& tls : each) expect_refused_client({.tls = tls}, "Use a URL with rediss://");

  const auto refusal_of = [&](const std::string& url) { return refusal([&] { (void)Client(url, {.tls = each[0]}); }); };
  EXPECT_TRUE(contains(refusal_of("unix:///run/redis.sock"), "rediss://"));
  EXPECT_TRUE(contains(refusal_of("redis+cluster://a,b"), "rediss+cluster://"));
  EXPECT_TRUE(contains(refusal_of("redis+sentinel://a,b/main"), "rediss+sentinel://"));
  EXPECT_TRUE(contains(refusal_of("quorum:rediss://a,redis://:password@b,rediss://c"), "to redis://b:6379/0 would"));
}

TEST_F(Bounds, TlsOptionsAreAcceptedWhereNoTlsWasForgotten) {
  for (const char* url :
       {"rediss://a", "rediss+cluster://a", "rediss+sentinel://a/main?sentinel_tls=no",
        "redis+sentinel://a/main?sentinel_tls=yes", "quorum:unix:///a,rediss://b,rediss://c", "memory:"}) {
    EXPECT_EQ(validate_url(url, {.tls = {.ca_file = "ca.pem"}}), std::nullopt);
  }
  EXPECT_EQ(validate_url("quorum:rediss://a,redis://b,rediss://c"), std::nullopt);
}

TEST_F(Bounds, InvalidUrlsAreRejected) {
  const std::string host = "127.0.0.1:" + std::to_string(listener.port());
  for (const std::string& url :
       {std::string(), std::string("127.0.0.1"), std::string("http://") + host, std::string("redis://"),
        std::string("redis://127.0.0.1:0"), std::string("redis://127.0.0.1:70000"), std::string("redis://127.0.0.1:"),
        std::string("redis://") + host + "/x", std::string("redis://") + host + "/-1",
        std::string("redis://") + host + "?database=1",
        std::string("redis://user:") + test_password + "@" + host + "?nope=1",
        std::string("redis://user:") + test_password + "@:99", std::string("unix://"), std::string("unix:///a?port=1"),
        std::string("redis+sentinel://") + host, std::string("redis+cluster://") + host + "/3",
        std::string("quorum:redis://") + host}) {
    const std::string text = refusal([&] { const Client never(url); });
    EXPECT_NE(text, "") << url;
    EXPECT_EQ(validate_url(url), text);
    EXPECT_FALSE(contains(text, test_password)) << text;
  }
  EXPECT_TRUE(
      contains(refusal([&] { const Client never("redis://" + host + "?nope=1"); }), "unknown parameter 'nope'"));
  EXPECT_TRUE(contains(refusal([&] { const Client never("redis+proxy://" + host); }), "redis+proxy"));
}

TEST(BoundaryValues, EveryLimitItselfIsAccepted) {
  RedisServer& server = shared_server();
  Client client(server.unix_url(), {.name = std::string(256, 'n'), .key_prefix = std::string(500, 'p'), .drift = 0.49});
  const std::vector<LeaseOptions> accepted{
      {.ttl = 10ms, .op_timeout = 3ms},
      {.ttl = 24h, .wait = forever, .op_timeout = Millis(8h), .max_hold = Millis::max(), .stop_before = Millis(12h)},
      {.op_timeout = 10s, .fence_floor = FencingToken{(std::uint64_t{1} << 52) - 1}, .label = std::string(256, 'l')},
      {.wait = 60s, .max_hold = 1ms}};
  for (const LeaseOptions& options : accepted) {
    EXPECT_EQ(validate(options), std::nullopt);
    // None of these options may be refused. But the lease with a ttl of 10 ms may expire before its reply arrives, so
    // its outcome is not checked.
    std::string name = fresh_key();
    name.resize(12, 'x');
    auto result = client.try_acquire(name, options);
    if (options.ttl > 10ms) {
      EXPECT_EQ(result.outcome(), AcquireOutcome::acquired) << result.error().detail;
    }
  }
}

TEST(BoundaryValues, ExtremeLimitsDoNotOverflow) {
  RedisServer& server = shared_server();
  Client client(server.unix_url());
  const std::string key = fresh_key();
  acquire_lease(client, key, {.ttl = 2s}).abandon();
  EXPECT_EQ(outcome_of(client.try_acquire<Lease>(key, {.wait = std::chrono::seconds::max()})),
            AcquireOutcome::acquired);
  LeaseOptions options;
  options.max_hold = Millis::max();
  const LeaseGuard guard(client, fresh_key(), options);
  EXPECT_TRUE(guard.held());
}

}  // namespace
}  // namespace redlease
