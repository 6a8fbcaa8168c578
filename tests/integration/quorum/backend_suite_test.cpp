// Runs the test suite that all backends share against a quorum of three servers.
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

// The suite's environment for a quorum. The suite compares the fences that several calls report, so this environment
// makes sure that all three servers store the same fence.
struct ConnectedQuorum : RealTimeEnv {
  static constexpr bool refuses_fenced_get = true;
  // This floor is far above any fence that a server derives from its clock. Without it, a server that runs the acquire
  // 10 ms after the others would choose a different fence.
  static constexpr FencingToken floor{4'000'000'000'000'000};

  ConnectedQuorum() : RealTimeEnv(three(), without_quarantine()) {
    // We wait for a reply from every server, because one that is slow to connect would otherwise miss the first lease.
    auto& quorum = static_cast<detail::QuorumBackend&>(backend().backend());
    const Cancellation none;
    quorum.loop().run([&] { return quorum.inspect_each("any", none, detail::VoteCount::Until::all); });
  }
};

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(QuorumOfThree, BackendSuite, ConnectedQuorum);

}  // namespace redlease
