#pragma once
#include <tuple>

#include "framework/fixtures/async.hpp"

namespace redlease::testing_support {

/// The parameters are a topology and a front.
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

  // An asynchronous guard still queues its release after the move into a LeaseGuard.
  LeaseGuard hold(const AsyncOptions& options = no_wait, const std::stop_token& stop = {}) {
    if (is_async()) return AsyncCaller(*client).hold(key, options, stop);
    const LeaseOptions same{.ttl = options.ttl,
                            .wait = options.wait,
                            .op_timeout = options.op_timeout,
                            .renew = options.renew,
                            .max_hold = options.max_hold,
                            .min_hold = options.min_hold,
                            .stop_before = options.stop_before,
                            .fence_floor = options.fence_floor,
                            .label = std::string(options.label)};
    return LeaseGuard(*client, key, same, stop);
  }
  ReleaseOutcome release(Guard guard) {
    return is_async() ? AsyncCaller(*client).release(std::move(guard)) : guard.release();
  }
  AcquireError failure(const AsyncOptions& options, const std::stop_token& stop = {}) {
    try {
      (void)hold(options, stop);
    } catch (const AcquireError& error) {
      return error;
    }
    throw std::logic_error("it was acquired");
  }
};

}  // namespace redlease::testing_support
