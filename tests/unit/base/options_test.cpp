// Tests the validation and the defaults of LeaseOptions and ClientOptions.
#include "redlease/options.hpp"

#include <gtest/gtest.h>

#include <limits>

#include "redlease/detail/lease/core.hpp"

namespace redlease {
namespace {

using namespace std::chrono_literals;

// validate() returns this value if the options are valid.
constexpr auto valid = std::nullopt;
constexpr auto ttl_error = "ttl must be between 10 ms and 24 h";
constexpr auto op_timeout_error = "op_timeout must be between 1 ms and a third of ttl";
constexpr auto min_hold_error = "min_hold must be positive and at most 24 h (leave it out for none)";
constexpr auto max_hold_error = "max_hold must be positive (leave it out for no limit)";
constexpr auto stop_before_error = "stop_before must be between 0 and half of ttl";
constexpr auto floor_error = "fence_floor must be below 2^52";
constexpr auto label_error = "label must have at most 256 bytes";
constexpr auto name_error = "name must be printable ASCII without spaces, at most 256 bytes";
constexpr auto drift_error = "drift must be at least 0 and below 0.5";
constexpr auto pair_error = "tls.cert_file and tls.key_file must be given together or not at all";

TEST(LeaseOptions, DefaultLeaseOptionsAreValid) { EXPECT_EQ(validate(LeaseOptions{}), valid); }

TEST(LeaseOptions, TtlIs10MsTo24Hours) {
  EXPECT_EQ(validate(LeaseOptions{.ttl = 10ms}), valid);
  EXPECT_EQ(validate(LeaseOptions{.ttl = 24h}), valid);
  for (const Millis ttl : {9ms, 0ms, -1ms, Millis(24h) + 1ms, Millis::max(), Millis::min()}) {
    EXPECT_EQ(validate(LeaseOptions{.ttl = ttl}), ttl_error) << ttl.count();
  }
}

Millis wait_of(const LeaseOptions& options) {
  EXPECT_EQ(validate(options), valid);
  return detail::wait_limit(options);
}

TEST(LeaseOptions, WaitIsRoundedUpToMilliseconds) {
  EXPECT_EQ(wait_of({}), 0ms);
  EXPECT_EQ(wait_of({.wait = 2min}), 120'000ms);
  EXPECT_EQ(wait_of({.wait = 1ns}), 1ms) << "it would be no wait";
  EXPECT_EQ(wait_of({.wait = 1'001us}), 2ms);
  EXPECT_EQ(wait_of({.wait = std::chrono::duration<unsigned>(5'000'000)}), 5'000'000s);
}

TEST(LeaseOptions, NegativeWaitIsOneTry) {
  EXPECT_EQ(wait_of({.wait = -1ns}), 0ms);
  EXPECT_EQ(wait_of({.wait = std::chrono::nanoseconds::min()}), 0ms);
}

TEST(LeaseOptions, HugeWaitIsForeverAndDoesNotOverflow) {
  EXPECT_EQ(wait_of({.wait = forever}), forever);
  EXPECT_EQ(wait_of({.wait = std::chrono::nanoseconds::max()}), forever);
  EXPECT_GT(forever, std::chrono::years(290));
}

TEST(LeaseOptions, OpTimeoutIsAtMostAThirdOfTheTtl) {
  EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .op_timeout = 1ms}), valid);
  EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .op_timeout = 333ms}), valid);
  EXPECT_EQ(validate(LeaseOptions{.ttl = 24h, .op_timeout = 8h}), valid);
  for (const Millis limit : {334ms, 0ms, -1ms, Millis::max(), Millis::min()}) {
    EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .op_timeout = limit}), op_timeout_error) << limit.count();
  }
}

TEST(LeaseOptions, RenewIntervalIs10MsToAThirdOfTheTtl) {
  EXPECT_EQ(validate(LeaseOptions{.ttl = 30ms, .renew_interval = 10ms}), valid);
  EXPECT_EQ(validate(LeaseOptions{.ttl = 24h, .renew = true, .renew_interval = 8h}), valid);
  for (const Millis interval : {9ms, 334ms, 0ms, -1ms, Millis::max(), Millis::min()}) {
    EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .renew_interval = interval}),
              "renew_interval must be between 10 ms and a third of ttl")
        << interval.count();
  }
}

