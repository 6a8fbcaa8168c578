#include <gtest/gtest.h>

#include <string>
#include <thread>

#include "backend/store_suite.hpp"
#include "quorum_servers.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease {
namespace {

std::string three() {
  static QuorumServers servers(3);
  return servers.url();
}

// The first lease would miss a server that is slow to connect, and a repeated acquire would then get a higher fence.
struct ConnectedQuorum : RealTimeEnv {
  static constexpr bool refuses_fenced_get = true;

  ConnectedQuorum() : RealTimeEnv(three(), without_quarantine()) {
    auto& backend = static_cast<detail::QuorumBackend&>(store().backend());
    const Limits none;
    backend.loop().run([&] { return backend.inspect_each("any", none, detail::VoteCount::Until::all); });
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(QuorumOfThree, StoreSuite, ConnectedQuorum);

}  // namespace redlease
