// Runs the common backend test suite on a primary that is found through real sentinels.
#include <gtest/gtest.h>

#include "framework/backend_suite/backend_suite.hpp"
#include "framework/servers/sentinel_group.hpp"

namespace redlease {
namespace {

std::string group_url() {
  static SentinelGroup group(1);
  return group.url();
}

struct UnderSentinels : RealTimeEnv {
  UnderSentinels() : RealTimeEnv(group_url()) {}
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Sentinels, BackendSuite, UnderSentinels);

}  // namespace redlease