TEST(LeaseOptions, MaxHoldIsPositive) {
  EXPECT_EQ(validate(LeaseOptions{.max_hold = 1ms}), valid);
  EXPECT_EQ(validate(LeaseOptions{.max_hold = forever}), valid);
  EXPECT_EQ(validate(LeaseOptions{.max_hold = 5001ms, .stop_before = 5s}), valid);
  EXPECT_EQ(validate(LeaseOptions{.max_hold = 5s, .stop_before = 5s}), "stop_before must be shorter than max_hold");
  EXPECT_EQ(validate(LeaseOptions{.max_hold = 0ms}), max_hold_error);
  EXPECT_EQ(validate(LeaseOptions{.max_hold = Millis::min()}), max_hold_error);
}

TEST(LeaseOptions, MinHoldIsPositiveAndAtMostADay) {
  for (const Millis minimum : {1ms, Millis(24h)}) {
    EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .max_hold = 10ms, .min_hold = minimum}), valid) << minimum.count();
  }
  for (const Millis minimum : {0ms, -1ms, Millis::min(), Millis(24h) + 1ms, forever}) {
    EXPECT_EQ(validate(LeaseOptions{.min_hold = minimum}), min_hold_error) << minimum.count();
  }
}

TEST(LeaseOptions, StopBeforeIsAtMostHalfOfTheTtl) {
  EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .stop_before = 500ms}), valid);
  for (const Millis early : {501ms, -1ms, Millis::max(), Millis::min()}) {
    EXPECT_EQ(validate(LeaseOptions{.ttl = 1s, .stop_before = early}), stop_before_error) << early.count();
  }
}

TEST(LeaseOptions, FenceFloorIsBelow2To52) {
  constexpr std::uint64_t bound = std::uint64_t{1} << 52;
  EXPECT_EQ(validate(LeaseOptions{.fence_floor = FencingToken{0}}), valid);
  EXPECT_EQ(validate(LeaseOptions{.fence_floor = FencingToken{bound - 1}}), valid);
  EXPECT_EQ(validate(LeaseOptions{.fence_floor = FencingToken{bound}}), floor_error);
  EXPECT_EQ(validate(LeaseOptions{.fence_floor = FencingToken{std::numeric_limits<std::uint64_t>::max()}}),
            floor_error);
}

TEST(LeaseOptions, LabelHasAtMost256Bytes) {
  EXPECT_EQ(validate(LeaseOptions{.label = std::string(256, '\0')}), valid);
  EXPECT_EQ(validate(LeaseOptions{.label = std::string(257, 'x')}), label_error);
}

TEST(LeaseOptions, FirstInvalidOptionIsReported) {
  LeaseOptions all{.ttl = 1ms, .op_timeout = 0ms, .max_hold = 0ms, .stop_before = -1ms};
  EXPECT_EQ(validate(all), ttl_error);
  all.ttl = 1s;
  EXPECT_EQ(validate(all), op_timeout_error);
  all.op_timeout.reset();
  EXPECT_EQ(validate(all), max_hold_error);
  all.max_hold.reset();
  EXPECT_EQ(validate(all), stop_before_error);
}

TEST(OpTimeout, OpTimeoutDefaultsToThirdOfTtlUpToOneSecond) {
  EXPECT_EQ(LeaseOptions({.ttl = 10ms}).op_timeout_or_default(), 3ms);
  EXPECT_EQ(LeaseOptions({.ttl = 2999ms}).op_timeout_or_default(), 999ms);
  EXPECT_EQ(LeaseOptions({.ttl = 3s}).op_timeout_or_default(), 1s);
  EXPECT_EQ(LeaseOptions({.ttl = 24h}).op_timeout_or_default(), 1s);
  EXPECT_EQ(LeaseOptions({.ttl = 24h, .op_timeout = 8h}).op_timeout_or_default(), Millis(8h));
  EXPECT_EQ(LeaseOptions({.ttl = Millis::max()}).op_timeout_or_default(), 1s);
  EXPECT_EQ(LeaseOptions({.ttl = Millis::min()}).op_timeout_or_default(), 1ms)
      << "never 0, even for a ttl that validate() refuses";
}

TEST(ClientOptions, DefaultClientOptionsAreValid) { EXPECT_EQ(validate(ClientOptions{}), valid); }

