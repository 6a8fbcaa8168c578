#include <gtest/gtest.h>

#include <string>
#include <thread>

#include "quorum_servers.hpp"
#include "redlease/store/quorum_store.hpp"
#include "store/store_suite.hpp"

namespace redlease {
namespace {

std::vector<Endpoint> three() {
  static QuorumServers servers(3);
  return servers.endpoints();
}

// The first lease would miss a server that is slow to connect, and a repeated acquire would then get a higher fence.
struct ConnectedQuorum : RealTimeEnv<QuorumStore> {
  ConnectedQuorum() : RealTimeEnv(three(), Millis(0)) {
    (void)static_cast<QuorumStore&>(store()).inspect_each("any", {});
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(QuorumOfThree, LeaseStoreSuite, ConnectedQuorum);

}  // namespace redlease
