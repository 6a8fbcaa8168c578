#include <gtest/gtest.h>

#include "redlease/store/redis_store.hpp"
#include "sentinel_group.hpp"
#include "store/store_suite.hpp"

namespace redlease {
namespace {

Endpoint watched() {
  static SentinelGroup group(1);
  return parse_endpoint(group.url());
}

struct UnderSentinels : RealTimeEnv<RedisStore> {
  UnderSentinels() : RealTimeEnv(watched()) {}
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Sentinels, LeaseStoreSuite, UnderSentinels);

}  // namespace redlease