TEST(ClientOptions, NameMustBeValidForClientSetname) {
  for (const auto* name : {"", "!", "~", "billing-7/eu"})
    EXPECT_EQ(validate(ClientOptions{.name = name}), valid) << name;
  EXPECT_EQ(validate(ClientOptions{.name = std::string(256, 'n')}), valid);
  EXPECT_EQ(validate(ClientOptions{.name = std::string(257, 'n')}), name_error);
  for (const auto* name : {"two words", "line\n", "\x7f", "caf\xc3\xa9"}) {
    EXPECT_EQ(validate(ClientOptions{.name = name}), name_error) << name;
  }
  EXPECT_EQ(validate(ClientOptions{.name = std::string(1, '\0')}), name_error);
}

TEST(ClientOptions, PrefixLeavesRoomForAName) {
  EXPECT_EQ(validate(ClientOptions{.key_prefix = std::string(511, 'p')}), valid);
  EXPECT_EQ(validate(ClientOptions{.key_prefix = std::string(512, 'p')}), "key_prefix must have at most 511 bytes");
}

TEST(ClientOptions, PrefixHasNothingThatAnEnvFileAdds) {
  for (const char* prefix : {"\"billing:\"", "'billing:'", "billing:\r", "billing:\n",
                             "billing: ", " billing:", "\xef\xbb\xbf:", "billing:   # for billing", "billing:\t#1",
                             "# none", "billing:# for billing", "billing:# was old:", "billing:#for billing.",
                             "billing:#billing", "billing#for billing", "#none"}) {
    EXPECT_TRUE(validate(ClientOptions{.key_prefix = prefix}).value_or("").starts_with("key_prefix must not"))
        << prefix;
  }
  for (const char* prefix : {"night ly:", "it's:", "\"a\":", "#1:", "shop#1:", "shop#1", "shop#", "shop#1#",
                             "chat:#general:", "shop#1 jobs:", "{billing}:", "\xff\x01:"})
    EXPECT_EQ(validate(ClientOptions{.key_prefix = prefix}), valid) << prefix;
}

TEST(ClientOptions, DriftIsAFractionBelowOneHalf) {
  EXPECT_EQ(validate(ClientOptions{.drift = 0}), valid);
  EXPECT_EQ(validate(ClientOptions{.drift = 0.499}), valid);
  using Limit = std::numeric_limits<double>;
  for (const double drift : {0.5, -0.001, Limit::quiet_NaN(), Limit::infinity(), -Limit::infinity()}) {
    EXPECT_EQ(validate(ClientOptions{.drift = drift}), drift_error) << drift;
  }
}

TEST(ClientOptions, QuarantineIsNotNegative) {
  EXPECT_EQ(validate(ClientOptions{.quarantine = 0ms}), valid);
  EXPECT_EQ(validate(ClientOptions{.quarantine = forever}), valid);
  EXPECT_EQ(validate(ClientOptions{.quarantine = -1ms}), "quarantine must not be negative (0 switches it off)");
}

TEST(ClientOptions, AcknowledgementsAreBounded) {
  EXPECT_EQ(validate(ClientOptions{.acks = 100}), valid);
  EXPECT_EQ(validate(ClientOptions{.acks = 101}), "acks must be at most 100");
}

TEST(ClientOptions, ClientCertificateAndKeyComeTogether) {
  EXPECT_EQ(validate(ClientOptions{.tls = {.cert_file = "c.pem", .key_file = "k.pem"}}), valid);
  EXPECT_EQ(validate(ClientOptions{.tls = {.cert_file = "c.pem"}}), pair_error);
  EXPECT_EQ(validate(ClientOptions{.tls = {.key_file = "k.pem"}}), pair_error);
}

// With a member behind tls, an exception would make g++ destroy tls twice, as options.hpp explains. Any new member
// stops this test from compiling: declare it before tls, and add its name here.
TEST(ClientOptions, TlsIsTheLastMember) {
  const ClientOptions options;
  const auto& [name, key_prefix, drift, quarantine, acks, observer, clock, fence_retention, credentials, call_timeout,
               retry_timeout, store, last] = options;
  EXPECT_EQ(static_cast<const void*>(&last), &options.tls);
}

}  // namespace
}  // namespace redlease
