#pragma once
// Helpers for tests of what happens to leases when a process forks or exits.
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

// These times are so long that a busy machine cannot cause the loss of a lease.
inline const LeaseOptions long_lease{.ttl = Millis(600'000), .op_timeout = Millis(20'000)};
// Advancing a ManualClock by this much makes the renewal of a `long_lease` due.
inline constexpr Millis long_lease_renewal_time{240'000};

inline void require(bool condition, const std::string& what) {
  if (!condition) throw std::runtime_error(what);
}

// Runs `body` in a child process, and expects the child to exit with 0. `body` reports a failure by throwing. If a
// signal ends the child, the failure message shows the negated signal number.
inline void expect_success_in_child(const std::function<void()>& body, Millis limit = Millis(60'000)) {
  const auto statuses = run_children(1, [&](int) { body(); }, limit);
  EXPECT_EQ(statuses, std::vector<int>{0});
}

inline Lease acquire(const Client& client, const LeaseKey& key, const LeaseOptions& options = long_lease) {
  auto lease = client.try_acquire<Lease>(key, options).lease();
  if (!lease) throw std::runtime_error("could not acquire " + key.str());
  return *std::move(lease);
}

}  // namespace redlease::inline v0
