#include <gtest/gtest.h>

#include <string>
#include <thread>

#include "framework/backend_suite/backend_suite.hpp"
#include "framework/servers/quorum_servers.hpp"
#include "redlease/detail/backend/quorum/quorum_backend.hpp"

namespace redlease {
namespace {

std::string three() {
  static QuorumServers servers(3);
  return servers.url();
}

// The suite compares the fences that several calls report, so all three servers must store the same one.
struct ConnectedQuorum : RealTimeEnv {
  static constexpr bool refuses_fenced_get = true;
  // Far above the clocks. A fence that follows them differs at a server that runs the acquire 10 ms after the others.
  static constexpr FencingToken floor{4'000'000'000'000'000};

  ConnectedQuorum() : RealTimeEnv(three(), without_quarantine()) {
    // The first lease would miss a server that is slow to connect.
    auto& quorum = static_cast<detail::QuorumBackend&>(backend().backend());
    const Cancellation none;
    quorum.loop().run([&] { return quorum.inspect_each("any", none, detail::VoteCount::Until::all); });
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(QuorumOfThree, BackendSuite, ConnectedQuorum);

}  // namespace redlease
