#pragma once
// Helpers for the tests of how soon a holder is told that the server has lost its lease.
#include <algorithm>
#include <deque>
#include <functional>
#include <stop_token>

#include "framework/fixtures/each_backend.hpp"
#include "framework/fixtures/leases.hpp"
#include "framework/servers/raw_client.hpp"

namespace redlease::each_backend {

using testing_support::fresh_key;

// Expects that the guard is held now, and that its holder is told of a loss within `limit` after `cause` has run.
inline void expect_told_within(Millis limit, const Guard& guard, const std::function<void()>& cause = [] {}) {
  const std::stop_token stop = guard.stop_token();
  EXPECT_TRUE(guard.held());
  cause();
  sleep_for(limit);
  EXPECT_TRUE(stop.stop_requested());
  EXPECT_EQ(guard.loss(), LossCause::gone);
}

inline std::deque<LeaseGuard> many_guards(const Client& client, int count, const LeaseOptions& options) {
  std::deque<LeaseGuard> guards;
  for (int i = 0; i < count; ++i) guards.emplace_back(client, fmt::format("job:{}", i), options);
  return guards;
}

}  // namespace redlease::each_backend
