#pragma once
#include <tuple>
#include <variant>

#include "async/fixture.hpp"

namespace redlease::testing_support {

/// The parameters are a topology and a front.
struct FrontTest : ::testing::TestWithParam<std::tuple<std::string, std::string>>, TwoClients {
  using Guard = std::variant<LeaseGuard, AsyncGuard>;
  using TwoClients::TwoClients;

  static auto all() {
    return ::testing::Combine(::testing::Values("memory", "single", "sentinel", "cluster", "quorum"),
                              ::testing::Values("blocking", "async"));
  }
  static std::string name(const ::testing::TestParamInfo<ParamType>& test) {
    return std::get<0>(test.param) + "_" + std::get<1>(test.param);
  }
  static const std::string& topology() { return std::get<0>(GetParam()); }

  Guard hold(const AsyncOptions& options = no_wait, const std::stop_token& stop = {}) {
    if (std::get<1>(GetParam()) == "async") return AsyncCaller(*client).hold(key, options, stop);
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
    if (auto* const blocking = std::get_if<LeaseGuard>(&guard)) return blocking->release();
    return AsyncCaller(*client).release(std::get<AsyncGuard>(std::move(guard)));
  }
  AcquireError failure(const AsyncOptions& options, const std::stop_token& stop = {}) {
    try {
      hold(options, stop);
    } catch (const AcquireError& error) {
      return error;
    }
    throw std::logic_error("it was acquired");
  }
  static FencingToken fence(const Guard& guard) {
    return std::visit([](const auto& held) { return held.fencing_token(); }, guard);
  }
};

}  // namespace redlease::testing_support
