#pragma once
// For tests of what becomes of leases in processes that fork and end.
#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "children.hpp"
#include "framework/outcome.hpp"
#include "redlease/redlease.hpp"

namespace redlease::inline v0 {

// So long that no load of the machine is taken for a loss.
inline const LeaseOptions long_lease{.ttl = Millis(600'000), .op_timeout = Millis(20'000)};
// A ManualClock that advances by this much makes a renewal of such a lease due.
inline constexpr Millis long_lease_renewal_time{240'000};

inline void require(bool condition, const std::string& what) {
  if (!condition) throw std::runtime_error(what);
}

// In a process of its own, which throws what is wrong and else ends with 0. One that ends by a signal shows as minus
// its number.
inline void expect_success_in_child(const std::function<void()>& body, Millis limit = Millis(60'000)) {
  const auto statuses = run_children(
      1, [&](int) { body(); }, limit);
  EXPECT_EQ(statuses, std::vector<int>{0});
}

inline Lease acquire(const Client& client, const LeaseKey& key, const LeaseOptions& options = long_lease) {
  auto lease = client.try_acquire<Lease>(key, options).lease();
  if (!lease) throw std::runtime_error("could not acquire " + key.str());
  return *std::move(lease);
}

}  // namespace redlease::inline v0
