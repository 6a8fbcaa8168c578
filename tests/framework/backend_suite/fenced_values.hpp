#pragma once
// This part of backend_suite.hpp tests fenced_set, fenced_get and ping.
#include "fixture.hpp"

namespace redlease {

TYPED_TEST_P(BackendSuite, AFencedValueRefusesOlderFences) {
  const auto set = [&](std::uint64_t fence) {
    const auto reply = this->backend.fenced_set(this->key, "value", FencingToken{fence}, {});
    if (reply.has_value()) return std::pair(true, fence);
    EXPECT_EQ(reply.error().code, Errc::lost) << reply.error().detail;
    return std::pair(false, to_integer(reply.error().highest_fence));
  };
  constexpr std::uint64_t highest = (std::uint64_t{1} << 53) - 2;
  EXPECT_EQ(set(17), std::pair(true, std::uint64_t{17}));
  EXPECT_EQ(set(17), std::pair(true, std::uint64_t{17})) << "one holder may write many times";
  EXPECT_EQ(set(23), std::pair(true, std::uint64_t{23}));
  EXPECT_EQ(set(17), std::pair(false, std::uint64_t{23}));
  EXPECT_EQ(set(100), std::pair(true, std::uint64_t{100})) << "compared as numbers, not as text";
  EXPECT_EQ(set(highest), std::pair(true, highest));
  EXPECT_EQ(set(highest - 1), std::pair(false, highest));
  EXPECT_EQ(set(highest), std::pair(true, highest));
}

TYPED_TEST_P(BackendSuite, FencedValuesAndLeasesDoNotMix) {
  const FencingToken fence = this->grant("a");
  EXPECT_EQ(this->refused(this->backend.fenced_set(this->key, "v", FencingToken{9}, {})), Errc::not_a_lease);
  EXPECT_EQ(this->grant("a"), fence) << "the lease was left alone";

  this->key = this->env.key();
  ASSERT_TRUE(this->backend.fenced_set(this->key, "v", FencingToken{9}, {}).has_value());
  EXPECT_EQ(this->refused(this->acquire("a")), Errc::not_a_lease);
  for (const auto& renewal : {this->renew("a"), this->backend.adopt(this->key, "a", this->hour, {})}) {
    EXPECT_EQ(to_string(renewal.outcome), "lost");
    EXPECT_EQ(renewal.cause, LossCause::taken);
  }
  const Released released = this->release("a");
  EXPECT_EQ(to_string(released.outcome), "not_held");
  EXPECT_EQ(released.cause, LossCause::taken);
  EXPECT_EQ(this->refused(this->backend.inspect(this->key, {})), Errc::not_a_lease);
  EXPECT_EQ(this->refused(this->backend.break_lease(this->key, {})), Errc::not_a_lease);
  const Error still = this->backend.fenced_set(this->key, "v", FencingToken{8}, {}).error();
  EXPECT_EQ(still.code, Errc::lost) << "the fenced value was left alone";
  EXPECT_EQ(still.highest_fence, FencingToken{9});
}

TYPED_TEST_P(BackendSuite, FencedGetFindsNothingUnderAFreeName) {
  this->expect_value(std::nullopt);
  this->grant("a", this->brief);
  this->env.advance(this->past_brief);
  this->expect_value(std::nullopt);
}

TYPED_TEST_P(BackendSuite, FencedGetReadsTheLastAcceptedValue) {
  for (const std::string& value : {std::string("first"), std::string(), std::string("\0\xff\r\n", 4)}) {
    ASSERT_TRUE(this->writes(value, 17));
    this->expect_value(value);
  }
  ASSERT_TRUE(this->writes("newer", 23));
  ASSERT_FALSE(this->writes("stale", 17));
  this->expect_value("newer");
}

// The client refuses other replies of more than 1 MiB, but fenced_get must allow larger ones.
TYPED_TEST_P(BackendSuite, FencedGetReadsTwoMebibytes) {
  std::string value;
  while (value.size() < 2U << 20) value += std::to_string(value.size());
  ASSERT_TRUE(this->writes(value, 1));
  this->expect_value(value);
}

TYPED_TEST_P(BackendSuite, FencedGetRefusesALease) {
  const FencingToken fence = this->grant("a");
  EXPECT_EQ(this->refused(this->backend.fenced_get(this->key, {})),
            this->refuses_fenced_get ? Errc::unsupported : Errc::not_a_lease);
  EXPECT_EQ(this->grant("a"), fence) << "the lease was left alone";
}

TYPED_TEST_P(BackendSuite, PingSucceedsAndServerHasName) {
  EXPECT_TRUE(this->backend.ping({}).has_value());
  EXPECT_FALSE(this->backend.server().empty());
}

}  // namespace redlease
