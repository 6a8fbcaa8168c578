#include <gtest/gtest.h>

#include "backend/store_suite.hpp"
#include "sentinel_group.hpp"

namespace redlease {
namespace {

std::string watched() {
  static SentinelGroup group(1);
  return group.url();
}

struct UnderSentinels : RealTimeEnv {
  UnderSentinels() : RealTimeEnv(watched()) {}
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Sentinels, StoreSuite, UnderSentinels);

}  // namespace redlease
