#pragma once
// Provides a fixture that runs each test on every topology, once with the blocking API and once with AsyncClient.
#include <tuple>

#include "framework/fixtures/async.hpp"

namespace redlease::testing_support {

/// The test's parameters are the name of a topology, and the API to use: "blocking" or "async".
struct BlockingAndAsyncTest : ::testing::TestWithParam<std::tuple<std::string, std::string>>, TwoClients {
  using TwoClients::TwoClients;

  static auto all() {
    return ::testing::Combine(::testing::Values("memory", "single", "sentinel", "cluster", "quorum"),
                              ::testing::Values("blocking", "async"));
  }
  static std::string name(const ::testing::TestParamInfo<ParamType>& test) {
    return std::get<0>(test.param) + "_" + std::get<1>(test.param);
  }
  static const std::string& topology() { return std::get<0>(GetParam()); }
  static bool is_async() { return std::get<1>(GetParam()) == "async"; }

  // Acquires `key` through the API under test, and throws AcquireError if that fails. An asynchronous guard still
  // releases in the background after it has been moved into the returned LeaseGuard.
  LeaseGuard hold(const LeaseOptions& options = no_wait, const std::stop_token& stop = {}) {
    if (is_async()) return AsyncCaller(*client).hold(key, options, stop);
    return LeaseGuard(*client, key, options, stop);
  }
  ReleaseOutcome release(Guard guard) {
    return is_async() ? AsyncCaller(*client).release(std::move(guard)) : guard.release();
  }
  // Returns the error of an acquire that is expected to fail.
  AcquireError failure(const LeaseOptions& options, const std::stop_token& stop = {}) {
    try {
      (void)hold(options, stop);
    } catch (const AcquireError& error) {
      return error;
    }
    throw std::logic_error("it was acquired");
  }
};

}  // namespace redlease::testing_support
